// The stored list of a shard's active entities. The next owner of the shard reads it, and activates them
// without waiting for a message.

import type { EntityState } from '../persistence/entity-state.ts';

type RememberedIdChange = { readonly began: string } | { readonly ended: string; readonly isErased?: true };

/**
 * The largest list that is rewritten immediately when an id is erased. A longer list is compacted later, so
 * that one rewrite covers many erased ids.
 */
const immediateCompactionIdsMax = 256;

export class RememberedIds {
  readonly #state: EntityState;
  readonly #ids: Set<string>;
  /** The ids of stopped entities that the stored snapshot or events still contain. */
  readonly #stoppedIds = new Set<string>();
  #needsCompaction = false;
  /** The write queue. Changes run one at a time, because each depends on the result of the previous one. */
  #writeQueue: Promise<void> = Promise.resolve();

  constructor(state: EntityState) {
    this.#state = state;
    this.#ids = state.restore(() => new Set<string>()).state as Set<string>;
    for (const change of state.decodeEvents()) this.#trackStoppedId(change as RememberedIdChange);
  }

  /**
   * Returns true if the id occurs anywhere in the stored list, even as the id of an entity that has since
   * stopped.
   */
  isStored(id: string): boolean {
    return this.#ids.has(id) || this.#stoppedIds.has(id);
  }

  /** True if the store still contains erased ids, which {@link RememberedIds.compact} removes. */
  get needsCompaction(): boolean {
    return this.#needsCompaction;
  }

  get ids(): readonly string[] {
    return [...this.#ids];
  }

  /** Records that the entity is active, and resolves when that is stored. */
  add(id: string): Promise<void> {
    return this.#enqueue(async () => {
      if (!this.#ids.has(id)) await this.#recordChange({ began: id });
    });
  }

  /**
   * Records that the entity was passivated or has stopped itself, so that only a message activates it again.
   */
  remove(id: string): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#ids.has(id)) await this.#recordChange({ ended: id });
    });
  }

  /** Removes the entity's id from the store, either immediately or at the next compaction. */
  erase(id: string): Promise<void> {
    return this.#enqueue(async () => {
      if (!this.isStored(id)) return;
      if (this.#ids.size > immediateCompactionIdsMax)
        return this.#recordChange({ ended: id, isErased: true });
      await this.#writeSnapshot(new Set(this.ids.filter((other) => other !== id)));
      this.#ids.delete(id);
    });
  }

  /** Rewrites the list if it still contains erased ids. */
  compact(): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#needsCompaction) await this.#writeSnapshot(this.#ids);
    });
  }

  async #writeSnapshot(ids: ReadonlySet<string>): Promise<void> {
    await this.#state.save({ state: ids, receipts: [] });
    this.#markCompacted();
  }

  async #recordChange(event: RememberedIdChange): Promise<void> {
    await this.#state.record({ event }, { state: this.#ids, receipts: [] }, () =>
      applyChange(this.#ids, event),
    );
    // `record()` sometimes writes a snapshot, which replaces the earlier events. The ids of stopped entities
    // are then gone from the store.
    if (this.#state.eventCount <= 1) this.#markCompacted();
    if (this.#state.eventCount > 0) this.#trackStoppedId(event);
  }

  #trackStoppedId(change: RememberedIdChange): void {
    if (!('ended' in change)) return;
    this.#stoppedIds.add(change.ended);
    this.#needsCompaction ||= change.isErased === true;
  }

  #markCompacted(): void {
    this.#stoppedIds.clear();
    this.#needsCompaction = false;
  }

  #enqueue(body: () => Promise<void>): Promise<void> {
    const next = this.#writeQueue.then(body);
    this.#writeQueue = next.catch(() => {});
    return next;
  }
}

/** Applies a stored event to a set of remembered ids. */
export function applyChange(ids: unknown, change: unknown): void {
  const [known, next] = [ids as Set<string>, change as RememberedIdChange];
  if ('began' in next) known.add(next.began);
  else known.delete(next.ended);
}
