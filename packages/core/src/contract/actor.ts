// What a user writes: a contract, a state and a handler for each message. The handlers' context is here too, because each is
// defined by the other: a handler gets a context, and a context spawns actors and replaces handlers.
//
// What an asynchronous handler reads of its message stays the same after an `await`, and when the handler has returned. Code that
// runs on after its state has ended can still read that state, send and log. It sets no timers, spawns nobody and touches nothing of
// the next state.

import type { Headers, Message } from './envelope.ts';
import { optionsError } from '../options/issue.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { StopReason } from './event.ts';
import type { Interceptor } from './interceptor.ts';
import { defaultMailbox, mailboxOptions, type MailboxOptions } from './mailbox.ts';
import { type Migrations, type MigrationsTo, migrationSteps } from './migrations.ts';
import type { AskSpec, MessageSpec, Messages, Protocol, StreamSpec, TellSpec } from './protocol.ts';
import type { ActorRef } from './ref.ts';
import { defaultSupervision, supervision, type Supervision } from './supervision.ts';
import type { Reminder, ReminderTime, WakeOptions } from './reminder.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Timer } from '../runtime/runtime.ts';

/** The state as a stream handler sees it: it runs beside other handlers and so must not change it. */
export type ReadonlyState<S> = S extends (...args: never[]) => unknown
  ? S
  : S extends ReadonlyMap<infer K, infer V>
    ? ReadonlyMap<K, V>
    : S extends ReadonlySet<infer V>
      ? ReadonlySet<V>
      : S extends object
        ? { readonly [K in keyof S]: ReadonlyState<S[K]> }
        : S;

interface CommonContext<M extends Messages, A> {
  readonly self: ActorRef<Protocol<M>>;
  /**
   * The actor that sent the message; undefined from outside actors. Give it a contract: `ctx.sender?.as(Cart)`. It stays the same after
   * an `await`, and when the handler has returned.
   */
  readonly sender: ActorRef | undefined;
  /** Those of the message, as `withHeaders`, a gateway or interceptors have set them. What the handler sends has them too. */
  readonly headers?: Headers | undefined;
  /**
   * What the actor was spawned with; a restart gets the same. This is how a handler reaches other entities, topics, pools and databases:
   * `cluster.entities(order, { args: () => ({ cluster }) })`. Its type is that of the parameter of `state`.
   */
  readonly args: A;
  readonly path: string;
  /**
   * What time it is, in milliseconds since 1970. Use it instead of `Date.now()`: in a simulation the clock is simulated, as the timers are.
   */
  now?(): number;
  /** Which entity this is; undefined for an actor that is none. */
  readonly entityId: string | undefined;
  /**
   * Which ownership of the entity this is: a later one has a higher number. Hand it to whatever must not listen to an
   * earlier owner. Undefined for an actor that is no entity, and where nodes agree on nothing.
   */
  readonly epoch: number | undefined;
  /**
   * False if this entity's node has lost its lease, so that another node may run the entity. Handlers and timers don't start then. Check it in
   * background work before each action that only the owner may start. It is always true for an actor that is not an entity.
   */
  readonly isOwner: boolean;
  /** The system's logger, bound to the path. */
  readonly log: Logger;
  /**
   * Aborts when the work has become pointless: the caller withdrew or ran into its deadline, or the actor stops or
   * restarts. Hand it to whatever you await. A handler that then throws the signal's reason has not failed.
   */
  readonly signal: AbortSignal;
  /**
   * Registers background work. The entity is not passivated, or moved for balance, until the promise settles. When its node leaves or stops,
   * the work has `stopTimeoutMs` to finish. Saves, records and asks are registered automatically. A rejection is logged.
   */
  work?(promise: PromiseLike<unknown>): void;
  /**
   * Starts a child. It stops with its parent, and when its parent restarts.
   * @throws {@link ActorError} ACTOR_NAME_TAKEN when a child of that name is alive, ACTOR_TERMINATED when this state ends.
   */
  spawn<N extends Messages, T, B>(
    actor: Actor<N, T, B>,
    ...options: SpawnArguments<B>
  ): ActorRef<Protocol<N>>;
  /** Stops a child, or without argument this actor, after the message that it handles now. */
  stop(child?: ActorRef): void;
  /**
   * `onTerminated` will run once when that actor is gone, on stop, failure and loss of its node alike, after the messages
   * that it had sent; at once if it is gone already.
   */
  watch(ref: ActorRef): void;
  /** After this, `onTerminated` doesn't run for that watch any more. */
  unwatch(ref: ActorRef): void;
  /**
   * Runs `body` after `ms` as a message of its own, in turn with the mailbox, or sends the message to this actor. Ends with the
   * state; once cancelled it doesn't run, also when it was due, and its message doesn't arrive, also when it waits in the mailbox.
   * An entity stays loaded until then, but it may move, which ends its state.
   * @throws {@link ActorError} ACTOR_TIMERS_FULL when `timersMax` are set already.
   */
  after(ms: number, body: (() => void | Promise<void>) | Message): Timer;
  /**
   * Iterates every `ms` milliseconds, counting from 1, until `ctx.signal` aborts or the state ends. Ticks that were missed
   * are skipped. Outside of a stream it is one of the timers that are bounded by `timersMax`, until the loop is left.
   */
  every(ms: number): AsyncIterableIterator<number>;
  /**
   * As `after`, again and again. A tick that finds the last one still waiting is skipped. An entity doesn't stay loaded for it
   * unless `keepAlive` is true: the timer ends when the entity rests.
   */
  every(ms: number, body: (() => void | Promise<void>) | Message, options?: EveryOptions): Timer;
}

