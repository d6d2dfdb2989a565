// Saves a version. The page sends what was on its screen, because the stored document may be behind that or ahead of
// it. To spare a slow link, the page first sends an outline, in which each image is empty.

import type { ActorRef } from '@actor/core';
import * as Y from 'yjs';
import { writeBlob } from '../blobs/index.ts';
import { applySnapshot, encodeDocument } from './encoding.ts';
import type { Document } from './protocol.ts';
import { inspectUpdate } from './updates.ts';

/** Returns `needsImages` if the document lacks an image of the outline. It is safe to repeat with the same key. */
export async function saveVersion(
  ref: ActorRef<typeof Document>,
  key: string,
  outline: Uint8Array,
): Promise<'saved' | 'needsImages' | 'invalid'> {
  // The page repeats a request that takes long. If each repeat took as long, none would ever be answered in time.
  if ((await ref.ask.info()).versions.some((one) => one.key === key)) return 'saved';
  const [stored, version] = [new Y.Doc(), new Y.Doc()];
  // This call also checks the user's role, before anything is written.
  applySnapshot(stored, await ref.ask.content(undefined, { timeoutMs: 30_000 }));
  if (key === '' || inspectUpdate(outline) === undefined) return 'invalid';
  applySnapshot(version, outline);
  for (const item of [...version.store.clients.values()].flat()) {
    if (!(item instanceof Y.Item && item.content instanceof Y.ContentEmbed)) continue;
    if ((item.content.embed as { image?: string }).image !== '') continue;
    const original =
      item.id.clock < Y.getState(stored.store, item.id.client) && Y.getItem(stored.store, item.id);
    if (!(original instanceof Y.Item && original.content instanceof Y.ContentEmbed)) return 'needsImages';
    item.content = original.content;
  }
  await ref.ask.addVersion({ key, blob: await writeBlob(ref, encodeDocument(version)) });
  return 'saved';
}
