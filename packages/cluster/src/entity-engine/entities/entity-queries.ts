// Serves the entity queries of one node incarnation. Queries are answered from the stores, and travel between
// nodes as entity messages.

import type { QueryTargets } from '../queries/finder.ts';
import { QueryService } from '../queries/query-service.ts';
import { ShardOwners } from '../queries/shard-owners.ts';
import { entityQueriesFeature, decodeJson, type Request, encodeJson } from '../queries/request.ts';
import type { EntitiesInspection } from './entities-inspection.ts';
import { EntityState } from '../persistence/entity-state.ts';
import type { EntityTypeStore } from './entity-type-store.ts';
import type { Activation } from './activation.ts';
import type { TypeContext } from '../context/type-context.ts';
import type { EngineContext } from '../context/engine-context.ts';

export class EntityQueries {
  readonly #context: EngineContext;
  readonly #queryServicesByType = new Map<string, QueryService>();

  constructor(context: EngineContext) {
    this.#context = context;
    context.features.offer(entityQueriesFeature);
  }

  /** Registers an entity type that this node hosts. */
  host(context: TypeContext<Activation>, typeStore: EntityTypeStore | undefined): void {
    const queries = new QueryService({
      ...context,
      typeStore,
      unnamed: typeStore?.createUnnamedStatesCheck(),
      markRowStale: (id, shard) => {
        const loaded = context.shards.latest(shard)?.activations.get(id)?.keeper;
        return !(loaded instanceof EntityState) || loaded.markRowStale();
      },
    });
    this.#queryServicesByType.set(context.type, queries);
  }

  /**
   * Starts building missing index rows for an entity type in the background. Call it after the type's store
   * has started.
   */
  start(type: string): void {
    this.#queryServicesByType.get(type)?.start();
  }

  /** Notifies the query service of an entity type that its store has been upgraded. */
  async handleStoreUpgraded(type: string): Promise<void> {
    await this.#queryServicesByType.get(type)?.handleStoreUpgraded();
  }

  /** Returns the counts of entities that queries may miss, for `inspect()`. Counts of zero are omitted. */
  unqueryableCountsOf(type: string): Pick<EntitiesInspection, 'unindexed' | 'newerStates' | 'unnamed'> {
    return this.#queryServicesByType.get(type)?.unqueryableCounts ?? {};
  }

  stop(): void {
    for (const queries of this.#queryServicesByType.values()) queries.stop();
  }

  queryTargets(type: string): QueryTargets {
    return {
      local: this.#queryServicesByType.get(type),
      owners: new ShardOwners(this.#context, type),
      runtime: this.#context.runtime,
    };
  }

  /** Answers an encoded query that was sent to this node as the owner of a shard. */
  async answer(type: string, request: string): Promise<string> {
    return encodeJson(await this.#queryServicesByType.get(type)?.answer(decodeJson(request) as Request));
  }
}
