import { describe, expect, test } from 'vitest';
import { memoryStorage } from '../../src/index.ts';
import { bytes, failureOf, type SimulatedNode, World } from './world.ts';

/** Waits for the node's `failed` event and returns the code and outcome of its error. */
async function waitForFailure(world: World, { raft }: SimulatedNode): Promise<string> {
  const failed = (async () => {
    for await (const event of raft.events())
      if (event.kind === 'failed') return failureOf(Promise.reject(event.error));
    return 'the node stopped without a failed event';
  })();
  return world.settle(failed);
}

test('a proposal waits for the disks of a majority, but not for the remaining disk', async () => {
  for (const late of [1, 2]) {
    const world = await World.running('abc');
    const { nodeId } = await world.leader();
    for (const follower of world.followers().slice(0, late)) world.disk(follower.nodeId).faults.stall(300);
    const beforeMs = world.simulation.nowMs;
    await world.propose(nodeId, 'one');
    expect(world.simulation.nowMs - beforeMs >= 300).toBe(late === 2);
  }
});

test('a leader stays in office while all disks are slow but make progress', async () => {
  const world = await World.running('abc');
  const { nodeId } = await world.leader();
  for (const name of 'abc') world.disk(name).faults.slow(600);
  let isOver = false;
  const propose = async (name: string): Promise<void> => {
    while (!isOver) await world.node(name).raft.propose(bytes(name));
  };
  const proposing = Promise.all([...'aabbcc'].map(propose));
  await world.simulation.advance(30_000);
  isOver = true;
  await world.settle(proposing);
  expect((await world.leader()).nodeId).toBe(nodeId);
});

describe('a full disk', () => {
  test('proposals are rejected without effect while the disk is full, and succeed once there is space', async () => {
    const world = await World.running('a');
    const { raft } = world.node('a');
    const { faults } = world.disk('a');
    faults.setFull(true);
    const filling: Promise<string>[] = [];
    for (let n = 0; n < 100; n += 1) {
      filling.push(
        raft.propose(new Uint8Array(20_000), { timeoutMs: 60_000 }).then(
          () => 'done',
          () => 'refused',
        ),
      );
      await world.simulation.advance(1);
    }
    expect(await world.failure(raft.propose(bytes('one')))).toBe('ACTOR_STORAGE_FULL none');
    faults.setFull(false);
    expect(new Set(await world.settle(Promise.all(filling)))).toEqual(new Set(['done', 'refused']));
    await world.propose('a', 'one');
  });

  test('a single node with a full disk fails pending proposals and reads with ACTOR_STORAGE_FULL until there is space', async () => {
    const world = await World.running('a');
    const { raft } = world.node('a');
    world.disk('a').faults.setFull(true);
    const filling = Array.from({ length: 40 }, () => failureOf(raft.propose(new Uint8Array(20_000))));
    const failures = new Set(await world.settle(Promise.all(filling)));
    expect(raft.trouble?.code).toBe('ACTOR_STORAGE_FULL');
    expect([...failures]).toEqual(['ACTOR_STORAGE_FULL unknown']);
    expect(await world.failure(raft.propose(bytes('one')))).toBe('ACTOR_STORAGE_FULL none');
    expect(await world.failure(raft.read())).toBe('ACTOR_STORAGE_FULL none');
    world.disk('a').faults.setFull(false);
    await world.until(() => raft.trouble === undefined, 'the node can write again');
    await world.leader();
    await world.propose('a', 'one');
  });

  test('a leader with a full disk hands over leadership without failing any session proposal', async () => {
    const world = await World.running('abc');
    const leader = await world.leader();
    const { faults } = world.disk(leader.nodeId);
    faults.setFull(true);
    const follower = world.follower();
    const session = await world.settle(follower.raft.openSession());
    for (let serial = 1; serial <= 40; serial += 1) {
      const receipt = follower.raft.propose(new Uint8Array(20_000), { session: { id: session, serial } });
      await world.settle(receipt);
    }
    await world.until(() => leader.raft.trouble?.code === 'ACTOR_STORAGE_FULL', 'the disk is full');
    await world.until(() => ![undefined, leader.nodeId].includes(follower.raft.leader()), 'another leader');
    await world.propose(follower.nodeId, 'one');
    faults.setFull(false);
    await world.until(() => leader.raft.trouble === undefined, 'the node can write again');
    expect(await world.read(leader.nodeId)).toMatch(/ one$/);
  });
});

