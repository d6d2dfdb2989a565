// Imports the records of one entity type in one batch. It writes the items first, then the entities and the lists of
// the shards, and the ledger last. A check takes the same path, but writes nothing.

import { type ItemChange, notUpgraded, type StateTimes } from '@actor/core/plugin';
import { EntityCopy } from './entity-copy.ts';
import { EntityEncoder } from './entity-encoder.ts';
import { restoreEntity } from './entity-restore.ts';
import { ImportLedger } from './import-ledger.ts';
import { atLine, type ImportTally, type ParsedLine, runConcurrently } from './import-lines.ts';
import { KeyWriter, type WriteTarget } from './key-writer.ts';
import type { DataRecord, EntityRecord, EventRecord, MessageRecord } from './records.ts';
import type { ImportRequest } from './requests.ts';
import { ShardListChanges } from './shard-lists.ts';
import { partsOf, readKey, type StoredType } from './stored-type.ts';

export interface TypeImportOptions {
  readonly type: StoredType;
  readonly request: ImportRequest;
  readonly tally: ImportTally;
}

type StateLine = ParsedLine<EntityRecord | EventRecord>;

const alreadyExists = (key: string): Error =>
  new Error(`${key} already exists. To overwrite it, pass --replace`);

export class TypeImport {
  readonly #options: TypeImportOptions;
  /** True if entities are written with one write each, and without a record of the progress. */
  readonly #isRestore: boolean;
  readonly #lists: ShardListChanges;
  readonly #items: ItemChange[] = [];
  readonly #statesById = new Map<string, StateLine[]>();

  constructor(options: TypeImportOptions) {
    this.#options = options;
    this.#isRestore = options.request.replace || options.request.entity !== undefined;
    this.#lists = new ShardListChanges(options.type);
  }

