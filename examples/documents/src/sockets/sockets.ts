// The sockets of one entity, which it holds in `ctx.local.sockets`. Sending is an output of the handler's transaction:
// a frame leaves after the commit, and never after a rollback, so no client sees a change that isn't stored.

import type { Logger } from '@actor/core';
import { type CloseReason, closeReasons, type SocketAddress } from './messages.ts';
import { FrameJoiner, type OutgoingFrame, splitOutgoing, weightOf } from './pieces.ts';
import type { SendQueue } from './send-queue.ts';

export interface EntityLimits {
  /** The most sockets of one entity. Further sockets are closed with 1013. */
  readonly socketsMax: number;
  /**
   * The most bytes that wait for one node. A frame that doesn't fit closes its recipients with 1013. `send` may use
   * only half, so that large replies to some sockets leave room for the broadcasts to the others.
   */
  readonly queueMaxBytes: number;
}

const defaultLimits: EntityLimits = { socketsMax: 1_000, queueMaxBytes: 8 * 2 ** 20 };

/** The part of a `durable()` handler's context that sending needs. */
export interface Transaction {
  readonly log: Logger;
  afterCommit(body: () => unknown): void;
}

/** One client's connection. `D` is what the application remembers about it. */
export interface Socket<D = undefined> {
  /** The `subject` header that the socket was opened with. */
  readonly subject: string | undefined;
  data: D | undefined;
  /** Closes the socket at once, without the frames of uncommitted handlers. Unlike `close`, it needs no handler. */
  abort(why: CloseReason): void;
}

/** A socket with the members that only this folder uses. */
export class SocketEntry<D> implements Socket<D> {
  readonly subject: string | undefined;
  readonly address: SocketAddress;
  readonly queue: SendQueue;
  readonly joiner = new FrameJoiner();
  data: D | undefined;
  /** True once `open` has been committed without closing the socket. */
  isAccepted = false;
  /** Set when a handler has asked to close the socket. No further frame is handled. */
  closing: CloseReason | undefined;
  /** True once nothing more may be sent. */
  isClosed = false;
  /** The index of the piece that must come next. */
  nextIndex = 0;

  constructor(address: SocketAddress, queue: SendQueue, subject: string | undefined) {
    this.address = address;
    this.queue = queue;
    this.subject = subject;
  }

  abort(why: CloseReason): void {
    if (!this.isClosed) this.queue.push({ to: [this.address.socket], close: why });
    this.closing ??= why;
    this.isClosed = true;
  }
}

const keyOf = ({ link, socket }: SocketAddress): string => `${link}/${socket}`;

export class Sockets<D = undefined> {
  readonly limits: EntityLimits;
  /** The open links, by their ids. Only this folder uses them. */
  readonly queues = new Map<string, SendQueue>();
  readonly #entries = new Map<string, SocketEntry<D>>();

  constructor(limits: Partial<EntityLimits> = {}) {
    this.limits = { ...defaultLimits, ...limits };
  }

  /** Returns the sockets that are open. A socket is among them once its `open` has been committed. */
  all(): Socket<D>[] {
    return [...this.#entries.values()].filter(({ isAccepted, isClosed }) => isAccepted && !isClosed);
  }

  /**
   * Sends a frame after the commit. Don't change its bytes afterwards. For a large reply, pass a function. It runs
   * only if the socket is then open, so repeated requests can't fill the memory while they wait for a write.
   */
  send(ctx: Transaction, socket: Socket<D>, frame: OutgoingFrame | (() => OutgoingFrame)): void {
    ctx.afterCommit(() => {
      if ((socket as SocketEntry<D>).isClosed) return;
      deliver(
        [socket],
        typeof frame === 'function' ? frame() : frame,
        this.limits.queueMaxBytes / 2,
        ctx.log,
      );
    });
  }

  /** Sends a frame after the commit, to the sockets that are then open and match. It crosses to each node once. */
  broadcast(
    ctx: Transaction,
    frame: OutgoingFrame,
    isRecipient: (socket: Socket<D>) => boolean = () => true,
  ): void {
    ctx.afterCommit(() => deliver(this.all().filter(isRecipient), frame, this.limits.queueMaxBytes, ctx.log));
  }

  /** Handles no further frame of the socket, and closes it after the commit, behind the frames sent so far. */
  close(ctx: Transaction, socket: Socket<D>, why: CloseReason): void {
    (socket as SocketEntry<D>).closing ??= why;
    ctx.afterCommit(() => socket.abort(why));
  }

  // Only `socketHandlers` uses the remaining members.

  get size(): number {
    return this.#entries.size;
  }

  add(entry: SocketEntry<D>): void {
    this.#entries.set(keyOf(entry.address), entry);
  }

  find(address: SocketAddress): SocketEntry<D> | undefined {
    return this.#entries.get(keyOf(address));
  }

  remove(entry: SocketEntry<D>): void {
    entry.isClosed = true;
    this.#entries.delete(keyOf(entry.address));
  }

  entriesOf(queue: SendQueue): SocketEntry<D>[] {
    return [...this.#entries.values()].filter((entry) => entry.queue === queue);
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
