// A test probe: an actor that records the messages it receives, replies when the test tells it to, and fails
// the test if an expected message does not arrive.

import type { Actor } from '../contract/actor.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { Cell, cellFactory } from '../cell/cell.ts';
import { Envelope } from '../contract/envelope.ts';
import { assert } from '../errors.ts';
import { mailboxFullError } from '../contract/caller-errors.ts';
import type { Recipient } from '../contract/recipient.ts';
import { RefHandle } from '../ref/ref-handle.ts';
import type { CellInit } from '../cell/lifecycle.ts';
import type { LiveView, LiveViews } from '../contract/live-view.ts';
import type { Method } from '../contract/method.ts';
import type { Messages, Protocol } from '../contract/protocol.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import type { ActorSystem } from '../system/system.ts';
import { type AnyMessage, type ProbeMessage, toProbeMessage } from './probe-message.ts';

/** The maximum number of buffered messages. Further messages are rejected, as by a full mailbox. */
const messagesMax = 10_000;

type ViewValue<F> = F extends (...params: never) => LiveView<infer T> ? T : never;

export interface ProbeOptions {
  /**
   * The name of the probe's actor.
   * @defaultValue a name that the system generates
   */
  readonly name?: string | undefined;
  /**
   * The timeout of an expectation, in milliseconds of the system's runtime.
   * @defaultValue 1000
   */
  readonly withinMs?: number | undefined;
}

const probeOptions = new OptionTable<ProbeOptions, 'name'>({
  name: { rule: rules.string },
  withinMs: { rule: rules.duration(0), default: 1_000 },
});

const expectOptions = new OptionTable<
  {
    /**
     * How long to wait, in milliseconds.
     * @defaultValue the probe's `withinMs`
     */
    withinMs?: number | undefined;
  },
  'withinMs'
>({ withinMs: { rule: rules.number } }, { others: 'any', takesNull: true });

const expectNoMessageOptions = new OptionTable<{
  /** How long no message may arrive, in milliseconds. */
  forMs?: number | undefined;
}>({ forMs: { rule: rules.number, default: 100 } }, { others: 'any', takesNull: true });

/**
 * Spawns a test probe for the protocol.
 *
 * @example
 * const printer = probe(system, Printer);
 * office.tell.print({ pages: 3, on: printer.ref });
 * const job = await printer.expectMessage('job');
 * expect(job.payload).toEqual({ pages: 3 });
 * job.reply('done');
 */
export function probe<M extends Messages>(
  system: ActorSystem,
  protocol: Protocol<M>,
  options: ProbeOptions = {},
): Probe<M> {
  return new Probe(system, protocol, options);
}

/**
 * A test actor that queues the messages it receives, so that a test can assert on them. Create it with
 * {@link probe}.
 *
 * @example
 * await using printer = probe(system, Printer);
 * office.tell.print({ pages: 0, on: printer.ref });
 * await printer.expectNoMessage({ forMs: 100 });
 */
export class Probe<M extends Messages = Messages> implements AsyncDisposable {
  readonly ref: ActorRef<Protocol<M>>;
  readonly #system: ActorSystem;
  readonly #cell: ProbeCell;
  readonly #defaultTimeoutMs: number;
  readonly #bufferedMessages: AnyMessage[] = [];
  readonly #ignoredNames = new Set<string>();
  readonly #viewValues = new Map<string, unknown>();
  readonly #terminatedActorKeys = new Set<string>();
  readonly #pendingExpectations = new Set<() => void>();

