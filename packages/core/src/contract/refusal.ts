// Saying no. A refusal is an answer that the contract names: whoever asked gets it as an error, and the actor goes on as if it had
// answered.

import { requireText } from '../bound.ts';
import { ActorError, isActorError } from '../errors.ts';
import type { Messages, Protocol, Refusing } from './protocol.ts';
import { conform } from './standard-schema.ts';

/** The refusals of each message of a contract. */
type RefusalsOf<M extends Messages> = {
  [K in keyof M]: M[K] extends Refusing<infer F> ? F : never;
}[keyof M];

type NameIn<F> = F extends unknown ? keyof F & string : never;
type DetailsIn<F, N> = F extends unknown ? (N extends keyof F ? F[N] : never) : never;

/** The names of the refusals that a contract declares, whichever of its messages they belong to. */
export type RefusalNames<M extends Messages> = NameIn<RefusalsOf<M>>;

/** What a refusal of that name tells. */
export type RefusalDetails<M extends Messages, N> = DetailsIn<RefusalsOf<M>, N>;

/** A refusal as whoever asked catches it. */
export type Refusal<D = unknown> = ActorError & {
  readonly code: 'ACTOR_REFUSED';
  readonly details: D extends object ? D : unknown;
};

type Told<D> = [D] extends [void]
  ? [details?: undefined]
  : undefined extends D
    ? [details?: D]
    : [details: D];

/**
 * Makes the error by which a handler says no. It is an answer and no failure: the actor goes on, and whoever asked gets
 * ACTOR_REFUSED with these details. Throw it before you change the state, as changes stay.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when the name is no text, or the details are no object or fail their schema.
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
  ...told: Told<RefusalDetails<M, N>>
): Refusal<RefusalDetails<M, N>> {
  requireText('name', name);
  const details = parsedDetails(protocol, name, told[0] ?? {});
  if (typeof details !== 'object' || details === null || Array.isArray(details)) {
    throw new ActorError('ACTOR_CONFIG_INVALID', `The details of the refusal "${name}" must be an object.`, {
      details: { path: 'details' },
    });
  }
  return new ActorError('ACTOR_REFUSED', `"${protocol.name}" refuses: ${name}.`, {
    details: details as ActorError['details'],
    refusal: { protocol: protocol.name, name },
  }) as Refusal<RefusalDetails<M, N>>;
}

/** Applies the refusal's schema, if it has one, so that fields which the schema doesn't name don't reach a client. */
function parsedDetails({ messages }: Protocol, name: string, details: unknown): unknown {
  const declaring = Object.values(messages).find(({ refusals = {} }) => Object.hasOwn(refusals, name));
  const schema = declaring?.refusals?.[name];
  if (schema === undefined) return details;
  const parsed = conform(schema, details);
  if (parsed.why === undefined) return parsed.value;
  throw new ActorError(
    'ACTOR_CONFIG_INVALID',
    `The details of the refusal "${name}" are invalid: ${parsed.why}`,
    {
      details: { path: 'details' },
    },
  );
}

/**
 * True for that refusal of that contract, whichever actor it comes from, at this node or at another one.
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

/** @internal The refusal as whoever sent the message gets it. */
export function refusedBy(actor: string, method: string, error: ActorError): ActorError {
  const { details, message, refusal = { protocol: '', name: '' } } = error;
  // It was told to this actor, which has let it pass, and may have done something before it asked.
  if (refusal.actor !== undefined)
    return new ActorError('ACTOR_REFUSED', message, { details, refusal, outcome: 'unknown' });
  return new ActorError('ACTOR_REFUSED', `${actor} refuses "${method}": ${refusal.name}.`, {
    details,
    refusal: { ...refusal, actor },
  });
}
