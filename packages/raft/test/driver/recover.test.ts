import { Chronicle } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { fileStorage, recover, type Recovery } from '../../src/index.ts';
import { bytes, failureOf, text, World } from './world.ts';

const storage = fileStorage({ dir: 'data', segmentBytes: 262_144 });
let tools = 0;

/** Runs `recover` as a separate tool on the node's machine. */
function runRecover(world: World, name: string, acceptLoss?: boolean): Promise<Recovery> {
  const runtime = world.simulation.runtime(`tool ${(tools += 1)}`);
  const files = world.disk(name).of(runtime);
  return recover({
    storage,
    clusterName: 'test',
    runtime,
    files,
    ...(acceptLoss === undefined ? {} : { acceptLoss }),
  });
}

/**
 * Starts three nodes with two groups, then destroys all but one node and their disks. Returns the survivor's
 * name.
 */
async function loseMajority(): Promise<readonly [World, string]> {
  const world = await World.running('abc');
  await world.propose('a', 'one');
  const groups = [...'abc'].map((name) => world.node(name).raft.replicate('orders', new Chronicle()));
  const [orders] = await world.settle(Promise.all(groups));
  await world.settle(orders?.propose(bytes('first')) ?? Promise.reject());
  await world.simulation.advance(200);
  const survivor = world.follower().nodeId;
  for (const name of 'abc') {
    if (name === survivor) continue;
    world.crash(name);
    world.wipe(name);
  }
  return [world, survivor];
}

test("recover() without acceptLoss reports the log's state and the risks, and changes nothing", async () => {
  const [world, survivor] = await loseMajority();
  expect(await world.settle(failureOf(runRecover(world, survivor)))).toBe('ACTOR_STORAGE_LOCKED none');
  world.crash(survivor);
  const before = await world.settle(runRecover(world, survivor));
  expect(before.groups.map(({ number, voters }) => [number, [...voters].sort().join('')])).toEqual([
    [1, 'abc'],
    [2, 'abc'],
  ]);
  expect(before.risks.join()).toContain('will be lost');
  expect(await world.settle(runRecover(world, survivor))).toEqual(before);
  await world.start(survivor);
  expect(await world.failure(world.node(survivor).raft.propose(bytes('two')))).toBe('ACTOR_NO_QUORUM none');
});

test('after recover(), the surviving node leads all groups alone and the others rejoin it', async () => {
  const [world, survivor] = await loseMajority();
  world.crash(survivor);
  expect(await world.settle(runRecover(world, survivor, true))).toMatchObject({ isDone: true });
  await world.start(survivor);
  expect(await world.propose(survivor, 'two')).toBe('2');
  const orders = await world.settle(world.node(survivor).raft.replicate('orders', new Chronicle()));
  expect(text(await world.settle(orders.read()))).toBe('first');
  const others = [...'abc'].filter((name) => name !== survivor);
  await world.start(others.join(''));
  await world.until(() => world.members(survivor) === 'a b c', 'three voters');
  expect(await world.read(others[0] ?? '')).toBe('one two');
});

test('a recovered cluster rejects an old node that restarts with its data', async () => {
  const world = await World.running('abc');
  await world.propose('a', 'one');
  const survivor = world.follower().nodeId;
  for (const name of 'abc') world.crash(name);
  await world.settle(runRecover(world, survivor, true));
  await world.start('abc');
  await world.until(
    () => world.node(survivor).raft.status() === 'leader',
    'the recovered node is the leader',
  );
  await world.until(() => world.node(survivor).warnings.length > 0, 'a warning is logged');
  expect(world.node(survivor).warnings.join()).toContain('delete the data of one of the two clusters');
  // The old nodes also send join requests to every node that they can reach.
  await world.simulation.advance(5_000);
  expect(world.members(survivor)).toBe(survivor);
});

test('recover() rejects a log that belongs to no cluster member', async () => {
  const world = new World('a');
  expect(await world.settle(failureOf(runRecover(world, 'a')))).toBe('ACTOR_CONFIG_INVALID none');
});

test('recover() gives the cluster a later creation time than before, even if the clock was set back', async () => {
  const world = await World.running('a');
  await world.propose('a', 'one');
  const foundedMs = world.node('a').raft.foundedMs ?? 0;
  world.crash('a');
  const runtime = world.simulation.runtime('tool');
  runtime.jump(-86_400_000);
  const context = { storage, clusterName: 'test', runtime, files: world.disk('a').of(runtime) };
  await world.settle(recover({ ...context, acceptLoss: true }));
  await world.start('a');
  await world.leader();
  expect(world.node('a').raft.foundedMs).toBeGreaterThan(foundedMs);
});

test('recover() succeeds on a node that was restored from an old disk image', async () => {
  const world = await World.running('abc');
  const { nodeId: leader } = await world.leader();
  await world.propose(leader, 'one');
  await world.simulation.advance(1_000);
  const restored = world.followers().map(({ nodeId }) => [nodeId, world.image(nodeId)] as const);
  await world.propose(leader, 'two');
  await world.simulation.advance(61_000);
  for (const [name, image] of restored) {
    world.crash(name);
    world.restore(name, image);
  }
  await world.simulation.advance(5_000);
  await world.start(restored.map(([name]) => name).join(''));
  await world.simulation.advance(5_000);
  const survivor = restored[0]?.[0] ?? '';
  expect(world.node(survivor).warnings.join()).toContain('the disk lacks entries');
  for (const name of 'abc') world.crash(name);
  await world.settle(runRecover(world, survivor, true));
  await world.start(survivor);
  expect(await world.read(survivor)).toBe('one');
});

test('recover() reports the voters of each group separately', async () => {
  const world = await World.running('a');
  await world.settle(world.node('a').raft.replicate('orders', new Chronicle()));
  await world.start('bc', { bootstrapExpect: 9 });
  await world.until(() => world.members('a') === 'a b c', 'three voters');
  world.crash('a');
  const { groups } = await world.settle(runRecover(world, 'a'));
  expect(groups.map(({ voters }) => voters.toSorted().join(''))).toEqual(['abc', 'a']);
});

test('recover() reports and recovers a group that the surviving node never opened', async () => {
  const world = await World.running('abc');
  await world.settle(world.node('b').raft.replicate('orders', new Chronicle()));
  await world.simulation.advance(200);
  for (const name of 'abc') world.crash(name);
  const { groups } = await world.settle(runRecover(world, 'a', true));
  await world.start('a');
  const orders = await world.settle(world.node('a').raft.replicate('orders', new Chronicle()));
  await world.settle(orders.propose(bytes('first')));
  expect(groups).toMatchObject([{ name: 'cluster' }, { name: 'orders', last: { index: 0 } }]);
});