  /** See {@link probe}. */
  constructor(system: ActorSystem, protocol: Protocol<M>, options: ProbeOptions) {
    const { name, withinMs } = probeOptions.read(options);
    this.#system = system;
    this.#defaultTimeoutMs = withinMs;
    const viewNames = [...protocol.methods.values()].flatMap((method) => (method.view ? method.name : []));
    const made: { cell?: ProbeCell } = {};
    const blueprint: Actor = {
      protocol,
      definition: {
        on: {},
        views: Object.fromEntries(viewNames.map((view) => [view, () => this.#valueOf(view)])),
      },
      ...{
        [cellFactory]: (seed: CellInit) => (made.cell = new ProbeCell(seed, (one) => this.#receive(one))),
      },
    };
    this.ref = system.spawn(blueprint, name === undefined ? {} : { name }) as ActorRef<Protocol<M>>;
    assert(made.cell !== undefined, 'spawning a probe must create its cell');
    this.#cell = made.cell;
  }

  /** The names of the received messages that no expectation has consumed yet, oldest first. */
  get unexpected(): readonly string[] {
    return this.#bufferedMessages.map(({ name }) => name);
  }

  /**
   * Waits for the next message, which must have the given name.
   * @throws {@link ActorError} ACTOR_ASSERTION if another message arrives first, or none arrives within
   * `withinMs`.
   */
  async expectMessage<K extends keyof M & string>(
    name: K,
    options: { readonly withinMs?: number | undefined } = {},
  ): Promise<ProbeMessage<M, K>> {
    const withinMs = expectOptions.read(options).withinMs ?? this.#defaultTimeoutMs;
    const next = await this.#waitFor(() => this.#bufferedMessages.shift(), withinMs);
    const { address } = this.ref;
    assert(next !== undefined, `${address} expected "${name}" but received nothing within ${withinMs} ms`);
    assert(next.name === name, `${address} expected "${name}" but received "${next.name}"`);
    return next as unknown as ProbeMessage<M, K>;
  }

  /**
   * Asserts that no message is buffered and none arrives within `forMs` (default 100).
   * @throws {@link ActorError} ACTOR_ASSERTION if there is a message.
   */
  async expectNoMessage(options: { readonly forMs?: number | undefined } = {}): Promise<void> {
    const found = await this.#waitFor(
      () => this.#bufferedMessages[0],
      expectNoMessageOptions.read(options).forMs,
    );
    assert(found === undefined, `${this.ref.address} expected no message but received "${found?.name}"`);
  }

  /**
   * Sets the value of a view, for all parameters and users. Reading a view before its value is set fails.
   * @example
   * stock.setView('left', 3);
   */
  setView<K extends keyof LiveViews<M> & string>(name: K, value: ViewValue<LiveViews<M>[K]>): void {
    this.#viewValues.set(name, value);
    this.#cell.updateViews();
  }

  #valueOf(view: string): unknown {
    assert(this.#viewValues.has(view), `the view "${view}" of a probe has no value. Call setView() first`);
    return this.#viewValues.get(view);
  }

  /** Stops recording the named messages. An ignored ask never gets a reply. */
  ignore(...names: readonly (keyof M & string)[]): void {
    for (const name of names) this.#ignoredNames.add(name);
  }

  /** Watches an actor, so that `expectTerminated` can wait for it to stop. */
  watch(ref: ActorRef): void {
    const recipient: Recipient = RefHandle.targetOf(ref);
    recipient.watch({
      terminated: () => {
        this.#terminatedActorKeys.add(actorKey(ref));
        this.#checkExpectations();
      },
    });
  }

  /**
   * Waits until the watched actor has stopped.
   * @throws {@link ActorError} ACTOR_ASSERTION if it has not stopped within `withinMs`.
   */
  async expectTerminated(
    ref: ActorRef,
    options: { readonly withinMs?: number | undefined } = {},
  ): Promise<void> {
    const withinMs = expectOptions.read(options).withinMs ?? this.#defaultTimeoutMs;
    const isTerminated = await this.#waitFor(
      () => this.#terminatedActorKeys.delete(actorKey(ref)) || undefined,
      withinMs,
    );
    assert(
      isTerminated === true,
      `${this.ref.address} expected ${ref.address} to stop within ${withinMs} ms`,
    );
  }

  /**
   * Runs `body` as if in a handler of the probe, so that the messages it sends have the probe as their
   * sender.
   */
  speak<T>(body: () => T): T {
    const { kernel } = this.#cell;
    const before = kernel.currentCaller;
    kernel.currentCaller = this.#cell;
    try {
      return body();
    } finally {
      kernel.currentCaller = before;
    }
  }

  /** Stops the probe's actor. `expectMessage` can still return the messages that are already buffered. */
  stop(): Promise<void> {
    return this.#system.stopActor(this.ref);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #receive(envelope: Envelope): SendResult {
    const { kernel, address } = this.#cell;
    if (this.#bufferedMessages.length >= messagesMax) {
      kernel.discard(envelope, address, 'mailbox-full');
      envelope.reply?.reject(mailboxFullError(address, messagesMax));
      return 'rejected';
    }
    kernel.processedMessageCount += 1;
    const { method, reply } = envelope;
    if (reply !== undefined) reply.stage = 'started';
    // A reliable tell is acknowledged as soon as it is received.
    if (reply?.kind === 'ask' && method.kind === 'tell') reply.resolve(undefined);
    if (!this.#ignoredNames.has(method.name)) {
      this.#bufferedMessages.push(toProbeMessage(envelope));
      this.#checkExpectations();
    }
    return 'accepted';
  }

  #checkExpectations(): void {
    for (const check of [...this.#pendingExpectations]) check();
  }

  /** Resolves with the first value that `take` returns, or with undefined after `withinMs`. */
  #waitFor<T>(take: () => T | undefined, withinMs: number): Promise<T | undefined> {
    const found = this.#pendingExpectations.size === 0 ? take() : undefined;
    if (found !== undefined) return Promise.resolve(found);
    return new Promise((resolve) => {
      const done = (value: T | undefined): void => {
        timer.cancel();
        this.#pendingExpectations.delete(check);
        resolve(value);
      };
      const check = (): void => {
        const value = take();
        if (value !== undefined) done(value);
      };
      const timer = this.#cell.kernel.runtime.after(withinMs, () => done(undefined));
      this.#pendingExpectations.add(check);
    });
  }
}

/**
 * The actor cell behind a probe. It passes messages to the probe instead of a handler, and otherwise starts
 * and stops like a normal actor.
 */
class ProbeCell extends Cell {
  readonly #receive: (envelope: Envelope) => SendResult;

  constructor(seed: CellInit, receive: (envelope: Envelope) => SendResult) {
    super(seed);
    this.#receive = receive;
  }

  updateViews(): void {
    this.lazyFields?.views?.values.touch();
  }

  override tell(method: Method, payload: unknown, sender: ActorRef | undefined): SendResult {
    return this.send(new Envelope(method, payload, sender));
  }

  override send(envelope: Envelope): SendResult {
    const { name, kind } = envelope.method;
    const known = this.protocol.methods.get(name);
    const fits = known !== undefined && (known.kind === kind || (kind === 'tell' && known.kind === 'ask'));
    return fits && known.view === undefined && !this.isStoppingOrStopped
      ? this.#receive(envelope)
      : super.send(envelope);
  }
}

function actorKey(ref: ActorRef): string {
  return `${ref.address}#${ref.uid ?? ''}`;
}
