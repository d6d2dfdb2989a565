// Reads everything that an export contains, in the order of the file: entities, then stored replies, then messages.

import { isActorError } from '@actor/core';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import type { StoreAdapter } from '../../entity-engine/persistence/store-adapter.ts';
import { EntityReader, type LineChunks } from './entity-reader.ts';
import type { ExportSource } from './export-source.ts';
import { readMessages } from './message-reader.ts';
import { readRepliesOfEntity, readRepliesOfTypes } from './reply-reader.ts';
import { type ExportedType, type ListedType, transferRefused } from './stored-type.ts';
import { readType } from './type-reader.ts';
import { describeUnreadType, onePerStore } from './unhosted-types.ts';

export function readExportLines(source: ExportSource): LineChunks {
  const { type, id } = source.request;
  return type === undefined || id === undefined
    ? readTypes(source)
    : readEntityWithParts(source, { type, id });
}

async function* readTypes(source: ExportSource): LineChunks {
  const { request, listed, unhostedTypes = [], warnings } = source;
  for (const type of listed)
    try {
      yield* readType(type);
    } catch (error) {
      // Another application may have written the type, with its own serializer or wrapper.
      if (!unhostedTypes.includes(type.name) || !isActorError(error, 'ACTOR_CONFIG_INVALID')) throw error;
      warnings.push(describeUnreadType(type.name, "this node can't decode them."));
    }
  for (const store of source.scanned) yield* verifyStore(store);
  for (const type of onePerStore(listed)) {
    yield* warnOfUnnamedTombstones(type, warnings);
    const neighbors = listed.filter(({ typeStore }) => typeStore.store === type.typeStore.store);
    yield* readRepliesOfTypes(type, neighbors, warnings);
  }
  yield* readMessages(
    source,
    (type) => request.type === undefined || listed.some(({ name }) => name === type),
  );
}

/** Scans a whole store. It yields no lines, but lets a page end between two parts of the scan. */
async function* verifyStore({ index }: StoreAdapter): LineChunks {
  let after: string | undefined;
  while ((after = await index?.verify?.(after)) !== undefined) yield [];
}

async function* readEntityWithParts(source: ExportSource, root: EntityKey): LineChunks {
  const entities = new Map([[`${root.type}/${root.id}`, root]]);
  for (const entity of entities.values()) {
    const type = requireType(source, entity);
    const reader = new EntityReader(type);
    const { lines, rest, parts } = await reader.read(entity.id, 'with-parts');
    if (entity === root && lines.length === 0) await refuseIfHeld(type, reader, root.id);
    for (const part of parts ?? []) entities.set(`${part.type}/${part.id}`, part);
    yield lines;
    yield* rest ?? [];
    yield* readRepliesOfEntity(type, entity.id, source.warnings);
  }
  yield* readMessages(source, (type, id) => entities.has(`${type}/${id}`));
}

function requireType({ types }: ExportSource, { type, id }: EntityKey): ExportedType {
  const found = types.get(type);
  if (found !== undefined) return found;
  throw transferRefused(
    `${type}/${id} is a part of this entity, but this node doesn't host its type with a store.`,
  );
}

async function refuseIfHeld({ name, config }: ExportedType, reader: EntityReader, id: string): Promise<void> {
  const holder = config.parts?.holderOf?.(id);
  if (holder === undefined || (await reader.read(holder)).lines.length === 0) return;
  throw transferRefused(
    `${name}/${id} has no data of its own. Any data that it has is stored in ${name}/${holder}, together with that of others. Export that id instead.`,
  );
}

/**
 * Warns about the tombstones that an earlier release has stored without their ids. Their deduplication keys can't be
 * exported, because the target needs the id to find a key's shard and hash.
 *
 * Scans the whole store of the type. It yields no lines, but lets a page end between two parts of the scan.
 */
async function* warnOfUnnamedTombstones(type: ListedType, warnings: string[]): LineChunks {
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
