// Defines refusals, which are expected errors that a protocol declares. The caller receives a refusal as an
// error, while the actor continues as if it had replied.

import { requireText } from '../argument-checks.ts';
import { ActorError, configError, isActorError } from '../errors.ts';
import type { Messages, Protocol, RefusalInputs, Refusing } from './protocol.ts';
import { conform, type StandardSchema } from './standard-schema.ts';
import { stripFields } from './strip-fields.ts';

/** The union of the refusals (expected errors) that the messages of a protocol declare. */
type RefusalsOf<M extends Messages> = {
  [K in keyof M]: M[K] extends Refusing<infer F> ? F : never;
}[keyof M];

type NameIn<F> = F extends unknown ? keyof F & string : never;
type InputsIn<F> = F extends RefusalInputs<infer I> ? I : F;
type DetailsIn<F, N> = F extends unknown ? (N extends keyof F ? F[N] : never) : never;

/** The names of all refusals that a protocol declares. */
export type RefusalNames<M extends Messages> = NameIn<RefusalsOf<M>>;

/** The type of the details of the refusal named `N`. */
export type RefusalDetails<M extends Messages, N> = DetailsIn<RefusalsOf<M>, N>;

/** The error that a caller catches when a handler refuses its request with {@link refuse}. */
export type Refusal<D = unknown> = ActorError & {
  readonly code: 'ACTOR_REFUSED';
  readonly details: D extends object ? D : unknown;
};

type DetailsArgument<D> = [D] extends [void]
  ? [details?: undefined]
  : undefined extends D
    ? [details?: D]
    : [details: D];

/**
 * Creates the error that a handler throws to refuse a request. A refusal is not a failure: the actor keeps
 * running, and the caller gets ACTOR_REFUSED with these details. Only `durable()` rolls back the handler's
 * changes, so in any other actor, throw it before you change the state.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name is not a string, or if the details are not an
 * object or fail their schema.
 *
 * @example
 * ```ts
 * import { actor, ask, protocol, refuse } from '@actor/core';
 *
 * const Auction = protocol('auction', { bid: ask<number, number, { tooLow: { atLeast: number } }>() });
 * export const auction = actor(Auction, {
 *   state: () => ({ best: 0 }),
 *   on: {
 *     bid(ctx, amount) {
 *       if (amount <= ctx.state.best) throw refuse(Auction, 'tooLow', { atLeast: ctx.state.best + 1 });
 *       return (ctx.state.best = amount);
 *     },
 *   },
 * });
 * ```
 */
export function refuse<M extends Messages, const N extends RefusalNames<M>>(
  protocol: Protocol<M>,
  name: N,
  ...detailsArgument: DetailsArgument<DetailsIn<InputsIn<RefusalsOf<M>>, N>>
): Refusal<RefusalDetails<M, N>> {
  requireText('name', name);
  const details = parseRefusalDetails(protocol, name, detailsArgument[0] ?? {});
  if (typeof details !== 'object' || details === null || Array.isArray(details)) {
    throw configError(`The details passed to refuse() for "${name}" must be an object.`, { path: 'details' });
  }
  return new ActorError('ACTOR_REFUSED', `"${protocol.name}" refused the request: ${name}.`, {
    details: details as ActorError['details'],
    refusal: { protocol: protocol.name, name },
  }) as Refusal<RefusalDetails<M, N>>;
}

/**
 * Parses the details of a refusal with their schema, if there is one. A schema that strips undeclared fields
 * thereby keeps them from reaching a client.
 */
function parseRefusalDetails(protocol: Protocol, name: string, details: unknown): unknown {
  const schema = refusalSchemaOf(protocol, name);
  if (schema === undefined) return details;
  const parsed = conform(schema, details);
  if (parsed.why === undefined) return parsed.value;
  throw configError(`The details passed to refuse() for "${name}" are invalid: ${parsed.why}`, {
    path: 'details',
  });
}

function refusalSchemaOf({ messages }: Protocol, name: string): StandardSchema | undefined {
  return Object.values(messages).find(({ refusals = {} }) => Object.hasOwn(refusals, name))?.refusals?.[name];
}

/**
 * Returns the details of a refusal that a client may see, or undefined if the protocol has no schema that accepts them.
 * `refuse` has already applied a schema, but possibly that of another version of the protocol.
 * @experimental
 */
export function detailsForClient(protocol: Protocol, name: string, details: unknown): object | undefined {
  const schema = refusalSchemaOf(protocol, name);
  if (schema === undefined || conform(schema, details).why !== undefined) return undefined;
  return stripFields(schema, details) as object;
}

/**
 * Returns true if the error is the named refusal of this protocol, from any local or remote actor.
 *
 * @example
 * ```ts
 * import { type ActorRef, ask, isRefusal, protocol } from '@actor/core';
 *
 * const Auction = protocol('auction', { bid: ask<number, number, { tooLow: { atLeast: number } }>() });
 * export async function outbid(auction: ActorRef<typeof Auction>): Promise<number> {
 *   try {
 *     return await auction.ask.bid(5);
 *   } catch (error) {
 *     if (isRefusal(error, Auction, 'tooLow')) return auction.ask.bid(error.details.atLeast);
 *     throw error;
 *   }
 * }
 * ```
 */
export function isRefusal<M extends Messages, const N extends RefusalNames<M>>(
  error: unknown,
  protocol: Protocol<M>,
  name: N,
): error is Refusal<RefusalDetails<M, N>> {
  if (!isActorError(error, 'ACTOR_REFUSED')) return false;
  return error.refusal?.protocol === protocol.name && error.refusal.name === name;
}

/** @internal Returns true if the message was declared with `refusals()`. A type argument leaves no trace at run time. */
export const canRefuse = ({ messages }: Protocol, name: string): boolean =>
  messages[name]?.refusals !== undefined;

/** @internal Converts a refusal that a handler threw into the error that its caller receives. */
export function toCallerRefusal(actor: string, method: string, error: ActorError): ActorError {
  const { details, message, refusal = { protocol: '', name: '' } } = error;
  // The refusal (an expected error) came from another actor that this handler called, and the handler let it
  // propagate. The handler may have had effects before that call, so the outcome is `unknown`.
  if (refusal.actor !== undefined)
    return new ActorError('ACTOR_REFUSED', message, { details, refusal, outcome: 'unknown' });
  return new ActorError('ACTOR_REFUSED', `${actor} refused "${method}": ${refusal.name}.`, {
    details,
    refusal: { ...refusal, actor },
  });
}
