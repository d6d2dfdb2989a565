// Creates the context of an entity type, and its store, queries, reminders, deletions and host. It connects them to the
// parts that all entity types of the node share.

import type { Semaphore } from '@actor/core/plugin';
import type { NodeLoad } from '../../clustering/load/node-load.ts';
import type { OutboxService } from '../outbox/outbox-service.ts';
import { QueuedDelivery } from '../outbox/queued-delivery.ts';
import type { Ownership } from '../../clustering/ownership/ownership.ts';
import type { Handovers } from '../reminders/handovers.ts';
import type { PeerClocks } from '../reminders/peer-clocks.ts';
import { expiryReminder } from '../reminders/reminder.ts';
import { Reminders } from '../reminders/reminders.ts';
import { ShardSet } from '../shards/shard-set.ts';
import { LoadShedder } from '../shedding/load-shedder.ts';
import { RunOverloads } from '../shedding/run-overloads.ts';
import { entityAddress, entityPath } from '../context/entity-address.ts';
import { createRecordLoadLimit } from '../shards/shard-records.ts';
import type { Activation } from './activation.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import { Deletions } from './deletions.ts';
import type { Departure } from './departure.ts';
import { EntityHost } from './entity-host.ts';
import { EntityState } from '../persistence/entity-state.ts';
import { QueryService } from '../queries/query-service.ts';
import { decodeJson, encodeJson, type Request } from '../queries/request.ts';
import type { EntityRouter } from './entity-router.ts';
import { EntityTypeStore } from './entity-type-store.ts';
import { LocalPayloads, type PayloadLoopback } from './local-payloads.ts';
import type { MemoryLimit } from './memory-limit.ts';
import type { StoreProofOptions } from './store-proof.ts';
import { createSystemRequestHandlers } from './system-requests.ts';
import type { TypeRecordContext } from './type-record.ts';
import type { TypeContext } from '../context/type-context.ts';
import type { EngineContext } from '../context/engine-context.ts';
import type { EntityTypeConfig } from '../context/entity-options.ts';

export interface EntityHostFactoryOptions
  extends EngineContext, TypeRecordContext, Pick<StoreProofOptions, 'identities' | 'reports'> {
  readonly loopback: PayloadLoopback;
  readonly load?: NodeLoad | undefined;
  readonly router: EntityRouter;
  readonly outbox: OutboxService;
  readonly peerClocks: PeerClocks;
  readonly handovers: Handovers;
  readonly departure: Departure;
  readonly memoryLimit: MemoryLimit | undefined;
  readonly hosts: ReadonlyMap<string, EntityHost>;
}

export class EntityHostFactory {
  readonly #options: EntityHostFactoryOptions;
  /**
   * The semaphores that limit concurrent background loads, by store. Stores that the same consensus group
   * replicates share one semaphore.
   */
  readonly #loadSemaphoresByStore = new Map<StoreAdapter | string, Semaphore>();
  readonly #runOverloads: RunOverloads;

  constructor(options: EntityHostFactoryOptions) {
    this.#options = options;
    this.#runOverloads = new RunOverloads(options.load);
  }

  createContext(config: EntityTypeConfig, ownership: Ownership): TypeContext<Activation> {
    const { logger, localSystem, router } = this.#options;
    const { name: type, actor, store } = config;
    return {
      ...this.#options,
      type,
      config,
      ownership,
      logger: logger.child({ entities: type }),
      shards: new ShardSet(type, ownership),
      loadLimit: store && this.#loadSemaphoreOf(store),
      refOf: (id) => localSystem.ref(entityAddress({ type, id }), { protocol: actor.protocol }),
      resend: (id, envelope) => {
        if (!(envelope.reply instanceof QueuedDelivery)) return router.resend({ type, id }, envelope);
        // An outbox message is not routed again. It is still in the sender's stored queue, and the entity's
        // next activation reads it from there.
        envelope.reply.withdraw();
        localSystem.handled();
      },
      refuse: (id, envelope, why) => router.refuse({ type, id }, envelope, why),
    };
  }

