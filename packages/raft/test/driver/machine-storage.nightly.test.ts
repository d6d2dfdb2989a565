// Tests groups whose state machine has its own storage.
import type { ConsensusGroup } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { Chronicle, rejection, SelfStoringMachine } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { fileStorage, recover, restoreBackup } from '../../src/index.ts';
import { bytes, text, World, type WorldOptions } from './world.ts';

const storage = fileStorage({ dir: 'data', segmentBytes: 262_144 });

interface Replica {
  readonly group: ConsensusGroup;
  readonly machine: SelfStoringMachine;
  readonly chronicle: Chronicle;
}

/** A cluster with one group, whose machines keep their last commit in `stored`. */
class Shop {
  readonly world: World;
  readonly stored = new Map<string, Uint8Array | undefined>();
  readonly writeMs = new Map<string, number>();
  readonly fullDisks = new Set<string>();
  readonly #replicas = new Map<string, Replica>();

  constructor(names: string, options: WorldOptions = {}) {
    this.world = new World(names, { snapshotAfterBytes: 2_000, keepEntries: 0, ...options });
  }

  static async running(names: string, options?: WorldOptions): Promise<Shop> {
    const shop = new Shop(names, options);
    await shop.start(names);
    return shop;
  }

  async start(names: string): Promise<void> {
    await this.world.start(names);
    await this.world.leader();
    await this.world.settle(Promise.all([...names].map((name) => this.open(name))));
  }

  async open(name: string, groupName = 'orders'): Promise<void> {
    const { raft, runtime } = this.world.node(name);
    const write = async (data: Uint8Array): Promise<void> => {
      await pause(runtime, this.writeMs.get(name) ?? 1);
      if (this.fullDisks.has(name)) throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
      this.stored.set(name, data);
    };
    const chronicle = new Chronicle();
    const machine = new SelfStoringMachine(chronicle, { read: async () => this.stored.get(name), write }, 20);
    this.#replicas.set(name, { group: await raft.replicate(groupName, machine), machine, chronicle });
  }

  of(name: string): Replica {
    return this.#replicas.get(name) as Replica;
  }

  /** Returns the group's leader and then its followers. */
  async roles(): Promise<readonly [string, string, string]> {
    await this.read('a');
    const leader = this.of('a').group.leader() ?? '';
    return [leader, ...[...'abc'].filter((name) => name !== leader)] as never;
  }

  async write(name: string, lines: number, size = 100): Promise<void> {
    for (let at = 0; at < lines; at += 1)
      await this.world.settle(this.of(name).group.propose(bytes(`${at}`.padEnd(size, '.'))));
  }

  async read(name: string): Promise<string> {
    return text(await this.world.settle(this.of(name).group.read({ timeoutMs: 30_000 })));
  }

  /** Returns the group's snapshot files on a node. */
  files(name: string): readonly string[] {
    const paths = this.world.disk(name).faults.files();
    return paths.map(({ path }) => path).filter((path) => path.includes('snapshots/00000002'));
  }

  /** Runs a tool on a stopped node's machine. */
  tool(name: string) {
    const runtime = this.world.simulation.runtime(`tool on ${name}`);
    return { storage, runtime, files: this.world.disk(name).of(runtime) };
  }
}

/** Starts three nodes, and leaves one down until it is behind the log on the leader's disk. */
async function withMemberFarBehind(options?: WorldOptions) {
  const shop = await Shop.running('abc', options);
  const [leader, away, other] = await shop.roles();
  shop.world.crash(away);
  await shop.world.simulation.advance(11_000);
  await shop.write(leader, 10, 10_000);
  await shop.world.simulation.advance(200);
  return { shop, world: shop.world, leader, away, other };
}

test('a restart replays only the entries after the last commit, and keeps the sessions', async () => {
  const shop = await Shop.running('a');
  const client = shop.of('a').group as ConsensusGroup & { openSession(): Promise<number> };
  const session = { id: await shop.world.settle(client.openSession()), serial: 1 };
  await shop.world.settle(client.propose(bytes('once'), { session }));
  await shop.write('a', 50);
  const before = await shop.read('a');
  shop.world.crash('a', { losesPower: true });
  await shop.start('a');
  await shop.world.settle(shop.of('a').group.propose(bytes('once'), { session }));
  expect(await shop.read('a')).toBe(before);
  expect(shop.of('a').chronicle.places.length).toBeLessThan(20);
  expect(shop.files('a')).toEqual([]);
});

