import { Chronicle } from '@actor/core/testkit';
import type { ConsensusGroup } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { fileStorage } from '../../src/index.ts';
import { bytes, text, World } from './world.ts';

/** Opens the group on each of the nodes. `names` has one letter per node. */
async function replicate(world: World, names: string, group = 'orders'): Promise<readonly ConsensusGroup[]> {
  const all = [...names].map((name) => world.node(name).raft.replicate(group, new Chronicle()));
  return world.settle(Promise.all(all));
}

/** Proposes each group handle's array index through that handle. */
async function proposeAll(world: World, groups: readonly ConsensusGroup[]): Promise<void> {
  for (const [at, group] of groups.entries()) await world.settle(group.propose(bytes(String(at))));
}

async function readAll(world: World, groups: readonly ConsensusGroup[]): Promise<readonly string[]> {
  return (await world.settle(Promise.all(groups.map((group) => group.read())))).map(text);
}

describe('replicate', () => {
  test('each named group replicates its own state', async () => {
    const world = await World.running('abc');
    const [orders, carts] = [await replicate(world, 'abc'), await replicate(world, 'abc', 'carts')];
    await proposeAll(world, orders);
    await proposeAll(world, carts.slice(0, 2));
    await world.propose('a', 'own');
    expect(await readAll(world, orders)).toEqual(['0 1 2', '0 1 2', '0 1 2']);
    expect(await readAll(world, carts)).toEqual(['0 1', '0 1', '0 1']);
    expect(await world.read('b')).toBe('own');
  });

  test("inspect() lists each group by name, after the cluster's control group", async () => {
    const world = await World.running('abc');
    await replicate(world, 'abc');
    await replicate(world, 'ab', 'carts');
    const [own, orders, carts, ...others] = world.node('a').raft.inspect();
    expect(others).toEqual([]);
    expect([own?.name, orders?.name, carts?.name]).toEqual(['cluster', 'orders', 'carts']);
    expect(own).toMatchObject({ voters: ['a', 'b', 'c'], leader: world.node('a').raft.leader() });
    expect(own?.committed).toBeGreaterThanOrEqual(own?.applied ?? Infinity);
    expect(world.node('c').raft.inspect()).toHaveLength(2);
    await world.settle(world.node('c').raft.stop());
    expect(world.node('c').raft.inspect()).toEqual([]);
  });

  test('opening a group twice on one node is rejected, but a failed attempt can be retried', async () => {
    const world = await World.running('abc', { timing: { leaderTimeoutMs: 1_000 } });
    const again = (name: string): Promise<string> =>
      world.failure(world.node(name).raft.replicate('orders', new Chronicle()));
    await replicate(world, 'a');
    expect(await again('a')).toBe('ACTOR_NAME_TAKEN none');
    world.network.isolate('b');
    await world.simulation.advance(4_000);
    expect(await again('b')).toBe('ACTOR_NO_QUORUM none');
    world.network.heal();
    await world.leader();
    await replicate(world, 'b');
  });

  test("a group beyond the log's groupsMax is rejected without affecting the other groups", async () => {
    const world = await World.running('a', { storage: fileStorage({ dir: 'data', groupsMax: 3 }) });
    await replicate(world, 'a');
    const { raft } = world.node('a');
    expect(await world.failure(raft.replicate('carts', new Chronicle()))).toBe('ACTOR_STORAGE_FULL none');
    expect(await world.propose('a', 'one')).toBe('1');
  });

  test('a named group recovers its state from the log and snapshots after a power failure', async () => {
    const world = await World.running('abc', { snapshotAfterBytes: 1_000, keepEntries: 0 });
    const groups = await replicate(world, 'abc');
    for (let n = 0; n < 10; n += 1) await proposeAll(world, groups);
    for (let n = 0; n < 30; n += 1) await world.propose('a', 'x'.repeat(60));
    for (const name of 'abc') world.crash(name, { losesPower: true });
    await world.start('abc');
    const lines = '0 1 2 '.repeat(10).trim();
    expect(await readAll(world, await replicate(world, 'abc'))).toEqual([lines, lines, lines]);
  });

  test('a later node joins a named group, and removeNode() removes a node from every group', async () => {
    const world = await World.running('abc');
    const { nodeId } = await world.leader();
    const [removed = '', lost = ''] = [...'abc'].filter((name) => name !== nodeId);
    const groups = await replicate(world, `${removed}${lost}${nodeId}`);
    await world.settle(groups[0]?.propose(bytes('one')) ?? Promise.reject(new Error('no group')));
    await world.start('d');
    const late = await replicate(world, 'd');
    expect(await readAll(world, late)).toEqual(['one']);
    await world.settle(world.node(nodeId).raft.removeNode(removed));
    await world.until(() => groups[0]?.leader() === undefined, 'the removed node has left the group');
    // After these crashes, the group has a quorum only if d has become one of its three voters.
    world.crash(removed);
    world.crash(lost);
    await world.until(() => [nodeId, 'd'].includes(late[0]?.leader() ?? ''), 'a leader');
    await proposeAll(world, late);
  });

  test('a Raft group rejects proposals with ACTOR_NO_QUORUM after most of its initial voters lose their disks', async () => {
    const world = await World.running('abc', { timing: { leaderTimeoutMs: 1_000 } });
    const [early] = (await replicate(world, 'a')) as [ConsensusGroup];
    const failure = (): Promise<unknown> =>
      world.settle(early.propose(bytes('one')).catch((error: unknown) => error));
    expect(await failure()).toMatchObject({
      code: 'ACTOR_NO_QUORUM',
      message: expect.stringMatching(/a majority of the voters is unreachable/),
    });
    for (const name of 'bc') {
      await world.stop(name);
      world.wipe(name);
      await world.start(name);
      await world.until(() => world.members(name) === 'a b c', `${name} is a voter`);
      await replicate(world, name);
    }
    await world.simulation.advance(2_000);
    expect(await failure()).toMatchObject({
      code: 'ACTOR_NO_QUORUM',
      message: expect.stringMatching(/under another name/),
    });
    expect([...'abc'].map((name) => world.node(name).raft.isSettled)).toEqual([true, false, false]);
  });

  test('idle groups share heartbeat frames and add little traffic', async () => {
    const world = await World.running('abc');
    const eventsIn = async (ms: number): Promise<number> => {
      const before = world.simulation.events;
      await world.simulation.advance(ms);
      return world.simulation.events - before;
    };
    const alone = await eventsIn(1_000);
    for (let n = 0; n < 10; n += 1) await replicate(world, 'abc', `group ${n}`);
    await eventsIn(3_000);
    // The groups have leaders on different nodes, so each node may send frames to every other.
    expect(await eventsIn(1_000)).toBeLessThan(3 * alone);
  });
});
