// Validates the page size of a console request for outbox messages or collection items.

import { ActorError } from '@actor/core';

const pageSizeMax = 100;
/** The size of the stored values at which a page ends early. */
export const pageMaxBytes = 200_000;

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the limit is out of range. */
export function readPageSize(limit: number | undefined = 20): number {
  if (Number.isInteger(limit) && limit >= 1 && limit <= pageSizeMax) return limit;
  throw new ActorError('ACTOR_CONFIG_INVALID', `limit: must be an integer from 1 to ${pageSizeMax}.`, {
    details: { path: 'limit' },
  });
}
