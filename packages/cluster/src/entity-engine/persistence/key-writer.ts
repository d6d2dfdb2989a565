// Writes to one key of a store that no running entity holds, as an import does.

import { isActorError, type Runtime } from '@actor/core';
import type { AppendOptions, Fence, SaveWriteOptions, StateTimes, StoredState } from '@actor/core/plugin';
import type { StoreAdapter } from './store-adapter.ts';
import { retryStoreCall } from '../../primitives/store-calls.ts';

export interface WritableType {
  readonly typeStore: { readonly store: StoreAdapter };
  readonly runtime: Runtime;
}

export class KeyWriter {
  /** What the key held when it was loaded. */
  readonly stored: StoredState;
  readonly #store: StoreAdapter;
  readonly #runtime: Runtime;
  readonly #key: string;
  readonly #epoch: number;
  #version: number;
  #eventCount: number;

  /**
   * Loads a key that no entity is using.
   * @param options - `epoch` is that of the key's owner. Without it, the key is loaded with the lowest epoch that the
   * store accepts, so that the next owner needn't raise its own.
   */
  static async open(
    type: WritableType,
    key: string,
    options: { readonly epoch?: number | undefined; readonly discardsDamaged?: boolean } = {},
  ): Promise<KeyWriter> {
    const { discardsDamaged } = options;
    const { store } = type.typeStore;
    const load = async (epoch: number): Promise<KeyWriter> => {
      const stored = await retryStoreCall(type.runtime, () => store.load(key, epoch, { discardsDamaged }));
      return new KeyWriter(type, key, epoch, stored);
    };
    if (options.epoch !== undefined) return load(options.epoch);
    return load(1).catch((error: unknown) => {
      const { epoch } = isActorError(error, 'ACTOR_LEASE_LOST') ? error.details : {};
      if (typeof epoch === 'number') return load(epoch);
      throw error;
    });
  }

  private constructor(type: WritableType, key: string, epoch: number, stored: StoredState) {
    this.stored = stored;
    this.#store = type.typeStore.store;
    this.#runtime = type.runtime;
    this.#key = key;
    this.#epoch = epoch;
    this.#version = stored.fence.version;
    this.#eventCount = stored.events.length;
  }

  async save(value: Uint8Array, options: SaveWriteOptions = {}): Promise<void> {
    await this.#write((fence) =>
      this.#store.save(this.#key, value, fence, { ...options, events: this.#eventCount }),
    );
    this.#eventCount = 0;
  }

  async append(event: Uint8Array, options: AppendOptions = {}): Promise<void> {
    await this.#write((fence) => this.#store.append(this.#key, event, fence, options));
    this.#eventCount += 1;
  }

  /** Deletes the state, and stores the reminders with the same write. */
  delete(times: StateTimes | undefined): Promise<void> {
    return this.#write((fence) => this.#store.delete(this.#key, fence, { times }));
  }

  async #write(write: (fence: Fence) => Promise<void>): Promise<void> {
    const fence = { epoch: this.#epoch, version: this.#version + 1 };
    await this.#store.openWrites.track(this.#key, { epoch: this.#epoch, base: this.#version }, () =>
      retryStoreCall(this.#runtime, () => write(fence)),
    );
    this.#version = fence.version;
  }
}
