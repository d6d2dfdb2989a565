// The context that handlers get: a narrow door to their cell. Handlers that return at once share one for all messages of a sender. An
// asynchronous one and a stream have their own, which knows their message.

import type {
  Actor,
  EveryOptions,
  HandlerContext,
  Handlers,
  SaveOptions,
  SpawnArguments,
} from '../contract/actor.ts';
import { requireDuration } from '../bound.ts';
import { everyOptions, recordOptions, saveOptions } from '../contract/call-options.ts';
import type { ContextOwner } from './context-owner.ts';
import type { Headers, Message } from '../contract/envelope.ts';
import { ActorError } from '../errors.ts';
import { terminated } from '../contract/failure.ts';
import { optionsError } from '../options/issue.ts';
import { Handle } from '../ref/handle.ts';
import type { Sent, Subject } from './handling.ts';
import { LocalPath } from '../addresses/local-path.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Messages, Protocol } from '../contract/protocol.ts';
import { Receipts } from './receipts.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { Timer } from '../runtime/runtime.ts';
import type { KeepOptions, KeptState, ReminderKeeper, StateKeeper } from '../kernel/ownership.ts';
import type { Reminder, ReminderTime, WakeOptions } from '../contract/reminder.ts';
import { StreamRun } from './stream-run.ts';
import { Ticker } from './ticker.ts';
import type { Alarm } from './timers.ts';

type Body = (() => void | Promise<void>) | Message;

/** Messages that no actor has sent, and that have no headers. */
const fromOutside: Sent = { sender: undefined, headers: undefined };
/** Stands for the messages of the first sender, until there is one. */
const unclaimed: Sent = { sender: undefined, headers: undefined };

/**
 * What still runs when its state has ended keeps that state to itself and reaches nothing of the next one.
 */
export class CellContext implements HandlerContext<Messages, unknown, unknown>, KeptState {
  readonly #cell: ContextOwner;
  /** The context that the state began with, which the others share; undefined where it is that itself. */
  readonly #home: CellContext | undefined;
  /** Whom it belongs to; undefined when it is for all. */
  #subject: Subject | Sent | undefined;
  #state: unknown;
  #local: unknown;
  /** Of what was sent reliably; undefined until the first of that. */
  #receipts: Receipts | undefined;

  /** Without a home, the context of a new state. */
  constructor(cell: ContextOwner, subject?: Subject | Sent, home?: CellContext) {
    this.#cell = cell;
    this.#home = home;
    this.#subject = subject;
  }

  /** That of a new state which no hook knows: the first sender gets it, and most actors need no other. */
  static ofMessages(cell: ContextOwner): CellContext {
    return new CellContext(cell, unclaimed);
  }

