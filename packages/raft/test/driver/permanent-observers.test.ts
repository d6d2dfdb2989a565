// Tests nodes that must never be given a vote. They are named x, y and z, unless they were voters before.
import { Chronicle } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { fileStorage, recover } from '../../src/index.ts';
import { World, type WorldOptions } from './world.ts';

const observer = { isPermanentObserver: true };
const unwantedVote = expect.stringContaining('is a voter although metadata.voter is false') as string;

const allSettled = (world: World): Promise<void> =>
  world.until(() => [...world.nodes.values()].every(({ raft }) => raft.isSettled), 'all nodes have joined');

async function running(voters: string, observers: string, options: WorldOptions = {}): Promise<World> {
  const world = new World(voters, { bootstrapExpect: voters.length, voterReplaceAfterMs: 2_000, ...options });
  await world.start(observers, observer);
  await world.start(voters);
  await allSettled(world);
  return world;
}

/** Returns the voters of each group as the node sees them. */
const votersOf = (world: World, name: string): readonly string[] =>
  world
    .node(name)
    .raft.inspect()
    .map(({ voters }) => voters.toSorted().join(''));

async function openGroup(world: World, names: string): Promise<void> {
  await world.settle(
    Promise.all([...names].map((name) => world.node(name).raft.replicate('orders', new Chronicle()))),
  );
  await allSettled(world);
}

test('observers get no vote in any group, at the bootstrap or in place of a crashed leader', async () => {
  const world = await running('abc', 'xy');
  await openGroup(world, 'abcxy');
  world.crash((await world.leader()).nodeId);
  await world.simulation.advance(6_000);
  expect(votersOf(world, 'x')).toEqual(['abc', 'abc']);
  await world.propose('x', 'one');
  await world.start('z', observer);
  await openGroup(world, 'z');
  expect(votersOf(world, 'z')).toEqual(['abc', 'abc']);
  expect([...'xyz'].flatMap((name) => world.node(name).warnings)).not.toContainEqual(unwantedVote);
});

test('an observer that is added with addNode() gets no vote', async () => {
  const world = await running('ab', '');
  await world.start('x', { ...observer, peers: [], bootstrapExpect: 1 });
  await world.simulation.advance(2_000);
  expect(world.members('x')).toBe('');
  await world.settle(world.node('a').raft.addNode('x', world.addressOf('x')));
  await allSettled(world);
  expect(world.members('a')).toBe('a b (x)');
});

test('an observer needs no bootstrapExpect', async () => {
  const world = await World.running('a');
  await world.start('x', { ...observer, discovery: { isComplete: () => false } });
  await allSettled(world);
  expect(world.members('a')).toBe('a (x)');
});

test("observers don't count towards bootstrapExpect, and every node says so until enough voters start", async () => {
  const world = new World('abxy', { bootstrapExpect: 3 });
  await world.start('xy', observer);
  await world.start('ab');
  await world.simulation.advance(20_000);
  for (const { raft, warnings } of world.nodes.values()) {
    expect(raft.trouble?.message).toContain("(x, y) don't count towards bootstrapExpect (3)");
    expect(warnings).toEqual(['waiting for nodes that may vote to form the cluster']);
  }
  world.crash('y');
  await world.start('y');
  await allSettled(world);
  expect(world.members((await world.leader()).nodeId)).toBe('a b (x) y');
  expect(world.node('x').raft.trouble).toBeUndefined();
});

test('a voter that restarts as an observer gives up its vote in every group, and can get it back', async () => {
  const world = await running('abcde', '');
  await openGroup(world, 'abcde');
  world.crash('a');
  await world.start('a', observer);
  await openGroup(world, 'a');
  for (const voters of votersOf(world, 'a')) expect(voters).toMatch(/^[b-e]{3}$/);
  expect(world.node('a').warnings).toEqual([]);
  await world.stop('a');
  await world.start('a');
  await openGroup(world, 'a');
  await world.simulation.advance(1_000);
  expect(votersOf(world, 'a')).toEqual(['abcde', 'abcde']);
});

test('one of three voters that restarts as an observer warns, and votes until another node can', async () => {
  const world = await running('abc', '');
  await world.stop('c');
  await world.start('c', observer);
  await allSettled(world);
  await world.simulation.advance(3_000);
  expect(world.members('c')).toBe('a b c');
  expect(world.node('c').warnings).toEqual([unwantedVote]);
  await world.start('d');
  await world.until(() => world.members('c') === 'a b (c) d', 'd has taken the vote');
});

test('an observer from which the cluster is recovered hands its vote to the first node that may vote', async () => {
  const world = await running('abc', 'x');
  await world.propose('x', 'one');
  await world.simulation.advance(500);
  for (const name of 'abcx') world.crash(name);
  const runtime = world.simulation.runtime('tool');
  const disk = {
    storage: fileStorage({ dir: 'data', segmentBytes: 262_144 }),
    files: world.disk('x').of(runtime),
  };
  await world.settle(recover({ ...disk, clusterName: 'test', runtime, acceptLoss: true }));
  await world.start('x', observer);
  await world.start('d', { peers: [world.addressOf('x')] });
  await world.until(() => world.members('d') === 'd (x)', 'd has taken the vote');
  expect(await world.read('x')).toContain('one');
});

test("a stopping voter doesn't wait for an observer, even without a leader", async () => {
  const world = await running('abc', 'x');
  for (const name of 'abc') {
    const { warnings } = world.node(name);
    const startMs = world.simulation.nowMs;
    const isLeader = world.node(name).raft.status() === 'leader';
    await world.stop(name);
    if (!isLeader) expect(world.simulation.nowMs - startMs).toBeLessThan(100);
    expect(warnings).toEqual([]);
  }
  expect(world.members('x')).toBe('a b c (x)');
});

test("when all voters leave, one remains and warns, and doesn't wait for its deadline", async () => {
  const world = await running('abc', 'x');
  const warnings = [...'abc'].map((name) => world.node(name).warnings);
  const startMs = world.simulation.nowMs;
  await world.leave('abc');
  expect(world.simulation.nowMs - startMs).toBeLessThan(1_000);
  expect(warnings.flat()).toEqual([expect.stringContaining('remains the last voter')]);
});

test('removeNode() rejects the last node that may vote', async () => {
  const world = await running('a', 'xy');
  for (const name of 'ax')
    await expect(world.settle(world.node(name).raft.removeNode('a'))).rejects.toThrow(
      'no other node may vote',
    );
  await world.settle(world.node('a').raft.removeNode('y'));
  expect(world.members('a')).toBe('a (x)');
});
