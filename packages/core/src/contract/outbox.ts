// Defines the types of `ctx.outbox`, through which an entity sends messages as part of its own write.

import type {
  Messages,
  AskSpec,
  HandlerReplyOf,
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

/**
 * The payload of an `onEnd` message. `id` is the id of the run, and the other fields are those of its `status()`.
 * @example
 * orderEnded: tell<RunEnded<Receipt>>()
 */
export type RunEnded<R = unknown> =
  | { readonly id: string; readonly state: 'done'; readonly result: R }
  | {
      readonly id: string;
      readonly state: 'cancelled';
      /** The reason for the cancellation. */
      readonly cancelled: string;
      /** The final failure that cancelled the run, if any. */
      readonly error?:
        | {
            readonly name: string;
            readonly message: string;
            readonly code?: string | number | undefined;
            /** The error's other plain fields, such as `refusal` and `details`. */
            readonly fields?: Readonly<Record<string, unknown>> | undefined;
          }
        | undefined;
    };

/** True if the message with the declaration `S` declares a refusal. */
export type CanRefuse<S> =
  S extends Refusing<infer F> ? ([keyof F & string] extends [never] ? false : true) : false;

/** The names of the tells in `M` whose payload accepts a `U`, and which declare no refusal. */
export type TellsAccepting<M extends Messages, U> = {
  [K in keyof M]: M[K] extends TellSpec<infer P, unknown, unknown>
    ? [U, CanRefuse<M[K]>] extends [P, false]
      ? K
      : never
    : never;
}[keyof M];

/** States whose data a piece of pending work is. */
export interface SubjectOption {
  /**
   * The id of the user or customer whose data this is, with up to 1,024 characters. `cluster.findWork` and
   * `cluster.eraseWork` select by it. It is never taken from the `subject` header, which says who called.
   * @defaultValue none
   */
  readonly subject?: string | undefined;
}

/** The options of one outbox message. `N` is the union of the sender's messages that can report its failure. */
export interface OutboxOptions<N> extends SubjectOption {
  /**
   * The name of one of the sender's own tells. If the receiver refuses the message or can't handle it, the sender
   * gets that tell exactly once, with an {@link Undelivered} payload. It is required if the message declares refusals.
   * @defaultValue a message that fails is stored as a dead letter
   */
  readonly onFailure?: N | undefined;
  /**
   * Stores the message even if too many wait for its receiver. Use it only where the number of such messages has another
   * bound, as for the last message of an entity that is deleted.
   * @defaultValue false: a full backlog throws ACTOR_MAILBOX_FULL
   */
  readonly ignoreBacklog?: boolean | undefined;
}

/** The options of an outbox message that declares refusals. */
export interface RefusableOptions<N> extends OutboxOptions<N> {
  readonly onFailure: N;
}

/** The options of a workflow's start by which `find` can find the run. */
export interface RunTags {
  /**
   * The user for whom you start the run, which becomes `run.startedBy`. The start fails with WORKFLOW_ID_TAKEN if the
   * id has a run that this user did not start.
   */
  readonly subject?: string | undefined;
  /** A label of up to 256 characters, such as a tenant's id. Children inherit it, and a repeated start can't change it. */
  readonly label?: string | undefined;
}

/** The options of a workflow's start. `E` is the union of the sender's messages that can report the run's end. */
export interface OutboxStartOptions<N, E> extends OutboxOptions<N>, RunTags {
  /**
   * The name of one of the sender's own tells. The sender gets it exactly once, with a {@link RunEnded} payload, when
   * the run is done, or is cancelled and has undone its steps. The start fails with WORKFLOW_ID_TAKEN if the id already
   * has a run.
   */
  readonly onEnd?: E | undefined;
}

/** Advice that the compiler's error about a wrong `onFailure` shows beside the valid names, if there are any. */
export type OnFailureAdvice =
  'onFailure must name a tell of this entity whose payload is Undelivered<Payload, Refusals> of the sent message';

/** The names of the tells in `Own` that can report the failure of a message with the declaration `S`. */
export type FailureTells<S, Own extends Messages> = TellsAccepting<
  Own,
  Undelivered<
    PayloadOf<S>,
    S extends Refusing<infer F> ? (F extends RefusalInputs<unknown> ? Omit<F, symbol> : F) : never
  >
>;

/** The function that stages a message with the declaration `S`, for a sender with the messages `Own`. */
export type OutboxSend<S, Own extends Messages, Advice = never> = (
  ...args: OutboxArguments<S, FailureTells<S, Own> | (Advice extends true ? OnFailureAdvice : Advice)>
) => void;

/** The arguments of an outbox message with the declaration `S`. `N` is the union of the names that `onFailure` takes. */
export type OutboxArguments<S, N> =
  CanRefuse<S> extends true
    ? [payload: PayloadOf<S>, options: RefusableOptions<N>]
    : Arguments<PayloadOf<S>, OutboxOptions<N>>;

/**
 * Stages messages for one entity with the messages `M`, on behalf of a sender with the messages `Own`. The outbox of
 * a workflow run also has `start` and `cancel`. If `Advice` is `true`, the error about a wrong `onFailure` shows
 * {@link OnFailureAdvice}. The text itself would appear in every error that prints this type.
 */
export type Outbox<M extends Messages, Own extends Messages, Advice = never> = {
  /** The functions that stage a message, one for each tell of the receiver's protocol. */
  readonly tell: Hint<'The outbox sends only messages that are declared with tell()'> & {
    readonly [K in keyof M as M[K] extends TellSpec<unknown> ? K : never]: OutboxSend<M[K], Own, Advice>;
  };
} & (M extends { readonly run: AskSpec<unknown, unknown> }
  ? {
      /** Starts the workflow run with this input. */
      readonly start: (
        ...args: Arguments<
          PayloadOf<M['run']>,
          OutboxStartOptions<
            FailureTells<M['run'], Own>,
            | TellsAccepting<Own, RunEnded<HandlerReplyOf<M['run']>>>
            | 'onEnd must name a tell of this entity whose payload is RunEnded<Result> of the workflow'
          >
        >
      ) => void;
      /** Cancels the run, which then undoes its steps. Does nothing if the id has no run, or its run has ended. */
      readonly cancel: (why?: string) => void;
    }
  : unknown);

/**
 * A type without members. Intersected with another type, it adds the text to the compiler's errors about that type,
 * which print a type's name and arguments.
 */
type Hint<Text extends string> = { readonly [Key in never]: Text };
