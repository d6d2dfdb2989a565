// Tests the failures of a backup and of its restore. `backup-restore.nightly.int.test.ts` in @actor/workflow tests
// that a restored cluster is complete.
import type { StateMachine } from '@actor/core';
import { fileStorage, memoryStorage, RaftConsensus, restoreBackup, type RestoreOptions } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const failureOf = (promise: Promise<unknown>): Promise<string> =>
  settle(promise.then(String, ({ code, message }) => `${code} ${message}`));
const startCluster = (names: string) =>
  world.of(names, {}, Object.fromEntries([...names].map((name) => [name, world.withRaft(name)])));
const nothing = new Uint8Array();
const machine: StateMachine = {
  apply: () => nothing,
  query: () => nothing,
  async *snapshot() {},
  async restore() {},
};

function diskOf(name: string) {
  const runtime = world.runtime('operator');
  const files = world.disks.get(name)!.of(runtime);
  const restore = (options: Partial<RestoreOptions> = {}) =>
    restoreBackup({ file: 'backup', runtime, files, ...options });
  return { files, restore };
}

test('a node without Raft explains how to back up its store', async () => {
  const node = await world.start('a');
  const first = node.streamBackup()[Symbol.asyncIterator]().next();
  expect(await failureOf(first)).toMatch(/^ACTOR_CONFIG_INVALID Only a node that uses raft\(\)/);
});

test('a node without a quorum makes no backup, because it may lack acknowledged writes', async () => {
  await startCluster('abc');
  await settle(world.node('a').plugin(RaftConsensus).read({ timeoutMs: 20_000 }));
  world.network.isolate('a');
  expect(await failureOf(world.node('a').backup('backup', { timeoutMs: 2_000 }))).toMatch(/^ACTOR_NO_QUORUM/);
  expect(await settle(diskOf('a').files.list('.'))).toEqual(['data']);
});

test('a node that lacks a group makes no backup, and names the group', async () => {
  await startCluster('abc');
  await settle(world.node('a').plugin(RaftConsensus).read({ timeoutMs: 20_000 }));
  await settle(Promise.all([...'ab'].map((name) => world.node(name).replicate('prices', machine))));
  expect(await failureOf(world.node('c').backup('backup', { timeoutMs: 2_000 }))).toMatch(/group "prices"/);
  await settle(world.node('b').backup('backup'));
  expect(await settle(diskOf('b').restore())).toMatchObject({
    clusterName: 'test',
    nodeId: 'b',
    groups: [{ name: 'cluster' }, { name: 'prices' }],
  });
});

test('writes continue if the node that makes a backup fails while the leader holds them back', async () => {
  await startCluster('abc');
  await settle(world.node('a').plugin(RaftConsensus).read({ timeoutMs: 20_000 }));
  const open = async (name: string) => ({ name, group: await world.node(name).replicate('g', machine) });
  const replicas = await settle(Promise.all([...'abc'].map(open)));
  await settle(Promise.all(replicas.map(({ group }) => group.propose(nothing))));
  const leader = replicas.find(({ group }) => group.status() === 'leader')!;
  const follower = leader.name === 'a' ? 'b' : 'a';
  const { simulation } = world;
  world.network.set({ delayMinMs: 30, delayMeanMs: 0 });
  const timeWrite = async (): Promise<number> => {
    const startMs = simulation.nowMs;
    const crash = simulation.after(100, () => world.crash(follower));
    await settle(leader.group.propose(nothing));
    crash.cancel();
    return simulation.nowMs - startMs;
  };
  void world.node(follower).backup('backup');
  const durations = [];
  for (let write = 0; write < 10; write += 1) durations.push(await timeWrite());
  expect(durations.filter((ms) => ms > 500)).toEqual([expect.closeTo(1_000, -2.7)]);
});

