// Tests disk images taken while a node was the sole voter. Such a disk can elect itself, so it must ask its
// peers first.
import { silentLogger } from '@actor/core';
import { Chronicle } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { type IdentityRecord, readIdentity, writeIdentity } from '../../src/driver/identity.ts';
import { fileStorage, recover } from '../../src/index.ts';
import { bytes, failureOf, World } from './world.ts';

const waitUntilSettled = (world: World, names: string): Promise<void> =>
  world.until(() => [...names].every((name) => world.node(name).raft.isSettled), `${names} are settled`);

const peersOf = (names: string): string[] => [...names].map((name) => `${name}1:1`);

async function restart(world: World, name: string): Promise<void> {
  await world.stop(name);
  await world.start(name);
  await world.leader();
}

/** Node a bootstraps a cluster and is imaged while stopped. Then b, c and d join, and "two" is committed. */
async function growFromSoleVoter({ restarts = 0 } = {}) {
  const world = await World.running('a');
  await world.propose('a', 'one');
  for (let n = 0; n < restarts; n += 1) await restart(world, 'a');
  await world.stop('a');
  const image = world.image('a');
  await world.start('a');
  for (let n = 0; n < restarts; n += 1) await restart(world, 'a');
  await world.start('bcd', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'abcd');
  await world.propose('b', 'two');
  await world.simulation.advance(2_000);
  return { world, image };
}

async function expectOneCluster(world: World, name: string): Promise<void> {
  await waitUntilSettled(world, name);
  await world.leader();
  expect(await world.propose(name, 'three')).toBe('3');
  for (const other of world.nodes.keys()) expect(await world.read(other)).toBe('one two three');
}

test.each([
  ['a', 'left'],
  ['a', 'crashed'],
  ['e', 'left'],
  ['e', 'crashed'],
  ['e', 'kept running'],
])(
  'node %s, restored from an image of the original single-node cluster, joins as a follower after the original node has %s',
  async (name, fate) => {
    const { world, image } = await growFromSoleVoter();
    if (fate === 'left') await world.leave('a');
    if (fate === 'crashed') world.crash('a');
    await world.leader();
    world.restore(name, image);
    await world.start(name, { peers: peersOf('b') });
    expect(world.node(name).raft.status()).toBe('follower');
    await expectOneCluster(world, name);
  },
);

test('a node started from a disk image joins even if the original node was restarted before and after the image was taken', async () => {
  const { world, image } = await growFromSoleVoter({ restarts: 2 });
  await world.leave('a');
  world.restore('e', image);
  await world.start('e', { peers: peersOf('bcd') });
  await expectOneCluster(world, 'e');
});

test('a node started from a disk image waits for discovery results that arrive after startup', async () => {
  const { world, image } = await growFromSoleVoter();
  await world.leave('a');
  world.restore('e', image);
  let found: string[] = [];
  const discovery = {
    candidates: () => found.map((name) => world.addressOf(name)),
    areCandidatesKnown: () => found.length > 0,
  };
  await world.start('e', { peers: [], discovery });
  await world.simulation.advance(2_000);
  expect(world.node('e').raft.leader()).toBeUndefined();
  found = ['b', 'c'];
  await expectOneCluster(world, 'e');
});

test.each(['a', 'e'])(
  'node %s, restored from an old disk image, stops with an error if its log diverged while it was partitioned',
  async (name) => {
    const { world, image } = await growFromSoleVoter();
    await world.leave('a');
    world.restore(name, image);
    const heal = world.network.isolate(name);
    // The image's log grows longer than the cluster's, and is compacted.
    await world.start(name, { peers: peersOf('bcd'), snapshotAfterBytes: 500, keepEntries: 0 });
    for (let n = 0; n < 50; n += 1) await world.propose(name, 'fork');
    await world.stop(name);
    await world.start(name, { peers: peersOf('bcd') });
    const events = world.node(name).raft.events();
    heal();
    await world.until(() => world.node(name).raft.status() === 'stopped', 'the image has stopped');
    const errors = [];
    for await (const event of events) if (event.kind === 'failed') errors.push(event.error);
    expect(errors).toMatchObject([
      { code: 'ACTOR_STORAGE_FOREIGN', message: expect.stringContaining('diverged') },
    ]);
    world.crash(name);
    await expectOneCluster(world, 'b');
  },
);

test('a node whose log diverged after a restore from a disk image refuses to start in the original cluster', async () => {
  const { world, image } = await growFromSoleVoter();
  await world.leave('a');
  world.restore('e', image);
  const heal = world.network.isolate('e');
  await world.start('e', { peers: [] });
  // The original has written other entries under the same indexes and the same term.
  await world.propose('e', 'fork');
  await world.stop('e');
  heal();
  const { host, raft } = world.make('e', { peers: peersOf('bcd') });
  await world.settle(host.start());
  expect(await world.failure(raft.start())).toBe('ACTOR_STORAGE_FOREIGN none');
  world.crash('e');
  world.wipe('e');
  await world.start('e', { peers: peersOf('bcd') });
  await expectOneCluster(world, 'e');
});

