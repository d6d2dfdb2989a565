// The worker thread's side of an actor. A separate actor system runs the handlers, while the mailbox and all
// other actors stay in the main thread.

import { workerTenure } from './worker-tenure.ts';
import type { Actor } from '../contract/actor.ts';
import { noClusterInThread } from '../contract/cluster-context.ts';
import type { DeadLetter } from '../contract/dead-letter.ts';
import { Envelope } from '../contract/envelope.ts';
import type { StopReason, SystemEvent } from '../contract/event.ts';
import { defaultMailbox } from '../contract/mailbox.ts';
import { methodFor } from '../contract/method.ts';
import { withoutParsedHeader } from '../contract/parsed-method.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { Directive } from '../contract/supervision.ts';
import type { BridgePort, Tenant } from '../kernel/bridge.ts';
import { pathOf } from '../addresses/address.ts';
import type { LocalActor } from '../addresses/local-path.ts';
import type { Serving } from '../exchange/serving.ts';
import { type Logger, type LogMethod, silentLogger } from '../runtime/logger.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { ActorSystem } from '../system/system.ts';
import { CrossThreadRecipient } from './cross-thread-recipient.ts';
import {
  type Batch,
  FrameWriter,
  type FromThreadFrame,
  type LogFrame,
  type MessageFrame,
  type PostBatch,
  splitIntoFrames,
  type ToThreadFrame,
} from './frames.ts';
import {
  type PlaceholderFixup,
  packError,
  type RefData,
  type PackedError,
  unpack,
  unpackError,
  PayloadPacker,
  serializeRef,
} from './payload.ts';
import { toRequestHead } from './request-frames.ts';
import { SharedProgress } from './system-progress.ts';
import { WorkerStreamTask, WorkerTask, type TaskHost } from './task.ts';
import { DeadLetterForwarder } from './dead-letter-forwarder.ts';
import { ThreadLine } from './thread-line.ts';
import { isActorError } from '../errors.ts';

/** The data that a worker thread receives when it starts. */
export interface WorkerConfig {
  readonly module: string;
  /** The name of the protocol. */
  readonly protocol: string;
  readonly self: RefData;
  readonly args: unknown;
  readonly changes: readonly PlaceholderFixup[] | undefined;
  /** The directive from the spawn options, which overrides the definition's supervision. */
  readonly supervise: Directive | undefined;
  readonly askTimeoutMs: number;
  readonly isLogging: boolean;
  readonly progress: Int32Array;
}

/** A handler counts as fast if its reply follows the previous one within this time. */
const fastHandlerThresholdMs = 0.1;
/**
 * The value of `#fastHandlerScore` from which replies are batched. Each fast handler adds 1 to the score, and
 * each slow one halves it.
 */
const replyBatchingScoreMin = 200;
/** The longest time that a reply may wait for a batch. */
const batchDelayMaxMs = 0.25;

export class WorkerActorHost implements TaskHost {
  readonly progress: SharedProgress;
  readonly serving: Serving;
  readonly #runtime: Runtime;
  readonly #frames: FrameWriter<FromThreadFrame>;
  readonly #connection: ThreadLine;
  readonly #deadLetters: DeadLetterForwarder;
  readonly #system: ActorSystem;
  readonly #port: BridgePort;
  readonly #self: RefData;
  readonly #origin: string;
  readonly #actor: Actor;
  readonly #hostedActor: Tenant;
  /** True while a flush is scheduled. */
  #isFlushScheduled = false;
  #lastWriteMs = 0;
  #lastFlushMs = 0;
  #fastHandlerScore = 0;

