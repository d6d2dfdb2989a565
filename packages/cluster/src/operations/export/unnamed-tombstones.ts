// Warns about the tombstones that an earlier release has stored without their ids. Their deduplication keys can't be
// exported, because the target needs the id to find a key's shard and hash.

import type { LineChunks } from './entity-reader.ts';
import type { ListedType } from './stored-type.ts';

/** Scans the whole store of the type. It yields no lines, but lets a page end between two parts of the scan. */
export async function* warnOfUnnamedTombstones(type: ListedType, warnings: string[]): LineChunks {
  if (type.index.countUnnamedTombstones === undefined) return;
  let after: string | undefined;
  let count = 0;
  do {
    const page = await type.index.countUnnamedTombstones(after);
    [after, count] = [page.next, count + page.count];
    yield [];
  } while (after !== undefined);
  if (count > 0) warnings.push(describeTombstones(type, count));
}

const describeTombstones = ({ name }: ListedType, count: number): string =>
  `The file lacks the deduplication keys of ${count} deleted ${count === 1 ? 'entity' : 'entities'} in the store of "${name}", because an earlier release left the deletion unfinished and stored no id. After an import, a retry of a message from before that deletion is handled again. This is harmless if no caller still retries such a message.`;