test('a sole voter and a copy of its disk that are both leaders report the conflict until one is stopped', async () => {
  const world = await World.running('a');
  await world.start('b', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'b');
  await world.propose('a', 'one');
  world.restore('e', world.image('a'));
  const heal = world.network.isolate('e');
  await world.start('e', { peers: peersOf('ab') });
  for (let n = 0; n < 5; n += 1) await world.propose('e', 'fork');
  await world.simulation.advance(61_000);
  heal();
  await world.until(
    () => [...'abe'].every((name) => world.node(name).raft.trouble !== undefined),
    'all nodes report the conflict',
  );
  expect(world.node('b').raft.trouble?.message).toContain('this node follows "a", and node "e" follows "e"');
  await world.stop('e');
  await world.until(
    () => [...'ab'].every((name) => world.node(name).raft.trouble === undefined),
    'the conflict is cleared',
  );
  await restart(world, 'a');
  expect(await world.propose('b', 'two')).toBe('2');
  expect(await world.read('b')).toBe('one two');
});

test('ordinary elections are not reported as a leader conflict', async () => {
  const world = await World.running('abcde');
  for (let n = 0; n < 3; n += 1) {
    const { runtime } = await world.leader();
    runtime.pause(4_000);
    for (let ms = 0; ms < 8_000; ms += 100) {
      await world.simulation.advance(100);
      for (const { raft } of world.nodes.values()) expect(raft.trouble).toBeUndefined();
    }
  }
});

test('if two copies of a disk start together without the original node, one becomes leader and the other joins it', async () => {
  const world = await World.running('a');
  await world.propose('a', 'one');
  await world.stop('a');
  for (const name of 'de') world.restore(name, world.image('a'));
  await world.start('de', { peers: peersOf('de') });
  await waitUntilSettled(world, 'de');
  expect(world.members('e')).toBe('d (e)');
  expect(await world.read('e')).toBe('one');
});

test('the last node of a shrunken cluster becomes leader whether or not former members respond', async () => {
  const world = await World.running('abc');
  await world.propose('a', 'one');
  await world.leave('b');
  await world.leave('c');
  await restart(world, 'a');
  await world.stop('a');
  await world.start('bc');
  await world.start('a');
  expect(await world.propose('a', 'two')).toBe('2');
  expect(world.node('a').warnings).toEqual([]);
});

test('a sole voter starts without delay if it has no peers, and can be stopped while it waits for peers', async () => {
  const world = await World.running('a');
  await world.stop('a');
  const startMs = world.simulation.nowMs;
  await world.start('a');
  await world.leader();
  await world.stop('a');
  const { host, raft } = world.make('a', { peers: peersOf('bc') });
  await world.settle(host.start());
  const started = raft.start();
  await world.simulation.advance(200);
  expect(raft.status()).toBe('follower');
  await world.settle(Promise.all([raft.stop(), started]));
  expect(world.simulation.nowMs - startMs).toBeLessThan(1_000);
});

test("a group's only voter that is restored from an old disk image does not overwrite the newer entries on its non-voting member", async () => {
  const world = await World.running('a');
  await world.start('b', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'b');
  const image = world.image('a');
  await world.propose('b', 'one');
  expect(await world.read('b')).toBe('one');
  world.crash('a');
  world.restore('a', image);
  await world.start('a');
  expect(await world.settle(failureOf(world.node('a').raft.propose(bytes('lost'))))).toBe(
    'ACTOR_NO_QUORUM none',
  );
  expect(world.node('a').warnings.join()).toContain('call recover()');
  for (const name of 'ab') world.crash(name);
  const runtime = world.simulation.runtime('tool');
  const storage = fileStorage({ dir: 'data', segmentBytes: 262_144 });
  const files = world.disk('b').of(runtime);
  await world.settle(recover({ storage, runtime, files, clusterName: 'test', acceptLoss: true }));
  await world.start('b');
  expect(await world.read('b')).toBe('one');
});

test('a non-voting member stops if its log conflicts with the log of the only voter, which was restored from a disk image', async () => {
  const world = await World.running('a');
  await world.start('b', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'b');
  const image = world.image('a');
  await world.propose('b', 'one');
  expect(await world.read('b')).toBe('one');
  await world.propose('b', 'two');
  await world.simulation.advance(100);
  for (const name of 'ab') world.crash(name);
  world.restore('a', image);
  await world.start('a');
  for (let n = 0; n < 5; n += 1) await world.propose('a', 'fork');
  await world.start('b');
  await world.until(() => world.node('b').raft.status() === 'stopped', 'the observer has stopped');
  expect(world.node('b').warnings.join()).toContain('Raft stopped on this node');
});

