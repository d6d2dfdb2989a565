// What the cells, refs and pending asks of one system share. It is the inside of an ActorSystem; nobody else holds it.

import { Addresses } from '../addresses/addresses.ts';
import { isOutcomeUnknown, type DeadLetter, type DeadLetterReason } from '../contract/dead-letter.ts';
import { Counts } from './counts.ts';
import { Deadlines } from '../runtime/deadlines.ts';
import { Dispatcher } from './dispatcher.ts';
import type { Envelope } from '../contract/envelope.ts';
import type { SystemEvent } from '../contract/event.ts';
import { leaseLost } from '../contract/failure.ts';
import { FeedSource } from '../feed.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { Bridge } from './bridge.ts';
import type { Interceptor } from '../contract/interceptor.ts';
import type { Logger } from '../runtime/logger.ts';
import { Meter } from './meter.ts';
import type { Metrics } from '../runtime/metrics.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { SendResult } from '../contract/ref.ts';
import type { Speaker } from './run.ts';
import type { AsyncContext, Runtime } from '../runtime/runtime.ts';
import { Runs } from './runs.ts';
import { fromOutside } from '../runtime/system-outside.ts';
import type { Tenure } from './ownership.ts';

/** What a dead letter is made of: an envelope, or as much of it as there is. */
export type Discarded = Pick<Envelope, 'method' | 'payload' | 'sender'>;

/** Uids and the ids of runs stay small integers, which take no memory of their own. */
const smallMax = 2 ** 30;

export interface KernelOptions {
  readonly name: string;
  readonly runtime: Runtime;
  /** Never throws: it must not take an actor with it. */
  readonly logger: Logger;
  readonly askTimeoutMs: number;
  readonly turnMs: number;
  readonly interceptors: readonly Interceptor[];
  readonly metrics: Metrics | undefined;
}

export class Kernel {
  declare readonly name: string;
  declare readonly runtime: Runtime;
  declare readonly logger: Logger;
  askTimeoutMs: number;
  declare readonly interceptors: readonly Interceptor[];
  /** Some of them are around sends. */
  declare readonly interceptsSends: boolean;
  declare readonly dispatcher: Dispatcher;
  declare readonly deadlines: Deadlines;
  readonly deadLetters: FeedSource<DeadLetter> = new FeedSource();
  readonly events: FeedSource<SystemEvent> = new FeedSource();
  /** Contracts that this process has used, so that a ref that arrives with a name gets its methods. */
  readonly protocols: Map<string, Protocol> = new Map();
  declare readonly addresses: Addresses;
  bridge: Bridge | undefined;
  /** So long the actors have to stop, all together; undefined while the system doesn't stop. */
  stopMs: number | undefined = undefined;
  /** All actors have ended, for good. */
  stopped = false;
  /** What waits to be sent once more. It is aborted with the end of the actors: a signal for all would have too many listeners. */
  readonly waits: Set<AbortController> = new Set();
  /** Who runs beyond the present turn of the event loop. */
  readonly runs: Runs = new Runs();
  /** Who waits to be restarted, and so neither runs nor is about to. */
  readonly resting: Runs = new Runs();
  declare readonly counts: Counts;
  /** Undefined where nobody reads metrics. */
  declare readonly meter: Meter | undefined;
  /** How many dead letters there were for each reason. */
  readonly discarded: Map<DeadLetterReason, number> = new Map();
  /** The speaker whose handler runs synchronously. */
  current: Speaker | undefined;
  /** Counters of G8; what handlers have processed is in `counts`. */
  sent = 0;
  processed = 0;
  deadLettered = 0;
  reportedUnknown = 0;
  /** Actors so far. */
  actors = 0;
  /**
   * The uid of an actor is its number, counted from here. From a random place, since the next process at an address makes
   * actors of the same paths in the same order, and refs to those of this one must not mean them.
   */
  declare readonly uidsFrom: number;
  onDeadLetter: ((letter: DeadLetter) => void) | undefined;
  /** Called once nothing is reported any more. */
  onClosed: (() => void) | undefined;
  /** Calls a handler, a hook or a listener in an async context of its own. */
  declare readonly isolate: typeof fromOutside;
  private run: number;
  // Made with the first asynchronous handler: on Node 20 an async context in use slows every await of the process.
  #speakers: AsyncContext<Speaker | undefined> | undefined;