test("a member that was briefly away catches up from the log on the leader's disk", async () => {
  const shop = await Shop.running('abc');
  const [leader, away] = await shop.roles();
  shop.world.crash(away);
  await shop.write(leader, 40);
  await shop.start(away);
  expect(await shop.read(away)).toBe(await shop.read(leader));
  expect(shop.of(away).chronicle.places).toHaveLength(40);
});

test('one slow transfer and install are enough, although the leader commits many times meanwhile', async () => {
  const { shop, world, leader, away } = await withMemberFarBehind({
    frameMaxBytes: 16_384,
    pendingMaxBytes: 14_000,
  });
  world.network.set({ bandwidthBytesPerMs: 50 });
  shop.writeMs.set(away, 3_000);
  await shop.start(away);
  await world.until(() => shop.of(leader).machine.openViews === 1, 'the transfer starts');
  let written = 0;
  for (; shop.of(away).chronicle.lines.length === 0; written += 1) {
    await shop.write(leader, 1, 1_000);
    await world.simulation.advance(100);
  }
  shop.writeMs.clear();
  expect(written).toBeGreaterThan(30);
  expect(await shop.read(away)).toBe(await shop.read(leader));
  expect(shop.of(away).chronicle.places).toHaveLength(written);
  expect([shop.files(leader), shop.of(leader).machine.openViews]).toEqual([[], 0]);
  await world.simulation.advance(61_000);
  expect(shop.files(away)).toEqual([]);
});

test.each([
  { source: 'a snapshot', snapshotAfterBytes: 50_000 },
  { source: 'the log on disk', snapshotAfterBytes: 400_000 },
  { source: 'the log in memory', snapshotAfterBytes: 10_000_000 },
])(
  'a copy from $source uses most of a slow link, and leaves room for other traffic',
  async ({ snapshotAfterBytes }) => {
    const shop = await Shop.running('abc', { snapshotAfterBytes });
    const { world } = shop;
    const [leader, away] = await shop.roles();
    world.crash(away);
    await world.simulation.advance(11_000);
    await shop.write(leader, 200, 5_000);
    await world.simulation.advance(200);
    await world.start(away);
    await world.leader();
    world.network.set({ bandwidthBytesPerMs: 100 }, { to: away });
    await world.settle(shop.open(away));
    const { chronicle } = shop.of(away);
    expect(chronicle.lines).toEqual([]);
    const startMs = world.simulation.nowMs;
    while (chronicle.lines.length < 200) {
      const sentMs = world.simulation.nowMs;
      await world.propose(away, 'to the control group');
      expect(world.simulation.nowMs - sentMs).toBeLessThan(500);
      expect(world.simulation.nowMs - startMs).toBeLessThan(13_000);
      await world.simulation.advance(200);
    }
  },
);

test('a transfer goes on after its source has lost the leadership', async () => {
  const { shop, world, leader, away, other } = await withMemberFarBehind({ frameMaxBytes: 16_384 });
  world.network.set({ bandwidthBytesPerMs: 30 }, { to: away });
  await shop.start(away);
  await world.until(() => shop.files(away).length > 0, 'the transfer starts');
  world.node(leader).raft.setImpaired?.(true);
  await world.until(() => shop.of(other).group.leader() === other, 'the leader changes');
  expect(shop.of(away).chronicle.lines).toEqual([]);
  expect(await shop.read(away)).toBe(await shop.read(other));
  expect(world.node(away).warnings).toEqual([]);
});

test('the leader gives up a transfer that holds back too much log, and releases an abandoned one', async () => {
  const { shop, world, leader, away } = await withMemberFarBehind({ frameMaxBytes: 16_384 });
  const { machine } = shop.of(leader);
  const abandonTransfer = async (): Promise<void> => {
    await shop.start(away);
    await world.until(() => machine.openViews === 1, 'the transfer starts');
    world.crash(away);
  };
  await abandonTransfer();
  await shop.write(leader, 15, 10_000);
  await world.simulation.advance(200);
  expect(machine.openViews).toBe(0);
  expect(world.node(leader).warnings).toContainEqual(expect.stringContaining('start again from a snapshot'));
  await abandonTransfer();
  await world.until(() => machine.openViews === 0, 'the view is released', 80_000);
});

