// The `ctx` of one transaction. Each method either stages a change that is stored with the transaction, or
// adds an output that waits for the commit.

import { bindOnRead } from '../bound-methods.ts';
import { requireDuration, shown } from '../argument-checks.ts';
import { isAsync } from '../cell/behaviour.ts';
import type { CellContext } from '../cell/cell-context.ts';
import type { ContextOwner } from '../cell/context-owner.ts';
import { isThenable } from '../async/thenable.ts';
import type { Actor, EveryOptions, SpawnArguments } from '../contract/actor.ts';
import { everyOptions } from '../contract/call-options.ts';
import type { Collection, CollectionItems } from '../contract/collection.ts';
import type { DurableContext, StoreTransactionRunner } from '../contract/durable.ts';
import type { Message } from '../contract/envelope.ts';
import type { Outbox } from '../contract/outbox.ts';
import type { Messages, Protocol } from '../contract/protocol.ts';
import { type ActorRef, isActorRef } from '../contract/ref.ts';
import { subjectOptions } from '../contract/call-options.ts';
import type { SubjectOption } from '../contract/outbox.ts';
import type { ReplySink } from '../contract/reply.ts';
import type { Reminder, ReminderTime, WakeOptions } from '../contract/reminder.ts';
import type { Topic } from '../contract/topic.ts';
import { endedError } from '../draft/draft.ts';
import { plainCopy, withoutDrafts } from '../draft/plain-copy.ts';
import type { ChangeStager } from '../kernel/tenure.ts';
import type { Caller } from '../kernel/run.ts';
import { optionsError } from '../options/issue.ts';
import type { Timer } from '../runtime/runtime.ts';
import { captureContext } from '../runtime/system-empty-context.ts';
import { BaseContext } from './base-context.ts';
import { createCollectionItems, createOutbox, type StagingContext } from './staging.ts';
import type { Transaction } from './transaction.ts';

/** The entity in which a transaction runs. */
export interface TransactionHost extends ContextOwner {
  readonly stager: ChangeStager;
  /** True once a handler or hook of this instance has read `ctx.local`, and so may have changed it. */
  hasUsedLocal: boolean;
  readonly callersTransaction: Transaction | undefined;
  /** Returns a sender for code that runs after the commit. It has the headers of the current message. */
  createCaller(): Caller;
}

/**
 * Returns what `exists(id)` would for the `durable()` entity whose handler has this `ctx`, without a read of the store.
 * @experimental
 */
export const hasStoredState = (ctx: object): boolean => (ctx as TransactionContext).hasStoredState;

/**
 * Calls the listener before the entity's next handler starts, unless the transaction of this `ctx` is rolled back. After
 * that call, only the end of the activation can undo the transaction. The listener must not throw.
 * @experimental
 */
export const onAccept = (ctx: object, listener: () => void): void =>
  (ctx as TransactionContext).onAccept(listener);

