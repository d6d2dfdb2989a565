// Implements `find`, `count`, `exists` and `lists` of an entity handle. Each validates its arguments, and is
// answered by this node or by one that hosts the actor.

import { ActorError, type AskOptions, type Runtime } from '@actor/core';
import { askOptions } from '@actor/core/internal';
import { optionsError } from '@actor/core/plugin';
import { completesWithin } from '../../primitives/shutdown.ts';
import type { QueryService } from './query-service.ts';
import type { ShardOwners } from './shard-owners.ts';
import { parseCountQuery, parseFindQuery } from './plan.ts';
import type { AnyFields, EntityFinder, FoundPage } from '../indexes/query.ts';
import type { ApplicationRequest } from './request.ts';

/** The targets that can answer queries on an entity type, in one incarnation of the node. */
export interface QueryTargets {
  /** The local query service. Undefined on a node that has only the contract. */
  readonly local: QueryService | undefined;
  readonly owners: ShardOwners;
  readonly runtime: Runtime;
}

/**
 * Creates the query methods of an entity handle.
 * @param requireId - throws for an invalid entity id
 */
export function createFinder(
  queryTargets: () => QueryTargets,
  requireId: (id: string) => void,
): EntityFinder<AnyFields> {
  const ask = async <T>(request: ApplicationRequest, options: AskOptions | undefined): Promise<T> =>
    (await answerQuery(queryTargets(), request, askOptions.read(options))) as T;
  return {
    find: async (query, options) =>
      ask<FoundPage<AnyFields>>({ kind: 'find', query: parseFindQuery(query) }, options),
    count: async (query, options) => ask<number>({ kind: 'count', query: parseCountQuery(query) }, options),
    async exists(id, options) {
      requireId(id);
      return ask<boolean>({ kind: 'exists', id }, options);
    },
    lists: (options) => ask({ kind: 'lists' }, options),
  };
}

async function answerQuery(
  { local, owners, runtime }: QueryTargets,
  request: ApplicationRequest,
  options: AskOptions,
): Promise<unknown> {
  // An owner of the previous release would ignore the option.
  if (local === undefined && request.kind === 'find' && request.query.idPrefix !== undefined)
    throw optionsError([{ path: 'idPrefix', message: 'works only on a node that hosts the entity type' }]);
  if (local === undefined)
    return owners.ask(owners.pickIdOfQueryableOwner(runtime.random()), request, options);
  const { timeoutMs = Infinity, signal } = options;
  // Without a timeout or signal from the caller, no timer is needed: each call to the store has its own
  // timeout.
  if (timeoutMs === Infinity && signal === undefined) return local.answer(request);
  let result: unknown;
  const run = async (): Promise<unknown> => (result = await local.answer(request, options));
  if (await completesWithin(runtime, timeoutMs, run, signal && { signal })) return result;
  const why = `The query "${request.kind}" timed out after ${timeoutMs} ms.`;
  throw new ActorError('ACTOR_ASK_TIMEOUT', why, { details: { timeoutMs }, outcome: 'none' });
}