  /** One with the same state. */
  of(subject: Subject | Sent | undefined): CellContext {
    return new CellContext(this.#cell, subject, this.home);
  }

  /** For hooks, which have no message. */
  ofNone(): CellContext {
    return this.#subject === undefined ? this : this.of(undefined);
  }

  /** For all messages with that sender and those headers. */
  ofSender({ sender, headers }: Sent): CellContext {
    const sent = sender === undefined && headers === undefined ? fromOutside : { sender, headers };
    if (this.#subject !== unclaimed) return this.of(sent);
    this.#subject = sent;
    return this;
  }

  /** It knows that sender and those headers. */
  isFor({ sender, headers }: Sent): boolean {
    const subject = this.#subject;
    return (
      subject !== undefined &&
      subject.sender === sender &&
      subject.headers === headers &&
      subject !== unclaimed
    );
  }

  /** It belongs to that message from now on. Gives one for the others. */
  leaveTo(subject: Subject): CellContext {
    this.#subject = subject;
    return this.of(undefined);
  }

  /** The context that the state began with. */
  get home(): CellContext {
    return this.#home ?? this;
  }

  get state(): unknown {
    return this.home.#state;
  }

  set state(state: unknown) {
    this.home.#state = state;
  }

  get local(): unknown {
    return this.home.#local;
  }

  /** Runs the definition's `local`. The cell calls this once, on the context that a state begins with. */
  createLocal(): void {
    this.#local = this.#cell.definition.local?.();
  }

  restore({ state, receipts }: KeptState): void {
    this.#state = state;
    const [first] = receipts;
    if (first !== undefined) this.#receipts = new Receipts(this.#cell.definition.receiptsMax, receipts);
  }

  /** The state is the outcome of the message already. */
  hasReceipt(receipt: string | undefined): boolean {
    return receipt !== undefined && this.home.#receipts?.has(receipt) === true;
  }

  /** From now on the state is the outcome of the message. */
  addReceipt(receipt: string | undefined): void {
    if (receipt === undefined) return;
    const { home } = this;
    home.#receipts ??= new Receipts(this.#cell.definition.receiptsMax);
    home.#receipts.add(receipt);
  }

  get self(): ActorRef {
    return this.#cell.self;
  }

  get sender(): ActorRef | undefined {
    return this.#message()?.sender;
  }

  get headers(): Headers | undefined {
    return this.#message()?.headers;
  }

  get args(): unknown {
    return this.#cell.args;
  }

  now(): number {
    return this.#cell.kernel.runtime.wallMs();
  }

  get entityId(): string | undefined {
    return this.#cell.ownership?.entityId;
  }

  get epoch(): number | undefined {
    return this.#cell.ownership?.epoch;
  }

  get isOwner(): boolean {
    return this.#cell.ownership?.isHeld !== false;
  }

  save(options?: SaveOptions): Promise<void> {
    const issues = options === undefined ? undefined : saveOptions.issues(options);
    if (issues?.length) return this.#watch(Promise.reject(optionsError(issues)), 'a state was not kept');
    const { ownReceipt } = this.#cell;
    const { state, receipts } = this.home;
    const all = ownReceipt === undefined ? receipts : [...receipts, ownReceipt];
    return this.#keep((keeper) => {
      const saved = keeper.save({ state, receipts: all }, this.#withHeaders(options));
      return ownReceipt === undefined ? saved : saved.then(() => this.home.addReceipt(ownReceipt));
    });
  }

  record(event: unknown, given?: WakeOptions): Promise<void> {
    // `events.map(record)` passes a number.
    const options = typeof given === 'object' ? given : undefined;
    const issues = options === undefined ? undefined : recordOptions.issues(options);
    if (issues?.length) return this.#watch(Promise.reject(optionsError(issues)), 'a state was not kept');
    const { apply } = this.#cell.definition;
    const receipt = this.#cell.ownReceipt;
    const home = this.home;
    let hasHappened = false;
    const happen = (kept: unknown): void => {
      hasHappened = true;
      home.#state = apply?.(home.#state, kept) ?? home.#state;
      home.addReceipt(receipt);
    };
    return this.#keep(async (keeper) => {
      if (apply === undefined) throw unkept('To record events, an actor needs `apply` beside its `state`.');
      await keeper.record({ event, receipt }, home, happen, this.#withHeaders(options));
      if (hasHappened) return;
      try {
        happen(event);
      } catch (error) {
        await keeper.retract?.({ event, receipt }, home.receipts);
        throw error;
      }
    });
  }

  work(promise: PromiseLike<unknown>, onStopping?: () => void): void {
    const cell = this.#cell;
    const { works } = cell;
    const failed = (error: unknown): void =>
      cell.kernel.log('warn', { actor: cell.path, err: error }, 'work beside the handlers failed');
    const stop = (): void => {
      try {
        onStopping?.();
      } catch (error) {
        failed(error);
      }
    };
    works?.begin('background');
    const unlisten = onStopping === undefined || this.#isOver() ? undefined : cell.whenStopping(stop);
    if (unlisten === undefined) stop();
    const done = (): void => {
      unlisten?.();
      works?.end('background');
    };
    Promise.resolve(promise).then(done, (error: unknown) => {
      failed(error);
      done();
    });
  }

