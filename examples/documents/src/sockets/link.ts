// A node's end of a link: one stream from an entity, whose pieces it passes to this node's sockets as they arrive. It
// never waits for a client, so a slow reader delays no other socket.

import type { ActorRef, Runtime } from '@actor/core';
import { type CloseReason, closeReasons, type Delivery, type SocketProtocol } from './messages.ts';
import type { Piece } from './pieces.ts';

export interface Recipient {
  /** Called once the entity knows the link. */
  open(): void;
  send(piece: Piece): void;
  close(why: CloseReason): void;
}

/** The batches that an entity may send ahead. With the size of a piece, it bounds what other messages queue behind. */
const aheadMax = 8;

export class Link {
  readonly id: string;
  readonly #recipients = new Map<number, Recipient>();
  readonly #ended = new AbortController();
  readonly #onEnd: (error: unknown) => void;
  #isConfirmed = false;

  /** @param onEnd - called once, with undefined if the link has ended because its last socket has left */
  constructor(
    id: string,
    entity: ActorRef<SocketProtocol>,
    runtime: Runtime,
    onEnd: (error: unknown) => void,
  ) {
    this.id = id;
    this.#onEnd = onEnd;
    this.#read(entity, runtime).then(
      () => this.end(),
      (error: unknown) => this.end(error),
    );
  }

  get hasEnded(): boolean {
    return this.#ended.signal.aborted;
  }

  add(number: number, recipient: Recipient): void {
    this.#recipients.set(number, recipient);
    if (this.#isConfirmed) recipient.open();
  }

  remove(number: number): void {
    this.#recipients.delete(number);
    if (this.#recipients.size === 0) this.end();
  }

  /** Ends the stream, and closes all sockets, because they may have missed frames. */
  end(error?: unknown): void {
    if (this.hasEnded) return;
    this.#ended.abort();
    this.#onEnd(error);
    for (const recipient of [...this.#recipients.values()]) recipient.close(closeReasons.interrupted);
  }

  async #read(entity: ActorRef<SocketProtocol>, runtime: Runtime): Promise<void> {
    for await (const batch of entity.stream.socketLink(this.id, { signal: this.#ended.signal, aheadMax })) {
      if (!this.#isConfirmed) {
        this.#isConfirmed = true;
        for (const recipient of [...this.#recipients.values()]) recipient.open();
      }
      for (const delivery of batch) this.#deliver(delivery);
      // The next batches may be ready, and writing all of a large frame to many sockets would block the node.
      if (batch.some((delivery) => 'piece' in delivery && !delivery.piece.isLast))
        await new Promise<void>((resolve) => runtime.macrotask(resolve));
    }
  }

  #deliver(delivery: Delivery): void {
    const recipients = delivery.to.flatMap((number) => this.#recipients.get(number) ?? []);
    if ('close' in delivery) return recipients.forEach((recipient) => recipient.close(delivery.close));
    for (const recipient of recipients) recipient.send(delivery.piece);
  }
}
