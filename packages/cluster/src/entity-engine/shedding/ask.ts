// Classifies the messages to an entity by what an overloaded node may do with them.

import { afterWritesHeader, type Envelope, type QueueEstimate } from '@actor/core/internal';
import type { Backlog } from './backlog.ts';
import type { EntityTypeHooks } from '../context/entity-type-hooks.ts';

/**
 * - `new`: an ask from outside the actors.
 * - `nested`: an ask from a handler, which has already done part of its work. It is never shed on arrival.
 * - `accepted`: an ask that belongs to accepted work, and is never shed.
 * - `result`: like `accepted`, and its caller waits for the result of a workflow run.
 */
type AskKind = 'new' | 'nested' | 'accepted' | 'result';

export interface Ask {
  readonly message: string;
  readonly backlog: Backlog;
  readonly kind: AskKind;
  readonly arrivalMs: number;
  /** How long the caller waits, counted from `arrivalMs`. */
  readonly timeoutMs: number;
  /** The queue of workflow runs, if the receiver is a run. A `new` ask counts in it even before its run is loaded. */
  readonly runQueue: QueueEstimate | undefined;
}

/** Returns undefined if load shedding ignores the message, which then gets no `Ticket`. */
export function askKindOf(
  { method: { name }, payload, reply, headers }: Envelope,
  id: string,
  hooks: EntityTypeHooks | undefined,
): AskKind | undefined {
  // Ignore deliveries from a store's queue, which have no `ticket` field, and rerouted asks that were admitted before.
  if (reply?.kind !== 'ask' || !('ticket' in reply) || reply.ticket !== undefined || reply.closed)
    return undefined;
  // Ignore internal requests, whose names contain a "$", except reads of views.
  if (name.includes('$') && !name.endsWith('$get')) return undefined;
  // Only a workflow run reads with this header. Rejecting its read would keep the run from finishing.
  if (name.endsWith('$get') && headers?.[afterWritesHeader] !== undefined) return 'accepted';
  if (hooks?.isNewWork?.(name, payload, id) === false)
    return hooks.resultWaitMs?.(name, payload) === undefined ? 'accepted' : 'result';
  return reply.cause === undefined ? 'new' : 'nested';
}