export interface EveryOptions {
  /**
   * An entity stays loaded for as long as the timer is set.
   * @defaultValue false
   */
  readonly keepAlive?: boolean | undefined;
}

export interface SaveOptions extends WakeOptions {
  /**
   * For authors of a `StateStore` with transactions: begins one, calls `save` with it, and ends it. When this rejects nothing has
   * happened, and the entity begins anew with what it had saved before.
   */
  readonly within?: ((save: (transaction: unknown) => Promise<void>) => Promise<void>) | undefined;
}

/** For `tell` and `ask` handlers and for the hooks. */
export interface Context<M extends Messages, S, A> extends CommonContext<M, A> {
  state: S;
  /**
   * Keeps the state as it is now in the `store` of its entities, where it outlives this actor and its node, together with
   * every event that was recorded before. Await it before you answer, and what you have answered is not lost.
   * @throws {@link ActorError} ACTOR_LEASE_LOST when another node owns the entity by now; ACTOR_CONFIG_INVALID for an actor
   * without a store; what the store throws; for `remind` and `deleteAt`, what `ctx.remind` does.
   */
  save(options?: SaveOptions): Promise<void>;
  /**
   * Keeps what has happened, and then changes the state by the definition's `apply`. Costs as much as the event is long, not
   * as the state is. Fails as `save` does; and with what `apply` throws, which leaves nothing kept.
   */
  record(event: unknown, options?: WakeOptions): Promise<void>;
  /**
   * Puts the message that is being handled aside, unanswered, until `unstashAll`.
   * @throws {@link ActorError} ACTOR_STASH_FULL when `stashMax` are there already.
   */
  stash(): void;
  /** Puts everything that was stashed before the mailbox, in its old order. */
  unstashAll(): void;
  /** Replaces the named handlers from the next message on; the others are as `on` says. Without argument: all as `on` says. */
  become(handlers?: Partial<Handlers<M, S, A>>): void;
}