  constructor(options: KernelOptions) {
    this.name = options.name;
    this.runtime = options.runtime;
    this.isolate = isolationOf(options.runtime);
    this.logger = options.logger;
    this.askTimeoutMs = options.askTimeoutMs;
    this.interceptors = options.interceptors;
    this.interceptsSends = options.interceptors.some((one) => one.send !== undefined);
    this.dispatcher = new Dispatcher(options.runtime, options.turnMs, (work) => this.#asNobody(work));
    this.deadlines = new Deadlines(options.runtime);
    const { metrics, runtime } = options;
    this.counts = new Counts(metrics !== undefined);
    this.meter = metrics && new Meter(metrics, runtime);
    this.addresses = new Addresses(`actor://${options.name}`, (...letter) => this.discard(...letter));
    this.uidsFrom = Math.floor(options.runtime.random() * smallMax);
    this.run = this.uidsFrom;
  }

  get origin(): string {
    return this.addresses.origin;
  }

  /** The id of the next run of a handler: never 0, and the same again only after very many others. */
  nextRun(): number {
    this.run = (this.run & (smallMax - 1)) + 1;
    return this.run;
  }

  speaker(): Speaker | undefined {
    return this.current ?? this.#speakers?.get();
  }

  /** Runs asynchronous code in an async context of its own, in which what it sends after an `await` still has its sender. */
  runAs<R>(speaker: Speaker, body: () => R): R {
    const speakers = (this.#speakers ??= this.runtime.asyncContext<Speaker | undefined>());
    return this.isolate(() => speakers.run(speaker, body));
  }

  /** A turn of the actors may be called for by code of one of them, which does not speak for the others. */
  #asNobody(work: () => void): void {
    const speakers = this.#speakers;
    if (speakers?.get() === undefined) work();
    else speakers.run(undefined, work);
  }

  /** Counts, logs and publishes a message that nobody has processed. It doesn't settle the reply. */
  discard(message: Discarded, recipient: string, reason: DeadLetterReason, detail?: string): void {
    const { method, payload, sender } = message;
    this.deadLetter({
      message: { name: method.name, payload, kind: method.kind },
      recipient,
      sender: sender?.address,
      reason,
      ...(detail !== undefined && { detail }),
    });
  }

  /** Sends for whoever speaks, if he still may. */
  send(envelope: Envelope, recipient: Recipient, ownership: Tenure | undefined): SendResult {
    this.sent += 1;
    if (ownership?.isHeld === false) return this.silence(envelope, recipient.address);
    return recipient.send(envelope);
  }

  /** Accounts for what an actor says whose ownership has lapsed. */
  silence(envelope: Envelope, recipient: string): SendResult {
    this.discard(envelope, recipient, 'lease-lost');
    envelope.reply?.reject(leaseLost(recipient, 'none'));
    return 'dropped';
  }

  deadLetter(letter: DeadLetter): void {
    if (isOutcomeUnknown(letter.reason)) this.reportedUnknown += 1;
    else this.deadLettered += 1;
    const { message, recipient, sender, reason } = letter;
    this.discarded.set(reason, (this.discarded.get(reason) ?? 0) + 1);
    if (this.deadLetters.readers > 0) this.deadLetters.publish(letter);
    this.onDeadLetter?.(letter);
    this.log('debug', { method: message.name, recipient, sender, reason }, 'dead letter');
  }

  /** Logs what the system itself has to say. */
  log(level: 'debug' | 'warn' | 'error', fields: object, text: string): void {
    this.logger[level](fields, text);
  }

  /**
   * The actors have ended, and so do the feeds; with a bridge not before it is detached, since the end of its links makes
   * dead letters of what was sent last.
   */
  closeFeeds(): void {
    this.stopped = true;
    for (const wait of this.waits) wait.abort();
    if (this.bridge !== undefined) return;
    this.deadLetters.close();
    this.events.close();
    this.onClosed?.();
  }

  event(event: SystemEvent): void {
    if (this.events.readers > 0) this.events.publish(event);
  }
}

function isolationOf(runtime: Runtime): typeof fromOutside {
  const enter = runtime.enterHandler?.bind(runtime);
  if (enter === undefined) return fromOutside;
  return <R>(body: (first?: unknown, second?: unknown) => R, first?: unknown, second?: unknown): R =>
    fromOutside(() => enter(() => body(first, second)));
}
