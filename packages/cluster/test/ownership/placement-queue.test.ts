// Tests that the shards of all entity types are balanced together.
import { describe, expect, test } from 'vitest';
import type { EntityTypeSpec } from '../../src/clustering/ownership/entity-type-spec.ts';
import type { Host } from '../../src/clustering/ownership/host.ts';
import type { LoadAdvisor } from '../../src/clustering/ownership/placement.ts';
import { PlacementQueue } from '../../src/clustering/ownership/placement-queue.ts';
import type { Shard } from '../../src/clustering/ownership/shard-table.ts';

const spread = (counts: readonly number[]) => Math.max(...counts) - Math.min(...counts);
const times = (count: number, shards: number) => Array.from({ length: count }, () => shards);

/** A leader and its shard table. Owners release one shard of each type in a round, so moves overlap. */
class Leader {
  readonly types = new Map<string, EntityTypeSpec>();
  readonly byKind = new Map<string, Shard[]>();
  readonly queue: PlacementQueue;
  hosts: Host[] = [];
  stuckKind: string | undefined;

  constructor(shardCounts: readonly number[], advisor: Partial<LoadAdvisor> = {}) {
    for (const [at, shards] of shardCounts.entries()) {
      this.types.set(`t${at}`, { name: `t${at}`, shards, where: {} });
      this.byKind.set(
        `t${at}`,
        Array.from({ length: shards }, () => ({ epoch: 0, owner: undefined, next: undefined })),
      );
    }
    this.queue = new PlacementQueue(this, {
      plannedMoves: () => [],
      allowsCountBalancingMove: () => true,
      hostsWithCapacity: (_kind, _shard, hosts) => hosts,
      recordMove: () => {},
      postponed: (kind) =>
        kind === this.stuckKind ? this.shards(kind).filter(({ next }) => next).length : 0,
      ...advisor,
    });
  }

  shards(kind: string): Shard[] {
    return this.byKind.get(kind)!;
  }

  counts(kinds = [...this.types.keys()]): number[] {
    const shards = kinds.flatMap((kind) => this.shards(kind));
    return this.hosts.map(({ id }) => shards.filter(({ owner }) => owner === id).length);
  }

  /** Adds hosts, and returns the number of moves until the placement is stable. */
  join(count = 1): number {
    for (let added = 0; added < count; added += 1) {
      const id = (this.hosts.at(-1)?.id ?? 0) + 1;
      const kinds = [...this.types.keys()];
      this.hosts.push({
        id,
        nodeId: `n${id}`,
        incarnation: 1,
        origin: '',
        metadata: {},
        appVersion: '',
        knows: 1,
        kinds,
      });
    }
    return this.#settle();
  }

  crashOldest(): number {
    const { id } = this.hosts.shift()!;
    for (const shards of this.byKind.values())
      for (const [at, shard] of shards.entries())
        if (shard.owner === id) shards[at] = { ...shard, owner: undefined };
    return this.#settle();
  }

  #settle(): number {
    for (let [round, total] = [0, 0]; round < 1_000; round += 1) {
      const moves = this.queue.takeMoves(this.hosts);
      total += moves.length;
      for (const [kind, at, epoch, to] of moves) {
        const { owner } = this.shards(kind)[at]!;
        this.shards(kind)[at] =
          owner === undefined ? { epoch, owner: to, next: undefined } : { epoch, owner, next: to };
      }
      const released = [...this.types.keys()].filter(
        (kind) => kind !== this.stuckKind && this.#releaseOne(kind),
      );
      this.queue.add(new Set(released));
      if (moves.length === 0 && released.length === 0) return total;
    }
    throw new Error('The placement never became stable.');
  }

  #releaseOne(kind: string): boolean {
    const shards = this.shards(kind);
    const at = shards.findIndex(({ next }) => next !== undefined);
    if (at >= 0) shards[at] = { epoch: shards[at]!.epoch + 1, owner: shards[at]!.next, next: undefined };
    return at >= 0;
  }
}

describe('balancing over all entity types', () => {
  test.each([
    ['small types', times(20, 4)],
    ['small and large types', [64, 32, ...times(9, 3), ...times(5, 7)]],
    ['types with fewer shards than hosts', times(20, 8)],
  ])('%s stay balanced, each and together, as hosts join and crash', (_, shardCounts) => {
    const leader = new Leader(shardCounts);
    const expectBalanced = () => {
      expect(spread(leader.counts())).toBeLessThanOrEqual(1);
      for (const kind of leader.types.keys()) expect(spread(leader.counts([kind]))).toBeLessThanOrEqual(1);
    };
    while (leader.hosts.length < 12) {
      const moves = leader.join();
      expectBalanced();
      expect(moves).toBeLessThanOrEqual(2 * leader.counts().at(-1)!);
    }
    while (leader.hosts.length > 1) {
      const lost = leader.counts()[0]!;
      expect(leader.crashOldest()).toBeLessThanOrEqual(1.5 * lost);
      expectBalanced();
    }
  });

  test('hosts that start together get their final shards at once', () => {
    const leader = new Leader(times(20, 4));
    expect(leader.join(10)).toBe(80);
    expect(leader.counts()).toEqual(times(10, 8));
  });

  test('a singleton never moves to even out the totals', () => {
    const leader = new Leader(times(6, 1));
    leader.join();
    expect(leader.join(2)).toBe(0);
  });

  test('a move that stays postponed does not hold up the other types', () => {
    const leader = new Leader([9, ...times(12, 2)]);
    leader.join(2);
    leader.stuckKind = 't0';
    leader.join();
    expect(leader.counts().at(-1)).toBe(8);
  });

  test('the totals stay uneven if a move would unbalance the load', () => {
    const leader = new Leader(times(10, 2), { allowsCountBalancingMove: () => false });
    leader.join(2);
    expect(leader.join()).toBe(0);
  });
});
