// Creates the host of an entity type with its store, reminders and deletions, and connects them to the parts that
// all entity types of the node share.

import type { ActorRef, Logger, Member, Runtime } from '@actor/core';
import type { BridgePort, Envelope } from '@actor/core/internal';
import type { Semaphore, Serializer } from '@actor/core/plugin';
import type { NodeLoad } from '../../clustering/load/node-load.ts';
import { keyRetentionOf } from '../deduplication/key-archive-policy.ts';
import type { OutboxService } from '../outbox/outbox-service.ts';
import { QueuedDelivery } from '../outbox/queued-delivery.ts';
import type { Ownership } from '../../clustering/ownership/ownership.ts';
import type { Handovers } from '../reminders/handovers.ts';
import type { PeerClocks } from '../reminders/peer-clocks.ts';
import { expiryReminder } from '../reminders/reminder.ts';
import { Reminders } from '../reminders/reminders.ts';
import type { ShardSet } from '../shards/shard-set.ts';
import { LoadShedder } from '../shedding/load-shedder.ts';
import { RunOverloads } from '../shedding/run-overloads.ts';
import { entityAddress, entityPath } from './entity-address.ts';
import { createRecordLoadLimit } from '../shards/shard-records.ts';
import type { WorkGate } from '../../shared/work-gate.ts';
import type { Activation } from './activation.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import { Deletions } from './deletions.ts';
import type { Departure } from './departure.ts';
import { EntityHost } from './entity-host.ts';
import type { EntityQueries } from './entity-queries.ts';
import type { EntityRouter } from './entity-router.ts';
import { EntityTypeStore } from './entity-type-store.ts';
import { createLocalPayloads, type LinkSettings } from './local-payloads.ts';
import { createSystemRequestHandlers } from './system-requests.ts';
import type { EntityTypeConfig } from './entity-type-config.ts';

export interface EntityHostFactoryOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly serializer: Serializer;
  readonly link: LinkSettings;
  readonly localSystem: BridgePort;
  readonly members: () => readonly Member[];
  readonly gate: WorkGate;
  readonly isInMaintenance: boolean;
  readonly load?: NodeLoad | undefined;
  readonly router: EntityRouter;
  readonly outbox: OutboxService;
  readonly queries: EntityQueries;
  readonly peerClocks: PeerClocks;
  readonly handovers: Handovers;
  readonly departure: Departure;
  readonly hosts: ReadonlyMap<string, EntityHost>;
}

/** The parts of an entity type that its reminders depend on. */
interface StoredEntityType {
  readonly ownership: Ownership;
  readonly shards: ShardSet;
  readonly typeStore: EntityTypeStore;
  readonly deletions: Deletions | undefined;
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