  createTypeStore(
    { type, config, ownership }: TypeContext,
    store: StoreAdapter,
    registration: () => Promise<void>,
  ): EntityTypeStore {
    return new EntityTypeStore({ ...this.#options, type, config, ownership, store, registration });
  }

  createQueryService(context: TypeContext<Activation>, typeStore: EntityTypeStore | undefined): QueryService {
    return new QueryService({
      ...context,
      typeStore,
      unnamed: typeStore?.createUnnamedStatesCheck(),
      markRowStale: (id, shard) => {
        const loaded = context.shards.latest(shard)?.activations.get(id)?.keeper;
        return !(loaded instanceof EntityState) || loaded.markRowStale();
      },
    });
  }

  /** @param typeStore - undefined if the entity type has no store */
  createHost(
    context: TypeContext<Activation>,
    typeStore: EntityTypeStore | undefined,
    queries: QueryService,
  ): EntityHost {
    const { loopback, load, router, outbox, memoryLimit } = this.#options;
    const { type, config, isInMaintenance } = context;
    const deletions = typeStore && new Deletions({ ...context, typeStore });
    const reminders =
      typeStore && !isInMaintenance ? this.#createReminders(context, typeStore, deletions) : undefined;
    const answerQuery = async (request: string): Promise<string> =>
      encodeJson(await queries.answer(decodeJson(request) as Request));
    return new EntityHost({
      keepsShards: () => this.#options.departure.keepsShards,
      ...context,
      reminders,
      deletions,
      memoryLimit,
      localPayloads: new LocalPayloads({ ...context, loopback }),
      meter: config.balanceBy === 'count' ? undefined : load && ((shard) => load.meter(type, shard)),
      shedder: new LoadShedder(context, this.#runOverloads),
      outbox:
        typeStore &&
        outbox.registerEntityType(context, typeStore.store, typeStore.payloadFormat, typeStore.replyWindows),
      isCongested: () => router.bufferQuota.isCongested(type),
      requests: createSystemRequestHandlers({
        ...context,
        reminders,
        answerQuery,
        findActivation: ({ id, shard }) => this.#options.hosts.get(type)?.find(id, shard.number),
      }),
      typeStore,
    });
  }

  #createReminders(
    context: TypeContext,
    typeStore: EntityTypeStore,
    deletions: Deletions | undefined,
  ): Reminders | undefined {
    const store = typeStore.reminderStorage;
    if (store === undefined) return undefined;
    const { peerClocks, handovers, departure, hosts } = this.#options;
    const { type, shards, localSystem, refOf } = context;
    peerClocks.startPolling();
    return new Reminders({
      ...context,
      // Don't fire reminders of an entity type that this leaving node keeps only to finish background work.
      // The next owner fires them.
      mayActivate: (number) => shards.acquireIfStaying(number) !== undefined && !departure.retains(type),
      onOutcomeStored: (number) => hosts.get(type)?.releaseShardIfEmpty(number),
      copy: (value) => typeStore.payloadFormat.copy(value),
      untilAccepted: typeStore.record.untilAccepted,
      mayHaveList: (shard, index) => typeStore.mayHaveReminderList(shard, index),
      open: (shard, onLost, index) => typeStore.openReminders(shard, onLost, index),
      store,
      expiry: {
        clocks: peerClocks,
        handovers,
        lastStoreFailureMs: (id) => typeStore.store.monitor.keyFailures.lastMs(`${type}/${id}`),
        hasUnqueuedMessages: () => deletions?.hasWaitingMessages === true,
      },
      send: (id, { message, payload, headers }, reply) => {
        const sender = refOf(id);
        localSystem.sent();
        localSystem.deliver({
          path: entityPath({ type, id }, undefined),
          kind: message === expiryReminder.message ? 'ask' : 'tell',
          uid: undefined,
          method: message,
          payload,
          sender,
          reply,
          headers,
        });
      },
    });
  }

  #loadSemaphoreOf(store: StoreAdapter): Semaphore {
    const limit = this.#loadSemaphoresByStore.get(store.group ?? store) ?? createRecordLoadLimit();
    this.#loadSemaphoresByStore.set(store.group ?? store, limit);
    return limit;
  }
}
