// A page that starts a watch at the very moment when a write is acknowledged, while its gateway's cached value is
// most likely to lag. A page that reloads connects too slowly to notice that.
import type { Client } from '@actor/client';
import { live } from '@actor/client/live';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { type Document, documentIds } from './contract.ts';
import { Reader } from './reader.ts';
import type { Shared } from './shared.ts';
import { Uplink } from './uplink.ts';
import { watch, type Watcher } from './watch.ts';

const [documentId] = documentIds;
const user = 'dan';

export class LateJoiner implements Watcher {
  /** The first reader keeps the view in the gateway's cache, and the second one joins it. */
  readonly readers: readonly [Reader, Reader];
  readonly #runtime: SimulatedRuntime;
  readonly #client: Client;
  readonly #unsubscribers: (() => void)[] = [];

  constructor(shared: Shared) {
    const options = {
      kind: 'page',
      name: 'dan-tab',
      user,
      documentId,
      query: { view: 'last', count: 3 },
      uplink: () => uplink,
    } as const;
    this.readers = [new Reader(shared, options), new Reader(shared, options)];
    this.#runtime = shared.simulation.runtime(options.name);
    const uplink: Uplink = new Uplink(shared, this.#runtime, user, () =>
      this.readers.forEach((one) => one.onDial()),
    );
    this.#client = uplink.client;
    this.#watch(0, documentId);
    this.restart();
  }

  onAcknowledged(): void {
    if (this.readers[1].status === 'live' && this.#runtime.random() < 0.5) this.restart();
  }

  restart(): void {
    this.#unsubscribers[1]?.();
    // A client shares equal views. The gateway ignores the case of a key, so this one names the same document.
    this.#runtime.after(0, () => this.#watch(1, documentId.toUpperCase()));
  }

  close(): Promise<void> {
    for (const unsubscribe of this.#unsubscribers) unsubscribe();
    return this.#client.close();
  }

  #watch(at: 0 | 1, key: string): void {
    const views = live(this.#client.ref<typeof Document>('document', key));
    // The page may have been closed since the watch was scheduled.
    if (this.#client.status === 'closed') return;
    this.#unsubscribers[at] = watch(this.readers[at], views, this.#runtime);
  }
}