test("a node started under a new name from an outdated image of a voter's disk joins the cluster under a new member id", async () => {
  const world = await World.running('ab');
  await world.propose('a', 'one');
  const image = world.image('a');
  await world.start('c');
  await waitUntilSettled(world, 'c');
  await world.propose('a', 'two');
  world.crash('a');
  await world.leader();
  world.restore('e', image);
  await world.start('e');
  expect(world.node('e').warnings.join()).toContain('the disk belonged to another node');
  await expectOneCluster(world, 'e');
});

test.each(['a', 'ab'])(
  'a node that started from a copied disk and elected itself does not disrupt the real cluster, whose voters are %s',
  async (voters) => {
    const world = await World.running('a');
    world.restore('e', world.image('a'));
    if (voters === 'ab') {
      await world.start('bc', { bootstrapExpect: 9 });
      await waitUntilSettled(world, 'abc');
      await world.leave('c');
    }
    await world.propose('a', 'one');
    const heal = world.network.isolate('e');
    await world.start('e', { peers: [] });
    for (let n = 0; n < 20; n += 1) await world.propose('e', 'fork');
    // A graceful stop stores the copy's watermark under the original's member id.
    await world.stop('e');
    heal();
    const { host, raft } = world.make('e', { peers: peersOf(voters) });
    await world.settle(host.start());
    expect(await world.failure(raft.start())).toBe('ACTOR_STORAGE_FOREIGN none');
    expect(await world.propose('a', 'two')).toBe('2');
    expect(world.node('a').warnings).toEqual([]);
  },
);

test("a node that elects itself from an old disk image does not change the term or the log of the real cluster's members", async () => {
  const world = await World.running('a');
  await world.propose('a', 'one');
  await world.start('b', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'b');
  const image = world.image('a');
  await world.start('cd', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'bcd');
  await world.leave('a');
  await world.propose('b', 'two');
  world.restore('e', image);
  const heal = world.network.isolate('e');
  await world.start('e', { peers: [] });
  // Each restart raises the image's term.
  for (let n = 0; n < 2; n += 1) {
    await world.stop('e');
    await world.start('e', { peers: [] });
    await world.propose('e', 'fork');
  }
  const terms = (): unknown[] => [...'bcd'].map((name) => world.node(name).raft.inspect()[0]?.term);
  const before = terms();
  heal();
  await world.until(() => world.node('e').raft.status() === 'stopped', 'the image has stopped');
  expect(terms()).toEqual(before);
  world.crash('e');
  await expectOneCluster(world, 'b');
});

test('a node with a copied disk joins the original node even if that node has many groups and was restarted often', async () => {
  const world = new World('a');
  const names = Array.from({ length: 20 }, (_, n) => `group-${n}`);
  for (let restarts = 0; restarts < 10; restarts += 1) {
    await world.start('a');
    await world.settle(
      Promise.all(names.map((name) => world.node('a').raft.replicate(name, new Chronicle()))),
    );
    await world.simulation.advance(100);
    await world.stop('a');
    if (restarts === 1) world.restore('e', world.image('a'));
  }
  await world.start('a');
  await world.start('e');
  await world.until(() => world.members('a') === 'a (e)', 'the copy has joined');
});

test('a node that left can rejoin even if an older release left outdated membership data on the remaining node', async () => {
  const world = await World.running('a');
  const rewrite = (change: (record: IdentityRecord) => IdentityRecord): Promise<void> => {
    const runtime = world.simulation.runtime(`tool ${world.simulation.nowMs}`);
    const context = {
      runtime,
      files: world.disk('a').of(runtime),
      logger: silentLogger,
      clusterName: 'test',
    };
    const log = fileStorage({ dir: 'data', segmentBytes: 262_144 })(context);
    const write = async (): Promise<void> => {
      await log.start();
      const record = readIdentity(log) as IdentityRecord;
      await log.append([writeIdentity({ ...change(record), version: record.version + 1 })]);
      await log.stop();
    };
    return world.settle(write());
  };
  await world.stop('a');
  let sole: IdentityRecord['sole'];
  await rewrite((record) => (({ sole } = record), record));
  expect(sole).toBeDefined();
  await world.start('a');
  await world.start('bc', { bootstrapExpect: 9 });
  await waitUntilSettled(world, 'abc');
  for (const name of 'bc') await world.leave(name);
  await world.stop('a');
  // An earlier release leaves unknown fields unchanged.
  await rewrite((record) => ({ ...record, sole }));
  await world.start('b');
  await world.start('a', { peers: peersOf('b') });
  await world.until(() => world.members('a') === 'a (b)', 'b has rejoined');
});