  constructor(
    config: WorkerConfig,
    actor: Actor,
    { runtime, post }: { readonly runtime: Runtime; readonly post: PostBatch },
  ) {
    const { self, progress, askTimeoutMs, isLogging } = config;
    this.#runtime = runtime;
    this.#self = self;
    this.#origin = `thread://${self.uid}`;
    this.#actor = actor;
    this.progress = new SharedProgress(progress);
    const { inFlightToMain, inFlightToWorker, deadLetters } = this.progress;
    const frames = new FrameWriter<FromThreadFrame>(
      post,
      new PayloadPacker((ref) => this.#serializeRef(ref)),
    );
    this.#frames = frames;
    this.#deadLetters = new DeadLetterForwarder(frames, deadLetters, runtime);
    const written = (): void => this.#onFrameWritten();
    const logger = isLogging ? createThreadLogger(frames, written) : silentLogger;
    this.#system = new ActorSystem({ name: 'thread', runtime, logger, askTimeoutMs });
    this.#system.setCluster(noClusterInThread);
    this.#connection = new ThreadLine({
      frames,
      outbound: inFlightToMain,
      inbound: inFlightToWorker,
      runtime,
      logger,
      onFrameWritten: written,
      refOf: (data) => this.#deserializeRef(data),
      resolve: ({ address, uid }) => this.#port.local(pathOf(address), uid),
      deliver: ({ to, ...message }) =>
        void this.#port.deliver({ ...message, path: pathOf(to.address), uid: undefined }),
      discard: ({ method: { name, kind }, payload, sender }, recipient, reason) =>
        this.#reportDeadLetter({
          message: { name, kind, payload },
          recipient,
          sender: sender?.address,
          reason,
        }),
    });
    const { exchange } = this.#connection;
    this.serving = exchange.serving;
    this.#port = this.#system.attach({
      origin: this.#origin,
      recipient: (address, uid) => new CrossThreadRecipient(exchange, address, uid),
    });
    this.#port.onDeadLetter((letter) => {
      // Dead letters addressed to the actor that this worker hosts are not reported, because the main thread
      // tracks those messages and publishes their dead letters itself.
      if (letter.recipient !== self.address) this.#reportDeadLetter(letter);
    });
    this.#port.register({ atPath: (path) => this.#findChild(path) });
    void this.#forwardEvents(self.address);
    this.#hostedActor = this.#startActor(config);
    this.#frames.add(['ready']);
    this.#frames.flush();
  }

  /** Starts the actor in this thread's system, under the ref that it has in the main thread. */
  #startActor({ self, args, changes, supervise }: WorkerConfig): Tenant {
    const actor = this.#actor;
    const { definition } = actor;
    const { capacity } = definition.mailbox ?? defaultMailbox;
    return this.#port.settle(
      {
        ...actor,
        definition: {
          ...definition,
          // The configured capacity is enforced by the actor's mailbox in the main thread. This second
          // mailbox, inside the worker, gets extra space for the messages that the actor's own timers send,
          // which don't pass through the main thread.
          mailbox: { capacity: capacity + 1_000, overflow: 'reject' },
          ...(supervise !== undefined && { supervise }),
        },
      },
      unpack(args, changes, (data) => this.#deserializeRef(data)),
      {
        ...workerTenure,
        self: this.#deserializeRef(self),
        inherit: ({ reply }) => {
          if (reply instanceof WorkerTask || reply instanceof WorkerStreamTask) reply.returnToMain();
        },
      },
    );
  }

  /** Processes a batch of frames from the main thread. */
  receiveBatch(batch: Batch): void {
    for (const frame of splitIntoFrames<ToThreadFrame>(batch)) this.#readFrame(frame);
  }

  reportSlotStatus(kind: 'aside' | 'returned', slot: number): void {
    this.#frames.add([kind, slot]);
    this.#onFrameWritten();
  }

  #readFrame(frame: ToThreadFrame): void {
    if (frame[0] === 'stop') this.#hostedActor.stop(toStopReason(frame[1], frame[2]));
    else if (isForOwnActor(frame)) this.#receive(frame);
    else this.#connection.read(frame);
  }

  #receive(frame: MessageFrame): void {
    const [kind, , name, payload, , more] = frame;
    const head = toRequestHead(frame, this.#runtime);
    const task =
      kind === 'stream'
        ? new WorkerStreamTask(this, head, more?.credit ?? 0)
        : new WorkerTask(this, head, kind === 'tell', more?.key);
    this.serving.add(task);
    const method = methodFor(this.#actor.protocol.methods, name, kind);
    const value = unpack(payload, more?.changes, (data) => this.#deserializeRef(data));
    const sender = more?.sender && this.#deserializeRef(more.sender);
    this.#hostedActor.send(withoutParsedHeader(new Envelope(method, value, sender, task, more?.headers)));
  }

  #reportDeadLetter(letter: DeadLetter): void {
    const { recipient, sender } = letter;
    this.#deadLetters.add({
      ...letter,
      recipient: this.#toMainAddress(recipient),
      sender: sender && this.#toMainAddress(sender),
    });
  }

  /**
   * Flushes after a frame was written. A reply is normally sent immediately, because the next handler may be
   * slow. If almost all recent handlers were fast, replies are batched, which doubles the throughput.
   */
  #onFrameWritten(): void {
    const nowMs = this.#runtime.monotonicMs();
    this.#fastHandlerScore =
      nowMs - this.#lastWriteMs < fastHandlerThresholdMs
        ? this.#fastHandlerScore + 1
        : this.#fastHandlerScore / 2;
    this.#lastWriteMs = nowMs;
    if (this.#fastHandlerScore < replyBatchingScoreMin || nowMs - this.#lastFlushMs > batchDelayMaxMs) {
      this.#lastFlushMs = nowMs;
      this.#frames.flush();
    } else if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      this.#runtime.microtask(() => {
        this.#isFlushScheduled = false;
        this.#frames.flush();
      });
    }
  }

  #deserializeRef({ address, uid, protocol }: RefData): ActorRef {
    return this.#port.ref(address, { uid, protocol });
  }

  /**
   * Serializes a ref for the main thread. If the ref points to a child actor in this worker, its address is
   * translated to the one under which the main thread knows that child, and its uid is omitted.
   */
  #serializeRef(ref: ActorRef): RefData {
    const data = serializeRef(ref);
    const address = this.#toMainAddress(data.address);
    return address === data.address ? data : { ...data, address, uid: undefined };
  }

  #toMainAddress(address: string): string {
    if (!address.startsWith(`${this.#origin}/`)) return address;
    const own = this.#self.address;
    return own.slice(0, own.length - pathOf(own).length) + pathOf(address);
  }

  /**
   * Returns the child actor in this worker that a path refers to. The path is the one under which the main
   * thread knows the child.
   */
  #findChild(path: string): LocalActor | undefined {
    const parentPath = `${pathOf(this.#self.address)}/`;
    let child = path.startsWith(parentPath) ? (this.#hostedActor as unknown as LocalActor) : undefined;
    for (const name of path.slice(parentPath.length).split('/')) child = child?.child(name);
    return child;
  }

  /** Forwards the actor's lifecycle events to the main thread. */
  async #forwardEvents(address: string): Promise<void> {
    for await (const event of this.#system.events()) {
      if (event.actor !== address || event.kind === 'started') continue;
      // Dead letters are flushed first, because the main thread stops reading once the actor has stopped.
      this.#deadLetters.flush();
      this.#frames.add(eventFrame(event));
      this.#frames.flush();
    }
  }
}

