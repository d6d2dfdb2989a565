// The topics that the clients of this node subscribe to. The node subscribes to each topic once, and encodes
// each value once for all subscribers.

import { toWire } from '@actor/core/internal';
import { type Subscription, topic, type Topic } from '@actor/core';
import type { AccessContext } from '../access/access.ts';
import { publicError } from '../access/failures.ts';
import { describeExcess } from '../limits.ts';

interface EncodedValue {
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly n: number;
}

export interface BroadcastListener {
  /** Called when `broadcast.last` has a new value. */
  onValue(broadcast: Broadcast): void;
  /** Called when the node's subscription to the topic has become ready, or has lost values. */
  notifyStateChange(broadcast: Broadcast): void;
}

export interface Broadcast {
  readonly name: string;
  readonly readers: Set<BroadcastListener>;
  readonly feed: Subscription<unknown>;
  /** True once the node's subscription is registered on all members. */
  isReady: boolean;
  /** The number of gaps so far. A gap is a period in which an unknown number of values may have been lost. */
  gaps: number;
  /**
   * How often this node has dropped published values instead of sending them to clients, for example because
   * a value was too large. Dropped values are still included in `count`.
   */
  skips: number;
  /** The number of values published to this node, including those that could not be sent to clients. */
  count: number;
  last: EncodedValue | undefined;
}

export class Broadcasts {
  readonly #context: AccessContext;
  readonly #broadcastsByName = new Map<string, Broadcast>();

  constructor(context: AccessContext) {
    this.#context = context;
  }

  get size(): number {
    return this.#broadcastsByName.size;
  }

  /**
   * Adds a subscriber to a topic, and subscribes the node if it is the first one.
   * @param name - The name of the `exposed` topic, optionally followed by a key.
   */
  addSubscriber(name: string, exposed: Topic<unknown>, reader: BroadcastListener): Broadcast {
    let broadcast = this.#broadcastsByName.get(name);
    if (broadcast === undefined) {
      const { nodeTopicsMax } = this.#context.settings;
      if (this.#broadcastsByName.size >= nodeTopicsMax) {
        this.#context.limits.recordHit('nodeTopicsMax');
        throw publicError(
          'ACTOR_STREAMS_FULL',
          `The clients of this node already subscribe to ${nodeTopicsMax} topics (nodeTopicsMax).`,
        );
      }
      broadcast = this.#subscribe(name, exposed);
      this.#broadcastsByName.set(name, broadcast);
    }
    broadcast.readers.add(reader);
    return broadcast;
  }

  removeSubscriber({ name, readers, feed }: Broadcast, reader: BroadcastListener): void {
    if (!readers.delete(reader) || readers.size > 0) return;
    this.#broadcastsByName.delete(name);
    void feed.return?.();
  }

  #subscribe(name: string, exposed: Topic<unknown>): Broadcast {
    const onGap = (): void => {
      if (feed.gaps === broadcast.gaps) broadcast.skips += 1;
      broadcast.gaps = feed.gaps;
      notifyStateChange(broadcast);
    };
    const feed = this.#context.node.subscribe(topic(name, exposed.schema), { onGap });
    const broadcast: Broadcast = {
      name,
      feed,
      readers: new Set(),
      last: undefined,
      isReady: false,
      count: 0,
      gaps: 0,
      skips: 0,
    };
    void feed.ready.then(() => {
      broadcast.isReady = true;
      return notifyStateChange(broadcast);
    });
    void this.#forwardValues(broadcast, exposed);
    return broadcast;
  }

  async #forwardValues(broadcast: Broadcast, exposed: Topic<unknown>): Promise<void> {
    const { settings, clientLog } = this.#context;
    const { name, feed, readers } = broadcast;
    let received = 0;
    for await (const value of feed) {
      received += 1;
      const n = (broadcast.count = received + feed.missed);
      try {
        // Don't validate the value again. The node's subscription has already applied the topic's schema, and
        // a schema's transform must not run twice.
        const text = JSON.stringify({ news: name, n, p: toWire(value) });
        if (text.length > settings.sessionMaxBytes) {
          this.#context.limits.recordHit('sessionMaxBytes', { topic: exposed.name, bytes: text.length });
          throw new RangeError(describeExcess('The topic value', text, settings.sessionMaxBytes));
        }
        broadcast.last = { text, bytes: Buffer.from(text), n };
      } catch (error) {
        clientLog.warn({ err: error, topic: exposed.name }, 'failed to send a topic value to clients');
        broadcast.skips += 1;
        notifyStateChange(broadcast);
        continue;
      }
      for (const reader of readers) reader.onValue(broadcast);
    }
  }
}

function notifyStateChange(broadcast: Broadcast): void {
  for (const reader of broadcast.readers) reader.notifyStateChange(broadcast);
}