export class TransactionContext
  extends BaseContext
  implements DurableContext<Messages, unknown, unknown, unknown, unknown>
{
  readonly sentMs: number | undefined;
  readonly statedSubject: string | undefined;
  readonly #host: TransactionHost;
  readonly #context: CellContext;
  readonly #transaction: Transaction;
  /** The name of the message or hook. */
  readonly #method: string;
  #deferredCount = 0;

  static {
    bindOnRead(this);
  }

  constructor(
    host: TransactionHost,
    context: CellContext,
    transaction: Transaction,
    method: string,
    delivery: Pick<ReplySink, 'sentMs' | 'subject'> | undefined,
  ) {
    super(context);
    this.sentMs = delivery?.sentMs;
    this.statedSubject = delivery?.subject;
    this.#method = method;
    this.#host = host;
    this.#context = context;
    this.#transaction = transaction;
  }

  override get local(): unknown {
    // A handler that has missed its deadline may still be running beside later ones.
    if (this.#transaction.isAbandoned) throw endedError();
    this.#host.hasUsedLocal = true;
    return super.local;
  }

  get state(): unknown {
    return this.#transaction.draft.state;
  }

  set state(state: unknown) {
    this.#transaction.draft.state = state;
  }

  get hasStoredState(): boolean {
    return this.#transaction.store.hasState;
  }

  onAccept(listener: () => void): void {
    this.#transaction.requireRunning();
    this.#transaction.addOutput({ onAccept: listener });
  }

  record(event: unknown): void {
    this.#transaction.record(event);
  }

  outbox<N extends Messages>(protocol: Protocol<N>, id: string): Outbox<N, Messages, true> {
    return createOutbox(this.#stagingContext(), protocol, id) as Outbox<N, Messages, true>;
  }

  collection<T>(collection: Collection<T>): CollectionItems<T> {
    const items = createCollectionItems(this.#stagingContext(), collection);
    // These checks throw. A rejection could go unnoticed in a handler that can't await it.
    const requireAsync = (): void => this.#transaction.requireAsync('reads a collection');
    return {
      ...items,
      get: (key) => (requireAsync(), items.get(key)),
      range: (range) => (requireAsync(), items.range(range)),
    };
  }

  remind(name: string, time: ReminderTime, message: Message, options?: SubjectOption): void {
    this.#schedule({
      remind: { name, time, message, subject: options && subjectOptions.read(options).subject },
    });
  }

  forget(name: string): void {
    this.#schedule({ remind: { name, time: null } });
  }

  deleteAfter(ms: number | null): void {
    this.#schedule({ deleteAfterMs: requireGiven('ms', ms) });
  }

  deleteAt(time: Date | number | null): void {
    this.#schedule({ deleteAt: requireGiven('time', time) });
  }

  reminders(): Promise<readonly Reminder[]> {
    this.#transaction.requireAsync('reads its reminders');
    return this.#context.reminders();
  }

  expiresAt(): Promise<number | undefined> {
    this.#transaction.requireAsync('reads its expiry');
    return this.#context.expiresAt();
  }

  delete(): void {
    this.#transaction.requireRunning();
    this.#transaction.deletes = true;
  }

  joinCommit<C>(runner: StoreTransactionRunner<C>, body: (connection: C) => unknown): void {
    requireFunction(body);
    const enter = captureContext();
    // An ORM's query starts only when it is awaited, so that must happen in the context too.
    const run = (connection: unknown): unknown => enter(async () => body(connection as C));
    this.#transaction.addStatements(runner, run, this.#host.kernel.runtime);
  }

  afterCommit(body: () => unknown): void {
    requireFunction(body);
    this.#defer(body, captureContext());
  }

  override publish<T>(topic: Topic<unknown, T>, value: T): void {
    if (!this.#transaction.isRunning) return super.publish(topic, value);
    requireArgument('topic', typeof topic?.name === 'string', 'a topic', topic);
    const copy = plainCopy(value);
    this.#defer(() => super.publish(topic, copy));
  }

  after(ms: number, message: Message): Timer {
    requireDuration('ms', ms, 0);
    return this.#deferTimer(message, (copy) => this.#context.after(ms, copy));
  }

  every(ms: number, message: Message, options?: EveryOptions): Timer {
    requireDuration('ms', ms, 1);
    const checked = everyOptions.read(options);
    return this.#deferTimer(message, (copy) => this.#context.every(ms, copy, checked));
  }

  spawn<N extends Messages, T, B>(
    actor: Actor<N, T, B>,
    ...options: SpawnArguments<B>
  ): ActorRef<Protocol<N>> {
    this.#transaction.requireAsync('spawns a child');
    const child = this.#context.spawn(actor, ...withoutDrafts(options));
    this.#transaction.addOutput({ onRollback: () => this.#context.stop(child) });
    return child;
  }

  stop(child?: ActorRef): void {
    // This call throws if the ref is not a child.
    if (child !== undefined) this.#host.childAt(child);
    this.#defer(() => this.#context.stop(child));
    this.#transaction.stopsEntity ||= child === undefined;
  }

  watch(ref: ActorRef): void {
    requireArgument('ref', isActorRef(ref), 'a ref', ref);
    this.#defer(() => this.#context.watch(ref));
  }

  unwatch(ref: ActorRef): void {
    requireArgument('ref', isActorRef(ref), 'a ref', ref);
    this.#defer(() => this.#context.unwatch(ref));
  }

  #schedule(options: WakeOptions): void {
    this.#transaction.requireRunning();
    this.#transaction.store.schedule(withoutDrafts(options), this.headers);
  }

  #stagingContext(): StagingContext {
    const [cell, transaction] = [this.#host, this.#transaction];
    transaction.requireRunning();
    return {
      cell,
      headers: this.headers,
      stagerForChange() {
        transaction.requireRunning();
        return cell.stager;
      },
    };
  }

  #deferTimer(message: Message, set: (copy: Message) => Timer): Timer {
    if (typeof message !== 'object' || typeof message?.name !== 'string') {
      const hint = "a timer of a durable() entity sends a message, such as message('tick')";
      throw optionsError([{ path: 'message', message: `must be a message, not ${shown(message)}`, hint }]);
    }
    const copy = plainCopy(message);
    let timer: Timer | undefined;
    let isCancelled = false;
    this.#defer(() => {
      if (!isCancelled) timer = set(copy);
    });
    const cancel = (): void => {
      isCancelled = true;
      timer?.cancel();
    };
    return {
      cancel: () => {
        // No timer fires during a handler, so a cancellation can wait until that handler has returned.
        const canceller = this.#host.callersTransaction;
        if (canceller?.isRunning === true) canceller.addOutput({ onAccept: cancel });
        else if (canceller?.outcome !== 'rolled-back') cancel();
      },
    };
  }

  #defer(body: () => unknown, enter?: (body: () => unknown) => unknown): void {
    this.#transaction.requireRunning();
    this.#transaction.addOutput({ onCommit: this.#guard(body, enter) });
  }

  /** Returns a function that runs `body` on behalf of this entity and message, and logs its failure. */
  #guard(
    body: () => unknown,
    enter: (body: () => unknown) => unknown = this.#host.kernel.runIsolated,
  ): () => void {
    const { kernel } = this.#host;
    const caller = this.#host.createCaller();
    // The log throttles each of a handler's first deferred functions separately, so that the failures of one
    // don't hide those of another.
    const position = Math.min(++this.#deferredCount, 4);
    const logFailure = (error: unknown): void => {
      if (this.#host.logIfReadOnly(error)) return;
      kernel.failureLog.report(
        `${this.#host.protocol.name}.${this.#method} ${position}`,
        { ...this.#host.logFields, method: this.#method, err: error },
        'a function that runs after the commit failed',
      );
    };
    return () => {
      const before = kernel.currentCaller;
      kernel.currentCaller = caller;
      try {
        // A read-only entity must recognize the messages from its own promises, or they would create it again.
        const hasContext = isAsync(body) || this.#host.tenure?.isReadOnly === true;
        const result = hasContext
          ? kernel.runAs(caller, body, enter)
          : enter(() => kernel.runWithoutCaller(body));
        if (isThenable(result)) this.#context.work(Promise.resolve(result).catch(logFailure));
      } catch (error) {
        logFailure(error);
      } finally {
        kernel.currentCaller = before;
      }
    };
  }
}

/** Checks an argument at once, because an error after the commit could only be logged. */
function requireArgument(path: string, isValid: boolean, expected: string, value: unknown): void {
  if (!isValid) throw optionsError([{ path, message: `must be ${expected}, not ${shown(value)}` }]);
}

const requireFunction = (body: unknown): void =>
  requireArgument('body', typeof body === 'function', 'a function', body);

function requireGiven<T>(path: string, value: T): T {
  if (value !== undefined) return value;
  throw optionsError([{ path, message: 'is required', hint: 'pass null to remove the expiry' }]);
}
