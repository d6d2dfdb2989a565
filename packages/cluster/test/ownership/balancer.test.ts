// Tests where the leader places the shards of a lost host, and which shards it gives to a new one.

import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import type { LoadReport } from '../../src/clustering/load/load-report.ts';
import { Balancer } from '../../src/clustering/ownership/balancer.ts';
import { type Host, noStateVersion } from '../../src/clustering/ownership/host.ts';
import { planPlacement } from '../../src/clustering/ownership/placement.ts';
import { LogRecorder } from '../world.ts';

interface Node {
  readonly load: number;
  readonly shards: number;
  readonly report?: Partial<LoadReport>;
}

type LostNode = Node & { readonly wasHeard: boolean };

/** Returns the input of a placement after each node has reported its load. All shards have the same load. */
function placementOf(
  nodes: readonly Node[],
  lost: LostNode,
  shardLoad: number,
  { simulation = new Simulation(), intervalMs = 5_000 } = {},
) {
  const all = [...nodes, lost];
  const kind = { name: 'cart', shards: all.reduce((sum, { shards }) => sum + shards, 0), where: {} };
  const owners = all.flatMap(({ shards }, id) => Array.from({ length: shards }, () => id));
  const shards = owners.map((id) => ({ epoch: 1, owner: nodes[id] && id, next: undefined }));
  const hostInfo = { incarnation: 1, origin: '', metadata: {}, appVersion: '', knows: 2, tellsLoad: true };
  const hosts = nodes.map((_, id): Host => ({ ...hostInfo, id, nodeId: `${id}`, kinds: ['cart'] }));
  const scales = new Balancer({
    table: {
      hosts: new Map(hosts.map((host) => [host.id, host])),
      types: new Map([['cart', kind]]),
      shards: () => shards,
    },
    rules: { minLoad: 0.25, intervalMs },
    runtime: simulation.runtime('a'),
    logger: new LogRecorder().logger,
    moves: { add() {} },
  });
  for (const [host, { load }] of (lost.wasHeard ? all : nodes).entries()) {
    const own = owners.flatMap((id, shard) => (id === host ? [['cart', shard, shardLoad, 0] as const] : []));
    const report = { host, number: 1, sinceMs: 0, load, busyKinds: ['cart'], shards: own };
    scales.recordReport({ nodeId: `${host}`, incarnation: 1 }, { ...report, ...all[host]?.report });
  }
  scales.planIfDue(hosts);
  return { spec: kind, shards, hosts, loadAdvisor: scales };
}

/** Returns how many of a lost node's shards each surviving node gets. */
function shardsPerSurvivor(nodes: readonly Node[], lost: LostNode, shardLoad: number): number[] {
  const moves = planPlacement(placementOf(nodes, lost, shardLoad));
  return nodes.map((_, id) => moves.filter(([, , , to]) => to === id).length);
}

/** Returns the shard counts once a node without shards has joined two busy ones, and the moves have ended. */
function countsAfterJoin(load: number, report: Partial<LoadReport>): number[] {
  const busy = { load: 0.91, shards: 90 };
  const nodes = [busy, busy, { load, shards: 0, report }];
  return countsAfterMoves(placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, 0.01));
}

function countsAfterMoves(input: ReturnType<typeof placementOf>): number[] {
  for (let moves = planPlacement(input); moves.length > 0; moves = planPlacement(input))
    for (const [, number, epoch, owner] of moves)
      input.shards[number] = { epoch: epoch + 1, owner, next: undefined };
  return input.hosts.map(({ id }) => input.shards.filter(({ owner }) => owner === id).length);
}

test.each([0, 0.95])('a node whose start caused a load of %f gets an equal share of busy shards', (load) => {
  expect(countsAfterJoin(load, { number: 2, busyKinds: [] })).toEqual([60, 60, 60]);
});

test.each([
  ['goes to the new version if that has room', 0.3, {}, [120, 0, 60]],
  ['is shared with the old version if the new one would be saturated', 0.6, {}, [90, 0, 90]],
  ['never goes to a version that cannot read the new states', 0.6, { cart: 2 }, [120, 0, 60]],
])('in a rolling deploy, the load of a draining node %s', (_, load, stateVersions, counts) => {
  const node = { load, shards: 60 };
  const input = placementOf([node, node, node], { load: 0, shards: 0, wasHeard: false }, load / 60);
  const changes = [{ appVersion: '2', stateVersions }, { stateVersions: { cart: noStateVersion } }];
  const hosts = input.hosts.map((host) => ({ ...host, appVersion: '1', ...changes[host.id] }));
  expect(countsAfterMoves({ ...input, hosts })).toEqual(counts);
});

