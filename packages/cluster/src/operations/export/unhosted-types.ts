// Asks the stores for the entity types that they hold although no node hosts them. An export copies stored values
// without running application code, so it needs only the name and the number of shards of such a type.

import type { ExportRequest } from './requests.ts';
import { type ListedType, readKey } from './stored-type.ts';

const advice = 'To export them, start a node that hosts them.';

/** Returns one of the types for each of their stores. */
export const onePerStore = <T extends Pick<ListedType, 'typeStore'>>(types: readonly T[]): readonly T[] => [
  ...new Map(types.toReversed().map((type) => [type.typeStore.store, type])).values(),
];

export const describeUnreadType = (name: string, why: string): string =>
  `The file lacks entities of the type "${name}", which no node hosts: ${why} ${advice}`;

export async function findUnhostedTypes(
  hosted: readonly ListedType[],
  request: ExportRequest,
  shardCountOf: (type: string) => number | undefined,
): Promise<{ readonly unhosted: readonly ListedType[]; readonly warnings: string[] }> {
  const known = hosted.map(({ name }) => name);
  const [unhosted, warnings] = [[] as ListedType[], [] as string[]];
  for (const neighbor of onePerStore(hosted)) {
    const { kinds = [], statesOfUnnamedKinds: count = 0 } = (await neighbor.index.otherKinds?.(known)) ?? {};
    if (count > 0)
      warnings.push(
        `The file lacks ${count} ${count === 1 ? 'entity' : 'entities'} of types that no node hosts. The store of "${neighbor.name}" doesn't know the names of those types. ${advice}`,
      );
    for (const name of kinds.toSorted()) {
      known.push(name);
      const type = {
        ...neighbor,
        name,
        typeStore: neighbor.typeStore.withStore(neighbor.typeStore.store, name),
      };
      const shards = (await readShardCount(type)) ?? shardCountOf(name);
      if (request.includesUnhosted !== true)
        warnings.push(describeUnreadType(name, 'the command did not ask for such types.'));
      else if (shards === undefined)
        warnings.push(describeUnreadType(name, 'its number of shards is unknown.'));
      else unhosted.push({ ...type, shards });
    }
  }
  return { unhosted, warnings };
}

/** Resolves with undefined if the store has no count, or one that another application's wrapper has written. */
async function readShardCount(type: ListedType): Promise<number | undefined> {
  const { shardCountKey, payloadFormat } = type.typeStore;
  const { value } = await readKey(type, shardCountKey);
  try {
    const [count] = value === undefined ? [] : payloadFormat.decodeEntry(value);
    return typeof count === 'number' ? count : undefined;
  } catch {
    return undefined;
  }
}
