// One system of actors in one process: it spawns and stops the actors at the top, and shows what becomes of them and of
// their messages. Two systems share nothing.

import { refOptions } from '../contract/call-options.ts';
import type { Actor, SpawnArguments, SpawnOptions } from '../contract/actor.ts';
import { optionsError } from '../options/issue.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { reportMetrics } from './actor-metrics.ts';
import { Blueprints } from '../cell/blueprint.ts';
import { Cell } from '../cell/cell.ts';
import type { DeadLetter } from '../contract/dead-letter.ts';
import type { Message } from '../contract/envelope.ts';
import { ActorError } from '../errors.ts';
import type { SystemEvent } from '../contract/event.ts';
import type { Feed, FeedOptions } from '../feed.ts';
import type { Bridge, BridgePort } from '../kernel/bridge.ts';
import { Group, type GroupOptions } from '../ref/group.ts';
import { Handle } from '../ref/handle.ts';
import { inspect, type SystemInspection } from './inspection.ts';
import type { Interceptor } from '../contract/interceptor.ts';
import type { Failure } from '../kernel/failures.ts';
import { Kernel } from '../kernel/kernel.ts';
import type { Running } from '../kernel/runs.ts';
import type { CapacityUsage } from '../runtime/capacity.ts';
import { silentLogger, steadyLogger, type Logger } from '../runtime/logger.ts';
import { MailboxSurvey } from './mailboxes.ts';
import { type Metrics, noMetrics } from '../runtime/metrics.ts';
import type { StopOptions, Unsubscribe } from '../runtime/startable.ts';
import { Port } from './port.ts';
import { protocol, type Messages, type Protocol } from '../contract/protocol.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

export interface ActorSystemOptions {
  /**
   * Names the system in addresses, `actor://<name>/<path>`, until a bridge gives it an origin.
   * @defaultValue 'system'
   */
  readonly name?: string | undefined;
  /**
   * How long an ask waits that doesn't say, in milliseconds.
   * @defaultValue 5000
   */
  readonly askTimeoutMs?: number | undefined;
  /**
   * How long actors may run before timers and I/O get their turn, in milliseconds. Less means lower latency for sockets,
   * more means higher throughput of messages.
   * @defaultValue 2
   */
  readonly turnMs?: number | undefined;
  /** Wrap every send and every run of a handler; the first is the outermost. */
  readonly interceptors?: readonly Interceptor[] | undefined;
  /**
   * Gets how many messages are handled, how long that takes, and more.
   * @defaultValue nowhere, which costs nothing
   */
  readonly metrics?: Metrics | undefined;
  /** @defaultValue a logger that says nothing */
  readonly logger?: Logger | undefined;
  /** @defaultValue systemRuntime() */
  readonly runtime?: Runtime | undefined;
}

/** Counters since the start. At rest, `sent` is the sum of the other three, in one process or over a whole cluster (G8). */
export interface SystemStats {
  /** Messages that refs of this system have sent. */
  readonly sent: number;
  /** Messages that a handler of this system has seen to its end, also by throwing. */
  readonly processed: number;
  readonly deadLettered: number;
  /** Messages given up by this system of which nobody can say whether they were processed. */
  readonly reportedUnknown: number;
}

/** @internal */
export const systemOptions: OptionTable<ActorSystemOptions, 'runtime'> = new OptionTable(
  {
    name: {
      rule: rules.matching(/^[\w.-]+$/, 'made of letters, digits, dots, hyphens and underscores'),
      default: 'system',
    },
    askTimeoutMs: { rule: rules.duration(1), default: 5_000 },
    turnMs: { rule: rules.duration(0), default: 2 },
    interceptors: { rule: rules.listOf(rules.interceptor), default: [] },
    metrics: { rule: rules.metrics, default: noMetrics },
    // `console` will do, as long as no actor uses `ctx.log`.
    logger: { rule: rules.has('warn', 'error'), default: silentLogger },
    runtime: { rule: rules.runtime },
  },
  { takesNull: true },
);

/** @internal */
export const stopOptions: OptionTable<StopOptions> = new OptionTable(
  { deadlineMs: { rule: rules.duration(0), default: 5_000 } },
  { others: 'any' },
);

const changeOptions = new OptionTable<Pick<ActorSystemOptions, 'askTimeoutMs'>, 'askTimeoutMs'>(
  { askTimeoutMs: { rule: systemOptions.rows.askTimeoutMs.rule } },
  { called: 'changes' },
);

const nobody = protocol('root', {});