test.each([
  ['go to the new version if that has room', 0.3, true, [0, 60]],
  ['are shared with the old version if the new one would be saturated', 0.6, true, [30, 30]],
  ['are shared even if their load was lost with the leader', 0.7, false, [30, 30]],
])('in a paused deploy, the shards of a crashed node %s', (_, load, wasHeard, counts) => {
  const node = { load, shards: 60 };
  const input = placementOf([node, node], { ...node, wasHeard }, load / 60);
  const hosts = input.hosts.map((host) => ({ ...host, appVersion: `${host.id}`, formatVersions: {} }));
  const moves = planPlacement({ ...input, hosts });
  expect(hosts.map(({ id }) => moves.filter(([, , , to]) => to === id).length)).toEqual(counts);
});

test('a node that is busy with other work long after its start gets no busy shards', () => {
  expect(countsAfterJoin(0.95, { number: 200, busyKinds: [] })).toEqual([90, 90, 0]);
});

test.each([
  ['waits while the node warms up for busy shards', 0.01, 2, false],
  ['moves once the node is warm', 0.01, 6, true],
  ['moves at once if the other shards have little load', 0.001, 2, true],
])('when a node joins, an idle shard %s', (_, shardLoad, number, isAllowed) => {
  const nodes = [
    { load: 0.91, shards: 90 },
    { load: 0, shards: 0, report: { number, busyKinds: [] } },
  ];
  const { loadAdvisor } = placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, shardLoad);
  expect(loadAdvisor.allowsCountBalancingMove('idle', 0, 0, 1)).toBe(isAllowed);
});

test.each([
  ['waits for the end of its start', 0.01, 1, false],
  ['moves at once if the node is new only to the leader', 0.01, 2, true],
  ['moves at once if the shards have little load', 0.001, 1, true],
])('when a node joins, a busy shard %s', (_, shardLoad, number, isAllowed) => {
  const nodes = [
    { load: 0.91, shards: 90 },
    { load: 0, shards: 0, report: { number, busyKinds: [] } },
  ];
  const { loadAdvisor } = placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, shardLoad);
  expect(loadAdvisor.allowsCountBalancingMove('cart', 0, 0, 1)).toBe(isAllowed);
});

test.each([
  { intervalMs: 1_000, number: 3, isAllowed: false },
  { intervalMs: 60_000, number: 1, isAllowed: true },
])(
  'the start of a node depends on its age, and not on an interval of $intervalMs ms',
  ({ intervalMs, number, isAllowed }) => {
    const nodes = [
      { load: 0.91, shards: 90 },
      { load: 0, shards: 0, report: { number, busyKinds: [] } },
    ];
    const { loadAdvisor } = placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, 0.01, { intervalMs });
    expect(loadAdvisor.allowsCountBalancingMove('cart', 0, 0, 1)).toBe(isAllowed);
  },
);

test('an idle shard waits for the end of a start that outlasts six short intervals', () => {
  const nodes = [
    { load: 0.91, shards: 90 },
    { load: 0, shards: 0, report: { number: 7, busyKinds: [] } },
  ];
  const { loadAdvisor } = placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, 0.01, {
    intervalMs: 1_000,
  });
  expect(loadAdvisor.allowsCountBalancingMove('idle', 0, 0, 1)).toBe(false);
});

test('a node is warm after six intervals, also if none of its later measurements counts', async () => {
  const simulation = new Simulation();
  const nodes = [
    { load: 0.91, shards: 90 },
    { load: 0, shards: 0, report: { number: 1, busyKinds: [] } },
  ];
  const { loadAdvisor } = placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, 0.01, { simulation });
  await simulation.advance(24_000);
  expect(loadAdvisor.allowsCountBalancingMove('idle', 0, 0, 1)).toBe(false);
  await simulation.advance(1_100);
  expect(loadAdvisor.allowsCountBalancingMove('idle', 0, 0, 1)).toBe(true);
});

