// Implements `socketMessages` for a `durable()` entity, by calling the application's `open`, `frame` and `close`.
// A socket's frames are handled in order and without gaps: after one is lost or fails, no later one is handled.

import type { ActorRef, Headers, Logger } from '@actor/core';
import { closeReasons, type SocketAddress, type SocketProtocol } from './messages.ts';
import { decodeFrame, type Frame, type Piece } from './pieces.ts';
import { SendQueue } from './send-queue.ts';
import { type Socket, SocketEntry } from './socket-table.ts';
import { type Sockets, table, type Transaction } from './sockets.ts';

interface HasSockets<D> {
  readonly local: { readonly sockets: Sockets<D> };
  readonly headers?: Headers | undefined;
}

type LinkContext<D> = {
  readonly local: { readonly sockets: Sockets<D> };
  readonly self: Pick<ActorRef<SocketProtocol>, 'ask'>;
  readonly log: Logger;
  readonly signal: AbortSignal;
  readonly stopping: AbortSignal;
};

/**
 * Each of these is a transaction. If `open` or `frame` throws, the socket is closed with 1011, and all others with 1012.
 * So answer an invalid frame by closing its socket.
 */
export interface SocketListener<C, D> {
  /** Checks access, and greets the client. To reject the socket, close it. */
  open(ctx: C, socket: Socket<D>): void | Promise<void>;
  /** It must be synchronous, so that the frames of all sockets share writes. */
  frame(ctx: C, socket: Socket<D>, frame: Frame): void;
  /**
   * Runs when an accepted socket has closed, with the code 1006 if its client or node was lost. It doesn't run when the
   * entity moves or crashes, so don't store who is connected.
   */
  close?(ctx: C, socket: Socket<D>, code: number): void | Promise<void>;
}

/**
 * Returns the handlers to spread into the entity's `on`. The entity's `local` must have `sockets: new Sockets()`.
 * @example
 * on: socketHandlers<Context>({
 *   open: (ctx, socket) => ctx.local.sockets.send(ctx, socket, 'Welcome'),
 *   frame: (ctx, _, frame) => ctx.local.sockets.broadcast(ctx, frame),
 * })
 */
export function socketHandlers<C extends Transaction & HasSockets<D>, D = undefined>(
  listener: SocketListener<C, D>,
) {
  return {
    socketLink: serveLink<D>,

    async socketOpen(ctx: C, address: SocketAddress): Promise<boolean> {
      const sockets = ctx.local.sockets[table];
      const queue = sockets.queues.get(address.link);
      if (queue === undefined) return false;
      const socket = new SocketEntry<D>(address, queue, ctx.headers?.['subject']);
      if (sockets.size >= sockets.socketsMax) {
        ctx.log.warn({ socketsMax: sockets.socketsMax }, 'rejected a socket, because the entity is full');
        socket.abort(closeReasons.tooManySockets);
        return true;
      }
      sockets.add(socket);
      await listener.open(ctx, socket);
      ctx.afterCommit(() => (socket.isAccepted = socket.closing === undefined));
      return true;
    },

    socketPiece(ctx: C, { index, piece, ...address }: SocketAddress & { index: number; piece: Piece }): void {
      const { sockets } = ctx.local;
      const socket = sockets[table].find(address);
      if (socket === undefined) return;
      // The handler that closed the socket may have been rolled back.
      if (socket.closing !== undefined) return sockets.close(ctx, socket, socket.closing);
      // The node closes the socket when it learns that the missing piece has failed.
      if (index !== socket.nextIndex) return;
      const frame = socket.joiner.add(piece);
      // The result is returned so that `durable()` rejects a listener that is asynchronous.
      const result = frame && listener.frame(ctx, socket, decodeFrame(frame));
      socket.nextIndex += 1;
      return result;
    },

    async socketClose(ctx: C, { code, ...address }: SocketAddress & { code: number }): Promise<void> {
      const socket = ctx.local.sockets[table].find(address);
      if (socket === undefined) return;
      ctx.local.sockets[table].remove(socket);
      if (socket.isAccepted) await listener.close?.(ctx, socket, code);
    },
  };
}

async function* serveLink<D>(ctx: LinkContext<D>, link: string) {
  const sockets = ctx.local.sockets[table];
  const queue = new SendQueue();
  sockets.queues.set(link, queue);
  try {
    yield* queue.batches(ctx.signal);
  } finally {
    sockets.queues.delete(link);
    for (const socket of sockets.entries().filter((entry) => entry.queue === queue)) {
      socket.abort(closeReasons.lost);
      if (ctx.stopping.aborted) continue;
      ctx.self.ask
        .socketClose({ ...socket.address, code: closeReasons.lost.code })
        .catch((error: unknown) => {
          sockets.remove(socket);
          if (!ctx.stopping.aborted)
            ctx.log.info({ err: error }, 'failed to run close for a socket of a lost node');
        });
    }
  }
}
