// Shards of this node with states that only a newer program can read. Each is let go as soon as another host has that
// program. One that comes back all the same, as its new owner was lost or a leader of an earlier release has given it out,
// stays for a while, each time for longer: no shard goes to and fro, and its entities are back soon after the new owner.

import type { Runtime } from '@actor/core';
import { hasMetadata } from './placement.ts';
import type { ShardTable } from './shard-table.ts';
import { hasKind, stateVersionOf } from './host.ts';

export interface OutgrownShard {
  readonly kind: string;
  readonly number: number;
  readonly epoch: number;
  /** Of the state that can't be read here. */
  readonly stateVersion: number;
}

const stayMinMs = 250;
const stayMaxMs = 10_000;

interface Known extends OutgrownShard {
  readonly sinceMs: number;
  /** How long it stays when it comes back. */
  readonly stayMs: number;
}

export class OutgrownShards {
  readonly #table: Pick<ShardTable, 'hosts' | 'kinds'>;
  readonly #runtime: Pick<Runtime, 'monotonicMs' | 'after'>;
  readonly #due: (kind: string) => void;
  /** No more than the shards of a cluster. */
  readonly #shards = new Map<string, Known>();

  /** @param due - called when a shard that has stayed may go */
  constructor(
    table: Pick<ShardTable, 'hosts' | 'kinds'>,
    runtime: Pick<Runtime, 'monotonicMs' | 'after'>,
    due: (kind: string) => void,
  ) {
    this.#table = table;
    this.#runtime = runtime;
    this.#due = due;
  }

  /** Whether it may go now. */
  add(shard: OutgrownShard): boolean {
    const { kind, number, epoch, stateVersion } = shard;
    const key = `${kind}/${number}`;
    const known = this.#shards.get(key);
    const isBack = known !== undefined && known.epoch !== epoch;
    const nowMs = this.#runtime.monotonicMs();
    const { sinceMs = nowMs, stayMs = stayMinMs } = known ?? {};
    if (isBack) {
      // It was well elsewhere in between.
      const isFirst = nowMs - sinceMs > 2 * stayMaxMs;
      const forMs = isFirst ? stayMinMs : stayMs;
      this.#shards.set(key, { ...shard, sinceMs: nowMs + forMs, stayMs: Math.min(2 * forMs, stayMaxMs) });
      this.#runtime.after(forMs, () => this.#due(kind));
    } else if (known === undefined || known.stateVersion < stateVersion)
      this.#shards.set(key, { ...shard, sinceMs, stayMs });
    return this.isDue(kind, number, epoch);
  }

  /** Whether the shard, in that epoch, is for another host that is there. */
  isDue(kind: string, number: number, epoch: number): boolean {
    const known = this.#shards.get(`${kind}/${number}`);
    if (known?.epoch !== epoch || this.#runtime.monotonicMs() < known.sinceMs) return false;
    const where = this.#table.kinds.get(kind)?.where ?? {};
    return [...this.#table.hosts.values()].some(
      (host) =>
        hasKind(host, kind) &&
        hasMetadata(host.metadata, where) &&
        stateVersionOf(host, kind) >= known.stateVersion,
    );
  }
}
