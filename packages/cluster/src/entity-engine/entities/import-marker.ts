// The record that closes an entity type while an import of it is unfinished. An import sets it before its first write,
// and deletes it after its last. It can be set only while all nodes are in maintenance mode, so a node that has once
// found it absent needn't read it again.
//
// This is a stored format. The key is `TYPE:importing`, and any value closes the type.

import { ActorError } from '@actor/core';
import type { StoreAdapter } from '../persistence/store-adapter.ts';

export class ImportMarker {
  readonly key: string;
  readonly #type: string;
  readonly #store: StoreAdapter;
  readonly #isInMaintenance: boolean;
  #isOpen: boolean;

  constructor(type: string, store: StoreAdapter, isInMaintenance: boolean) {
    this.key = `${type}:importing`;
    this.#type = type;
    this.#store = store;
    this.#isOpen = this.#isInMaintenance = isInMaintenance;
  }

  /** Makes the next `ifOpen` read the record again, because the store may have lost its deletion. */
  forget(): void {
    this.#isOpen = this.#isInMaintenance;
  }

  /** Resolves with the stored value, or with undefined if no import is unfinished. */
  async read(): Promise<Uint8Array | undefined> {
    return (await this.#store.read(this.key)).value;
  }

  /**
   * Runs `body` unless the type is closed.
   * @throws {@link ActorError} ACTOR_STORAGE_UNAVAILABLE if it is closed; any error of the store.
   */
  ifOpen<T>(body: () => Promise<T>): Promise<T> {
    return this.#isOpen ? body() : this.#requireAbsent().then(body);
  }

  async #requireAbsent(): Promise<void> {
    this.#isOpen = (await this.read()) === undefined;
    if (this.#isOpen) return;
    const why = `An import of "${this.#type}" is unfinished. Restart all nodes with ACTOR_MAINTENANCE=1, and repeat the import command. To use the incomplete data instead, run the CLI command "import --abandon" in that mode.`;
    throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { outcome: 'none' });
  }
}
