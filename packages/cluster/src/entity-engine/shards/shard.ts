// A `Shard` object represents this node's ownership of one shard during one epoch. Each epoch gets a new
// object. So code outside this folder doesn't compare epochs; it compares
// `Shard` objects and checks `isClosed`.
//
// A `Shard` is closed when its epoch ends or its data is discarded, and is never reopened. If the node's lease
// expires, the object is only suspended (`isOwned` is false). The lease may be renewed in the same epoch, and new writes must then
// stay ordered after the earlier ones. Without a consensus there are no epochs, so a shard that moves away
// and back is suspended in the same way.

import type { Owner, Ownership } from '../../clustering/ownership/ownership.ts';

/** The part of an {@link Ownership} that says which shards this node owns. */
export type ShardOwnership = Pick<Ownership, 'isHeld' | 'ownerOf'>;

/** An entity's id, and the `Shard` object through which this node owns the entity. */
export interface EntityLocation {
  readonly id: string;
  readonly shard: Shard;
}

/** Identifies a value that a component stores on each {@link Shard}. */
export class ShardKey<T> {
  /** A phantom field that is never set. It ties the key to the type of its value. */
  declare readonly valueType?: T;
  /** Releases resources that the value holds outside the shard. It is called when a shard that has the value is closed. */
  readonly onClose: ((shard: Shard) => void) | undefined;

  constructor(onClose?: (shard: Shard) => void) {
    this.onClose = onClose;
  }
}

export interface ShardOptions<A> {
  readonly type: string;
  readonly ownership: ShardOwnership;
  readonly number: number;
  readonly epoch: number | undefined;
  readonly activations?: Map<string, A> | undefined;
}

/**
 * This node's ownership of one shard in one epoch.
 * @typeParam A - the type of an activation
 */
export class Shard<A = unknown> {
  readonly number: number;
  /**
   * The ownership epoch, with which the store rejects writes from previous owners. Undefined without a
   * consensus.
   */
  readonly epoch: number | undefined;
  /**
   * The active entities, by id. Successive `Shard` objects with the same number share this map: an entity from an earlier epoch must have
   * stopped before it is activated again.
   */
  readonly activations: Map<string, A>;
  /** True once this node has released the shard to its next owner. */
  isReleased = false;
  /**
   * True if the object was closed because the store may have lost writes. What was loaded through it must not be
   * written anymore. The store can't reject that: the epoch is unchanged, and a lost version number is used again.
   */
  isDiscarded = false;
  /**
   * The ownership status at the time when the entity host last checked all activations of this shard. The
   * host skips the shard while the status is unchanged. Undefined forces a check.
   */
  lastCheckedOwnershipStatus: string | undefined = undefined;
  readonly #type: string;
  readonly #ownership: ShardOwnership;
  readonly #attachedValues = new Map<ShardKey<unknown>, unknown>();
  #isClosed = false;

  constructor({ type, ownership, number, epoch, activations = new Map() }: ShardOptions<A>) {
    this.number = number;
    this.epoch = epoch;
    this.activations = activations;
    this.#type = type;
    this.#ownership = ownership;
  }

  /** True once this shard's epoch has ended. Check it again after each `await`. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The shard's owner record if this node owns the shard and holds its lease. Otherwise undefined. */
  get owner(): Owner | undefined {
    const owner = this.refresh();
    return !this.#isClosed && owner?.isHere === true && this.#ownership.isHeld ? owner : undefined;
  }

  /** True if this node currently owns the shard in this epoch and holds its lease. */
  get isOwned(): boolean {
    return this.owner !== undefined;
  }

  /** Looks up the shard's current owner and returns it. If the epoch has changed, this object is closed. */
  refresh(): Owner | undefined {
    const owner = this.#ownership.ownerOf(this.#type, this.number);
    if (owner?.epoch !== this.epoch) this.close();
    return owner;
  }

  get<T>(key: ShardKey<T>): T | undefined {
    return this.#attachedValues.get(key) as T | undefined;
  }

  /** Attaches a value to this shard under the key, and returns the value. */
  set<T>(key: ShardKey<T>, value: T): T {
    this.#attachedValues.set(key, value);
    return value;
  }

  delete(key: ShardKey<unknown>): void {
    this.#attachedValues.delete(key);
  }

  /** Marks the shard's epoch as ended. Attached values stay readable for work that is still in flight. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const key of this.#attachedValues.keys()) key.onClose?.(this);
  }
}
