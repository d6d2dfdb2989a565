// Writes to one key of a store on behalf of an import.

import { isActorError, type Runtime } from '@actor/core';
import type { AppendOptions, Fence, SaveWriteOptions, StateTimes, StoredState } from '@actor/core/plugin';
import type { StoreAdapter } from '../../entity-engine/persistence/store-adapter.ts';
import { retryStoreCall } from '../../primitives/store-calls.ts';

export interface WriteTarget {
  readonly store: StoreAdapter;
  readonly runtime: Runtime;
  readonly key: string;
}

export class KeyWriter {
  /** What the key held when it was loaded. */
  readonly stored: StoredState;
  readonly #target: WriteTarget;
  readonly #epoch: number;
  #version: number;
  #eventCount: number;

  /**
   * Loads a key that no entity is using.
   * @param options - `epoch` is that of the key's owner. Without it, the key is loaded with the lowest epoch that the
   * store accepts, so that the next owner needn't raise its own.
   */
  static async open(
    target: WriteTarget,
    options: { readonly epoch?: number | undefined; readonly discardsDamaged?: boolean } = {},
  ): Promise<KeyWriter> {
    const { store, runtime, key } = target;
    const load = async (epoch: number): Promise<KeyWriter> =>
      new KeyWriter(
        target,
        epoch,
        await retryStoreCall(runtime, () =>
          store.load(key, epoch, { discardsDamaged: options.discardsDamaged }),
        ),
      );
    if (options.epoch !== undefined) return load(options.epoch);
    return load(1).catch((error: unknown) => {
      const { epoch } = isActorError(error, 'ACTOR_LEASE_LOST') ? error.details : {};
      if (typeof epoch === 'number') return load(epoch);
      throw error;
    });
  }

  private constructor(target: WriteTarget, epoch: number, stored: StoredState) {
    this.stored = stored;
    this.#target = target;
    this.#epoch = epoch;
    this.#version = stored.fence.version;
    this.#eventCount = stored.events.length;
  }

  async save(value: Uint8Array, options: SaveWriteOptions = {}): Promise<void> {
    const { store, key } = this.#target;
    await this.#write((fence) => store.save(key, value, fence, { ...options, events: this.#eventCount }));
    this.#eventCount = 0;
  }

  async append(event: Uint8Array, options: AppendOptions = {}): Promise<void> {
    const { store, key } = this.#target;
    await this.#write((fence) => store.append(key, event, fence, options));
    this.#eventCount += 1;
  }

  /** Deletes the state, and stores the reminders with the same write. */
  delete(times: StateTimes | undefined): Promise<void> {
    const { store, key } = this.#target;
    return this.#write((fence) => store.delete(key, fence, { times }));
  }

  async #write(write: (fence: Fence) => Promise<void>): Promise<void> {
    const fence = { epoch: this.#epoch, version: this.#version + 1 };
    await retryStoreCall(this.#target.runtime, () => write(fence));
    this.#version = fence.version;
  }
}
