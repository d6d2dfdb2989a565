// Reads the stored replies to reliable asks as export lines. A reply outlasts its entity, whose id the store must then
// not know. So a line names the entity by its hash, and the replies of a whole type are found by a scan of the items.

import type { Item, ItemPage, ItemRange } from '@actor/core/plugin';
import { ItemNames, replyGeneration } from '../../entity-engine/collections/item-names.ts';
import { decodeReplyItem } from '../../entity-engine/deduplication/reply-item.ts';
import { isCompactName, parseReplyName } from '../../entity-engine/deduplication/reply-windows.ts';
import type { LineChunks } from './entity-reader.ts';
import { formatLine } from './line-codec.ts';
import type { StoredType } from './stored-type.ts';

const itemPage = { limit: 256, maxBytes: 250_000 };
const allItems: ItemRange = { from: Uint8Array.of(0), to: new Uint8Array(17).fill(0xff) };

export async function* readRepliesOfEntity(type: StoredType, id: string, warnings: string[]): LineChunks {
  const { store, replyWindows } = type.typeStore;
  const items = store.queueStore?.items;
  if (items === undefined) return;
  const ranges = await replyWindows.findRanges(items, `${type.name}/${id}`);
  for (const range of ranges)
    yield* readReplies(type, range, { types: [type], isReply: () => true }, warnings);
}

/** @param types - the exported types that use the store of `holder` */
export async function* readRepliesOfTypes(
  holder: StoredType,
  types: readonly StoredType[],
  warnings: string[],
): LineChunks {
  yield* readReplies(holder, allItems, { types, isReply: isNamedByEntity }, warnings);
  for (const type of types)
    yield* readReplies(type, type.typeStore.replyWindows.range, { types, isReply: () => true }, warnings);
}

async function* readReplies(
  holder: StoredType,
  range: ItemRange,
  { types, isReply }: { readonly types: readonly StoredType[]; readonly isReply: (item: Item) => boolean },
  warnings: string[],
): LineChunks {
  const items = holder.typeStore.store.queueStore?.items;
  let undecodable = 0;
  for (let from: Uint8Array | undefined = range.from; items !== undefined && from !== undefined;) {
    const page: ItemPage = await items.range({ from, to: range.to }, itemPage);
    const lines = page.items.filter(isReply).map((item) => formatReply(holder, item, types));
    undecodable += lines.filter((line) => line === undefined).length;
    yield lines.flatMap((line) => line ?? []);
    const last = page.hasMore ? page.items.at(-1) : undefined;
    // An entity's replies come before its other items, so the scan skips the rest of those.
    from =
      last &&
      Buffer.concat(
        isReply(last) ? [last.name, Uint8Array.of(0)] : [last.name.subarray(0, 8), allItems.to.subarray(8)],
      );
  }
  if (undecodable > 0)
    warnings.push(
      `The file lacks ${undecodable} stored ${undecodable === 1 ? 'reply' : 'replies'} that this node can't decode, in the store of "${holder.name}". After an import, a retry of such a reliable ask is handled again.`,
    );
}

const isNamedByEntity = ({ name }: Item): boolean => ItemNames.generationOf(name) === replyGeneration;

/** Returns no line for a reply that has expired or belongs to another type, and undefined if it can't be decoded. */
function formatReply(
  { name: ownType, typeStore, codec, runtime }: StoredType,
  { name, value }: Item,
  types: readonly StoredType[],
): readonly string[] | undefined {
  const { entity, dueMs, hash } = parseReplyName(name);
  if (dueMs <= runtime.wallMs()) return [];
  try {
    const isCompact = isCompactName(name);
    const item = decodeReplyItem(typeStore.payloadFormat, { bytes: value, isCompact });
    const { type = isCompact ? ownType : undefined, ...reply } = item;
    if (typeof type !== 'string') return undefined;
    return types.some((one) => one.name === type)
      ? [
          formatLine({
            record: 'reply',
            type,
            entity,
            key: hash,
            expiresMs: dueMs,
            ...codec.exportValue(reply),
          }),
        ]
      : [];
  } catch {
    return undefined;
  }
}