/** What handlers and hooks get. Programs may make a {@link Context} for their tests, so what has come later is here. */
export interface HandlerContext<M extends Messages, S, A, L = unknown> extends Context<M, S, A> {
  /** The value that the definition's `local` returned. It is never saved, and a restart replaces it. */
  readonly local: L;
  become(handlers?: Partial<Handlers<M, S, A, L>>): void;
  now(): number;
  /** @param onStopping - called when `stopping` aborts, or has aborted, while the work is under way. It costs less than that signal */
  work(promise: PromiseLike<unknown>, onStopping?: () => void): void;
  /**
   * Aborts as soon as this state is to end: the entity will move or rest, or the actor stops or restarts. Begin nothing new then.
   * When the node leaves, running work may still finish and save, within `stopTimeoutMs`.
   */
  readonly stopping: AbortSignal;
  /**
   * Deletes what is kept of this entity: its state, its events, and that it is remembered. The actor stops after the message
   * that it handles now, without saving anything more, and the next message begins the entity anew. Fails as `save` does.
   */
  delete(): Promise<void>;
  /**
   * Sends the message to this entity when it is due, wherever it lives then, and wakes it for that. Resolves when the store of the entity
   * keeps the reminder; one of the same name that was set before is replaced. If that one is already due, it still runs when the time is
   * unchanged or the call is made in `onStart`. A handler that keeps something runs once for each due time,
   * any other at least once. One that throws runs again, ten times in some forty minutes.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming what is wrong, also for an actor without a store; ACTOR_UNKNOWN_MESSAGE;
   * ACTOR_NOT_SERIALIZABLE; ACTOR_STORAGE_FULL when there are too many; what `save` does.
   */
  remind(name: string, time: ReminderTime, message: Message): Promise<void>;
  /** Once this resolves, the reminder does not come any more, unless its handler has begun. */
  forget(name: string): Promise<void>;
  /** Those of this entity that are set, or have failed. */
  reminders(): Promise<readonly Reminder[]>;
  /** Returns when this entity is deleted, in milliseconds since 1970, or undefined if no `deleteAt` or `deleteAfterMs` is stored. */
  expiresAt(): Promise<number | undefined>;
}

/**
 * For `stream` handlers: it interleaves with other messages at each `await` and `yield`. To send what changes later, wait for it: by a
 * `FeedSource` in `local`, to which the other handlers publish, or look again with `for await (const _ of ctx.every(100))`.
 */
export interface StreamContext<M extends Messages, S, A> extends CommonContext<M, A> {
  readonly state: ReadonlyState<S>;
}

/** The context that `stream` handlers receive. It adds to {@link StreamContext}, which applications may implement in their tests. */
export interface StreamHandlerContext<M extends Messages, S, A, L = unknown> extends StreamContext<M, S, A> {
  /** The same value as {@link HandlerContext.local}. */
  readonly local: L;
}

type HandlerOf<Spec extends MessageSpec, M extends Messages, S, A, L> =
  Spec extends TellSpec<infer P>
    ? (ctx: HandlerContext<M, S, A, L>, payload: P) => void | Promise<void>
    : Spec extends AskSpec<infer P, infer R>
      ? (ctx: HandlerContext<M, S, A, L>, payload: P) => R | Promise<R>
      : Spec extends StreamSpec<infer P, infer T>
        ? (ctx: StreamHandlerContext<M, S, A, L>, payload: P) => AsyncIterable<T>
        : never;

/** One handler per message of the contract. */
export type Handlers<M extends Messages, S, A, L = unknown> = {
  readonly [K in keyof M]: HandlerOf<M[K], M, S, A, L>;
};

/** A state as it is written to a store, and back. */
export interface StateCodec<S> {
  /** Plain data that has all of the state. */
  readonly encode: (state: S) => unknown;
  /** Gets what `encode` gave; and what was saved before there was a codec, the fields of the state as a plain object. */
  readonly decode: (data: never) => S;
}

