// Tests rolling replacements, in which nodes return one at a time with empty disks or new names. Waiting
// until each node has settled must be enough to preserve the quorum.
import { describe, expect, test } from 'vitest';
import { memoryStorage } from '../../src/index.ts';
import { World } from './world.ts';

const storage = memoryStorage();

const waitUntilSettled = (world: World, names: string): Promise<void> =>
  world.until(() => [...names].every((name) => world.node(name).raft.isSettled), `${names} are settled`);

async function startCluster(names: string, inMemory: boolean, votersMax = 5): Promise<World> {
  const options = { votersMax, bootstrapExpect: names.length, ...(inMemory ? { storage } : {}) };
  const world = new World(names, options);
  await world.start(names);
  await waitUntilSettled(world, names);
  return world;
}

describe('a rolling replacement that waits for each node to settle', () => {
  test.for([
    ['stopping nodes with in-memory logs', 'abc', true, 'stop'],
    ['killing nodes with in-memory logs', 'abc', true, 'kill'],
    ['stopping nodes and wiping their disks', 'abc', false, 'stop'],
    ['killing nodes and wiping their disks', 'abc', false, 'kill'],
    ['killing five nodes with in-memory logs', 'abcde', true, 'kill'],
    ['stopping two nodes with in-memory logs', 'ab', true, 'stop'],
  ] as const)(
    '%s, one node at a time, loses no data and ends with all voters restored',
    async ([, names, inMemory, end]) => {
      const world = await startCluster(names, inMemory);
      await world.propose('a', 'one');
      for (const name of [...names, ...names]) {
        if (end === 'stop') await world.stop(name);
        else world.crash(name);
        world.wipe(name);
        await world.start(name);
        await waitUntilSettled(world, name);
      }
      expect(await world.propose('b', 'two')).toBe('2');
      for (const name of names) expect(await world.read(name)).toBe('one two');
      const voters = names === 'ab' ? /^a \(b\)$|^\(a\) b$/ : new RegExp(`^${[...names].join(' ')}$`);
      await world.until(() => voters.test(world.members('a')), 'no old members remain');
    },
  );

  test.for([
    [true, 'stop'],
    [false, 'stop'],
    [false, 'kill'],
  ] as const)(
    'replacing nodes with newly named ones loses no data (in memory: %s, %s)',
    async ([inMemory, end]) => {
      const world = await startCluster('abc', inMemory);
      await world.propose('a', 'one');
      for (const [next = '', last = ''] of ['da', 'eb', 'fc']) {
        await world.start(next);
        // A voter that was killed is replaced after voterReplaceAfterMs.
        await world.until(() => world.node(next).raft.isSettled, `${next} is settled`, 70_000);
        if (end === 'stop') await world.stop(last);
        else world.crash(last);
        await world.leader();
      }
      expect(await world.propose('f', 'two')).toBe('2');
    },
  );
});

test('voters that stop simultaneously hand their votes to nodes that joined earlier', async () => {
  for (const inMemory of [true, false]) {
    const world = await startCluster('abc', inMemory);
    await world.start('def');
    await waitUntilSettled(world, 'def');
    await world.stop('abc');
    expect(await world.propose('d', 'one')).toBe('1');
  }
});

test('a sole voter hands its vote to an observer when it stops, and restarts as an observer', async () => {
  const world = await startCluster('a', false);
  await world.propose('a', 'one');
  await world.start('b');
  await waitUntilSettled(world, 'b');
  await world.stop('a');
  expect(await world.propose('b', 'two')).toBe('2');
  await world.start('a');
  await waitUntilSettled(world, 'a');
  expect(world.members('a')).toBe('(a) b');
});

test.for([true, false])(
  'the last node stops within an election timeout when the others are down (in memory: %s)',
  async (inMemory) => {
    const world = await startCluster('abc', inMemory);
    await world.start('d');
    await waitUntilSettled(world, 'd');
    for (const name of 'abc') world.crash(name);
    const fromMs = world.simulation.nowMs;
    await world.stop('d');
    expect(world.simulation.nowMs - fromMs).toBeLessThan(1_100);
  },
);

describe('isSettled', () => {
  test('no node reports isSettled before there is a leader', async () => {
    const world = new World('abc');
    await world.start('abc');
    await world.until(() => {
      const nodes = [...world.nodes.values()];
      return nodes.some(({ raft }) => raft.isSettled);
    }, 'some node is settled');
    expect([...world.nodes.values()].some(({ raft }) => raft.status() === 'leader')).toBe(true);
  });

  test('in a growing cluster, the second node settles as a non-voter, and the third settles once all three are voters', async () => {
    const world = new World('abc', { bootstrapExpect: 1 });
    await world.start('a');
    await waitUntilSettled(world, 'a');
    await world.start('b');
    await waitUntilSettled(world, 'b');
    expect(world.members('b')).toBe('a (b)');
    await world.start('c');
    await waitUntilSettled(world, 'c');
    expect(world.members('c')).toBe('a b c');
  });

  test('a node that joins while a voter is down does not report isSettled, although the existing nodes do', async () => {
    const world = await startCluster('abc', false, 3);
    await world.start('d');
    await waitUntilSettled(world, 'd');
    world.crash(world.follower().nodeId);
    await world.simulation.advance(10_000);
    for (const { raft } of world.nodes.values()) expect(raft.isSettled).toBe(true);
    await world.start('e');
    await world.simulation.advance(10_000);
    expect(world.node('e').raft.isSettled).toBe(false);
  });
});
