// Tests renamed nodes with several groups. A disk has one member id for all its groups, so a rename must be
// decided and completed across all of them.
import { Chronicle } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { fileStorage, type RaftOptions } from '../../src/index.ts';
import { bytes, text, World, type WorldOptions } from './world.ts';

const waitUntilSettled = (world: World, names: string, withinMs?: number): Promise<void> =>
  world.until(
    () => [...names].every((name) => world.node(name).raft.isSettled),
    `${names} are settled`,
    withinMs,
  );

const open = (world: World, name: string) =>
  world.settle(world.node(name).raft.replicate('ledger', new Chronicle()));

/** Starts three voters, of which only node a opens the group "ledger". */
async function withPrivateGroup(options: WorldOptions = {}): Promise<World> {
  const world = await World.running('a', options);
  await world.settle((await open(world, 'a')).propose(bytes('first')));
  await world.start('bc', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'abc');
  for (let n = 0; n < 20; n += 1) await world.propose('b', 'more');
  return world;
}

test.each([
  ['log', {}],
  ['snapshot', { snapshotAfterBytes: 500, keepEntries: 0 }],
])(
  'a renamed node remains the only voter of a named group (group definition read from the %s)',
  async (_, options) => {
    const world = await withPrivateGroup(options);
    await world.stop('a');
    world.restore('d', world.disk('a'));
    await world.start('d');
    expect(text(await world.settle((await open(world, 'd')).read()))).toBe('first');
    await world.until(() => world.members('b') === 'b c d', 'the cluster has the new name');
  },
);

test("a clone of a group's only voter does not become leader while the original is running", async () => {
  const world = await withPrivateGroup();
  world.restore('d', world.image('a'));
  await world.start('d');
  const ledger = await open(world, 'd');
  await waitUntilSettled(world, 'd');
  expect(ledger.leader()).toBe('a');
});

test('a node that restarts after a copy of its disk has taken its member id joins as a new member', async () => {
  const world = await withPrivateGroup();
  await world.stop('a');
  world.restore('d', world.image('a'));
  await world.start('d');
  await world.settle((await open(world, 'd')).propose(bytes('second')));
  await world.start('a', { peers: ['d1:1'] });
  expect(text(await world.settle((await open(world, 'a')).read()))).toBe('first second');
  await waitUntilSettled(world, 'a');
  expect(world.members('b')).toBe('(a) b c d');
});

test('a renamed node regains its vote within seconds in a Raft group that it opens late', async () => {
  const world = await World.running('abc');
  await world.settle(
    Promise.all([...'abc'].map((name) => world.node(name).raft.replicate('ledger', new Chronicle()))),
  );
  await waitUntilSettled(world, 'abc');
  world.crash('a');
  world.restore('d', world.disk('a'));
  await world.start('d');
  await waitUntilSettled(world, 'd');
  await world.simulation.advance(1_000);
  await open(world, 'd');
  await waitUntilSettled(world, 'd', 5_000);
  const voters = (): string | undefined => world.node('d').raft.inspect()[1]?.voters.join(' ');
  await world.until(() => voters() === 'b c d', 'the renamed node is a voter', 1_000);
});

test('a disk that is copied during the bootstrap gets its own member id', async () => {
  const world = new World('abd', { bootstrapExpect: 2, bootstrapSettleMs: 100 });
  let isCopied = false;
  const storage: RaftOptions['storage'] = (context) => {
    const log = fileStorage({ dir: 'data', segmentBytes: 262_144 })(context);
    const append = log.append.bind(log);
    // The first write stores the member id with a Paxos promise. The initial cluster state is written later.
    log.append = async (writes) => {
      await append(writes);
      if (!isCopied) world.restore('d', world.image('a'));
      isCopied = true;
    };
    return log;
  };
  await world.start('a', { storage });
  await world.start('b');
  await world.leader();
  await world.start('d');
  await world.until(() => world.members('b') === 'a b d', 'all three nodes are voters');
  expect(world.node('d').warnings.join()).toContain('the disk belonged to another node');
});

test("a clone does not take over the original node's vote while the original is briefly paused", async () => {
  const world = await World.running('abc');
  const { nodeId: leader } = await world.leader();
  const original = world.follower();
  world.restore('d', world.image(original.nodeId));
  await world.start('d');
  await waitUntilSettled(world, 'd');
  original.runtime.pause(5_000);
  await world.simulation.advance(4_000);
  expect(world.members(leader)).toBe('a b c (d)');
});

test.each(['d', 'a'])(
  'in a two-node cluster, the remaining node stays the only voter when the other is replaced by a node named %s',
  async (name) => {
    const world = await World.running('a');
    await world.start('b', { bootstrapExpect: 9 });
    await waitUntilSettled(world, 'b');
    // Node a hands its vote to b and becomes an observer.
    await world.stop('a');
    if (name === 'a') world.wipe('a');
    else world.restore(name, world.disk('a'));
    await world.start(name, { bootstrapExpect: 9, peers: ['b1:1'] });
    await world.simulation.advance(5_000);
    expect(world.node('b').raft.inspect()[0]?.voters).toEqual(['b']);
  },
);
