// The sockets of one entity, which it holds in `ctx.local.sockets`. Sending is an output of the handler's transaction:
// a frame leaves after the commit, and never after a rollback, so no client sees a change that isn't stored.

import type { Logger } from '@actor/core';
import { type EntityLimits, entityLimitsTable } from './limits.ts';
import { type CloseReason, closeReasons } from './messages.ts';
import { type OutgoingFrame, splitOutgoing, weightOf } from './pieces.ts';
import type { SendQueue } from './send-queue.ts';
import { type Socket, type SocketEntry, SocketTable } from './socket-table.ts';

/** The part of a `durable()` handler's context that sending needs. */
export interface Transaction {
  readonly log: Logger;
  afterCommit(body: () => unknown): void;
}

/** The key under which `socketHandlers` finds the table. The folder's index doesn't export it. */
export const table = Symbol('table');

export class Sockets<D = undefined> {
  readonly [table]: SocketTable<D>;
  readonly #queueMaxBytes: number;

  constructor(limits?: EntityLimits) {
    const { socketsMax, queueMaxBytes } = entityLimitsTable.read(limits);
    this[table] = new SocketTable(socketsMax);
    this.#queueMaxBytes = queueMaxBytes;
  }

  /** The number of sockets, including those that are opening or closing. */
  get size(): number {
    return this[table].size;
  }

  /** Returns the sockets that are open. A socket is among them once its `open` has been committed. */
  all(): Socket<D>[] {
    return this[table].entries().filter(({ isAccepted, isClosed }) => isAccepted && !isClosed);
  }

  /**
   * Sends a frame after the commit. Don't change its bytes afterwards. For a large reply, pass a function that returns
   * its frames. It runs only if the socket is then open, so repeated requests can't fill the memory while they wait.
   */
  send(ctx: Transaction, socket: Socket<D>, reply: OutgoingFrame | (() => readonly OutgoingFrame[])): void {
    const entry = socket as SocketEntry<D>;
    ctx.afterCommit(() => {
      if (entry.isClosed) return;
      for (const frame of typeof reply === 'function' ? reply() : [reply])
        if (!entry.isClosed) deliver([entry], frame, this.#queueMaxBytes / 2, ctx.log);
    });
  }

  /** Sends a frame after the commit, to the sockets that are then open and match. It crosses to each node once. */
  broadcast(
    ctx: Transaction,
    frame: OutgoingFrame,
    isRecipient: (socket: Socket<D>) => boolean = () => true,
  ): void {
    ctx.afterCommit(() => deliver(this.all().filter(isRecipient), frame, this.#queueMaxBytes, ctx.log));
  }

  /** Handles no further frame of the socket, and closes it after the commit, behind the frames sent so far. */
  close(ctx: Transaction, socket: Socket<D>, why: CloseReason): void {
    (socket as SocketEntry<D>).closing ??= why;
    ctx.afterCommit(() => socket.abort(why));
  }
}

function deliver<D>(
  sockets: readonly Socket<D>[],
  frame: OutgoingFrame,
  queueMaxBytes: number,
  log: Logger,
): void {
  const byQueue = new Map<SendQueue, SocketEntry<D>[]>();
  for (const entry of sockets as readonly SocketEntry<D>[]) {
    if (!byQueue.has(entry.queue)) byQueue.set(entry.queue, []);
    byQueue.get(entry.queue)?.push(entry);
  }
  const pieces = splitOutgoing(frame);
  const frameBytes = pieces.reduce((sum, piece) => sum + weightOf(piece), 0);
  for (const [queue, entries] of byQueue) {
    if (queue.bytes + frameBytes <= queueMaxBytes) {
      const to = entries.map(({ address }) => address.socket);
      for (const piece of pieces) queue.push({ to, piece });
      continue;
    }
    const details = { sockets: entries.length, frameBytes, queuedBytes: queue.bytes };
    log.warn(details, 'closed sockets, because a frame exceeds queueMaxBytes');
    for (const entry of entries) entry.abort(closeReasons.queueFull);
  }
}
