// Serves y-websocket's provider. An update is stored first. Only then does it change the loaded document and reach
// the other editors, so no editor ever sees an edit that a crash could lose.

import * as Y from 'yjs';
import { adoptBlob, type BlobRef, partBytes, writeBlob } from '../blobs/index.ts';
import { documentMaxBytes, piecesProtocol, rejections } from '../contract.ts';
import { type Socket, socketHandlers } from '../sockets/index.ts';
import { roleOf } from './access.ts';
import { moveCursor, removeCursor, sendCursors } from './cursors.ts';
import { encodeDocument } from './encoding.ts';
import * as frames from './frames.ts';
import { append, compactIfDue, load, requestCompaction, storedBytesOf, tryApply } from './log.ts';
import type { Context } from './protocol.ts';
import { splitDocument } from './splitting.ts';
import { inspectUpdate } from './updates.ts';

type Editor = Socket<frames.Cursor>;

/** A full document still accepts this much of updates that only delete, so that its users can make room. */
const deletionReserveBytes = 2 ** 20;
/** The provider reconnects after this, and sends its update again. */
const makingRoom = { code: 1013, reason: 'The document is making room for your change.' };
/** Otherwise one reader could take all sockets of a document, and lock its owner out. */
const userSocketsMax = 100;

export const editingHandlers = {
  ...socketHandlers<Context, frames.Cursor>({
    async open(ctx, socket) {
      const { sockets } = ctx.local;
      if (ctx.state.members.size === 0) return sockets.close(ctx, socket, rejections.missing);
      if (!roleOf(ctx)) return sockets.close(ctx, socket, rejections.forbidden);
      if (sockets.all().filter(({ subject }) => subject === socket.subject).length >= userSocketsMax)
        return sockets.close(ctx, socket, {
          code: 1013,
          reason: 'This document is open in too many of your tabs.',
        });
      sockets.send(ctx, socket, frames.stateVectorFrame(await load(ctx)));
      sendCursors(ctx, socket);
      // A move or a crash may have interrupted a compaction.
      compactIfDue(ctx);
    },

    frame(ctx, socket, frame) {
      const { doc, sockets } = ctx.local;
      const role = roleOf(ctx);
      if (!doc || !role) return sockets.close(ctx, socket, rejections.forbidden);
      const message = typeof frame === 'string' ? undefined : frames.parseFrame(frame);
      if (message === undefined) return sockets.close(ctx, socket, rejections.invalid);
      if (message.kind === 'stateVector') return sync(ctx, socket, doc, message.vector);
      if (message.kind === 'cursors') return moveCursor(ctx, socket, message.cursors);
      // A reader's updates don't close its socket, because Yjs itself sends some when it removes redundant formatting.
      if (message.kind === 'unknown' || role === 'reader') return;
      if (message.kind === 'flush') return flush(ctx, socket);
      const inspected = inspectUpdate(message.update);
      if (inspected === undefined) return sockets.close(ctx, socket, rejections.invalid);
      if (message.kind === 'missingUpdates' && Y.snapshotContainsUpdate(Y.snapshot(doc), message.update))
        return;
      const maxBytes = documentMaxBytes + (inspected.onlyDeletes ? deletionReserveBytes : 0);
      const excessBytes = storedBytesOf(ctx) + message.update.length - maxBytes;
      if (excessBytes + ctx.local.arrivingBytes <= 0) return edit(ctx, socket, doc, message.update);
      // Only a compaction frees the space of deleted content.
      requestCompaction(ctx);
      const mayFitSoon = excessBytes <= ctx.local.deletedBytes || ctx.local.compactAtMs === Infinity;
      sockets.close(ctx, socket, mayFitSoon ? makingRoom : rejections.full);
    },

    close: removeCursor,
  }),

  adoptUpdate(ctx: Context, blob: BlobRef): void {
    const showUpdate = ctx.local.arriving.get(blob.id);
    // The writer has given up, or was an earlier activation. Its client sends the update again.
    if (showUpdate === undefined) return void ctx.self.tell.blobDiscard(blob.id);
    adoptBlob(ctx, blob);
    append(ctx, blob);
    showUpdate(ctx);
  },
};

/** Replies once, because a reply may be the whole document. Broadcasts keep the socket up to date from then on. */
function sync(ctx: Context, socket: Editor, doc: Y.Doc, vector: Uint8Array): void {
  const { sockets, synced } = ctx.local;
  // Yjs applies one update much faster than many, so only a client that can't join pieces gets a split document.
  const joinsPieces = ctx.headers?.['protocol'] === piecesProtocol;
  sockets.send(ctx, socket, () => {
    if (synced.has(socket)) return [];
    synced.add(socket);
    return frames.missingUpdatesFrames(
      joinsPieces ? [encodeDocument(doc, vector)] : splitDocument(doc, vector),
    );
  });
}

/** Confirms that the socket's earlier updates are stored. If one of them isn't, the socket is closed first. */
function flush(ctx: Context, socket: Editor): void {
  const uploads = ctx.local.uploads.get(socket);
  if (uploads) uploads.isFlushing = true;
  else ctx.local.sockets.send(ctx, socket, frames.flushFrame);
}

function edit(ctx: Context, author: Editor, doc: Y.Doc, update: Uint8Array): void {
  if (update.length > partBytes) return editInParts(ctx, author, doc, update);
  append(ctx, update);
  show(ctx, author, doc, update);
}

function show(ctx: Context, author: Editor, doc: Y.Doc, update: Uint8Array): void {
  let isApplied = false;
  ctx.afterCommit(() => {
    isApplied = tryApply(ctx, doc, update);
    if (!isApplied) author.abort(rejections.invalid);
    compactIfDue(ctx);
  });
  const isRecipient = (socket: Editor) => isApplied && socket !== author && ctx.local.synced.has(socket);
  ctx.local.sockets.broadcast(ctx, frames.updateFrame(update), isRecipient);
}

/** Later edits may overtake this one. Yjs holds back those that depend on it. */
function editInParts(ctx: Context, author: Editor, doc: Y.Doc, update: Uint8Array): void {
  const { local } = ctx;
  const uploads = local.uploads.get(author) ?? { count: 0, isFlushing: false };
  local.uploads.set(author, uploads);
  uploads.count += 1;
  local.arrivingBytes += update.length;
  ctx.afterCommit(async () => {
    const options = { signal: ctx.stopping };
    let blob: BlobRef | undefined;
    try {
      blob = await writeBlob(ctx.self, update, options);
      // The adopting transaction must show the update. If this function did, a compaction could come first and omit it.
      local.arriving.set(blob.id, (adopting) => {
        show(adopting, author, doc, update);
        if (--uploads.count > 0) return;
        local.uploads.delete(author);
        if (uploads.isFlushing) flush(adopting, author);
      });
      await ctx.self.ask.adoptUpdate(blob, options);
    } catch (error) {
      if (!ctx.stopping.aborted) ctx.log.warn({ err: error }, 'failed to store a large update');
      author.abort({ code: 1012, reason: 'A change was not stored.' });
    } finally {
      local.arrivingBytes -= update.length;
      if (blob) local.arriving.delete(blob.id);
    }
  });
}