test('the start of a node is over after ten seconds, also without another report, and its shards are placed then', async () => {
  const simulation = new Simulation();
  const nodes = [
    { load: 0.91, shards: 90 },
    { load: 0, shards: 0, report: { number: 0, busyKinds: [] } },
  ];
  const { loadAdvisor, hosts } = placementOf(nodes, { load: 0, shards: 0, wasHeard: false }, 0.01, {
    simulation,
  });
  await simulation.advance(9_000);
  loadAdvisor.planIfDue(hosts);
  expect(loadAdvisor.allowsCountBalancingMove('cart', 0, 0, 1)).toBe(false);
  await simulation.advance(1_100);
  expect([...loadAdvisor.planIfDue(hosts)]).toEqual(['cart']);
  expect(loadAdvisor.allowsCountBalancingMove('cart', 0, 0, 1)).toBe(true);
});

/**
 * Lets a node without shards copy a store for `copyMs`, beside a busy node. The returned `advance` lets time pass
 * after the copy, while both nodes report their load every five seconds.
 */
async function afterCopy(copyMs = 120_000) {
  const simulation = new Simulation();
  const idle = { load: 0.1, shards: 0, report: { number: 0, busyKinds: [] } };
  const nodes = [{ load: 0.91, shards: 90 }, idle];
  const { loadAdvisor, hosts } = placementOf(nodes, { ...idle, wasHeard: false }, 0.01, { simulation });
  const shards = Array.from({ length: 90 }, (_, shard) => ['cart', shard, 0.01, 0] as const);
  const reports = [
    { host: 0, sinceMs: 0, load: 0.91, busyKinds: ['cart'], shards },
    { host: 1, sinceMs: 0, load: 0.1, busyKinds: [], shards: [] },
  ];
  let number = 1;
  const advance = async (forMs: number, current = hosts): Promise<void> => {
    for (let passedMs = 0; passedMs < forMs; passedMs += 5_000) {
      await simulation.advance(Math.min(5_000, forMs - passedMs));
      number += 1;
      for (const report of reports)
        loadAdvisor.recordReport({ nodeId: `${report.host}`, incarnation: 1 }, { ...report, number });
      loadAdvisor.planIfDue(current);
    }
  };
  const copying = { stateVersions: { cart: noStateVersion } };
  const duringCopy = hosts.map((host) => (host.id === 1 ? { ...host, ...copying } : host));
  await advance(copyMs, duringCopy);
  loadAdvisor.planIfDue(hosts);
  return { loadAdvisor, advance };
}

test('a node that has copied a store gets busy shards ten seconds later, and idle ones once it is warm', async () => {
  const { loadAdvisor, advance } = await afterCopy();
  const movableTypes = (): string[] =>
    ['cart', 'idle'].filter((type) => loadAdvisor.allowsCountBalancingMove(type, 0, 0, 1));
  await advance(9_000);
  expect(movableTypes()).toEqual([]);
  await advance(1_000);
  expect(movableTypes()).toEqual(['cart']);
  await advance(20_000);
  expect(movableTypes()).toEqual(['cart', 'idle']);
});

test('a store that becomes readable during the start of a node does not extend that start', async () => {
  const { loadAdvisor, advance } = await afterCopy(5_000);
  expect(loadAdvisor.allowsCountBalancingMove('cart', 0, 0, 1)).toBe(false);
  await advance(5_000);
  expect(loadAdvisor.allowsCountBalancingMove('cart', 0, 0, 1)).toBe(true);
});

test('the measurements of a node during its copy of a store move no shards to it', async () => {
  const { loadAdvisor, advance } = await afterCopy();
  await advance(5_000);
  expect(loadAdvisor.plannedMoves('cart')).toEqual([]);
  await advance(10_000);
  expect(loadAdvisor.plannedMoves('cart')).not.toEqual([]);
});

test.each([
  [0.17, 0.2, 0.21],
  [0.3, 0.32, 0.33],
])('lightly loaded shards are spread evenly over nodes with the similar loads %f, %f and %f', (...loads) => {
  const nodes = loads.map((load) => ({ load, shards: 12 }));
  expect(shardsPerSurvivor(nodes, { load: 0.2, shards: 12, wasHeard: true }, 0.000_2)).toEqual([4, 4, 4]);
});

test('when the leader crashes, its shards, whose load is unknown, are not assigned to a heavily loaded node', () => {
  const usual = { load: 0.3, shards: 10 };
  const nodes = [usual, { load: 0.7, shards: 0 }, usual];
  expect(shardsPerSurvivor(nodes, { ...usual, wasHeard: false }, 0.03)).toEqual([5, 0, 5]);
});