export class ActorSystem implements AsyncDisposable {
  readonly name: string;
  readonly #kernel: Kernel;
  readonly #root: Cell;
  readonly #port: Port;
  readonly #mailboxes: MailboxSurvey;
  readonly #metrics: Metrics;
  #stopping: Promise<void> | undefined;

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the options that are wrong. */
  constructor(options: ActorSystemOptions = {}) {
    const settled = systemOptions.read(options);
    const { name, askTimeoutMs, turnMs, interceptors } = settled;
    this.name = name;
    this.#metrics = settled.metrics;
    const metrics = settled.metrics === noMetrics ? undefined : settled.metrics;
    this.#kernel = new Kernel({
      name,
      askTimeoutMs,
      turnMs,
      runtime: settled.runtime ?? systemRuntime(),
      logger: steadyLogger(settled.logger),
      interceptors,
      metrics,
    });
    this.#mailboxes = new MailboxSurvey(this.#kernel);
    if (metrics !== undefined) reportMetrics(metrics, this.#kernel, this.#mailboxes);
    // A parent for the actors at the top, so that stopping and supervision know one case only.
    this.#root = new Cell({
      kernel: this.#kernel,
      blueprint: new Blueprints(this.#kernel).of({ protocol: nobody, definition: { on: {} } }),
      parent: undefined,
      name: '',
      args: undefined,
      supervise: undefined,
    });
    this.#port = new Port(this.#kernel, this.#root);
  }

  /**
   * Changes how long asks wait from now on. An actor in a thread keeps the time with which its thread began.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the option that is wrong.
   */
  reconfigure(changes: Pick<ActorSystemOptions, 'askTimeoutMs'>): void {
    this.#kernel.askTimeoutMs = changeOptions.read(changes).askTimeoutMs ?? this.#kernel.askTimeoutMs;
  }

  /** The clock, timers and chance of this system, for packages that build on it: in a simulation they are simulated. */
  get runtime(): Runtime {
    return this.#kernel.runtime;
  }

  /** The `interceptors` option, for packages that build on this system. */
  get interceptors(): readonly Interceptor[] {
    return this.#kernel.interceptors;
  }

  /** The `metrics` option, for packages that build on this system. Without the option, its instruments do nothing. */
  get metrics(): Metrics {
    return this.#metrics;
  }

  /** The prefix of the addresses of this system's actors. */
  get origin(): string {
    return this.#kernel.origin;
  }

  /**
   * Starts an actor at the top. Its state is made and `onStart` runs in its first turn, not in this call.
   * @throws {@link ActorError} ACTOR_NAME_TAKEN when an actor of that name is alive, ACTOR_NODE_STOPPED when the system
   * stops, ACTOR_CONFIG_INVALID for a name that can't be one.
   */
  spawn<M extends Messages, S, A>(
    actor: Actor<M, S, A>,
    ...[options]: SpawnArguments<A>
  ): ActorRef<Protocol<M>>;
  // A rest parameter that is taken apart costs an array and its iterator.
  spawn(actor: Actor, options?: SpawnOptions): ActorRef {
    if (this.#stopping !== undefined) {
      throw new ActorError('ACTOR_NODE_STOPPED', `The system "${this.name}" stops or has stopped.`, {
        details: { system: this.name },
      });
    }
    return this.#root.spawn(actor, options).self;
  }

  /**
   * A typed ref for an address or a local path (`cart`, `parent/child`). It means whoever lives there at each send, or with
   * a `uid` that one life of an actor.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a `uid` that is no number.
   */
  ref<P extends Protocol>(
    protocol: P,
    address: string,
    options?: { readonly uid?: number | undefined },
  ): ActorRef<P> {
    return this.#port.ref(address, { protocol, uid: refOptions.read(options).uid });
  }

  /**
   * One ref in front of several actors that are started elsewhere, and that may come and go: each message goes to one of them.
   * Without any, a tell is `no-route` and an ask rejects with ACTOR_NO_ROUTE. For actors of its own there is {@link pool}.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID when the policy is none of the five, or consistent-hash has no key.
   */
  group<P extends Protocol>(protocol: P, options: GroupOptions): ActorRef<P> {
    return Handle.to(this.#kernel, new Group(options, this.#kernel), protocol);
  }

  /**
   * Sends a message without a contract to a ref, an address or a local path, as a tell. Never throws. A payload that the
   * receiver's schema refuses is `dropped`. The handler of an ask runs too, and its answer is nobody's; a stream, which
   * somebody has to read, is a message that the receiver doesn't know.
   */
  send(to: ActorRef | string, message: Message): SendResult {
    return this.#port.send(typeof to === 'string' ? this.#port.ref(to) : to, message);
  }

  /**
   * Death watch from outside of actors: calls back once when the actor is gone, on stop, failure and loss of its node alike;
   * at once, if it is gone already. What the callback throws is logged. Returns what ends the watch.
   */
  watch(ref: ActorRef, terminated: () => void): Unsubscribe {
    const target = Handle.recipientOf(ref);
    const watcher = {
      terminated: () => {
        try {
          terminated();
        } catch (error) {
          this.#kernel.log('error', { err: error, actor: ref.address }, 'a callback of `watch` threw');
        }
      },
    };
    target.watch(watcher);
    return () => target.unwatch(watcher);
  }

  /** Stops one local actor and resolves when it has stopped; at once when it isn't there. */
  stopActor(ref: ActorRef): Promise<void> {
    const cell = this.#port.localCell(Handle.recipientOf(ref));
    return new Promise((resolve) => {
      if (cell === undefined) resolve();
      else {
        cell.watch({ terminated: () => resolve() });
        cell.order({ kind: 'stop', reason: { kind: 'stopped' } });
      }
    });
  }

  /** Messages that nobody has processed, from now on. */
  deadLetters(options?: FeedOptions): Feed<DeadLetter> {
    return this.#kernel.deadLetters.open(options);
  }

  /** Starts, stops, failures and restarts of actors, from now on. */
  events(options?: FeedOptions): Feed<SystemEvent> {
    return this.#kernel.events.open(options);
  }

  stats(): SystemStats {
    const { sent, processed, deadLettered, reportedUnknown, counts } = this.#kernel;
    return { sent, processed: processed + counts.handled, deadLettered, reportedUnknown };
  }

  /**
   * What the actors do at this moment. It holds the event loop for some milliseconds at most, however many actors live.
   * @example
   * ```ts
   * import { ActorSystem, actor, protocol, tell } from '@actor/core';
   *
   * const Cart = protocol('cart', { add: tell<string>() });
   * const system = new ActorSystem();
   * system.spawn(actor(Cart, { on: { add() {} } }));
   * console.log(system.inspect().protocols); // [ { protocol: 'cart', actors: 1, waiting: 0, handled: 0, failed: 0 } ]
   * ```
   */
  inspect(): SystemInspection {
    return inspect(this.#kernel, this.#mailboxes);
  }

  /** Returns the usage of the fullest mailbox of each protocol. A cluster node reports it in its health and metrics. */
  capacity(): readonly CapacityUsage[] {
    return this.#mailboxes.capacity();
  }

  /**
   * What waits for something asynchronous at this moment: handlers, hooks and bodies of timers, but no streams. A handler that blocks
   * the event loop can't be seen, since nobody looks meanwhile.
   */
  running(): readonly Running[] {
    return this.#kernel.runs.list();
  }

  /** The last 20 errors of each message of each contract, the newest first. */
  failures(): readonly Failure[] {
    const all = [...this.#kernel.counts.protocols()].flatMap(({ failures }) => failures.all());
    return all.reverse().sort((a, b) => b.atMs - a.atMs);
  }

  /**
   * Joins the system to a cluster. One bridge at a time.
   * @experimental
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID when another one is attached.
   */
  attach(bridge: Bridge): BridgePort {
    return this.#port.attach(bridge);
  }

  /**
   * Stops all actors, the youngest at the top first and children before parents, each after the message that it handles.
   * Each waits for the younger ones, but the slow ones hold up the others for a fifth of `deadlineMs` only. What then still runs after `deadlineMs` (default 5000) is cut off, and its message is a dead letter `stop-timeout`.
   * Calling it twice gives the same promise.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID when `deadlineMs` is not finite or negative; nothing is stopped then.
   */
  stop(options: StopOptions = {}): Promise<void> {
    const issues = stopOptions.issues(options);
    if (issues.length === 0) this.#stopping ??= this.#stop(stopOptions.read(options).deadlineMs);
    return this.#stopping ?? Promise.reject(optionsError(issues));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(deadlineMs: number): Promise<void> {
    const { runtime } = this.#kernel;
    const reason = { kind: 'system-stopped' } as const;
    this.#kernel.stopMs = deadlineMs;
    await new Promise<void>((resolve) => {
      const timer = runtime.after(deadlineMs, () => {
        this.#kernel.log('warn', { deadlineMs }, 'the system stops before all of its actors have finished');
        this.#root.kill(reason);
      });
      this.#root.watch({
        terminated: () => {
          timer.cancel();
          resolve();
        },
      });
      this.#root.order({ kind: 'stop', reason });
    });
    this.#kernel.closeFeeds();
  }
}