export interface ActorDefinition<M extends Messages, S, A, L = unknown> {
  /**
   * The module that exports this actor, always `import.meta.url`. A {@link pool} needs it to run the actor in threads: each of them imports
   * the module.
   */
  readonly module?: string | undefined;
  /** Makes the state, at the start and at each restart, from what the actor was spawned with. */
  readonly state?: ((args: A) => S) | undefined;
  /**
   * Creates `ctx.local`, for values that are never saved: feeds, sockets and caches. It runs after `state` and before `onStart`, at
   * each start and restart and whenever an entity is loaded. Release what it holds in `onStop`, which also runs before a restart.
   * @example
   * local: () => ({ changes: new FeedSource<void>(), prices: new Map<string, number>() })
   */
  readonly local?: (() => L) | undefined;
  /**
   * What an event of `ctx.record` does to the state: changes it, or returns another one. It must not depend on anything else,
   * or change it: each event is tried on a copy of the state first, and the same events make the state again when the entity comes back.
   */
  readonly apply?: ((state: NoInfer<S>, event: never) => NoInfer<S> | void) | undefined;
  /**
   * For the state of an entity that is more than data: an instance of a class would come back without its methods, so
   * `ctx.save()` refuses it.
   * @example
   * { encode: (basket) => ({ ...basket }), decode: (data: object) => Object.assign(new Basket(), data) }
   */
  readonly stored?: StateCodec<NoInfer<S>> | undefined;
  /**
   * How to read what earlier versions of the program have stored: for each version a step to the next. Add one whenever the
   * type of the state or of the events changes: `{ 1: { state: (old: OldCart) => ({ ...old, coupon: '' }) } }`.
   */
  readonly migrate?: Migrations | undefined;
  /**
   * Run one at a time, an asynchronous one to its end before the next message. Stream handlers run beside them.
   */
  readonly on: Handlers<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>;
  /**
   * What happens when this actor fails: in a handler, a hook or a timer's body. An asker gets ACTOR_REMOTE in any case. To
   * {@link refuse} is no failure.
   * @defaultValue as `restart()`, but an error that the asker was told costs the others no pause, and does not count
   */
  readonly supervise?: Supervision | undefined;
  /** @defaultValue bounded(10_000, 'reject') */
  readonly mailbox?: MailboxOptions | undefined;
  /**
   * How many messages may be stashed.
   * @defaultValue 1000
   */
  readonly stashMax?: number | undefined;
  /**
   * How many messages that were sent reliably it remembers, by their keys, so that none runs again; it would run a repetition
   * of an older one. In a `store` they take their room beside the state.
   * @defaultValue 1000
   */
  readonly receiptsMax?: number | undefined;
  /**
   * How many streams it may serve at once; further ones are refused with ACTOR_STREAMS_FULL.
   * @defaultValue 100
   */
  readonly streamsMax?: number | undefined;
  /**
   * How many of those streams one user may have, over all gateways. The user is the header `subject`; streams without it, and streams
   * that another actor opens, are not limited.
   * @defaultValue half of `streamsMax`, rounded up
   */
  readonly subjectStreamsMax?: number | undefined;
  /**
   * How many timers it may have set at once; to set more throws ACTOR_TIMERS_FULL.
   * @defaultValue 1000
   */
  readonly timersMax?: number | undefined;
  /**
   * When it has to stop or to restart: how long what is under way, and then `onStop`, may take, in milliseconds. What then
   * still runs is cut off: its message is a dead letter `stop-timeout`, and the end goes on.
   * @defaultValue 5000
   */
  readonly stopTimeoutMs?: number | undefined;
  /** Wrap its handlers, inside those of the system. Only `handle` of them is used. */
  readonly interceptors?: readonly Pick<Interceptor, 'handle'>[] | undefined;
  /** Runs before the first message, and again after each restart. */
  onStart?(ctx: HandlerContext<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>): void | Promise<void>;
  /** Runs when the state ends, after the last message and after the children have stopped. */
  onStop?(
    ctx: HandlerContext<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>,
    reason: StopReason,
  ): void | Promise<void>;
  /** Runs once for each watched actor that is gone. */
  onTerminated?(
    ctx: HandlerContext<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>,
    ref: ActorRef,
  ): void | Promise<void>;
}

/** An actor that can be spawned any number of times. Made by {@link actor} or {@link pool}. */
export interface Actor<M extends Messages = Messages, S = unknown, A = unknown> {
  readonly protocol: Protocol<M>;
  readonly definition: ActorDefinition<M, S, A>;
}

export interface SpawnOptions {
  /**
   * Unique among its living siblings; 1 to 256 characters, without "/" and control characters, and not "$" first.
   * @defaultValue `$` and a number
   */
  readonly name?: string | undefined;
  /** Instead of the definition's own. */
  readonly supervise?: Supervision | undefined;
}

