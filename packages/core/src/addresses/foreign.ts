// What a ref keeps for an address of another origin. Sessions, nodes and lives of this node come and go, so it resolves the address again
// whenever the last answer is out of date.

import type { Envelope } from '../contract/envelope.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';
import { LocalPath } from './local-path.ts';

interface Resolving {
  /** Grows whenever a resolver comes or goes. */
  readonly changes: number;
  resolve(address: string, uid: number | undefined): Recipient;
}

export class Foreign implements Recipient {
  readonly address: string;
  readonly uid: number | undefined;
  readonly #addresses: Resolving;
  #way: Recipient | undefined;
  #changes = 0;
  /** Stand-ins for the watchers that came while the address was not resolved yet. */
  #relays: Map<Watcher, Watcher> | undefined;
  /** Where each watch was placed. The address may lead to another node by the time that the watch is ended. */
  #watched: WeakMap<Watcher, Recipient> | undefined;

  constructor(addresses: Resolving, address: string, uid: number | undefined) {
    this.#addresses = addresses;
    this.address = address;
    this.uid = uid;
  }

  /** The same actor as one of this system, if the address has turned out to be one of its own. */
  get home(): LocalPath | undefined {
    const way = this.#resolved();
    return way instanceof LocalPath ? way : undefined;
  }

  get canonicalAddress(): string | undefined {
    return this.#resolved().canonicalAddress;
  }

  /** The protocol of an entity whose kind this node hosts. */
  get protocol(): Protocol | undefined {
    return (this.#resolved() as { readonly protocol?: Protocol }).protocol;
  }

  send(envelope: Envelope): SendResult {
    return this.#resolved().send(envelope);
  }

  watch(watcher: Watcher): void {
    const way = this.#resolved();
    // The address may yet turn out to be a local one. The watcher must still be told of the address that it has watched.
    if (way.isStale === true && this.#relays?.has(watcher) !== true) {
      const terminated = (): void => {
        this.#relays?.delete(watcher);
        watcher.terminated(this);
      };
      (this.#relays ??= new Map()).set(watcher, { terminated });
    }
    (this.#watched ??= new WeakMap()).set(watcher, way);
    way.watch(this.#relays?.get(watcher) ?? watcher);
  }

  unwatch(watcher: Watcher): void {
    const placed = this.#relays?.get(watcher) ?? watcher;
    const [watched, way] = [this.#watched?.get(watcher), this.#resolved()];
    if (watched !== way) watched?.unwatch(placed);
    way.unwatch(placed);
    this.#watched?.delete(watcher);
    this.#relays?.delete(watcher);
  }

  #resolved(): Recipient {
    const way = this.#way;
    const { changes } = this.#addresses;
    if (way !== undefined && way.isStale !== true && changes === this.#changes) return way;
    this.#changes = changes;
    // An actor of this system stays reachable, whatever becomes of the node.
    return way instanceof LocalPath ? way : (this.#way = this.#addresses.resolve(this.address, this.uid));
  }
}
