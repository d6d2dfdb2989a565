// The bytes that a store holds for one key: a snapshot, and the events that were appended to it. A new snapshot gets a
// new object, so an object and a number of events identify one stored state.

import { ownedBytes, type StoredState } from '@actor/core/plugin';
import type { StateFormat } from './state-format.ts';
import type { Tombstone } from './stored-entry.ts';
import { type SizeCounter, storedEventBytes } from './state-sizes.ts';

const noEvents: readonly Uint8Array[] = [];

export class StoredParts {
  readonly snapshot: Uint8Array | undefined;
  /** The size that the snapshot counts towards the store's limit. */
  readonly snapshotBytes: number;
  #events: Uint8Array[] | undefined;
  #eventsBytes = 0;

  /**
   * A store may return views into the large buffers of its database driver. This copies such bytes, because they stay
   * in memory for as long as the entity is loaded.
   */
  static fromLoad(store: SizeCounter, { value, events }: StoredState): StoredParts {
    return new StoredParts(store, value && ownedBytes(value), events.map(ownedBytes));
  }

  constructor(store: SizeCounter, snapshot: Uint8Array | undefined, events?: readonly Uint8Array[]) {
    this.snapshot = snapshot;
    this.snapshotBytes = snapshot === undefined ? 0 : store.sizeOf(snapshot);
    if (events !== undefined) for (const event of events) this.append(store, event);
  }

  append(store: SizeCounter, event: Uint8Array): void {
    (this.#events ??= []).push(event);
    this.#eventsBytes += storedEventBytes(store, event);
  }

  get events(): readonly Uint8Array[] {
    return this.#events ?? noEvents;
  }

  get eventsBytes(): number {
    return this.#eventsBytes;
  }

  /** The snapshot, if there is one, followed by the events. */
  get all(): readonly Uint8Array[] {
    return this.snapshot === undefined ? this.events : [this.snapshot, ...this.events];
  }

  get isEmpty(): boolean {
    return this.snapshot === undefined && this.events.length === 0;
  }

  /** Returns the tombstone that these parts hold, or undefined if they hold a state or nothing. */
  tombstone(format: StateFormat): Tombstone | undefined {
    return this.events.length === 0 ? this.snapshot && format.decodeTombstone(this.snapshot) : undefined;
  }
}