test('a kill of the sender during a transfer and of the receiver during the install loses nothing', async () => {
  const { shop, world, leader, away, other } = await withMemberFarBehind();
  const before = await shop.read(leader);
  shop.writeMs.set(away, 10_000);
  await shop.start(away);
  await world.until(() => shop.of(leader).machine.openViews === 1, 'the transfer starts');
  world.crash(leader);
  await world.until(() => shop.files(away).some((path) => path.endsWith('.snapshot')), 'it has arrived');
  await world.simulation.advance(500);
  world.crash(away, { losesPower: true });
  expect(shop.stored.get(away)).toBeUndefined();
  shop.writeMs.clear();
  await world.start(away);
  await world.leader();
  await world.settle(shop.open(away));
  expect([await shop.read(away), await shop.read(other)]).toEqual([before, before]);
});

test.each(['missing', 'old', 'ahead of the Raft log'])(
  "state that is %s is replaced with the leader's",
  async (how) => {
    const shop = await Shop.running('abc');
    const { world } = shop;
    const [leader, name] = await shop.roles();
    await shop.write(leader, 20);
    const old = shop.stored.get(name);
    await shop.write(leader, 60);
    await world.stop(name);
    if (how === 'ahead of the Raft log') world.wipe(name);
    else shop.stored.set(name, how === 'old' ? old : undefined);
    await shop.start(name);
    expect(world.node(name).raft.trouble?.message).toContain(how);
    shop.writeMs.set(name, 2_000);
    await world.simulation.advance(1_500);
    expect(world.node(name).raft.isSettled).toBe(false);
    shop.writeMs.clear();
    const stale = await world.settle(shop.of(name).group.read({ level: 'stale', timeoutMs: 30_000 }));
    expect(text(stale)).toBe(await shop.read(leader));
    await shop.write(name, 1);
    expect(await shop.read(name)).toBe(await shop.read(leader));
    expect(world.node(name).raft.trouble).toBeUndefined();
    await world.until(() => world.node(name).raft.isSettled, 'the node is settled');
  },
);

test('the only voter rejects state that is missing or foreign', async () => {
  const shop = await Shop.running('a');
  const { world } = shop;
  await shop.write('a', 80);
  await world.stop('a');
  const good = shop.stored.get('a');
  shop.stored.clear();
  await world.start('a');
  expect(await world.failure(shop.open('a'))).toMatch('ACTOR_STORAGE_CORRUPT');
  shop.stored.set('a', good);
  expect(await world.failure(shop.open('a', 'carts'))).toMatch('ACTOR_STORAGE_FOREIGN');
  await world.settle(shop.open('a'));
  expect((await shop.read('a')).split(' ')).toHaveLength(80);
  await world.stop('a');
  world.wipe('a');
  await world.start('a');
  await world.leader();
  expect(await world.failure(shop.open('a'))).toMatch('ACTOR_STORAGE_FOREIGN');
});

test('a follower with a full disk reports it, and resumes by itself', async () => {
  const shop = await Shop.running('abc');
  const [leader, name] = await shop.roles();
  const { raft, warnings } = shop.world.node(name);
  shop.fullDisks.add(name);
  await shop.write(leader, 200);
  await shop.world.simulation.advance(30_000);
  expect(raft.trouble).toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
  expect(warnings.filter((line) => line.includes('disk is full'))).toHaveLength(1);
  shop.fullDisks.clear();
  expect(await shop.read(name)).toBe(await shop.read(leader));
  expect(raft.trouble).toBeUndefined();
});

test('a leader with a full disk hands over, and writes through it go on', async () => {
  const shop = await Shop.running('abc');
  const [leader, other] = await shop.roles();
  shop.fullDisks.add(leader);
  await shop.write(leader, 60);
  expect(shop.of(other).group.leader()).not.toBe(leader);
  expect((await shop.read(other)).split(' ')).toHaveLength(60);
});

test.each(['a', 'abc'])(
  'if the disks of %s are full, the leader stays, rejects writes and serves reads',
  async (names) => {
    const shop = await Shop.running(names);
    const { world } = shop;
    const [leader] = await shop.roles();
    for (const name of names) shop.fullDisks.add(name);
    await shop.write(leader, 1, 3_000);
    await world.simulation.advance(5_000);
    const { group } = shop.of('a');
    const settled = group.leader();
    for (let count = 0; count < 20; count += 1) {
      const error = await world.settle(rejection(group.propose(bytes('no')), 'a proposal'));
      expect(error).toMatchObject({ code: 'ACTOR_STORAGE_FULL', outcome: 'none' });
      await world.simulation.advance(500);
      expect(group.leader()).toBe(settled);
    }
    expect(await shop.read('a')).toHaveLength(3_000);
    shop.fullDisks.clear();
    await world.simulation.advance(3_000);
    await shop.write('a', 1);
    expect((await shop.read('a')).split(' ')).toHaveLength(2);
  },
);

