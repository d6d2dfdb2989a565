import { Chronicle } from '@actor/core/testkit';
import { describe, expect, test, vi } from 'vitest';
import { bytes, World } from './world.ts';

/** Options that take snapshots often and retain no older entries. */
const options = { snapshotAfterBytes: 2_000, keepEntries: 0 };

/** Proposes `lines` values of `bytes` bytes each, concurrently. */
async function write(world: World, name: string, lines: number, bytes = 100): Promise<void> {
  const { raft } = world.node(name);
  const all = Array.from({ length: lines }, (_, at) => raft.propose(Buffer.from(`${at}`.padEnd(bytes, '.'))));
  await world.settle(Promise.all(all));
}

/**
 * Starts three nodes and crashes one follower, then writes enough that this follower needs a snapshot of
 * about `bytes` bytes.
 */
async function withSnapshot(bytes: number) {
  const world = await World.running('abc', { snapshotAfterBytes: 1_000_000, keepEntries: 0 });
  const { nodeId: leader } = await world.leader();
  const [away = '', next = ''] = [...'abc'].filter((name) => name !== leader);
  world.crash(away);
  for (let sent = 0; sent < bytes; sent += 500_000) await write(world, leader, 10, 50_000);
  return { world, leader, away, next };
}

describe("a follower that is behind the leader's compacted log", () => {
  test('the follower receives a snapshot and then the later entries', async () => {
    const world = await World.running('abc', options);
    const { nodeId } = await world.leader();
    const away = world.follower().nodeId;
    world.crash(away);
    await write(world, nodeId, 200);
    await world.start(away);
    await world.propose(nodeId, 'last');
    expect(await world.read(away)).toBe(await world.read(nodeId));
    expect(world.node(away).warnings).toEqual([]);
  });

  test('the follower installs a snapshot despite continued writes and repeated crashes', async () => {
    for (const losesPower of [false, true]) {
      const world = await World.running('abc', { ...options, seed: losesPower ? 2 : 1 });
      const { nodeId } = await world.leader();
      const away = world.follower().nodeId;
      world.crash(away);
      await write(world, nodeId, 100);
      for (let ms = 1; ms < 60; ms += 12) {
        await world.start(away);
        await write(world, nodeId, 10);
        await world.simulation.advance(ms);
        world.crash(away, { losesPower });
      }
      await world.start(away);
      await world.leader();
      expect(await world.read(away)).toBe(await world.read(nodeId));
    }
  });

  test('the follower catches up when the leader takes a newer snapshot during the transfer', async () => {
    const world = await World.running('abc', options);
    const { nodeId } = await world.leader();
    const away = world.follower().nodeId;
    world.crash(away);
    await write(world, nodeId, 100, 1_500);
    world.network.set({ bandwidthBytesPerMs: 100 });
    await world.start(away);
    await world.simulation.advance(500);
    expect(world.node(away).machine.lines).toEqual([]);
    await write(world, nodeId, 100);
    world.network.set({ bandwidthBytesPerMs: Infinity });
    await world.leader();
    await world.propose(nodeId, 'last');
    expect(await world.read(away)).toBe(await world.read(nodeId));
  });
});

test.each([400, 100])(
  'a snapshot transfer completes over a link of %i bytes per ms',
  async (bandwidthBytesPerMs) => {
    const { world, leader, away } = await withSnapshot(3_000_000);
    world.network.set({ bandwidthBytesPerMs });
    await world.start(away);
    const { machine, warnings } = world.node(away);
    // Allow twice the raw transmission time.
    await world.until(
      () => machine.lines.length > 0,
      'the snapshot is installed',
      6_000_000 / bandwidthBytesPerMs,
    );
    expect(warnings).toEqual([]);
    expect((await world.leader()).nodeId).toBe(leader);
  },
);

test('when the leader crashes during a snapshot transfer, the next leader sends its own snapshot', async () => {
  const { world, leader, away, next } = await withSnapshot(2_000_000);
  world.network.set({ bandwidthBytesPerMs: 1_000 });
  await world.start(away);
  await world.simulation.advance(1_000);
  expect(world.node(away).machine.lines).toEqual([]);
  world.crash(leader);
  const startMs = world.simulation.nowMs;
  await world.leader();
  await world.propose(next, 'last');
  expect(world.simulation.nowMs - startMs).toBeLessThan(10_000);
  expect(await world.read(away)).toBe(await world.read(next));
});

test.each(['damaged', 'gone'])(
  'a leader whose snapshot is %s logs a warning and sends a new one',
  async (how) => {
    const { world, leader, away } = await withSnapshot(1_500_000);
    world.wipe(away);
    const disk = world.disk(leader);
    const path = disk.faults.files().find((file) => file.path.endsWith('.snapshot'))?.path ?? '';
    if (how === 'damaged') disk.faults.rot(path, 5_000);
    else await world.settle(disk.of(world.simulation.runtime('tool')).unlink(path));
    await world.start(away);
    await world.until(() => world.node(away).raft.isSettled, 'the node is settled');
    expect(await world.read(away)).toBe(await world.read(leader));
    const warning =
      'the Raft snapshot on this disk is missing or damaged and will be rewritten; check the disk';
    expect(world.node(leader).warnings).toEqual([warning]);
  },
);