  async delete(): Promise<void> {
    const { ownReceipt } = this.#cell;
    const { receipts } = this.home;
    const all = ownReceipt === undefined ? receipts : [...receipts, ownReceipt];
    await this.#keep(async (keeper) => {
      if (keeper.delete === undefined) throw unkept('the version of @actor/cluster can delete no state');
      await keeper.delete(all);
    });
    this.#cell.order({ kind: 'stop', reason: { kind: 'deleted' } });
  }

  remind(name: string, time: ReminderTime, message: Message): Promise<void> {
    const { headers } = this;
    return this.#remember((reminders) => reminders.set(name, time, message, headers));
  }

  forget(name: string): Promise<void> {
    return this.#remember((reminders) => reminders.forget(name));
  }

  reminders(): Promise<readonly Reminder[]> {
    return this.#remember((reminders) => reminders.list());
  }

  expiresAt(): Promise<number | undefined> {
    return this.#remember(async (reminders) => {
      if (reminders.expiresAt === undefined) throw unkept('Upgrade @actor/cluster to use ctx.expiresAt().');
      return reminders.expiresAt();
    });
  }

  /** Of the messages that have led to the state. */
  get receipts(): Iterable<string> {
    return this.#receipts ?? [];
  }

  get path(): string {
    return this.#cell.path;
  }

  get log(): Logger {
    return this.#cell.log;
  }

  get signal(): AbortSignal {
    const subject = this.#subject;
    if (subject !== undefined && 'signal' in subject) return subject.signal;
    return this.#isOver() ? AbortSignal.abort(this.#over()) : this.#cell.signal;
  }

  get stopping(): AbortSignal {
    return this.#isOver() ? AbortSignal.abort(this.#over()) : this.#cell.stopping;
  }

  spawn<N extends Messages, T, B>(
    actor: Actor<N, T, B>,
    ...[options]: SpawnArguments<B>
  ): ActorRef<Protocol<N>> {
    if (this.#isOver()) throw this.#over();
    return this.#cell.spawn(actor as unknown as Actor, options).self as ActorRef<Protocol<N>>;
  }

  stop(child?: ActorRef): void {
    if (this.#isOver()) return;
    const cell = child === undefined ? this.#cell : this.#cell.childAt(child);
    cell?.order({ kind: 'stop', reason: { kind: 'stopped' } });
  }

  watch(ref: ActorRef): void {
    if (this.#isOver()) return;
    const target = Handle.recipientOf(ref);
    this.#cell.watchFor(ref, target instanceof LocalPath ? (target.occupant() ?? target) : target);
  }

  unwatch(ref: ActorRef): void {
    if (this.#isOver()) return;
    const target = Handle.recipientOf(ref);
    this.#cell.unwatchFor(ref, target instanceof LocalPath ? (target.occupant() ?? target) : target);
  }

  stash(): void {
    if (!this.#isOver()) this.#cell.stash();
  }

  unstashAll(): void {
    if (!this.#isOver()) this.#cell.unstashAll();
  }

  become(handlers?: Partial<Handlers<Messages, unknown, unknown>>): void {
    if (!this.#isOver()) this.#cell.become(handlers);
  }

  after(ms: number, body: Body): Timer {
    requireDuration('ms', ms, 0);
    return this.#set({ ms, repeats: false, keepAlive: true, body });
  }

  every(ms: number): AsyncIterableIterator<number>;
  every(ms: number, body: Body, options?: EveryOptions): Timer;
  every(ms: number, body?: Body, options?: EveryOptions): AsyncIterableIterator<number> | Timer {
    requireDuration('ms', ms, 1);
    const { keepAlive } = everyOptions.read(options);
    return body === undefined ? this.#ticker(ms) : this.#set({ ms, repeats: true, keepAlive, body });
  }

  #withHeaders(options: SaveOptions | undefined): KeepOptions | undefined {
    const { within, remind, deleteAt, deleteAfterMs } = options ?? {};
    if ((remind ?? undefined) === undefined) return options ?? undefined;
    return { within, remind, deleteAt, deleteAfterMs, headers: this.headers };
  }

  #keep(body: (keeper: StateKeeper) => Promise<void>): Promise<void> {
    return this.#watch(this.#write(body), 'a state was not kept');
  }

  #remember<T>(body: (reminders: ReminderKeeper) => Promise<T>): Promise<T> {
    const remembered = this.#write((_, reminders) => {
      if (reminders === undefined) throw unkept('the version of @actor/cluster has no reminders');
      return body(reminders);
    });
    return this.#watch(remembered, 'a reminder was not kept');
  }

  async #write<T>(
    body: (keeper: StateKeeper, reminders: ReminderKeeper | undefined) => Promise<T>,
  ): Promise<T> {
    if (this.#isOver()) throw this.#over();
    const { works, ownership } = this.#cell;
    if (ownership?.keeper === undefined)
      throw unkept('This actor has no store: give one to `cluster.entities(actor, { store })`.');
    works?.begin('write');
    let written: T;
    try {
      written = await body(ownership.keeper, ownership.reminders);
    } finally {
      works?.end('write');
    }
    // Whoever goes on must not believe that it may.
    if (this.#isOver()) throw this.#over();
    return written;
  }

  /** The same promise. A failure that nobody waits for is in the log, and does not end the process. */
  #watch<T>(promise: Promise<T>, failure: string): Promise<T> {
    const { kernel, path } = this.#cell;
    promise.catch((error: unknown) => kernel.log('warn', { actor: path, err: error }, failure));
    return promise;
  }

  #ticker(everyMs: number): Ticker {
    const { runtime } = this.#cell.kernel;
    if (!this.#mayBegin()) return new Ticker({ runtime, everyMs, signal: AbortSignal.abort() });
    // The signal of a handler that has returned is never aborted; that of a stream is, by the end of the state at the latest.
    const timers = this.#subject instanceof StreamRun ? undefined : this.#cell.timers();
    return new Ticker({ runtime, everyMs, signal: this.signal, timers });
  }

  #set(alarm: Omit<Alarm, 'headers'>): Timer {
    // Timers die with the state, and one of a dead state is born dead.
    if (!this.#mayBegin()) return { cancel: () => {} };
    return this.#cell.timers().set({ headers: this.headers, ...alarm });
  }

  #message(): Sent | undefined {
    return this.#subject ?? (this.#isOver() ? undefined : this.#cell.message);
  }

  /** Its state has ended. */
  #isOver(): boolean {
    return !this.#cell.owns(this.home);
  }

  /** Its state lives, and not only for onStop. */
  #mayBegin(): boolean {
    return !this.#isOver() && this.#cell.isRunning;
  }

  #over(): ActorError {
    return terminated(this.#cell.address, 'has ended the state that this context belongs to');
  }
}

function unkept(why: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' } });
}