/** `args` is there when the state needs them. */
export type SpawnArguments<A> = [A] extends [void]
  ? [options?: SpawnOptions & { readonly args?: undefined }]
  : undefined extends A
    ? [options?: SpawnOptions & { readonly args?: A }]
    : [options: SpawnOptions & { readonly args: A }];

type Hook = 'onStart' | 'onStop' | 'onTerminated';
type Unset = 'module' | 'state' | 'local' | 'apply' | 'stored' | 'migrate' | 'subjectStreamsMax' | Hook;

/** @internal */
export const actorOptions: OptionTable<ActorDefinition<Messages, unknown, unknown>, Unset> = new OptionTable({
  module: { rule: rules.text(4_096) },
  state: { rule: rules.callable },
  local: { rule: rules.callable },
  apply: { rule: rules.callable },
  stored: { rule: rules.has('encode', 'decode') },
  migrate: { rule: migrationSteps },
  on: { rule: rules.has(), required: true },
  supervise: { rule: supervision, default: defaultSupervision },
  mailbox: { rule: mailboxOptions.rule, default: defaultMailbox },
  stashMax: { rule: rules.whole(1), default: 1_000 },
  receiptsMax: { rule: rules.whole(1), default: 1_000 },
  streamsMax: { rule: rules.whole(1), default: 100 },
  subjectStreamsMax: { rule: rules.whole(1) },
  timersMax: { rule: rules.whole(1), default: 1_000 },
  stopTimeoutMs: { rule: rules.duration(1), default: 5_000 },
  interceptors: { rule: rules.listOf(rules.interceptor), default: [] },
  onStart: { rule: rules.callable },
  onStop: { rule: rules.callable },
  onTerminated: { rule: rules.callable },
});

/** @internal The parent checks the name, as it knows which are taken. */
export const spawnOptions: OptionTable<
  SpawnOptions & { readonly args?: unknown },
  keyof SpawnOptions | 'args'
> = new OptionTable({
  name: { rule: rules.string },
  args: { rule: rules.anything },
  supervise: { rule: supervision },
});

/**
 * Puts handlers behind a contract.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the options that are wrong, or the handlers that are missing.
 * @example
 * ```ts
 * import { actor, ask, protocol, tell } from '@actor/core';
 *
 * const Counter = protocol('counter', { add: tell<number>(), total: ask<void, number>() });
 * export const counter = actor(Counter, {
 *   state: () => ({ total: 0 }),
 *   on: {
 *     add(ctx, n) {
 *       ctx.state.total += n;
 *     },
 *     total: (ctx) => ctx.state.total,
 *   },
 * });
 * ```
 */
export function actor<
  M extends Messages,
  S = undefined,
  A = void,
  const G extends Migrations = Migrations,
  D = S,
  L = unknown,
>(
  protocol: Protocol<M>,
  definition: ActorDefinition<M, S, A, L> & {
    /** The steps lead to what `stored` reads, where the state is not plain data. */
    readonly migrate?: (G & MigrationsTo<G, NoInfer<D>>) | undefined;
    readonly stored?: { readonly decode: (data: D) => NoInfer<S> } | undefined;
  },
): Actor<M, S, A> {
  actorOptions.check(definition);
  requireHandlers(protocol, definition.on);
  // Only the actor's own handlers see `local`, so its type is not part of the actor's type.
  return { protocol, definition: definition as ActorDefinition<M, S, A> };
}

// Types are gone at run time, and a handler that is missing would show only when its message comes.
function requireHandlers(protocol: Protocol, on: object): void {
  const missing = [...protocol.methods.keys()].filter((name) => typeof Reflect.get(on, name) !== 'function');
  const unknown = Object.keys(on).filter((name) => !protocol.methods.has(name));
  if (missing.length + unknown.length === 0) return;
  const issues = [
    ...missing.map((name) => ({ path: `on.${name}`, message: 'must be a function' })),
    ...unknown.map((name) => ({ path: `on.${name}`, message: `handles no message of "${protocol.name}"` })),
  ];
  throw optionsError(issues, { details: { path: 'on' } });
}
