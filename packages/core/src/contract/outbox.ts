// Defines the types of `ctx.outbox`, through which an entity sends messages as part of its own write.

import type { Hint } from './hint.ts';
import type {
  Messages,
  AskSpec,
  NoRefusals,
  PayloadOf,
  RefusalInputs,
  Refusing,
  TellSpec,
} from './protocol.ts';
import type { Arguments } from './ref.ts';

/**
 * The reason why a receiver did not apply an outbox message. Either its handler refused the message with one of the
 * refusals `F`, or every attempt to handle it failed.
 */
export type DeliveryFailure<F = NoRefusals> =
  | { [N in keyof F]: { readonly reason: 'refused'; readonly name: N; readonly details: F[N] } }[keyof F]
  | { readonly reason: 'failed'; readonly code: string; readonly message: string };

/**
 * The payload of an `onFailure` message. `P` is the payload type of the message that failed, and `F` its refusals.
 * @example
 * refund: tell<Undelivered<number, { closed: void }>>()
 */
export interface Undelivered<P, F = NoRefusals> {
  /** The id of the entity that the message was sent to. */
  readonly to: string;
  readonly payload: P;
  readonly failure: DeliveryFailure<F>;
}

/** The names of the tells in `M` whose payload accepts a `U`. */
export type TellsAccepting<M extends Messages, U> = {
  [K in keyof M]: M[K] extends TellSpec<infer P, unknown, unknown> ? ([U] extends [P] ? K : never) : never;
}[keyof M];

/** The options of one outbox message. `N` is the union of the sender's messages that can report its failure. */
export interface OutboxOptions<N> {
  /**
   * The name of one of the sender's own tells. If the receiver refuses the message or can't handle it, the sender
   * gets that tell exactly once, with an {@link Undelivered} payload.
   * @defaultValue a message that fails is stored as a dead letter
   */
  readonly onFailure?: N | undefined;
}

/** Advice that the compiler's error about a wrong `onFailure` shows beside the valid names, if there are any. */
export type OnFailureAdvice =
  'onFailure must name a tell of this entity whose payload is Undelivered<Payload, Refusals> of the sent message';

/** The function that stages a message with the declaration `S`, for a sender with the messages `Own`. */
export type OutboxSend<S, Own extends Messages, Advice = never> = (
  ...args: Arguments<
    PayloadOf<S>,
    OutboxOptions<
      | TellsAccepting<
          Own,
          Undelivered<
            PayloadOf<S>,
            S extends Refusing<infer F> ? (F extends RefusalInputs<unknown> ? Omit<F, symbol> : F) : never
          >
        >
      | Advice
    >
  >
) => void;

/**
 * Stages messages for one entity with the messages `M`, on behalf of a sender with the messages `Own`. The outbox of
 * a workflow run also has `start`.
 */
export type Outbox<M extends Messages, Own extends Messages, Advice = never> = {
  /** The functions that stage a message, one for each tell of the receiver's protocol. */
  readonly tell: Hint<'The outbox sends only messages that are declared with tell()'> & {
    readonly [K in keyof M as M[K] extends TellSpec<unknown> ? K : never]: OutboxSend<M[K], Own, Advice>;
  };
} & (M extends { readonly run: AskSpec<unknown, unknown> }
  ? {
      /** Starts the workflow run with this input. */
      readonly start: OutboxSend<M['run'], Own>;
    }
  : unknown);
