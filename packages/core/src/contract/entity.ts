// Defines `entity()`, which declares that an actor runs only as an entity. Its handlers can rely on
// `ctx.entityId`, because `spawn` and `pool` reject such a definition.

import { configError } from '../errors.ts';
import type { Actor, ActorDefinition, HandlerContext, StreamHandlerContext, ViewFunctions } from './actor.ts';
import { actor, type DeclaresViews, type RequiresViews } from './define-actor.ts';
import type { StopReason } from './event.ts';
import type { Migrations, MigrationsTo } from './migrations.ts';
import type { AskSpec, MessageSpec, Messages, Protocol, StreamSpec, TellSpec } from './protocol.ts';
import type { ActorRef } from './ref.ts';

/** The context of the handlers and hooks of an {@link entity}. */
export interface EntityContext<M extends Messages, S, A, L = unknown> extends HandlerContext<M, S, A, L> {
  /** The id of this entity. */
  readonly entityId: string;
  become(handlers?: Partial<EntityHandlers<M, S, A, L>>): void;
}

/** The context of the `stream` handlers of an {@link entity}. */
export interface EntityStreamContext<M extends Messages, S, A, L = unknown> extends StreamHandlerContext<
  M,
  S,
  A,
  L
> {
  /** The id of this entity. */
  readonly entityId: string;
}

type EntityHandlerOf<Spec extends MessageSpec, M extends Messages, S, A, L> =
  Spec extends TellSpec<unknown, unknown, infer P>
    ? (ctx: EntityContext<M, S, A, L>, payload: P) => void | Promise<void>
    : Spec extends AskSpec<unknown, unknown, unknown, infer P, infer R>
      ? (ctx: EntityContext<M, S, A, L>, payload: P) => R | Promise<R>
      : Spec extends StreamSpec<unknown, unknown, unknown, infer P, infer T>
        ? (ctx: EntityStreamContext<M, S, A, L>, payload: P) => AsyncIterable<T>
        : never;

/** The handlers of an {@link entity}, one for each message of its protocol that is not a view. */
export type EntityHandlers<M extends Messages, S, A, L = unknown> = {
  readonly [K in keyof M as M[K] extends { readonly view: object } ? never : K]: EntityHandlerOf<
    M[K],
    M,
    S,
    A,
    L
  >;
};

/** The definition that is passed to {@link entity}. It has the same options as an {@link ActorDefinition}. */
export interface EntityDefinition<M extends Messages, S, A, L = unknown> extends Omit<
  ActorDefinition<M, S, A, L>,
  'on' | 'views' | 'onStart' | 'onStop' | 'onTerminated'
> {
  /**
   * The message handlers. They run one at a time, and an asynchronous handler finishes before the next
   * message starts. Stream handlers run concurrently with them.
   */
  readonly on: EntityHandlers<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>;
  /**
   * The functions that compute the protocol's views. Each must be synchronous, change nothing and return plain data.
   * With a store, they see only the writes that the store has acknowledged.
   */
  readonly views?: ViewFunctions<M, NoInfer<S>, NoInfer<L>, string> | undefined;
  /** Runs before the first message of each activation, and again after each restart. */
  onStart?(ctx: EntityContext<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>): void | Promise<void>;
  /** Runs when the entity is passivated, moves, stops or restarts, after its children have stopped. */
  onStop?(
    ctx: EntityContext<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>,
    reason: StopReason,
  ): void | Promise<void>;
  /** Runs once for each watched actor that has terminated. */
  onTerminated?(
    ctx: EntityContext<M, NoInfer<S>, NoInfer<A>, NoInfer<L>>,
    ref: ActorRef,
  ): void | Promise<void>;
}

/** An actor that runs only as an entity or a singleton. Create one with {@link entity}. */
export interface Entity<M extends Messages = Messages, S = unknown, A = unknown> extends Actor<M, S, A> {
  readonly isEntity: true;
}

/**
 * Defines an actor that runs only as an entity, so that `ctx.entityId` is always a string. It takes the same
 * definition as {@link actor}. Pass the result to `cluster.entities` or `cluster.singleton`; `spawn` and
 * `pool` reject it.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid options or the missing handlers.
 *
 * @example
 * ```ts
 * import { ask, entity, protocol } from '@actor/core';
 *
 * const User = protocol('user', { initial: ask<void, string>() });
 * export const user = entity(User, { on: { initial: (ctx) => ctx.entityId.charAt(0) } });
 * ```
 */
export function entity<
  M extends Messages,
  S = undefined,
  A = void,
  const G extends Migrations = Migrations,
  D = S,
  L = unknown,
  V extends string = never,
>(
  protocol: Protocol<M> & DeclaresViews<V>,
  definition: EntityDefinition<NoInfer<M>, S, A, L> &
    RequiresViews<NoInfer<V>> & {
      /** The migrations must produce the state, or the data that `stored` decodes if the entity has a codec. */
      readonly migrate?: (G & MigrationsTo<G, NoInfer<D>>) | undefined;
      readonly stored?: { readonly decode: (data: D) => NoInfer<S> } | undefined;
    },
): Entity<M, S, A> {
  // The two types of definition differ only in the type of `ctx.entityId`.
  return { ...actor<M, S, A>(protocol, definition as never), isEntity: true };
}

/**
 * @internal Checks that an actor can run without an entity id.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if it was defined with {@link entity}.
 */
export function requireSpawnable(
  candidate: Pick<Entity, 'protocol'> & { readonly isEntity?: unknown },
): void {
  if (candidate.isEntity !== true) return;
  const { name } = candidate.protocol;
  throw configError(
    `"${name}" is defined with entity(), so it needs an entity id and can't be spawned or pooled. Pass it to ` +
      'cluster.entities(), or define it with actor().',
    { path: 'actor', value: name },
  );
}
