// Warns about the tombstones that an earlier release has stored without their ids. Their deduplication keys can't be
// exported, because the target needs the id to find a key's shard and hash.

import type { ExportChunk, ExportStep } from './export-steps.ts';
import { requireCompleteIndex, type StoredType } from './stored-type.ts';

interface ScanPosition {
  /** The cursor of the store, or an empty string after the scan. */
  readonly after?: string | undefined;
  readonly count: number;
}

/** Returns one step for each store of these types. */
export function stepsOfUnnamedTombstones(types: readonly StoredType[]): readonly ExportStep[] {
  const typesByStore = new Map(types.map((type) => [type.typeStore.store, type]));
  return Array.from(
    typesByStore.values(),
    (type) =>
      (from: ScanPosition = { count: 0 }) =>
        countTombstones(type, from),
  );
}

async function* countTombstones(
  type: StoredType,
  { after, count }: ScanPosition,
): AsyncIterable<ExportChunk<ScanPosition>> {
  const index = await requireCompleteIndex(type);
  while (after !== '' && index.countUnnamedTombstones !== undefined) {
    const page = await index.countUnnamedTombstones(after);
    [after, count] = [page.next ?? '', count + page.count];
    const warning = after === '' && count > 0 ? describeTombstones(type, count) : undefined;
    yield { lines: [], position: { after, count }, warning };
  }
}

const describeTombstones = ({ name }: StoredType, count: number): string =>
  `The file lacks the deduplication keys of ${count} deleted ${count === 1 ? 'entity' : 'entities'} in the store of "${name}", because an earlier release left the deletion unfinished and stored no id. After an import, a retry of a message from before that deletion is handled again. This is harmless if no caller still retries such a message.`;
