// Queues the messages and watches for an origin while a DNS lookup determines whether it is an alias of a
// member. When the lookup finishes, they are forwarded in order, to the member or to the dead letters.

import { ActorError, type SendResult } from '@actor/core';
import {
  type Discard,
  type Envelope,
  type Recipient,
  type Watcher,
  snapshotOf,
  withPayload,
} from '@actor/core/internal';
import { splitAddress } from './remote-recipient.ts';

export interface LookupQueueOptions {
  /** Looks up the origin's host. It resolves within a bounded time, and never rejects. */
  readonly lookUp: (origin: string) => Promise<void>;
  /** Returns the recipient without a further lookup. */
  readonly resolve: (address: string, uid: number | undefined) => Recipient;
  readonly discard: Discard;
  readonly onDrained: () => void;
}

type Target = Pick<Recipient, 'address' | 'uid'>;
type QueuedItem = Target &
  (
    | { readonly envelope: Envelope }
    | { readonly watcher: Watcher; readonly onForwarded: (to: Recipient) => void }
  );

interface OriginQueue {
  readonly items: Set<QueuedItem>;
  readonly drained: Promise<void>;
}

/** The maximum number of queued messages and watches, across all origins. */
const queuedItemsMax = 10_000;

export class LookupQueue {
  readonly #options: LookupQueueOptions;
  readonly #queues = new Map<string, OriginQueue>();
  #size = 0;

  constructor(options: LookupQueueOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  has(origin: string): boolean {
    return this.#queues.has(origin);
  }

  /**
   * Returns a promise that resolves when the origin's queue has been drained, or undefined if nothing is
   * queued.
   */
  whenDrained(origin: string): Promise<void> | undefined {
    return this.#queues.get(origin)?.drained;
  }

  /**
   * Returns a recipient that queues messages and watches until the DNS lookup finishes. Its first use starts
   * the lookup. It is always marked as stale, so that refs don't cache it.
   */
  createRecipient(address: string, uid: number | undefined): Recipient {
    let watched: Recipient | undefined;
    const onForwarded = (to: Recipient): void => void (watched = to);
    const recipient: Recipient = {
      address,
      uid,
      isStale: true,
      send: (envelope) =>
        this.#add({ address, uid, envelope: withPayload(envelope, snapshotOf(envelope.payload)) })
          ? 'accepted'
          : this.#reject(address, envelope),
      watch: (watcher) => {
        if (!this.#add({ address, uid, watcher, onForwarded })) watcher.terminated(recipient);
      },
      unwatch: (watcher) =>
        watched === undefined ? this.#unwatch(recipient, watcher) : watched.unwatch(watcher),
      locate: () => undefined,
    };
    return recipient;
  }

  /** Forwards everything that is queued, without waiting for the lookups. */
  drainAll(): void {
    for (const origin of [...this.#queues.keys()]) this.#drain(origin);
  }

  #add(item: QueuedItem): boolean {
    if (this.#size >= queuedItemsMax) return false;
    const { origin } = splitAddress(item.address);
    const queue = this.#queues.get(origin) ?? {
      items: new Set(),
      drained: this.#options.lookUp(origin).then(() => this.#drain(origin)),
    };
    this.#queues.set(origin, queue);
    queue.items.add(item);
    this.#size += 1;
    return true;
  }

  #reject(address: string, envelope: Envelope): SendResult {
    const message = `Can't send to ${address}: ${queuedItemsMax} messages are already waiting for DNS lookups. Retry later.`;
    this.#options.discard(envelope, address, 'queue-full', message);
    envelope.reply?.reject(new ActorError('ACTOR_SEND_QUEUE_FULL', message, { details: { actor: address } }));
    return 'rejected';
  }

  #unwatch({ address, uid }: Target, watcher: Watcher): void {
    const items = this.#queues.get(splitAddress(address).origin)?.items ?? new Set();
    for (const item of items) {
      if (!('watcher' in item) || item.watcher !== watcher || item.address !== address || item.uid !== uid)
        continue;
      items.delete(item);
      this.#size -= 1;
    }
    // The watch may have been forwarded before this lookup started.
    this.#options.resolve(address, uid).unwatch(watcher);
  }

  #drain(origin: string): void {
    const { resolve, discard, onDrained } = this.#options;
    const items = this.#queues.get(origin)?.items ?? new Set();
    // Keep the queue registered during the loop. Forwarding a watch can run code that sends new messages, and
    // those must not overtake the queued ones.
    for (const item of items) {
      items.delete(item);
      this.#size -= 1;
      const { address, uid } = item;
      if ('watcher' in item) {
        const recipient = resolve(address, uid);
        item.onForwarded(recipient);
        recipient.watch(item.watcher);
      } else if (item.envelope.reply?.withdrawn === undefined) resolve(address, uid).send(item.envelope);
      else discard(item.envelope, address, item.envelope.reply.withdrawn);
    }
    this.#queues.delete(origin);
    onDrained();
  }
}