test('a restore rejects a damaged backup, another kind of file, and a storage that is used or volatile', async () => {
  const node = await world.start('a', { ...world.withRaft('a'), joinAddresses: [] });
  const { sizeBytes } = await settle(node.backup('backup'));
  const { files, restore } = diskOf('a');
  const used = { storage: fileStorage({ dir: 'data' }) };
  expect(await failureOf(restore(used))).toMatch(/^ACTOR_STORAGE_LOCKED/);
  await settle(node.stop());
  expect(await failureOf(restore(used))).toMatch(/^ACTOR_CONFIG_INVALID .*already holds a Raft log/);
  expect(await failureOf(restore({ storage: memoryStorage() }))).toMatch(/is in memory/);
  expect(await failureOf(restore({ file: 'data/identity' }))).toMatch(/is not a Raft backup/);
  expect(await failureOf(restore({ file: 'missing' }))).toMatch(/reading the backup missing.*ENOENT/);

  const empty = { storage: fileStorage({ dir: 'new' }) };
  const file = await settle(files.open('backup', 'write'));
  await settle(file.write(Uint8Array.of(0xff), sizeBytes - 50));
  expect(await failureOf(restore(empty))).toMatch(/^ACTOR_STORAGE_CORRUPT .*does not match its checksum/);
  await settle(file.truncate(10));
  expect(await failureOf(restore(empty))).toMatch(/^ACTOR_STORAGE_CORRUPT/);
  expect(await settle(files.list('.'))).toEqual(['backup', 'data']);
});

/** Backs up a sole node, and returns a disk for node x that holds only the backup. */
async function diskWithBackup() {
  const node = await world.start('a', { ...world.withRaft('a'), joinAddresses: [] });
  await settle(node.backup('backup'));
  world.disks.set('x', world.disks.get('a')!.image('x'));
  const { files, restore } = diskOf('x');
  await settle(files.rename('data', 'old'));
  const storage = fileStorage({ dir: 'data', segmentBytes: 65_536 });
  const start = () => world.start('x', { ...world.withRaft('x'), joinAddresses: [] });
  return { files, start, restore: (through = files) => restore({ storage, files: through }) };
}

test('a node does not start on an interrupted restore until the restore is repeated', async () => {
  const { files, start, restore } = await diskWithBackup();
  const rename: typeof files.rename = async (from, to) => {
    if (to.includes('snapshots/')) throw Object.assign(new Error('EIO'), { code: 'EIO' });
    await files.rename(from, to);
  };
  const failing = new Proxy(files, {
    get: (_, name: 'open') => (String(name) === 'rename' ? rename : files[name]?.bind(files)),
  });
  expect(await failureOf(restore(failing))).toMatch(/^ACTOR_STORAGE_IO/);
  await expect(start()).rejects.toThrow(/Run restoreBackup\(\) again/);
  await settle(restore());
  expect((await start()).isPaused()).toBe(true);
});

test.each([0, 100])('a node does not start on a copy whose snapshot has only %i bytes', async (bytes) => {
  const { files, start, restore } = await diskWithBackup();
  await settle(restore());
  const [name] = await settle(files.list('data/snapshots'));
  world.disks.get('x')!.faults.cut(`data/snapshots/${name}`, bytes);
  await expect(start()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_CORRUPT' });
});

test('a node of the original cluster that still runs does not mix with the restored cluster', async () => {
  const read = async (name: string) =>
    Buffer.from(await settle(world.node(name).plugin(RaftConsensus).read({ timeoutMs: 20_000 }))).toString();
  const write = (text: string) =>
    settle(world.node('a').plugin(RaftConsensus).propose(Buffer.from(text), { timeoutMs: 20_000 }));
  await startCluster('abc');
  await write('in the backup');
  await settle(world.node('a').backup('backup'));
  await write('after the backup');
  world.disks.set('x', world.disks.get('a')!.image('x'));
  const { files, restore } = diskOf('x');
  await settle(files.rename('data', 'old'));
  await settle(restore({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) }));
  await world.start('x', { ...world.withRaft('x'), joinAddresses: [] });
  await world.simulation.advance(10_000);
  expect([await read('x'), await read('a')]).toEqual(['in the backup', 'after the backup']);
  expect([...'abcx'].filter((name) => world.node(name).isPaused())).toEqual(['x']);
});

test('nodes join a restored cluster although the node that made the backup has joined under its old name', async () => {
  const { start, restore } = await diskWithBackup();
  await settle(restore());
  await start();
  world.crash('a');
  world.disks.delete('a');
  for (const name of 'ab') {
    const node = await world.start(name, {
      ...world.withRaft(name),
      joinAddresses: ['x.test:1', 'a.test:1'],
    });
    await world.simulation.runUntil(() => node.health().ready, {
      what: `${name} is ready`,
      withinMs: 30_000,
    });
  }
});