test('a node without space for a snapshot reports ACTOR_STORAGE_FULL, and installs it once there is space', async () => {
  const world = await World.running('abc', { snapshotAfterBytes: 20_000, keepEntries: 0 });
  const { nodeId } = await world.leader();
  const away = world.follower().nodeId;
  await world.stop(away);
  for (let n = 0; n < 20; n += 1) await world.propose(nodeId, 'x'.repeat(5_000));
  world.disk(away).faults.setFull(true);
  await world.start(away);
  const { raft } = world.node(away);
  await world.until(() => raft.trouble?.code === 'ACTOR_STORAGE_FULL', 'the node reports a full disk');
  world.disk(away).faults.setFull(false);
  await world.until(() => raft.trouble === undefined, 'the node has space again');
  expect(await world.read(away)).toBe(await world.read(nodeId));
});

describe('a failed fsync', () => {
  test('a failed fsync stops the node with an error, the others continue, and the node can restart', async () => {
    const world = await World.running('abc');
    await world.propose('a', 'one');
    const broken = await world.leader();
    world.disk(broken.nodeId).faults.failSyncs();
    const ended = waitForFailure(world, broken);
    const other = world.follower().nodeId;
    const proposal = failureOf(broken.raft.propose(bytes('two')));
    expect(await ended).toBe('ACTOR_STORAGE_IO unknown');
    expect(await world.settle(proposal)).toBe('ACTOR_NODE_STOPPED unknown');
    expect(broken.raft.status()).toBe('stopped');
    await world.settle(broken.raft.stop());
    world.crash(broken.nodeId, { losesPower: true });
    await world.leader();
    await world.propose(other, 'three');
    await world.start(broken.nodeId);
    expect((await world.read(broken.nodeId)).replace('two ', '')).toBe('one three');
  });
});

describe('a damaged log', () => {
  test('a node with a damaged log refuses to start, and joins as a new member once its disk is wiped', async () => {
    const world = await World.running('abc');
    const follower = world.follower();
    const name = follower.nodeId;
    await world.propose('a', 'one');
    await world.propose('a', 'two');
    await world.stop(name);
    const disk = world.disk(name);
    const files = disk.of(world.simulation.runtime('tool'));
    const [segment] = (await world.settle(files.list('data'))).filter((file) => file.endsWith('.wal'));
    disk.faults.rot(`data/${segment}`, 700);
    const { host, raft } = world.make(name);
    await world.settle(host.start());
    const start = raft.start();
    await expect(world.settle(start)).rejects.toThrow('Move its directory away and restart');
    expect(await world.failure(start)).toBe('ACTOR_STORAGE_CORRUPT unknown');
    world.crash(name);
    world.wipe(name);
    await world.start(name);
    await world.leader();
    expect(await world.read(name)).toBe('one two');
  });

  test('a damaged snapshot is detected at startup', async () => {
    const world = await World.running('a', { snapshotAfterBytes: 1_000, keepEntries: 0 });
    for (let n = 0; n < 20; n += 1) await world.propose('a', 'x'.repeat(100));
    await world.stop('a');
    const disk = world.disk('a');
    const files = disk.of(world.simulation.runtime('tool'));
    const names = await world.settle(files.list('data/snapshots'));
    for (const file of names) disk.faults.rot(`data/snapshots/${file}`, 600);
    const { host, raft } = world.make('a');
    await world.settle(host.start());
    expect(await world.failure(raft.start())).toBe('ACTOR_STORAGE_CORRUPT unknown');
  });
});

test('a node refuses to start with the log of another cluster', async () => {
  const world = await World.running('a');
  await world.stop('a');
  const { host, raft } = world.make('a', { clusterName: 'other' });
  await world.settle(host.start());
  expect(await world.failure(raft.start())).toBe('ACTOR_STORAGE_FOREIGN none');
});

test('a node with an in-memory log rejoins as a new member after a crash', async () => {
  const world = await World.running('abc', { storage: memoryStorage() });
  const follower = world.follower();
  const name = follower.nodeId;
  await world.propose('a', 'one');
  world.crash(name);
  await world.start(name);
  expect(await world.read(name)).toBe('one');
  const { nodeId } = await world.leader();
  await world.until(() => world.members(nodeId) === 'a b c', 'three voters');
});

test('an error thrown by the state machine stops the node', async () => {
  const world = await World.running('a');
  const node = world.node('a');
  const applied: string[] = [];
  node.machine.apply = (entry: Uint8Array) => {
    applied.push(String(Buffer.from(entry)));
    throw new Error('no such command');
  };
  const ended = waitForFailure(world, node);
  const proposals = ['one', 'two'].map((line) => failureOf(node.raft.propose(bytes(line))));
  expect(await ended).toBe('Error: no such command');
  expect(await world.settle(Promise.all(proposals))).toEqual([
    'ACTOR_NODE_STOPPED unknown',
    'ACTOR_NODE_STOPPED unknown',
  ]);
  expect(applied).toEqual(['one']);
});
