import { SimulatedFiles } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { bytes, failureOf, World } from './world.ts';

describe('cluster bootstrap', () => {
  test.for([
    ['a', 'a'],
    ['ab', 'a b'],
    ['abc', 'a b c'],
    ['abcd', 'a b c (d)'],
    ['abcde', 'a b c d e'],
  ] as const)(
    'the nodes %s bootstrap one cluster and serve reads from every node',
    async ([names, members]) => {
      const world = await World.running(names);
      expect(await world.propose(names.slice(-1), 'one')).toBe('1');
      for (const name of names) expect(await world.read(name)).toBe('one');
      await world.until(() => [...names].every((name) => world.members(name) === members), members);
    },
  );

  test('a peer that never starts does not block the bootstrap', async () => {
    const world = new World('abc');
    await world.start('ab');
    expect(await world.propose('a', 'one')).toBe('1');
    expect(world.members('b')).toBe('a b');
  });

  test('a peer that connects but says nothing does not block the bootstrap', async () => {
    const world = new World('abc');
    await world.settle(world.make('c').host.start());
    await world.start('ab');
    await world.until(() => world.members('b') === 'a b', 'a and b have formed a cluster');
  });

  test('with fewer nodes than expected, no cluster forms and calls fail with ACTOR_NO_QUORUM', async () => {
    const world = new World('abc', { timing: { leaderTimeoutMs: 2_000 } });
    await world.start('a');
    const { raft } = world.node('a');
    const events = raft.events();
    const proposals = [bytes('one'), bytes('two')].map((value) => failureOf(raft.propose(value)));
    expect(await world.settle(Promise.all(proposals))).toEqual([
      'ACTOR_NO_QUORUM none',
      'ACTOR_NO_QUORUM none',
    ]);
    expect(world.simulation.nowMs).toBeLessThan(2_100);
    expect(await world.settle(events.next())).toMatchObject({ value: { kind: 'quorum-lost' } });
    expect(await world.failure(raft.read({ timeoutMs: 60_000 }))).toBe('ACTOR_NO_QUORUM none');
    expect(world.simulation.nowMs).toBeLessThan(2_100);
    await world.start('b');
    await world.leader();
    expect(await world.propose('a', 'three')).toBe('1');
  });

  test('the bootstrap waits for bootstrapExpect nodes', async () => {
    const world = new World('abc', { bootstrapExpect: 3 });
    await world.start('ab');
    await world.simulation.advance(5_000);
    expect([world.members('a'), world.members('b')]).toEqual(['', '']);
    await world.start('c');
    await world.leader();
    expect(world.members('a')).toBe('a b c');
  });

  test('a minority of a list bootstraps if the other ports are closed, but not if they are silent', async () => {
    const world = new World('abcde', { bootstrapExpect: 2 });
    await world.start('ab');
    await world.propose('a', 'one');
    const heal = world.network.partition(['a', 'b'], ['c', 'd', 'e']);
    await world.start('cde');
    await world.simulation.advance(5_000);
    expect(world.node('c').raft.warnings).toEqual([expect.stringContaining('an answer from a1:1, b1:1,')]);
    heal();
    await world.until(() => world.members('c') === 'a b c d e', 'all nodes are voters');
    expect(await world.read('c')).toBe('one');
  });

  test('nodes with different bootstrapExpect values log a warning instead of forming a cluster', async () => {
    const world = new World('ab', { bootstrapExpect: 2 });
    await world.start('a');
    await world.start('b', { bootstrapExpect: 3 });
    for (const name of 'ab') {
      await world.until(() => world.node(name).warnings.length > 0, 'a warning is logged');
      expect(world.node(name).warnings.join()).toContain(
        'different bootstrapExpect; set the same value on all nodes',
      );
    }
  });

  test('a different bootstrapExpect causes no warning if one node bootstraps alone and the others join it', async () => {
    const world = new World('abc');
    await world.start('a', { peers: [] });
    await world.start('bc', { peers: [world.addressOf('a')] });
    await world.until(() => world.members('c') === 'a b c', 'all nodes are voters');
    await world.simulation.advance(10_000);
    for (const name of 'abc') expect(world.node(name).warnings).toEqual([]);
  });

  test('nodes that join a node without peers wait for its cluster instead of forming another', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const world = new World('abc', { seed });
      const { simulation } = world;
      for (const node of 'abc') world.restore(node, new SimulatedFiles({ simulation, node, syncMs: 30 }));
      await world.start('b', { peers: [] });
      await world.start('ac', { peers: [world.addressOf('b')] });
      // In a cluster, the joining nodes meet through gossip, a little later.
      await simulation.advance(500);
      await world.settle(world.node('a').host.context.addresses.connect(world.addressOf('c')));
      const clusterIds = () => new Set([...world.nodes.values()].map(({ raft }) => raft.clusterId));
      await world.until(() => !clusterIds().has(undefined), 'every node has a cluster');
      expect(clusterIds().size, `the clusters of seed ${seed}`).toBe(1);
      expect((await world.leader()).nodeId).toBe('b');
    }
  });
});

describe('joining an existing cluster', () => {
  test('a new node joins as an observer, and becomes a voter when that makes the number of voters odd', async () => {
    const world = new World('abc');
    await world.start('ab');
    await world.propose('a', 'one');
    await world.start('c');
    await world.until(() => world.members('c') === 'a b c', 'c is a voter');
    expect(await world.read('c')).toBe('one');
    await world.start('d');
    await world.until(() => world.members('d') === 'a b c (d)', 'd is an observer');
    await world.start('e');
    await world.until(() => world.members('e') === 'a b c d e', 'd and e are voters');
    expect(world.node('e').warnings).toEqual([]);
  });

  test('a node that has learned of the cluster rejoins after a restart without configured peers', async () => {
    const world = await World.running('abc');
    await world.start('d');
    await world.until(() => world.members('d') !== '', 'd has learned of the cluster');
    for (const name of 'abcd') world.crash(name);
    // Without peers, d knows the other nodes only from the initial cluster state.
    await world.start('d', { peers: [] });
    await world.start('abc');
    await world.until(() => world.members('d').includes('d'), 'd is a member');
  });

  test('addNode() adds a node that has no configured peers', async () => {
    const world = await World.running('abc');
    await world.start('d', { peers: [], bootstrapExpect: 2 });
    await world.settle(world.node('b').raft.addNode('d', world.addressOf('d')));
    expect(world.members('b')).toBe('a b c (d)');
    expect(await world.failure(world.node('b').raft.addNode('x', world.addressOf('d')))).toBe(
      'ACTOR_CONFIG_INVALID none',
    );
  });
});

test('two separately bootstrapped clusters reject each other and log a warning', async () => {
  const world = new World('ab', { forceBootstrap: true });
  const heal = world.network.partition(['a'], ['b']);
  await world.start('ab');
  await world.propose('a', 'one');
  await world.propose('b', 'two');
  heal();
  await world.until(() => world.node('a').warnings.length > 0, 'a warning is logged');
  expect(world.node('a').warnings.join()).toContain('delete the data of one of the two clusters');
  expect(world.node('a').raft.foreignNodeIds).toEqual(['b']);
  expect([await world.read('a'), await world.read('b')]).toEqual(['one', 'two']);
});