  async run(all: readonly ParsedLine<Exclude<DataRecord, MessageRecord>>[]): Promise<void> {
    const { type, request, tally } = this.#options;
    const { exportId, digest, isCheck } = request;
    if ((await type.typeStore.store.index?.isUpgraded()) === false) throw notUpgraded('import entities');
    const ledger = await ImportLedger.open(
      type,
      `${type.name}:import${this.#isRestore ? '' : `:${exportId}`}`,
    );
    const lines = tally.skipImported(all, ledger.progress, 'records', digest);
    for (const line of lines) await atLine(line, () => this.#collect(line));
    if (!isCheck) await ledger.putItems(this.#items);
    await runConcurrently(
      Array.from(
        this.#statesById,
        ([id, states]) =>
          () =>
            this.#importStates(id, states),
      ),
    );
    const last = lines.at(-1);
    if (isCheck || last === undefined) return;
    await runConcurrently(this.#lists.writes);
    if (!this.#isRestore) await ledger.markImported(digest, last.position);
  }

  async #collect(line: ParsedLine<Exclude<DataRecord, MessageRecord>>): Promise<void> {
    const { type, tally } = this.#options;
    const { record } = line;
    const { store } = type.typeStore;
    if (record.record === 'deleted-keys') {
      if (record.shards === type.shards) this.#lists.addDeletedKeys(record);
      else tally.omit('deduplication keys of deleted entities, because the number of shards differs');
    } else if (record.record === 'remembered') {
      if (type.config.isRemembered && type.replaceRunning === undefined) this.#lists.remember(record.id);
      else tally.omit('marks of active entities, which start with their next message instead');
    } else if (record.record === 'item' || record.record === 'keys') {
      await requireQueue(type);
      this.#items.push(this.#encoderOf(record.id).encodeItem(record));
    } else if (record.record === 'event' && this.#isRestore)
      tally.omit('past events, because a restored entity keeps the history that the store has');
    else if (record.record === 'event' && !store.retainsEvents)
      tally.omit('past events, because the store keeps no history; their effects are part of the states');
    else {
      const states = this.#statesById.get(record.id) ?? [];
      this.#statesById.set(record.id, states);
      states.push({ ...line, record });
    }
  }

  async #importStates(id: string, lines: readonly StateLine[]): Promise<void> {
    const encoder = this.#encoderOf(id);
    let copy: EntityCopy | undefined;
    for (const line of lines)
      await atLine(line, async () => {
        const { record } = line;
        if (record.record === 'entity' && record.items !== undefined) await requireQueue(this.#options.type);
        if (this.#isRestore) return this.#restore(encoder, record as EntityRecord);
        return this.#copy((copy ??= await this.#openCopy(encoder)), encoder, line);
      });
  }

  async #openCopy(encoder: EntityEncoder): Promise<EntityCopy> {
    const { type, request } = this.#options;
    if (request.isCheck && type.typeStore.store.read !== undefined)
      return new EntityCopy(type, encoder, request.exportId, { stored: await readKey(type, encoder.key) });
    const writer = await KeyWriter.open(this.#targetOf(encoder));
    return new EntityCopy(type, encoder, request.exportId, {
      stored: writer.stored,
      writer: request.isCheck ? undefined : writer,
    });
  }

  async #copy(copy: EntityCopy, encoder: EntityEncoder, { record, position }: StateLine): Promise<void> {
    const { type, tally } = this.#options;
    if (copy.isTakenFor(record)) throw alreadyExists(encoder.key);
    if (copy.isCompleteBefore(position)) return tally.omit('repeated records of an entity');
    if (record.record === 'event') return copy.copyEvent(record, position);
    const reminders = encoder.decodeReminders(record);
    if (type.typeStore.store.indexed === undefined && reminders.size > 0)
      this.#lists.setReminders(record.id, reminders);
    await copy.copyEntity(record, position, reminders);
  }

  async #restore(encoder: EntityEncoder, record: EntityRecord): Promise<void> {
    const { type, request } = this.#options;
    const { typeStore, replaceRunning } = type;
    const requireFree = (stored: KeyWriter['stored']): void => {
      if (!request.replace && (typeStore.isEntityState(stored) || stored.times?.wake !== undefined))
        throw alreadyExists(encoder.key);
    };
    const reminders = encoder.decodeReminders(record);
    if (typeStore.store.indexed === undefined) {
      if (replaceRunning !== undefined)
        throw new Error('a store without an index can be restored only in maintenance mode');
      this.#lists.setReminders(record.id, reminders);
    }
    if (request.isCheck) {
      const value = encoder.encodeAsSnapshot(record, encoder.outboxMarkers(record));
      if (request.entity !== undefined)
        this.#options.tally.parts = partsOf(type, record.id, { value, events: [] });
      if (!request.replace && typeStore.store.read !== undefined)
        requireFree(await readKey(type, encoder.key));
      return;
    }
    const write = async (epoch?: number): Promise<StateTimes | undefined> => {
      const writer = await KeyWriter.open(this.#targetOf(encoder), {
        epoch,
        discardsDamaged: request.replace,
      });
      requireFree(writer.stored);
      return restoreEntity(type, encoder, record, writer);
    };
    await (replaceRunning?.(record.id, { discardsDamaged: request.replace, write }) ?? write());
  }

  #encoderOf(id: string): EntityEncoder {
    const { type, request } = this.#options;
    return new EntityEncoder(type, id, this.#isRestore ? request.attemptId : request.exportId);
  }

  #targetOf({ key }: EntityEncoder): WriteTarget {
    const { typeStore, runtime } = this.#options.type;
    return { store: typeStore.store, runtime, key };
  }
}

export async function requireQueue({ name, typeStore: { store } }: StoredType): Promise<void> {
  if (store.queueStore === undefined)
    throw new Error(
      `the store of "${name}" has no "queue" and "items", so it can't hold collections, messages or archived keys`,
    );
  await store.requireOutboxSupport();
}
