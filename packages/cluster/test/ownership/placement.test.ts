import { describe, expect, test } from 'vitest';
import { concurrentMovesMax, planPlacement } from '../../src/clustering/ownership/placement.ts';
import type { Shard } from '../../src/clustering/ownership/shard-table.ts';
import type { EntityTypeSpec } from '../../src/clustering/ownership/entity-type-spec.ts';
import type { Host } from '../../src/clustering/ownership/host.ts';
import type { Move } from '../../src/clustering/ownership/table-command.ts';

const kind: EntityTypeSpec = { name: 'cart', shards: 12, where: {}, group: undefined };
const host = (id: number, more: Partial<Host> = {}): Host => ({
  id,
  nodeId: `node-${id}`,
  incarnation: 1,
  origin: '',
  metadata: {},
  appVersion: '',
  knows: 1,
  kinds: ['cart'],
  ...more,
});
const singletons = Array.from({ length: 40 }, (_, number) => `cron.${number}`);
const owned = (...owners: readonly (number | undefined)[]): Shard[] =>
  owners.map((owner) => ({ epoch: owner === undefined ? 0 : 1, owner, next: undefined }));
const free = (count: number): Shard[] => owned(...Array.from({ length: count }, () => undefined));

/** Applies the moves as the shard table would if every owner released its shard immediately. */
function applyMoves(shards: readonly Shard[], moves: readonly Move[]): Shard[] {
  const next = [...shards];
  for (const [, number, epoch, owner] of moves) next[number] = { epoch: epoch + 1, owner, next: undefined };
  return next;
}
const loads = (shards: readonly Shard[]): number[] => {
  const counts = new Map<number | undefined, number>();
  for (const { owner } of shards) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  return [...counts.values()].toSorted((one, other) => one - other);
};

describe('placement', () => {
  test('placement assigns all unowned shards in one round, evenly across the hosts', () => {
    const shards = free(12);
    const moves = planPlacement({ spec: kind, shards, hosts: [host(1), host(2), host(3)] });
    expect(moves).toHaveLength(12);
    expect(loads(applyMoves(shards, moves))).toEqual([4, 4, 4]);
  });

  test('placement moves a shard only if one host has at least two more than another', () => {
    const hosts = [host(1), host(2)];
    expect(planPlacement({ spec: kind, shards: owned(1, 1, 1, 2, 2), hosts })).toEqual([]);
    expect(planPlacement({ spec: kind, shards: owned(1, 1, 1, 2), hosts })).toHaveLength(1);
  });

  test('placement moves shards to a new host a few at a time, until the counts are even', () => {
    let shards = applyMoves(
      free(60),
      planPlacement({ spec: kind, shards: free(60), hosts: [host(1), host(2)] }),
    );
    const hosts = [host(1), host(2), host(3)];
    let rounds = 0;
    for (
      let moves = planPlacement({ spec: kind, shards, hosts });
      moves.length > 0;
      moves = planPlacement({ spec: kind, shards, hosts })
    ) {
      expect(moves.length).toBeLessThanOrEqual(concurrentMovesMax);
      shards = applyMoves(shards, moves);
      rounds += 1;
    }
    expect(loads(shards)).toEqual([20, 20, 20]);
    expect(rounds).toBe(3);
  });

  test('moves in flight count against the limit on concurrent moves', () => {
    const shards = Array.from({ length: 20 }, (_, number) => ({
      epoch: 1,
      owner: 1,
      next: number < concurrentMovesMax ? 2 : undefined,
    }));
    expect(planPlacement({ spec: kind, shards, hosts: [host(1), host(2)] })).toEqual([]);
  });

  test('placement assigns shards only to hosts that register the entity type and match its where filter', () => {
    const where = { zone: 'a' };
    const hosts = [host(1), host(2, { metadata: where }), host(3, { metadata: where, kinds: [] })];
    const moves = planPlacement({ spec: { ...kind, where }, shards: free(4), hosts });
    expect(new Set(moves.map(([, , , to]) => to))).toEqual(new Set([2]));
  });

  test('placement moves a shard off a host that no longer matches the where filter', () => {
    const where = { zone: 'a' };
    const hosts = [host(1), host(2, { metadata: where })];
    expect(planPlacement({ spec: { ...kind, where }, shards: owned(1), hosts })).toEqual([['cart', 0, 1, 2]]);
  });

  test('in a rolling deploy, the new host takes the shards of a draining host and none of the others', () => {
    const hosts = [host(1), host(2, { kinds: [] }), host(3, { appVersion: '2' })];
    let shards = owned(...Array.from({ length: 64 }, (_, number) => 1 + (number % 2)));
    for (let round = 0; round < 32 / concurrentMovesMax; round++)
      shards = applyMoves(shards, planPlacement({ spec: kind, shards, hosts }));
    expect(hosts.map(({ id }) => shards.filter(({ owner }) => owner === id).length)).toEqual([32, 0, 32]);
    expect(planPlacement({ spec: kind, shards, hosts })).toEqual([]);
  });

  test('placement spreads singletons across the hosts deterministically', () => {
    const hosts = [1, 2, 3, 4].map((id) => host(id, { kinds: singletons }));
    const homeOf = (name: string): number | undefined =>
      planPlacement({ spec: { name, shards: 1, where: {} }, shards: free(1), hosts })[0]?.[3];
    const homes = singletons.map(homeOf);
    expect(new Set(homes).size).toBe(4);
    expect(singletons.map(homeOf)).toEqual(homes);
  });

  test('placement assigns no shard to an older application version while a newer one is running', () => {
    const hosts = [host(1, { appVersion: '1.9.0' }), host(2, { appVersion: '1.10.0' })];
    const moves = planPlacement({ spec: kind, shards: free(4), hosts });
    expect(new Set(moves.map(([, , , to]) => to))).toEqual(new Set([2]));
  });

  test.for([
    { appVersion: '2', stateVersion: 2, target: 2 },
    { appVersion: '2', stateVersion: 1, target: 1 },
    { appVersion: '1', stateVersion: 2, target: 1 },
  ])('a lower state version gets shards only if it is deployed later and can read them: %o', (other) => {
    const hosts = [
      host(1, { appVersion: '1', stateVersions: { cart: 3 }, readerVersions: { cart: 2 } }),
      host(2, { appVersion: other.appVersion, stateVersions: { cart: other.stateVersion } }),
    ];
    const moves = planPlacement({ spec: kind, shards: free(4), hosts });
    expect(new Set(moves.map(([, , , to]) => to))).toEqual(new Set([other.target]));
  });

  test('placement prefers the hosts that can read the highest state version of the entity type', () => {
    const hosts = [
      host(1, { appVersion: '2', stateVersions: { order: 3 } }),
      host(2, { appVersion: '1', stateVersions: { cart: 2 } }),
      host(3, { appVersion: '1' }),
    ];
    const targetsOf = (name: string): Set<number> =>
      new Set(
        planPlacement({
          spec: { ...kind, name },
          shards: free(4),
          hosts: hosts.map((one) => ({ ...one, kinds: [name] })),
        }).map(([, , , to]) => to),
      );
    expect([targetsOf('cart'), targetsOf('order'), targetsOf('else')]).toEqual([
      new Set([2]),
      new Set([1]),
      new Set([1]),
    ]);
  });

  test('placement returns no moves when there are no hosts', () => {
    expect(planPlacement({ spec: kind, shards: free(2), hosts: [] })).toEqual([]);
  });
});