test("a follower can install the leader's snapshot while it writes its own and another is due", async () => {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  class Slow extends Chronicle {
    override snapshot(): AsyncIterable<Uint8Array> {
      const state = super.snapshot();
      return (async function* () {
        await released;
        yield* state;
      })();
    }
  }
  const world = new World('abc', { snapshotAfterBytes: 50_000, keepEntries: 0 });
  await world.start('ab');
  await world.start('c', { machine: new Slow() });
  const { nodeId } = await world.leader();
  // Node c starts its own snapshot, and then applies enough entries for another.
  for (let round = 0; round < 2; round += 1) await write(world, nodeId, 60, 1_000);
  await world.simulation.advance(100);
  world.network.isolate('c');
  const { raft, warnings } = world.node('c');
  const committed = (): number => raft.inspect()[0]?.committed ?? 0;
  const before = committed();
  await write(world, nodeId, 120, 1_000);
  world.network.heal();
  await world.until(() => committed() >= before + 60, "the leader's snapshot has arrived");
  world.disk('c').faults.stall(500);
  release();
  await world.simulation.advance(5_000);
  expect(warnings).toEqual([]);
  expect(await world.read('c')).toBe(await world.read(nodeId));
});

test('compaction bounds the number of log segments and snapshots under continued writes', async () => {
  const world = await World.running('a', { ...options, snapshotAfterBytes: 50_000 });
  for (let n = 0; n < 30; n += 1) await write(world, 'a', 40, 600);
  await world.stop('a');
  const files = world.disk('a').of(world.simulation.runtime('tool'));
  const segments = (await world.settle(files.list('data'))).filter((file) => file.endsWith('.wal'));
  expect(segments.length).toBeLessThan(4);
  // The node may have stopped just before it deleted the previous snapshot.
  expect((await world.settle(files.list('data/snapshots'))).length).toBeLessThan(3);
  await world.start('a');
  expect((await world.read('a')).split(' ')).toHaveLength(1_200);
});

test("proposals, message batches and snapshot chunks all fit the transport's frame limit", async () => {
  const world = await World.running('abc', { ...options, frameMaxBytes: 4_096 });
  const { nodeId, raft } = await world.leader();
  const away = world.follower().nodeId;
  world.crash(away);
  await write(world, nodeId, 40, 500);
  const refused = raft.propose(new Uint8Array(4_096)).catch((error: unknown) => error);
  const { details } = (await world.settle(refused)) as { readonly details: { readonly limitBytes: number } };
  expect(details.limitBytes).toBeGreaterThan(3_800);
  await world.start(away);
  await world.settle(world.node(away).raft.propose(new Uint8Array(details.limitBytes)));
  expect(await world.read(away)).toBe(await world.read(nodeId));
});

test('a snapshot that failed on a full disk is retried soon after there is space', async () => {
  const world = await World.running('a', { snapshotAfterBytes: 100_000, keepEntries: 0 });
  const { warnings } = world.node('a');
  const disk = world.disk('a');
  disk.faults.setFull(true);
  while (!warnings.includes('failed to write a Raft snapshot; will retry')) await write(world, 'a', 1, 1_000);
  disk.faults.setFull(false);
  const files = disk.of(world.simulation.runtime('tool'));
  expect(await world.settle(files.list('data/snapshots'))).toEqual([]);
  await write(world, 'a', 40, 1_000);
  await world.simulation.advance(100);
  expect(await world.settle(files.list('data/snapshots'))).toHaveLength(1);
});

test.each([1, 10, 80])(
  'a rarely written group with %i entries does not prevent old log segments from being deleted',
  async (entries) => {
    const world = await World.running('a', { snapshotAfterBytes: 100_000, keepEntries: 0 });
    const quiet = await world.settle(world.node('a').raft.replicate('quiet', new Chronicle()));
    for (let n = 0; n < entries; n += 1) await world.settle(quiet.propose(Buffer.alloc(1_000, 'q')));
    for (let round = 0; round < 10; round += 1) await write(world, 'a', 300, 1_000);
    const names = await world.settle(world.disk('a').of(world.simulation.runtime('tool')).list('data'));
    expect(names.filter((name) => name.endsWith('.wal')).length).toBeLessThanOrEqual(4);
    const { length } = await world.settle(quiet.read());
    expect(length).toBe(entries * 1_001 - 1);
  },
);

test('groups that remove their old snapshots at the same time log no warning', async () => {
  const world = await World.running('a', { snapshotAfterBytes: 5_000, keepEntries: 0 });
  const { raft, warnings } = world.node('a');
  const named = await world.settle(
    Promise.all([...'xyz'].map((name) => raft.replicate(name, new Chronicle()))),
  );
  for (let round = 0; round < 20; round += 1)
    await world.settle(Promise.all([raft, ...named].map((group) => group.propose(bytes('A'.repeat(3_000))))));
  expect(warnings).toEqual([]);
});

test('a large state is not rewritten until the log has grown as large, even after a restart', async () => {
  const world = await World.running('a', options);
  await write(world, 'a', 1, 50_000);
  await world.simulation.advance(1_000);
  for (const _ of ['before the restart', 'after it']) {
    const snapshot = vi.spyOn(world.node('a').machine, 'snapshot');
    await write(world, 'a', 20, 800);
    await world.simulation.advance(1_000);
    expect(snapshot).not.toHaveBeenCalled();
    await world.stop('a');
    await world.start('a');
  }
  const snapshot = vi.spyOn(world.node('a').machine, 'snapshot');
  await write(world, 'a', 20, 800);
  expect(snapshot).toHaveBeenCalledOnce();
});
