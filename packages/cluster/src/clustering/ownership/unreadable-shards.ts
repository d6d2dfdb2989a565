// Tracks this node's shards that hold states which only a newer application version can read. Such a shard is
// released as soon as another host runs that version.
//
// The shard can be assigned to this node again, for example if its new owner crashes. It is then released
// after an exponential backoff. That keeps it from bouncing between nodes, while it still moves soon after a
// suitable host returns.

import type { Runtime } from '@actor/core';
import { hasMetadata } from './placement.ts';
import type { ShardTable } from './shard-table.ts';
import { hostsEntityType, stateVersionOf } from './host.ts';

export interface UnreadableShard {
  readonly type: string;
  readonly number: number;
  readonly epoch: number;
  /** The version of the state that this node can't read. */
  readonly stateVersion: number;
}

const backoffMinMs = 250;
const backoffMaxMs = 10_000;

interface TrackedShard extends UnreadableShard {
  readonly sinceMs: number;
  /** The backoff before the shard is released again, if it is assigned back to this node. */
  readonly stayMs: number;
}

export class UnreadableShards {
  readonly #table: Pick<ShardTable, 'hosts' | 'types'>;
  readonly #runtime: Pick<Runtime, 'monotonicMs' | 'after'>;
  readonly #onDue: (type: string) => void;
  /** The affected shards. The map is bounded by the number of shards in the cluster. */
  readonly #shards = new Map<string, TrackedShard>();

  /** @param onDue - Called when a shard's backoff has ended and the shard may move. */
  constructor(
    table: Pick<ShardTable, 'hosts' | 'types'>,
    runtime: Pick<Runtime, 'monotonicMs' | 'after'>,
    onDue: (type: string) => void,
  ) {
    this.#table = table;
    this.#runtime = runtime;
    this.#onDue = onDue;
  }

  /** Records a shard with an unreadable state. Returns true if the shard may move now. */
  add(shard: UnreadableShard): boolean {
    const { type, number, epoch, stateVersion } = shard;
    const key = `${type}/${number}`;
    const known = this.#shards.get(key);
    const hasReturned = known !== undefined && known.epoch !== epoch;
    const nowMs = this.#runtime.monotonicMs();
    const { sinceMs = nowMs, stayMs = backoffMinMs } = known ?? {};
    if (hasReturned) {
      // Reset the backoff if the shard ran on another node for a long time.
      const isFirst = nowMs - sinceMs > 2 * backoffMaxMs;
      const delayMs = isFirst ? backoffMinMs : stayMs;
      this.#shards.set(key, {
        ...shard,
        sinceMs: nowMs + delayMs,
        stayMs: Math.min(2 * delayMs, backoffMaxMs),
      });
      this.#runtime.after(delayMs, () => this.#onDue(type));
    } else if (known === undefined || known.stateVersion < stateVersion)
      this.#shards.set(key, { ...shard, sinceMs, stayMs });
    return this.isMoveDue(type, number, epoch);
  }

  /**
   * Returns true if the shard, in that epoch, should move now to a registered host that can read its states.
   */
  isMoveDue(type: string, number: number, epoch: number): boolean {
    const known = this.#shards.get(`${type}/${number}`);
    if (known?.epoch !== epoch || this.#runtime.monotonicMs() < known.sinceMs) return false;
    const where = this.#table.types.get(type)?.where ?? {};
    return [...this.#table.hosts.values()].some(
      (host) =>
        hostsEntityType(host, type) &&
        hasMetadata(host.metadata, where) &&
        stateVersionOf(host, type) >= known.stateVersion,
    );
  }
}
