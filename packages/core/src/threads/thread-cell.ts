// The main thread's cell for an actor whose handlers run in a worker thread. The mailbox, supervision,
// watchers and tree position stay here, so other actors see no difference. Messages are prefetched to the
// thread, so that it never waits for the next one.

import type { Actor } from '../contract/actor.ts';
import { actorOptions } from '../contract/define-actor.ts';
import { Envelope } from '../contract/envelope.ts';
import type { StopReason, SystemEvent } from '../contract/event.ts';
import { unknownMessageError } from '../contract/caller-errors.ts';
import { defaultMailbox } from '../contract/mailbox.ts';
import { type Method, methodFor } from '../contract/method.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import type { Directive } from '../contract/supervision.ts';
import { type ActorError, configError } from '../errors.ts';
import { silentLogger } from '../runtime/logger.ts';
import { findCallCycle } from '../kernel/run.ts';
import { Cell } from '../cell/cell.ts';
import type { CellInit } from '../cell/lifecycle.ts';
import { Mailbox } from '../cell/mailbox.ts';
import { RefHandle } from '../ref/ref-handle.ts';
import { sendThroughInterceptors } from './thread-interceptors.ts';
import { PayloadPacker, snapshotForThread, type RefData, serializeRef } from './payload.ts';
import { withPayload } from '../contract/envelope-copy.ts';
import { isPermanentStartError, type LinkOptions, type ThreadOwner, ThreadLink } from './thread-link.ts';

/**
 * The maximum number of messages that are sent to a worker thread ahead of time. A thread handles about this
 * many small messages in the time that the main thread needs to send more.
 */
const prefetchMax = 511;

type ThreadCellOptions = Pick<LinkOptions, 'threads' | 'heapMaxMb'>;

export class ThreadCell extends Cell implements ThreadOwner {
  readonly #actor: Actor;
  readonly #options: ThreadCellOptions;
  /** The directive from the spawn options, which overrides the definition's supervision. */
  readonly #supervisionOverride: Directive | undefined;
  #link: ThreadLink | undefined;

  /**
   * Creates the main thread's stand-in for an actor that runs in a worker thread. The stand-in's
   * `onStart` hook starts the thread, and its `onStop` hook stops the thread.
   */
  static create(init: CellInit, actor: Actor, options: ThreadCellOptions): ThreadCell {
    const {
      supervise,
      stopTimeoutMs = actorOptions.rows.stopTimeoutMs.default,
      mailbox = defaultMailbox,
    } = actor.definition;
    if (typeof init.supervise === 'function') throw superviseNotSendableError();
    let cell: ThreadCell | undefined = undefined as ThreadCell | undefined;
    const wrapper: Actor = {
      protocol: actor.protocol,
      definition: {
        on: actor.definition.on,
        supervise,
        stashMax: actor.definition.stashMax,
        streamsMax: actor.definition.streamsMax,
        // Messages that are queued in the thread count towards the mailbox's capacity too.
        mailbox: {
          overflow: mailbox.overflow,
          get capacity() {
            return mailbox.capacity - (cell?.prefetchedMessageCount ?? 0);
          },
        },
        // Inside the thread, the running handler and then `onStop` may each take `stopTimeoutMs`, so the main
        // thread waits for twice that time plus a margin.
        stopTimeoutMs: 2 * stopTimeoutMs + 100,
        onStart: () => cell?.startThread(),
        onStop: (_ctx, reason) => cell?.stopThread(reason, stopTimeoutMs),
      },
    };
    cell = new ThreadCell({ ...init, blueprint: init.blueprint.cache.of(wrapper) }, actor, options);
    return cell;
  }

  constructor(init: CellInit, actor: Actor, options: ThreadCellOptions) {
    super(init);
    this.#actor = actor;
    this.#options = options;
    this.#supervisionOverride = typeof init.supervise === 'function' ? undefined : init.supervise;
  }

