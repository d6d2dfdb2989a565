// The part of a search for work that runs on one node: it lists the scans that the node can do, and does one
// page of one of them.

import { ActorError, type ActorSystem, type NodeId } from '@actor/core';
import { EntityProtocol } from '@actor/core/internal';
import { entityAddress } from '../../entity-engine/context/entity-address.ts';
import type { EntityTypeConfig } from '../../entity-engine/context/entity-options.ts';
import type {
  HookStage,
  PendingWork,
  WorkPage,
  WorkScanRequest,
} from '../../entity-engine/context/pending-work.ts';
import type { Entities } from '../../entity-engine/entities/entities.ts';
import { formatSource, parseSource } from '../../entity-engine/outbox/queue-source.ts';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import { farFutureMs } from '../../entity-engine/reminders/due-summary.ts';
import { decodeReminders } from '../../entity-engine/reminders/reminder-record.ts';
import { occurrenceKeyOf } from '../../entity-engine/reminders/reminder.ts';
import { hasFailed } from '../../entity-engine/reminders/schedule-state.ts';
import { scanDeadLetters, scanMessages } from './message-scan.ts';

export type Stage = 'reminders' | 'messages' | HookStage;

/** A scan that a node can do. Scans of one stage that share a name cover the same data, so only one of them is needed. */
interface OfferedScan {
  readonly stage: Stage;
  /** Entity types, each followed by `@NODE` if its store is on that node only. */
  readonly names: readonly string[];
}

export interface NodeOffer {
  readonly scans: readonly OfferedScan[];
  readonly hostedTypes: readonly string[];
  /** The other types that the node knows of, from the cluster or from its stores. */
  readonly otherTypes: readonly string[];
}

export interface ScanRequest extends WorkScanRequest {
  readonly stage: Stage;
  readonly name: string;
}

export interface NodeWorkOptions {
  readonly nodeId: NodeId;
  readonly system: Pick<ActorSystem, 'ref'>;
  readonly types: ReadonlyMap<string, EntityTypeConfig>;
  /** Returns the current incarnation, and throws unless the node is joining or running. */
  readonly incarnation: () => { readonly entities: Entities; locate(address: string): NodeId | undefined };
}

const entitiesPerPageMax = 100;

const notReadyError = (type: string): ActorError =>
  new ActorError('ACTOR_STORAGE_UNAVAILABLE', `The store of "${type}" has not started yet.`);

export class NodeWork {
  readonly #options: NodeWorkOptions;

  constructor(options: NodeWorkOptions) {
    this.#options = options;
  }

  async offer(): Promise<NodeOffer> {
    const { nodeId, types, incarnation } = this.#options;
    const { entities } = incarnation();
    const hostedTypes = [...types.keys()];
    const scans = entities.outbox.listSources().map((names): OfferedScan => ({ stage: 'messages', names }));
    const otherTypes = [...entities.recordedTypes];
    const seenStores = new Set<object>();
    for (const [type, { store: configured, hooks }] of types) {
      for (const stage of Object.keys(hooks?.work ?? {}) as HookStage[]) scans.push({ stage, names: [type] });
      const store = entities.storeOf(type)?.store;
      if (configured !== undefined && store === undefined) throw notReadyError(type);
      if (store?.index === undefined) continue;
      scans.push({
        stage: 'reminders',
        names: [formatSource(type, store.scope === 'node' ? nodeId : undefined)],
      });
      if (seenStores.has(store)) continue;
      seenStores.add(store);
      otherTypes.push(...((await store.index.otherKinds?.(hostedTypes))?.kinds ?? []));
    }
    return { scans, hostedTypes, otherTypes: otherTypes.filter((type) => !types.has(type)) };
  }

  async scan({ stage, name, ...request }: ScanRequest): Promise<WorkPage> {
    const { types, incarnation } = this.#options;
    const { entities } = incarnation();
    const { type } = parseSource(name);
    await entities.storeOf(type)?.proof.prove();
    if (stage === 'reminders') return this.#scanReminders(type, request);
    if (stage !== 'messages') {
      const scan = types.get(type)?.hooks?.work?.[stage];
      if (scan === undefined) throw notReadyError(type);
      return scan(request);
    }
    const queue = entities.outbox.localStoreOf(name)?.queueStore?.queue;
    if (queue === undefined) throw notReadyError(type);
    if (request.isFailed) return scanDeadLetters(queue, name, request);
    return scanMessages(queue, request, async (receiver) => {
      if (isNonEntityKey(receiver)) return;
      const address = entityAddress(parseEntityKey(receiver));
      // Without an owner, no inbox holds a copy of the messages.
      if (incarnation().locate(address) !== undefined) await this.#eraseAt(address, request);
      // The later messages of a sender may have waited for an erased one.
      entities.outbox.notify(receiver, name);
    });
  }

  /** Reads the store's index of due reminders, which includes those of passivated entities and those that have failed. */
  async #scanReminders(type: string, request: WorkScanRequest): Promise<WorkPage> {
    const { nodeId, incarnation } = this.#options;
    const { entities } = incarnation();
    const [typeStore, shardCount] = [entities.storeOf(type), entities.shardCountOf(type)];
    const storage = typeStore?.reminderStorage;
    if (storage === undefined || shardCount === undefined) throw notReadyError(type);
    const shards = Array.from({ length: shardCount }, (_, shard) => shard).filter(
      (shard) => typeStore?.store.scope !== 'node' || entities.ownerOf(type, shard) === nodeId,
    );
    if (shards.length === 0) return { items: [] };
    const { subject, isFailed, after } = request;
    const query = { kind: type, shards, untilMs: farFutureMs, after, limit: entitiesPerPageMax };
    const { hits, next } = await storage.index.due(query);
    const items = hits.flatMap(({ key, ...times }): PendingWork[] => {
      if (isFailed && times.wake.failed === 0) return [];
      const { reminders, fault } = decodeReminders(times, storage);
      if (fault !== undefined) {
        const why = `The reminders of entity://${key} can't be decoded, so they can't be searched. Delete that entity.`;
        throw new ActorError('ACTOR_STORAGE_CORRUPT', why, { cause: fault.error });
      }
      return [...reminders].flatMap(([name, reminder]) => {
        const { course, next } = reminder;
        const item = { kind: 'reminder' as const, ...parseEntityKey(key), name };
        if (!isFailed) return reminder.subject === subject || next?.subject === subject ? item : [];
        if (!hasFailed(course) || (subject ?? reminder.subject) !== reminder.subject) return [];
        const failure = { error: course.failure, sinceMs: course.dueMs, key: occurrenceKeyOf(reminder) };
        return { ...item, failure };
      });
    });
    const addresses = new Set(request.erases ? items.map(entityAddress) : []);
    await Promise.all([...addresses].map((address) => this.#eraseAt(address, request)));
    return { items, next };
  }

  /** Asks an entity's owner to erase, and waits for a handler that has already received the subject's work. */
  async #eraseAt(address: string, { subject, timeoutMs }: WorkScanRequest): Promise<void> {
    if (subject === undefined) return;
    const { ask } = this.#options.system.ref(EntityProtocol, address);
    if (await ask.$erase(subject, { timeoutMs })) await ask.$ping(undefined, { timeoutMs });
  }
}
