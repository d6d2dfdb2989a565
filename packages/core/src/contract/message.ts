// Defines `message()` and the types that check its arguments against a protocol. The compiler infers the
// protocol from where the result is used. In `ctx.after(1_000, message('close'))`, for example, it is the
// actor's own protocol.
//
// The result's type deliberately omits the message name and the payload type. Otherwise
// `let next = message('close')` could not be assigned a different message later, and a payload in such a
// variable would lose its literal types.

import type { Message } from './envelope.ts';
import type { Messages, PayloadOf, Protocol } from './protocol.ts';

declare const receiverType: unique symbol;

/**
 * A message for an actor with the protocol `P`. Where this type is expected, the compiler checks the
 * arguments of {@link message} against the protocol. A plain {@link Message} is accepted without a check.
 * @example
 * const expire: MessageOf<typeof Order> = message('expire', { cents: 900 });
 */
export interface MessageOf<P extends Protocol> extends Message {
  // This member exists only to carry the type `P`. It is declared as a method because TypeScript compares
  // method parameters loosely (bivariance). `MessageOf<typeof Order>` and `MessageOf<Protocol>` are therefore
  // assignable to each other.
  [receiverType]?(protocol: P): void;
}

/**
 * The message names that `message()` accepts for a protocol: those of its tells and asks. Streams are
 * excluded, because a timer or a reminder can't open one.
 *
 * If `M` is empty, any string is accepted. That supports helper functions which take a `HandlerContext<{}, S, A>` in
 * order to work with any actor.
 */
type SendableName<M extends Messages> = [keyof M] extends [never]
  ? string
  : { [K in keyof M & string]: M[K]['kind'] extends 'stream' ? never : K }[keyof M & string];

/** The payload type of the message `N`, or `unknown` if the protocol has no such message. */
type PayloadNamed<M extends Messages, N> = N extends keyof M ? PayloadOf<M[N]> : unknown;

/**
 * Evaluates to `N` for a wide type such as `string`, and to `never` for a string literal such as `'add'`. It
 * lets `message()` accept a name that is not known at compile time.
 */
type NonLiteral<N extends string> = N extends unknown
  ? Record<never, 0> extends Record<N, 0>
    ? N
    : never
  : never;

/**
 * The payload parameter of `message()`, where `P` is the payload type that the protocol declares. `Given` is
 * the type of the actual argument. An argument of type `unknown` is accepted without a check.
 */
type PayloadParameter<P, Given> = undefined extends P
  ? [payload?: P | (unknown extends Given ? Given : never)]
  : [payload: P | (unknown extends Given ? Given : never)];

/**
 * Lets `message()` be called inside a generic function, where the protocol's messages `M` or the name `N` is
 * still a type parameter. The compiler can't evaluate the checks in this file there, and would reject every
 * argument.
 *
 * This type accepts a `T` in that situation, because the compiler can't decide the condition below and allows
 * the `value` of either branch. When `M` and `N` are concrete types, it evaluates to `never` and has no
 * effect.
 */
type WhileGeneric<M, N, T> = ([M, N] extends [unknown, unknown] ? { value: never } : { value: T })['value'];

/**
 * Creates a message from a name and a payload. If you write the call directly in the arguments of a timer, a
 * reminder or a save, or wherever else a {@link MessageOf} is expected, the compiler checks both against the
 * actor's protocol. It doesn't check a name of type `string` or a payload of type `unknown`.
 * @example
 * ctx.after(5_000, message('add', { sku: 'pen', qty: 2 }));
 */
export function message<P extends Protocol = Protocol, N extends string = string, Given = unknown>(
  // The parameter types are written inline. With a type alias, a compiler error would show the alias instead
  // of the valid message names and the expected payload type.
  name: SendableName<P['messages']> | NonLiteral<N> | WhileGeneric<P['messages'], N, string>,
  ...payload:
    | PayloadParameter<NoInfer<PayloadNamed<P['messages'], N>>, Given>
    | WhileGeneric<P['messages'], N, [payload?: unknown]>
): MessageOf<P>;
export function message(name: string, payload?: unknown): Message {
  return { name, payload };
}
