// Stores a document's content as a snapshot and a log of the updates after it. Compaction replaces the log with a new
// snapshot in the background, while editing continues.

import { collection } from '@actor/core';
import * as Y from 'yjs';
import { adoptBlob, type BlobRef, deleteBlob, readBlob, writeBlob } from '../blobs/index.ts';
import { applySnapshot, applyUpdate, contentBytesOf, encodeDocument } from './encoding.ts';
import { type Context, Document, type LogRange } from './protocol.ts';

const Log = collection<Uint8Array | BlobRef>('log');
const keyOf = (number: number): string => String(number).padStart(16, '0');

/** What an item costs beyond its bytes, mostly in time to load. A small document is compacted every 2,000 edits. */
const itemCostBytes = 250;
const logMinBytes = 500_000;
const compactionRetryMs = 10_000;
const trimItemsMax = 500;

export const storedBytesOf = ({ state }: Context): number =>
  (state.snapshot?.sizeBytes ?? 0) + state.log.bytes;

/**
 * Returns false if Yjs rejects a stored update, although it has passed `inspectUpdate`. Throwing would make the
 * document impossible to load.
 */
export function tryApply(ctx: Context, doc: Y.Doc, update: Uint8Array): boolean {
  try {
    applyUpdate(doc, update);
    return true;
  } catch (error) {
    ctx.log.warn({ err: error }, 'skipped an update that Yjs could not apply');
    return false;
  }
}

function deletedBytesOf(transaction: Y.Transaction): number {
  let bytes = 0;
  Y.iterateDeletedStructs(transaction, transaction.deleteSet, (struct) => (bytes += contentBytesOf(struct)));
  return bytes;
}

/** Call it from an `async` handler. That starts only once all earlier updates are stored. */
export async function load(ctx: Context): Promise<Y.Doc> {
  if (ctx.local.doc) return ctx.local.doc;
  const { snapshot, log } = ctx.state;
  const { runtime } = ctx.args;
  const doc = new Y.Doc();
  if (snapshot) applySnapshot(doc, await readBlob(ctx, snapshot, runtime));
  doc.on('afterTransaction', (transaction) => (ctx.local.deletedBytes += deletedBytesOf(transaction)));
  for (let next = log.first; next < log.next;) {
    const after = next === 0 ? undefined : keyOf(next - 1);
    const { items } = await ctx.collection(Log).range({ after, limit: 1_000 });
    if (items.length === 0) throw new Error(`The log of the document ends at ${next}, not at ${log.next}.`);
    for (const { value } of items)
      tryApply(ctx, doc, 'sizeBytes' in value ? await readBlob(ctx, value, runtime) : value);
    next += items.length;
  }
  // A handler that has missed its deadline gets here late, after other handlers may have stored more.
  ctx.signal.throwIfAborted();
  return (ctx.local.doc = doc);
}

export function append(ctx: Context, item: Uint8Array | BlobRef): void {
  const { log } = ctx.state;
  ctx.collection(Log).put(keyOf(log.next++), item);
  log.bytes += 'sizeBytes' in item ? item.sizeBytes : item.length;
}

/** Compacts once the log costs more than the snapshot, or a quarter of that is deleted, so the work follows the edits. */
export function compactIfDue(ctx: Context): void {
  const { snapshot, log } = ctx.state;
  const costBytes = log.bytes + (log.next - log.first) * itemCostBytes + 4 * ctx.local.deletedBytes;
  if (costBytes > Math.max(logMinBytes, snapshot?.sizeBytes ?? 0)) requestCompaction(ctx);
}

export function requestCompaction(ctx: Context): void {
  if (ctx.now() < ctx.local.compactAtMs || ctx.state.log.first === ctx.state.log.next) return;
  ctx.local.compactAtMs = ctx.now() + compactionRetryMs;
  ctx.self.tell.compact();
}

export const logHandlers = {
  async compact(ctx: Context): Promise<void> {
    const log = ctx.copy(ctx.state.log);
    if (log.first === log.next || ctx.local.compactAtMs === Infinity) return;
    const snapshot = encodeDocument(await load(ctx));
    ctx.afterCommit(async () => {
      ctx.local.compactAtMs = Infinity;
      ctx.local.deletedBytes = 0;
      try {
        const options = { signal: ctx.stopping };
        await ctx.self.ask.adoptSnapshot(
          { blob: await writeBlob(ctx.self, snapshot, options), log },
          options,
        );
      } catch (error) {
        if (!ctx.stopping.aborted)
          ctx.log.warn({ err: error }, 'failed to compact; a later edit tries again');
      } finally {
        if (ctx.local.compactAtMs === Infinity) ctx.local.compactAtMs = ctx.now() + compactionRetryMs;
      }
    });
  },

  adoptSnapshot(ctx: Context, { blob, log: covered }: { blob: BlobRef; log: LogRange }): void {
    const { snapshot, log } = ctx.state;
    // Another compaction has finished first, which is possible around a move.
    if (covered.first !== log.first) return void ctx.self.tell.blobDiscard(blob.id);
    adoptBlob(ctx, blob);
    if (snapshot) deleteBlob(ctx, snapshot);
    ctx.state.snapshot = blob;
    ctx.state.log = { first: covered.next, next: log.next, bytes: log.bytes - covered.bytes };
    ctx.outbox(Document, ctx.entityId).tell.trim();
    ctx.afterCommit(() => {
      ctx.local.compactAtMs = 0;
      // The edits that arrived meanwhile may be the last for a long time.
      compactIfDue(ctx);
    });
  },

  /** Deletes the items that the snapshot covers, in as many transactions as that takes. */
  async trim(ctx: Context): Promise<void> {
    const log = ctx.collection(Log);
    const { items } = await log.range({ before: keyOf(ctx.state.log.first), limit: trimItemsMax });
    for (const { key, value } of items) {
      log.delete(key);
      if (!('sizeBytes' in value)) continue;
      // A second blob could exceed the changes that one transaction may make.
      deleteBlob(ctx, value);
      break;
    }
    if (items.length > 0) ctx.outbox(Document, ctx.entityId).tell.trim();
  },
};