  /** @param typeStore - undefined if the entity type has no store */
  createHost(
    kind: EntityTypeConfig,
    ownership: Ownership,
    shards: ShardSet<Activation>,
    typeStore: EntityTypeStore | undefined,
  ): EntityHost {
    const { runtime, localSystem, load, isInMaintenance, router, queries, outbox } = this.#options;
    const logger = this.#options.logger.child({ entities: kind.name });
    const { name, actor, args, passivateAfterMs, store, isRemembered, singletonId } = kind;
    const routing = {
      handled: () => localSystem.handled(),
      resend: (id: string, envelope: Envelope) => {
        if (!(envelope.reply instanceof QueuedDelivery)) return router.resend({ kind: name, id }, envelope);
        // An outbox message is not routed again. It is still in the sender's stored queue, and the entity's
        // next activation reads it from there.
        envelope.reply.withdraw();
        localSystem.handled();
      },
      refuse: (id: string, envelope: Envelope, why: unknown) =>
        router.refuse({ kind: name, id }, envelope, why),
    };
    const deletions =
      typeStore &&
      new Deletions({ runtime, logger, ...routing, load: (shard) => typeStore.loadDeletedKeys(shard) });
    const stored = typeStore && { ownership, shards, typeStore, deletions };
    const reminders = stored && !isInMaintenance ? this.#createReminders(kind, stored) : undefined;
    const answerQuery = (request: string): Promise<string> => queries.answer(name, request);
    return new EntityHost({
      kind: name,
      actor,
      args,
      passivateAfterMs,
      handlerTimeoutMs: kind.handlerTimeoutMs,
      localPayloads: createLocalPayloads(kind, { ...this.#options, logger }),
      singletonId,
      gate: this.#options.gate,
      isInMaintenance,
      ownership,
      runtime,
      logger,
      meter: kind.balanceBy === 'count' ? undefined : load && ((shard) => load.meter(name, shard)),
      settle: (...settled) => localSystem.settle(...settled),
      refOf: (id) => this.#refOf(kind, id),
      shards,
      reminders,
      deletions,
      shedder: new LoadShedder({ runtime, runOverloads: this.#runOverloads, hooks: kind.hooks, ...routing }),
      hooks: kind.hooks,
      outbox:
        typeStore &&
        outbox.registerEntityType(name, typeStore.store, typeStore.payloadFormat, keyRetentionOf(kind)),
      localSystem,
      ...routing,
      isCongested: () => router.isCongested(name),
      requests: createSystemRequestHandlers({
        reminders,
        answerQuery,
        refuseDelete: kind.refuseDelete,
        runtime,
        ...routing,
      }),
      loadLimit: store && this.#loadSemaphoreOf(store),
      loadState: typeStore && ((entity, options) => typeStore.loadState(entity, options)),
      loadRememberedIds:
        typeStore && isRemembered ? (shard, onLost) => typeStore.loadRememberedIds(shard, onLost) : undefined,
    });
  }

  createTypeStore(
    { name, actor, index, shards, hooks }: EntityTypeConfig,
    store: StoreAdapter,
    ownership: Ownership,
    registration: () => Promise<void>,
  ): EntityTypeStore {
    const { runtime, logger, serializer, localSystem, members, isInMaintenance } = this.#options;
    return new EntityTypeStore({
      kind: name,
      actor,
      isOfLibrary: hooks !== undefined,
      store,
      index,
      serializer,
      runtime,
      logger,
      isInMaintenance,
      registration,
      members,
      bindings: ownership.storeBindings,
      ref: (...to) => localSystem.ref(...to),
      shards: () => ownership.shardsOf(name) ?? shards,
      surpass: (...shard) => ownership.surpass(name, ...shard),
    });
  }

  #createReminders(
    kind: EntityTypeConfig,
    { ownership, shards, typeStore, deletions }: StoredEntityType,
  ): Reminders {
    const { runtime, logger, localSystem, peerClocks, handovers, departure, hosts } = this.#options;
    const { name, actor } = kind;
    peerClocks.startPolling();
    return new Reminders({
      runtime,
      logger: logger.child({ entities: name }),
      protocol: actor.protocol,
      gate: this.#options.gate,
      shards,
      shardCount: () => ownership.shardsOf(name) ?? 1,
      loadLimit: this.#loadSemaphoreOf(typeStore.store),
      // Don't fire reminders of an entity type that this leaving node keeps only to finish background work.
      // The next owner fires them.
      mayActivate: (number) => shards.acquireIfStaying(number) !== undefined && !departure.retains(name),
      onOutcomeStored: (number) => hosts.get(name)?.releaseShardIfEmpty(number),
      copy: (value) => typeStore.payloadFormat.copy(value),
      open: (shard, onLost, index) => typeStore.openReminders(shard, onLost, index),
      store: typeStore.reminderStorage,
      expiry: {
        kind: name,
        clocks: peerClocks,
        handovers,
        hasUnqueuedMessages: () => deletions?.hasWaitingMessages === true,
      },
      send: (id, { message, payload, headers }, reply) => {
        const sender = this.#refOf(kind, id);
        localSystem.sent();
        localSystem.deliver({
          path: entityPath({ kind: name, id }, undefined),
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

  #refOf({ name, actor }: EntityTypeConfig, id: string): ActorRef {
    return this.#options.localSystem.ref(entityAddress({ kind: name, id }), { protocol: actor.protocol });
  }

  #loadSemaphoreOf(store: StoreAdapter): Semaphore {
    const limit = this.#loadSemaphoresByStore.get(store.group ?? store) ?? createRecordLoadLimit();
    this.#loadSemaphoresByStore.set(store.group ?? store, limit);
    return limit;
  }
}
