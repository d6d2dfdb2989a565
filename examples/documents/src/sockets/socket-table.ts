// An entity's links and sockets, with the members that only this folder uses.

import type { CloseReason, SocketAddress } from './messages.ts';
import { FrameJoiner } from './pieces.ts';
import type { SendQueue } from './send-queue.ts';

/** One client's connection. `D` is what the application remembers about it. */
export interface Socket<D = undefined> {
  /** The `subject` header that the socket was opened with. */
  readonly subject: string | undefined;
  data: D | undefined;
  /** Closes the socket at once, without the frames of uncommitted handlers. Unlike `close`, it needs no handler. */
  abort(why: CloseReason): void;
}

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

export class SocketTable<D> {
  readonly socketsMax: number;
  /** The open links, by their ids. */
  readonly queues = new Map<string, SendQueue>();
  readonly #entries = new Map<string, SocketEntry<D>>();

  constructor(socketsMax: number) {
    this.socketsMax = socketsMax;
  }

  get size(): number {
    return this.#entries.size;
  }

  entries(): SocketEntry<D>[] {
    return [...this.#entries.values()];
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
}