test('an install waits for disk space', async () => {
  const { shop, world, leader, away } = await withMemberFarBehind();
  shop.fullDisks.add(away);
  await shop.start(away);
  await world.until(() => world.node(away).raft.trouble?.code === 'ACTOR_STORAGE_FULL', 'the install waits');
  await world.simulation.advance(70_000);
  shop.fullDisks.clear();
  expect(await shop.read(away)).toBe(await shop.read(leader));
});

test('a node that waits for disk space stops at once, and loses nothing', async () => {
  const shop = await Shop.running('a');
  shop.fullDisks.add('a');
  await shop.write('a', 1, 3_000);
  await shop.world.simulation.advance(10_000);
  const startMs = shop.world.simulation.nowMs;
  await shop.world.stop('a');
  expect(shop.world.simulation.nowMs - startMs).toBeLessThan(100);
  shop.fullDisks.clear();
  await shop.start('a');
  expect(await shop.read('a')).toHaveLength(3_000);
});

test('a leader whose storage stalls rejects proposals once its log in memory is full', async () => {
  const shop = await Shop.running('a', { pendingMaxBytes: 4_000 });
  shop.writeMs.set('a', 60_000);
  const propose = (): Promise<unknown> =>
    shop.of('a').group.propose(bytes('.'.repeat(500)), { timeoutMs: 50 });
  for (let count = 0; count < 20; count += 1) await shop.world.settle(propose().catch(() => {}));
  expect(await shop.world.settle(rejection(propose(), 'a proposal'))).toMatchObject({
    details: { reason: 'full' },
  });
});

test('a backup restores into a new storage, and leaves no view open', async () => {
  const shop = await Shop.running('a');
  const { world } = shop;
  await shop.write('a', 25);
  const before = await shop.read('a');
  const parts: Uint8Array[] = [];
  const { raft } = world.node('a');
  await world.settle(
    (async () => {
      for await (const part of raft.backup()) parts.push(part);
    })(),
  );
  await world.settle(
    (async () => {
      for await (const _ of raft.backup()) break;
    })(),
  );
  await world.simulation.advance(100);
  expect(shop.of('a').machine.openViews).toBe(0);
  await world.stop('a');
  world.wipe('a');
  shop.stored.clear();
  const tool = shop.tool('a');
  const file = await world.settle(tool.files.open('backup', 'write'));
  await world.settle(file.write(Buffer.concat(parts), 0));
  await world.settle(restoreBackup({ ...tool, file: 'backup' }));
  await shop.start('a');
  expect(await shop.read('a')).toBe(before);
});

test("recover() keeps the survivor's state, and the old cluster's other state is foreign", async () => {
  const shop = await Shop.running('abc');
  const { world } = shop;
  await shop.write('a', 40);
  const before = await shop.read('a');
  for (const name of 'abc') world.crash(name);
  await world.settle(recover({ ...shop.tool('a'), clusterName: 'test', acceptLoss: true }));
  await shop.start('a');
  expect(await shop.read('a')).toBe(before);
  world.wipe('b');
  await world.start('b');
  await world.leader();
  expect(await world.failure(shop.open('b'))).toMatch('ACTOR_STORAGE_FOREIGN');
  shop.stored.delete('b');
  await world.settle(shop.open('b'));
  expect(await shop.read('b')).toBe(before);
});

test('the only voter leaves only once its successor has replaced its lost state', async () => {
  const shop = await Shop.running('a');
  const { world } = shop;
  await shop.start('b');
  await shop.read('b');
  await shop.write('b', 10, 10_000);
  await world.simulation.advance(200);
  await world.stop('b');
  shop.stored.delete('b');
  // The leader commits before it sends a snapshot, so this delays the transfer.
  shop.writeMs.set('a', 3_000);
  await shop.write('a', 1);
  const before = await shop.read('a');
  await shop.start('b');
  await world.simulation.advance(1_000);
  expect(world.node('b').raft.trouble?.message).toContain('is missing');
  await world.leave('a');
  expect(await shop.read('b')).toBe(before);
});