/** Returns true if the frame is a message for the thread's own actor. */
function isForOwnActor(
  frame: ToThreadFrame,
): frame is MessageFrame & { readonly 5?: { readonly to?: undefined } } {
  return (frame[0] === 'ask' || frame[0] === 'tell' || frame[0] === 'stream') && frame[1] < 0;
}

/** Creates the frame for an event. Its error is packed separately, so that it keeps its class and fields. */
function eventFrame(event: SystemEvent): FromThreadFrame {
  if (event.kind === 'failed') return ['event', { ...event, error: undefined }, packError(event.error)];
  if (event.kind === 'stopped' && 'error' in event.reason) {
    const reason = { ...event.reason, error: undefined };
    return ['event', { ...event, reason }, packError(event.reason.error)];
  }
  return ['event', event, undefined];
}

function toStopReason(kind: string, error: PackedError | undefined): StopReason {
  return (error === undefined ? { kind } : { kind, error: unpackError(error) }) as StopReason;
}

type LogFrameWriter = Pick<FrameWriter<LogFrame>, 'packer' | 'add'>;

/** Creates a logger that forwards its lines to the main thread's logger. */
function createThreadLogger(
  frames: LogFrameWriter,
  onFrameWritten: () => void,
  bindings: object = {},
): Logger {
  const method =
    (level: LogFrame[1]): LogMethod =>
    (first: object | string, given?: string) => {
      const [fields, text] =
        typeof first === 'string' ? [bindings, first] : [{ ...bindings, ...first }, given];
      const { value, changes } = frames.packer.packForLog(fields);
      try {
        frames.add(['log', level, value, changes, text]);
      } catch (error) {
        if (!isActorError(error)) throw error;
        frames.add([
          'log',
          level,
          { fieldsLost: error.message },
          undefined,
          typeof text === 'string' ? text : undefined,
        ]);
      }
      onFrameWritten();
    };
  return {
    trace: method('trace'),
    debug: method('debug'),
    info: method('info'),
    warn: method('warn'),
    error: method('error'),
    child: (more) => createThreadLogger(frames, onFrameWritten, { ...bindings, ...more }),
  };
}
