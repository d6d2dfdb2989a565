// The `Shard` objects of one entity type on this node. A `Shard` is created on first use in each epoch in
// which this node owns the shard.

import { Shard, type ShardOwnership } from './shard.ts';

/**
 * The latest `Shard` object for each shard number of one entity type.
 * @typeParam A - the type of an activation
 */
export class ShardSet<A = unknown> {
  readonly #type: string;
  readonly #ownership: ShardOwnership;
  readonly #latestByNumber = new Map<number, Shard<A>>();

  constructor(type: string, ownership: ShardOwnership) {
    this.#type = type;
    this.#ownership = ownership;
  }

  /** Returns the most recent `Shard` object with this number. This node may no longer own it. */
  latest(number: number): Shard<A> | undefined {
    return this.#latestByNumber.get(number);
  }

  /** Returns the most recent `Shard` object for each shard number. */
  all(): Iterable<Shard<A>> {
    return this.#latestByNumber.values();
  }

  /** Returns the shards that have activations. */
  shardsWithActivations(): readonly Shard<A>[] {
    return [...this.#latestByNumber.values()].filter(({ activations }) => activations.size > 0);
  }

  /** Returns the shard if this node owns it and holds its lease. */
  getIfOwned(number: number): Shard<A> | undefined {
    const owner = this.#ownership.ownerOf(this.#type, number);
    return owner?.isHere === true && this.#ownership.isHeld ? this.acquire(number, owner.epoch) : undefined;
  }

  /** Returns the shard if this node owns it, holds its lease, and is not handing it over. */
  acquireIfStaying(number: number): Shard<A> | undefined {
    const owner = this.#ownership.ownerOf(this.#type, number);
    const isStaying = owner?.isHere === true && !owner.isLeaving && this.#ownership.isHeld;
    return isStaying ? this.acquire(number, owner.epoch) : undefined;
  }

  /**
   * Returns the `Shard` object for an epoch in which this node is the owner. If the object is new, the one
   * from the previous epoch is closed. If the epoch has ended since the caller checked the owner, the result
   * is already closed.
   */
  acquire(number: number, epoch: number | undefined): Shard<A> {
    const latest = this.#latestByNumber.get(number);
    if (latest !== undefined && latest.epoch === epoch && !latest.isClosed) return latest;
    const activations = latest?.activations;
    const shard = new Shard<A>({ type: this.#type, ownership: this.#ownership, number, epoch, activations });
    shard.refresh();
    if (latest !== undefined && shard.isClosed) return shard;
    this.#latestByNumber.set(number, shard);
    latest?.close();
    return shard;
  }

  /** Closes all shards, so that their data is loaded again, even in the same epoch. */
  discard(): void {
    for (const shard of this.#latestByNumber.values()) {
      shard.isDiscarded = true;
      shard.close();
    }
  }

  /** Closes the shards whose epoch has ended. Call it after each change of ownership. */
  refresh(): void {
    for (const shard of this.#latestByNumber.values()) if (!shard.isClosed) shard.refresh();
  }
}
