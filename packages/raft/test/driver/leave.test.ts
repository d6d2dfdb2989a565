import { expect, test } from 'vitest';
import { Chronicle } from '@actor/core/testkit';
import { bytes, World } from './world.ts';

/** Checks that every node has the given state and the given members. */
const expectConverged = async (
  world: World,
  names: string,
  lines: string,
  members: string,
): Promise<void> => {
  for (const name of names) expect(await world.read(name)).toBe(lines);
  await world.until(() => [...names].every((name) => world.members(name) === members), members);
};

test('a cluster stays available while its nodes are replaced one by one', async () => {
  const world = await World.running('abc');
  for (const [next, last] of ['da', 'eb', 'fc'] as const) {
    await world.start(next ?? '');
    await world.until(() => world.members(next ?? '').includes(`(${next})`), `${next} is an observer`);
    await world.leave(last ?? '');
    await world.propose(next ?? '', `${last} left`);
  }
  await expectConverged(world, 'def', 'a left b left c left', 'd e f');
});

test.for(['ab', 'abc', 'abcde'])(
  'when the nodes %s leave one by one, the last node continues alone',
  async (names) => {
    const world = await World.running(names);
    const last = names.slice(-1);
    for (const name of names.slice(0, -1)) {
      await world.leave(name);
      expect(await world.propose(last, `${name} left`)).not.toBe('');
    }
    expect(world.members(last)).toBe(last);
  },
);

test('a leader that leaves is replaced without an election timeout', async () => {
  const world = await World.running('abc');
  const { nodeId } = await world.leader();
  const fromMs = world.simulation.nowMs;
  await world.leave(nodeId);
  await world.propose(world.follower().nodeId, 'one');
  expect(world.simulation.nowMs - fromMs).toBeLessThan(500);
});

test('a sole voter that leaves hands its vote to the observer', async () => {
  const world = await World.running('a', { bootstrapExpect: 1 });
  await world.propose('a', 'one');
  await world.start('b', { bootstrapExpect: 2 });
  await world.until(() => world.members('b') === 'a (b)', 'b is an observer');
  await world.leave('a');
  expect(await world.propose('b', 'two')).toBe('2');
  await expectConverged(world, 'b', 'one two', 'b');
});

test('a node that leaves gives up its vote in every group', async () => {
  const world = await World.running('abc');
  const join = (name: string) => world.node(name).raft.replicate('notes', new Chronicle());
  const [, , notes] = await world.settle(Promise.all([join('a'), join('b'), join('c')]));
  await world.settle(notes.propose(bytes('one')));
  await world.leave('a');
  await world.leave('b');
  await expect(world.settle(notes.propose(bytes('two')))).resolves.toMatchObject({ kind: 'committed' });
});

test('a node that has left becomes a voter again when it restarts', async () => {
  const world = await World.running('abc');
  await world.propose('a', 'one');
  for (const name of 'abc') {
    await world.leave(name);
    await world.propose(world.follower().nodeId, `without ${name}`);
    await world.start(name);
    await world.until(() => world.members(name) === 'a b c', `${name} is a voter`);
  }
  await expectConverged(world, 'abc', 'one without a without b without c', 'a b c');
});

test('without a quorum, leave() resolves by its deadline and logs a warning', async () => {
  const world = await World.running('abc');
  for (const name of 'ab') world.crash(name);
  await world.simulation.advance(3_000);
  const { raft, warnings } = world.node('c');
  const fromMs = world.simulation.nowMs;
  await world.settle(raft.leave({ deadlineMs: 2_000 }));
  expect(world.simulation.nowMs - fromMs).toBeLessThanOrEqual(2_000);
  expect(warnings.join()).toContain('no quorum confirmed that this node left');
});

test.for(['one at a time', 'simultaneously'])(
  'a cluster whose nodes all left %s recovers its data when they restart',
  async (how) => {
    const world = await World.running('abc');
    await world.propose('a', 'one');
    const fromMs = world.simulation.nowMs;
    if (how === 'simultaneously') await world.leave('abc');
    else for (const name of 'abc') await world.leave(name);
    expect(world.simulation.nowMs - fromMs).toBeLessThan(2_000);
    await world.start('ab');
    await world.simulation.advance(5_000);
    await world.start('c');
    await world.leader();
    await expectConverged(world, 'abc', 'one', 'a b c');
  },
);

test('stopped nodes remain voters, so restarting any majority restores the cluster', async () => {
  for (const back of ['ab', 'bc', 'ac']) {
    const world = await World.running('abc');
    await world.propose('a', 'one');
    if (back === 'ac') await world.stop('abc');
    else for (const name of 'abc') await world.stop(name);
    await world.start(back);
    await world.propose(back.slice(0, 1), 'two');
    await expectConverged(world, back, 'one two', 'a b c');
  }
});

test('a rolling restart keeps the same voters and loses no data', async () => {
  const world = await World.running('abc');
  for (const name of 'abc') {
    await world.stop(name);
    await world.propose(world.follower().nodeId, `without ${name}`);
    await world.start(name);
    await world.leader();
  }
  await expectConverged(world, 'abc', 'without a without b without c', 'a b c');
});

test.for([1, 2, 3])(
  'the cluster stays available while random nodes leave and join, also concurrently: seed %i',
  async (seed) => {
    const world = new World('abcdefg', { seed, bootstrapExpect: 3 });
    await world.start('abc');
    await world.leader();
    const randomRuntime = world.simulation.runtime('chance');
    const some = (names: readonly string[], max: number): string => {
      const shuffled = names
        .map((name) => [randomRuntime.random(), name] as const)
        .sort(([one], [other]) => one - other);
      return shuffled
        .slice(0, Math.ceil(randomRuntime.random() * max))
        .map(([, name]) => name)
        .join('');
    };
    const history: string[] = [];
    for (let count = 1; count <= 12; count += 1) {
      const up = [...world.nodes.keys()];
      const down = [...'abcdefg'].filter((name) => !up.includes(name));
      const isLeaving = down.length === 0 || (up.length > 1 && randomRuntime.random() < 0.5);
      const names = isLeaving ? some(up, up.length - 1) : some(down, 2);
      history.push(`${names} ${isLeaving ? 'left' : 'came'}`);
      await (isLeaving ? world.leave(names) : world.start(names));
      await world.simulation.advance(300);
      const [any = ''] = world.nodes.keys();
      expect(await world.propose(any, 'one'), history.join()).toBe(String(count));
    }
  },
);