  /** The number of messages that are queued in the thread. */
  get prefetchedMessageCount(): number {
    return Math.max(0, (this.#link?.messages.inFlight.runningOrQueuedCount ?? 0) - 1);
  }

  override get backlog(): number {
    return super.backlog + (this.#link?.messages.inFlight.runningOrQueuedCount ?? 0);
  }

  override get waiting(): number {
    return super.waiting + this.prefetchedMessageCount;
  }

  override get isIdle(): boolean {
    return super.isIdle && (this.#link?.messages.inFlight.size ?? 0) === 0;
  }

  override tell(method: Method, payload: unknown, sender: ActorRef | undefined): SendResult {
    return this.send(new Envelope(method, payload, sender));
  }

  override send(original: Envelope): SendResult {
    // The payload is copied now, because the sender could change it before it reaches the thread. The message
    // may wait in the mailbox, or be posted again after a thread is lost.
    const envelope = withPayload(original, snapshotForThread(original.payload));
    const cause = envelope.reply?.cause;
    const asking = this.#link?.lastAskingInvocation;
    const path = cause === undefined || asking === undefined ? undefined : findCallCycle(cause, ...asking);
    if (path !== undefined) {
      this.rejectCycle(path, envelope);
      return 'rejected';
    }
    const link = this.#link;
    // An idle thread gets the message immediately. Otherwise a caller that makes sequential asks would wait
    // for a dispatcher turn each time.
    const canBypassMailbox =
      link?.isIdle === true && !this.isScheduled && !super.hasMessages() && this.phase === 'running';
    if (!canBypassMailbox || this.blueprint.interceptors !== undefined || !this.#hasHandler(envelope.method))
      return super.send(envelope);
    link.send(envelope);
    link.frames.flush();
    return 'accepted';
  }

  override run(limit: number): number {
    const count = super.run(limit);
    this.#link?.frames.flush();
    return count;
  }

  protected override hasMessages(): boolean {
    return this.#link?.hasCapacity === true && super.hasMessages();
  }

  protected override handleNext(): boolean {
    const link = this.#link;
    const envelope = link?.hasCapacity === true ? this.mailbox?.shift() : undefined;
    if (link === undefined || envelope === undefined) return false;
    const { method, reply } = envelope;
    if (reply?.closed === true) this.kernel.discard(envelope, this.address, reply.withdrawn ?? 'cancelled');
    else if (!this.#hasHandler(method)) {
      this.kernel.discard(envelope, this.address, 'unknown-message');
      reply?.reject(unknownMessageError(this.address, method));
    } else this.#send(link, envelope);
    return true;
  }

  #send(link: ThreadLink, envelope: Envelope): void {
    const { interceptors } = this.blueprint;
    if (interceptors === undefined) link.send(envelope);
    else sendThroughInterceptors(interceptors, envelope, this, link);
  }

  #hasHandler({ name, kind }: Method): boolean {
    return methodFor(this.protocol.methods, name, kind).index !== -1;
  }

  /** Starts a thread, and resolves when it has loaded the actor. */
  startThread(): Promise<void> {
    const { kernel } = this;
    const { protocol, definition } = this.#actor;
    const { stashMax, streamsMax } = this.blueprint;
    const { mailbox = defaultMailbox } = definition;
    const { value: args, changes } = new PayloadPacker().pack(this.args);
    // Messages are normally sent to the thread ahead of time. With the `drop-oldest` policy they are not,
    // because the oldest queued message must stay in the main thread's mailbox, where it can be dropped.
    const prefetched = mailbox.overflow === 'drop-oldest' ? 0 : Math.min(prefetchMax, mailbox.capacity);
    return new Promise<void>((resolve, reject) => {
      this.#link = new ThreadLink(
        this,
        { ...this.#options, slotsMax: stashMax + streamsMax + prefetched + 1, prefetchMax: prefetched },
        {
          args,
          changes,
          protocol: protocol.name,
          self: serializeRef(this.self),

          module: definition.module ?? '',
          askTimeoutMs: kernel.askTimeoutMs,
          isLogging: kernel.logger !== silentLogger,
          supervise: this.#supervisionOverride,
        },
        { resolve, reject },
      );
    }).catch((error: unknown) => {
      if (!isPermanentStartError(error)) throw error;
      // The actor stops without supervision, because a restart would fail with the same error.
      kernel.log('error', { actor: this.path, err: error }, 'failed to start an actor in a worker thread');
      kernel.publishEvent({ kind: 'failed', actor: this.address, uid: this.uid, error, decision: 'stop' });
      this.stop({ kind: 'failed', error });
    });
  }

  stopThread(reason: StopReason, limitMs: number): Promise<void> | undefined {
    return this.#link?.stop(reason, limitMs);
  }

  protected override abandonMessage(): void {
    this.#link?.kill();
    super.abandonMessage();
  }

  protected override abandonMailbox(): void {
    this.#link?.kill();
    super.abandonMailbox();
  }

  /**
   * Returns a proxy for a child in the worker thread. Only that thread knows whether the child is running.
   */
  override child(name: string): Cell | undefined {
    return this.#link?.child(name) as Cell | undefined;
  }

  // Creates a ref from the serialized form that the worker thread sent.

  refOf({ address, uid, protocol }: RefData): ActorRef {
    if (uid === this.uid && address === this.address) return this.self;
    return RefHandle.create(this.kernel, this.kernel.addresses.resolveLazily(address, uid), protocol);
  }

  requeue(envelopes: readonly Envelope[]): void {
    const queue = (this.mailbox ??= new Mailbox());
    for (const envelope of envelopes.toReversed()) queue.unshift(envelope);
    this.scheduleIfReady();
  }

  onCapacityAvailable(): void {
    this.scheduleIfReady();
  }

  onThreadLost(error: ActorError, isReported: boolean): void {
    if (!this.isRunning) return;
    const decision = this.decideSupervision(error, true, { isReported });
    const restartNow = { kind: 'restart', delayMs: 0, history: [] } as const;
    // The state was lost with the thread, so `resume` becomes a restart.
    this.enqueueCommand({
      kind: 'verdict',
      decision: decision.kind === 'resume' ? restartNow : decision,
      error,
    });
  }

  onThreadEvent(event: SystemEvent): void {
    const { kernel, address, uid } = this;
    if (event.kind === 'failed') {
      const { supervisionDecisionCounts } = this.blueprint.counts;
      supervisionDecisionCounts.set(event.decision, (supervisionDecisionCounts.get(event.decision) ?? 0) + 1);
      this.#isEscalating = event.decision === 'escalate';
    }
    if (event.kind !== 'stopped') {
      kernel.publishEvent({ ...event, actor: address, uid });
      return;
    }
    const { reason } = event;
    if (reason.kind === 'failed' && this.#isEscalating)
      this.enqueueCommand({
        kind: 'verdict',
        decision: { kind: 'escalate', isReported: false },
        error: reason.error,
      });
    else if (!this.isTearingDown()) this.stop(reason);
  }

  #isEscalating = false;
}

/** Creates the error for a `supervise` function in the spawn options, which can't be sent to the thread. */
function superviseNotSendableError(): ActorError {
  return configError(
    "supervise: a function can't be passed to a worker thread. Set it in the actor's definition instead of the spawn options.",
    { path: 'supervise' },
  );
}
