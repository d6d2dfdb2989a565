// Lists everything that an export contains as a sequence of steps. A step yields lines together with the position
// after them, and can start again from any such position.

import { farFutureMs } from '../reminders/due-summary.ts';
import { EntityReader, type EntityLines, type EntityRest } from './entity-reader.ts';
import { formatLine } from './line-codec.ts';
import { requireCompleteIndex, type StoredType } from './stored-type.ts';

export interface ExportChunk<Position> {
  readonly lines: readonly string[];
  /** The position as plain JSON. */
  readonly position: Position;
  /** Tells the operator about data that the export can't include. */
  readonly warning?: string | undefined;
}

/** Starts at a position that the same step has yielded, or at its beginning if `from` is undefined. */
export type ExportStep = (from: never) => AsyncIterable<ExportChunk<unknown>>;

/** The number of entities that are read at once. */
const concurrentReadsMax = 32;
/** The size that those entities should have together. What doesn't fit into a page is read again for the next one. */
const readAheadChars = 200_000;
const keysPerPage = 256;

/**
 * Returns the steps that export a whole entity type. A deletion moves deduplication keys from the state to a tombstone,
 * and from there to the shard's list. The steps read in the same order, so that they miss no key in a running cluster.
 */
export const stepsOfType = (type: StoredType): readonly ExportStep[] => [
  (from: StatePosition | undefined) => readStates(type, from ?? {}),
  (after: string | undefined) => readStatelessReminders(type, after),
  (after: string | undefined) => readTombstones(type, after),
  (from: number | undefined) => readShardLists(type, from ?? 0),
];

export const stepOfEntity = (type: StoredType, id: string): ExportStep =>
  async function* (from: StatePosition | undefined) {
    const rest = from?.rest;
    const reader = new EntityReader(type);
    yield* readToEnd(reader, await (rest === undefined ? reader.read(id) : reader.readRest(rest)), id);
  };

interface StatePosition {
  /** The last key that was read, or whose `rest` remains. */
  readonly after?: string | undefined;
  readonly rest?: EntityRest | undefined;
}

/** The position after a step's last chunk. It keeps `stepOfEntity` from starting again. */
const nothingLeft = (id: string): EntityRest => ({ id });

async function* readToEnd(
  reader: EntityReader,
  first: EntityLines,
  after: string,
): AsyncIterable<ExportChunk<StatePosition>> {
  let { lines, rest } = first;
  while (rest !== undefined) {
    yield { lines, position: { after, rest } };
    ({ lines, rest } = await reader.readRest(rest));
  }
  yield { lines, position: { after, rest: nothingLeft(after) } };
}

async function* readStates(type: StoredType, from: StatePosition): AsyncIterable<ExportChunk<StatePosition>> {
  const index = await requireCompleteIndex(type);
  const reader = new EntityReader(type);
  let { after } = from;
  if (after !== undefined && from.rest !== undefined)
    yield* readToEnd(reader, await reader.readRest(from.rest), after);
  let count = 1;
  do {
    const keys = await index.keys(type.name, { after, limit: keysPerPage });
    for (const left = [...keys]; left.length > 0;) {
      const entities = await Promise.all(
        left
          .splice(0, count)
          .map(async (key) => [key, await reader.read(idOf(type, key), 'stateful')] as const),
      );
      count = nextReadCount(
        count,
        entities.map(([, entity]) => entity),
      );
      for (const [key, entity] of entities) yield* readToEnd(reader, entity, key);
    }
    after = keys.length < keysPerPage ? undefined : keys.at(-1);
  } while (after !== undefined);
}

/** Doubles the number of concurrent reads while the entities are small. */
function nextReadCount(count: number, entities: readonly EntityLines[]): number {
  const sizes = entities.map(({ lines }) => lines.reduce((sum, { length }) => sum + length, 0));
  return Math.min(2 * count, concurrentReadsMax, Math.ceil(readAheadChars / Math.max(...sizes)));
}

/** Reads the entities that have reminders but no state, which the store doesn't list as keys. */
async function* readStatelessReminders(
  type: StoredType,
  from: string | undefined,
): AsyncIterable<ExportChunk<string | undefined>> {
  const { index } = type.typeStore.store;
  if (from === '' || index === undefined || !(await index.isUpgraded())) return;
  const reader = new EntityReader(type);
  const query = {
    kind: type.name,
    shards: Array.from({ length: type.shards }, (_, shard) => shard),
    untilMs: farFutureMs,
  };
  let after = from;
  do {
    const { hits, next } = await index.due({ ...query, after, limit: keysPerPage });
    const lines = await readStateless(
      reader,
      hits.map(({ key }) => idOf(type, key)),
    );
    yield { lines, position: next ?? '' };
    after = next;
  } while (after !== undefined);
}

const readStateless = (reader: EntityReader, ids: readonly string[]): Promise<string[]> =>
  readEach(ids, async (id) => (await reader.read(id, 'stateless')).lines);

async function readEach(
  ids: readonly string[],
  read: (id: string) => Promise<readonly string[]>,
): Promise<string[]> {
  const lines: string[] = [];
  for (let at = 0; at < ids.length; at += concurrentReadsMax)
    lines.push(...(await Promise.all(ids.slice(at, at + concurrentReadsMax).map(read))).flat());
  return lines;
}

/** Reads the deduplication keys of deletions that have not yet moved those keys to the shard's list. */
async function* readTombstones(
  type: StoredType,
  from: string | undefined,
): AsyncIterable<ExportChunk<string>> {
  if (from === '') return;
  const index = await requireCompleteIndex(type);
  if (index.tombstones === undefined) return;
  const reader = new EntityReader(type);
  let after = from;
  do {
    const { keys, next } = await index.tombstones(type.name, after);
    const lines = await readEach(keys, (key) => reader.readDeletedKeys(idOf(type, key)));
    yield { lines, position: next ?? '' };
    after = next;
  } while (after !== undefined);
}

async function* readShardLists(type: StoredType, from: number): AsyncIterable<ExportChunk<number>> {
  for (let first = from; first < type.shards; first += concurrentReadsMax) {
    const count = Math.min(concurrentReadsMax, type.shards - first);
    const shards = await Promise.all(
      Array.from({ length: count }, (_, at) => readListsOfShard(type, first + at)),
    );
    for (const [at, lines] of shards.entries()) yield { lines, position: first + at + 1 };
  }
}

async function readListsOfShard(stored: StoredType, shard: number): Promise<readonly string[]> {
  const { name: type, shards } = stored;
  const reader = new EntityReader(stored);
  const [reminders, remembered, deletions] = await Promise.all([
    reader.reminderListOf(shard),
    reader.readShardList('remembered', shard, new Set<string>()),
    reader.readShardList<{ atMs: number; hashes: readonly string[] }[]>('deleted', shard, []),
  ]);
  return [
    ...(await readStateless(reader, [...reminders.keys()])),
    // An entity whose deletion was interrupted is still in the list. Without its tombstone, it would start again.
    ...(await readEach([...remembered], async (id) =>
      (await reader.readTombstone(id)) === undefined ? [formatLine({ record: 'remembered', type, id })] : [],
    )),
    ...deletions.map(({ atMs, hashes }) =>
      formatLine({ record: 'deleted-keys', type, shard, shards, atMs, hashes }),
    ),
  ];
}

const idOf = ({ name }: StoredType, key: string): string => key.slice(name.length + 1);
