// Nodes that come back with empty disks, or under other names, one after the other: whoever waits until the last one is settled
// never goes below a majority.
// @module-tag long
import { describe, expect, test } from 'vitest';
import { memoryStorage } from '../../src/index.ts';
import { World } from './world.ts';

const storage = memoryStorage();

const settled = (world: World, names: string): Promise<void> =>
  world.until(() => [...names].every((name) => world.node(name).raft.isSettled), `${names} are settled`);

async function founded(names: string, inMemory: boolean, votersMax = 5): Promise<World> {
  const options = { votersMax, bootstrapExpect: names.length, ...(inMemory ? { storage } : {}) };
  const world = new World(names, options);
  await world.start(names);
  await settled(world, names);
  return world;
}

describe('nodes that are renewed one after the other, each once the last one is settled,', () => {
  test.for([
    ['with logs in memory that stop', 'abc', true, 'stop'],
    ['with logs in memory that are killed', 'abc', true, 'kill'],
    ['with new disks that stop', 'abc', false, 'stop'],
    ['with new disks that are killed', 'abc', false, 'kill'],
    ['five of them', 'abcde', true, 'kill'],
    ['two of them', 'ab', true, 'stop'],
  ] as const)('%s, keep everything and all vote again', async ([, names, inMemory, end]) => {
    const world = await founded(names, inMemory);
    await world.propose('a', 'one');
    for (const name of [...names, ...names]) {
      if (end === 'stop') await world.stop(name);
      else world.crash(name);
      world.wipe(name);
      await world.start(name);
      await settled(world, name);
    }
    expect(await world.propose('b', 'two')).toBe('2');
    for (const name of names) expect(await world.read(name)).toBe('one two');
    const voters = names === 'ab' ? /^a \(b\)$|^\(a\) b$/ : new RegExp(`^${[...names].join(' ')}$`);
    await world.until(() => voters.test(world.members('a')), 'nobody else is a member');
  });

  test.for([
    [true, 'stop'],
    [false, 'stop'],
    [false, 'kill'],
  ] as const)('under new names, keep everything: in memory %s, %s', async ([inMemory, end]) => {
    const world = await founded('abc', inMemory);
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
  });
});

test('several nodes that stop at once give their votes to those that came before', async () => {
  for (const inMemory of [true, false]) {
    const world = await founded('abc', inMemory);
    await world.start('def');
    await settled(world, 'def');
    await world.stop('abc');
    expect(await world.propose('d', 'one')).toBe('1');
  }
});

test('the only voter gives its vote to an observer when it stops, and observes when it is back', async () => {
  const world = await founded('a', false);
  await world.propose('a', 'one');
  await world.start('b');
  await settled(world, 'b');
  await world.stop('a');
  expect(await world.propose('b', 'two')).toBe('2');
  await world.start('a');
  await settled(world, 'a');
  expect(world.members('a')).toBe('(a) b');
});

test.for([true, false])(
  'the last one stops at once when the others are gone: in memory %s',
  async (inMemory) => {
    const world = await founded('abc', inMemory);
    await world.start('d');
    await settled(world, 'd');
    for (const name of 'abc') world.crash(name);
    const fromMs = world.simulation.nowMs;
    await world.stop('d');
    expect(world.simulation.nowMs - fromMs).toBeLessThan(1_100);
  },
);

describe('a node is settled', () => {
  test('only once there is a leader', async () => {
    const world = new World('abc');
    await world.start('abc');
    await world.until(() => {
      const nodes = [...world.nodes.values()];
      return nodes.some(({ raft }) => raft.isSettled);
    }, 'somebody is settled');
    expect([...world.nodes.values()].some(({ raft }) => raft.status() === 'leader')).toBe(true);
  });

  test('as the third only once all three vote, and as the second before', async () => {
    const world = new World('abc', { bootstrapExpect: 1 });
    await world.start('a');
    await settled(world, 'a');
    await world.start('b');
    await settled(world, 'b');
    expect(world.members('b')).toBe('a (b)');
    await world.start('c');
    await settled(world, 'c');
    expect(world.members('c')).toBe('a b c');
  });

  test('although another one is lost later, whose vote it could take', async () => {
    const world = await founded('abc', false, 3);
    await world.start('d');
    await settled(world, 'd');
    world.crash(world.follower().nodeId);
    await world.simulation.advance(10_000);
    for (const { raft } of world.nodes.values()) expect(raft.isSettled).toBe(true);
    await world.start('e');
    await world.simulation.advance(10_000);
    expect(world.node('e').raft.isSettled).toBe(false);
  });
});
