import { Chronicle } from '@actor/core/testkit';
import { pause } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';
import { type SimulatedNode, World } from './world.ts';

const voterReplaceAfterMs = 10_000;

/** Starts a cluster with three voters and the observer d. */
async function withObserver(): Promise<World> {
  const world = await World.running('abc', { voterReplaceAfterMs });
  await world.start('d');
  await world.until(() => world.members('d') === 'a b c (d)', 'd is an observer');
  return world;
}

async function findOtherFollower(world: World, than: string): Promise<SimulatedNode> {
  const { nodeId } = await world.leader();
  return world.node([...'abcd'].find((name) => name !== than && name !== nodeId) ?? '');
}

describe('lost voters', () => {
  test('an observer replaces a lost voter after voterReplaceAfterMs, and not earlier', async () => {
    const world = await withObserver();
    const { nodeId } = await world.leader();
    const lost = [...'abc'].find((name) => name !== nodeId) ?? '';
    world.crash(lost);
    await world.simulation.advance(voterReplaceAfterMs - 1_000);
    expect(world.members(nodeId)).toBe('a b c (d)');
    const voters = [...'abcd'].filter((name) => name !== lost).join(' ');
    await world.until(
      () =>
        world
          .members(nodeId)
          .replace(/ ?\(.\) ?/, ' ')
          .trim() === voters,
      voters,
    );
    await world.propose('d', 'one');
    // The lost voter is first demoted to an observer and then removed.
    await world.until(() => world.members(nodeId) === voters, 'the lost voter is removed');
  });

  test('a long pause of all nodes does not cause any voter to be replaced', async () => {
    const world = await withObserver();
    const { nodeId } = await world.leader();
    for (const name of 'abcd') world.simulation.pause(name, 4 * voterReplaceAfterMs);
    await world.simulation.advance(4 * voterReplaceAfterMs + 3_000);
    await world.leader();
    expect(world.members(nodeId)).toBe('a b c (d)');
  });
});

describe('isSettled', () => {
  test('a node that joins a cluster of two voters reports isSettled once it is a voter in each of its groups', async () => {
    const world = await World.running('ab');
    await world.start('c');
    const { raft } = world.node('c');
    expect(raft.isSettled).toBe(false);
    await world.until(() => raft.isSettled, 'c is settled');
    expect(world.members('c')).toBe('a b c');
    const joined = raft.replicate('more', new Chronicle());
    expect(raft.isSettled).toBe(false);
    await world.settle(joined);
    await world.until(() => raft.isSettled, 'c is settled again');
  });

  test('when two nodes join a single-node cluster together, they report isSettled only after all three nodes are voters', async () => {
    for (let laterMs = 0; laterMs <= 150; laterMs += 30) {
      const world = await World.running('a');
      const [b, c] = [world.make('b'), world.make('c')];
      const starting = [b, c].map(async ({ host, raft, runtime }) => {
        await host.start();
        if (raft === b.raft) await pause(runtime, laterMs);
        await raft.start();
      });
      await world.until(() => b.raft.isSettled || c.raft.isSettled, 'one of the new nodes is settled');
      const voters = world
        .node('a')
        .raft.nodes()
        .filter(({ isVoter }) => isVoter);
      expect(voters, `${laterMs} ms later`).toHaveLength(3);
      await world.settle(Promise.all(starting));
    }
  });

  test('a node that joins after a voter was killed reports isSettled only once it has become a voter itself', async () => {
    const world = await World.running('abc', { electionTimeoutMs: 3_000 });
    await world.simulation.advance(3_000);
    const killed = [...'abc'].find((name) => world.node(name).raft.leader() !== name) ?? '';
    world.crash(killed);
    await world.start('d');
    await world.until(() => world.node('d').raft.isSettled, 'd is settled', 70_000);
    expect(world.members('d')).not.toContain('(d)');
  });

  test('a node that joins a cluster of three voters reports isSettled as an observer', async () => {
    const world = await withObserver();
    expect(world.node('d').raft.isSettled).toBe(true);
  });
});

describe('wiped disks', () => {
  test('a node with a wiped disk joins under a new member id, which immediately replaces its old id in the group', async () => {
    const world = await World.running('abc', { voterReplaceAfterMs });
    await world.propose('a', 'one');
    const wiped = world.follower();
    const name = wiped.nodeId;
    world.crash(name);
    world.wipe(name);
    await world.start(name);
    const { nodeId } = await world.leader();
    await world.until(
      () => world.members(nodeId) === 'a b c',
      'there are three voters again',
      voterReplaceAfterMs / 2,
    );
    expect(world.members(name)).toBe('a b c');
    expect(await world.read(name)).toBe('one');
  });

  test('a node with a wiped disk does not help elect a leader that lacks acknowledged entries', async () => {
    const world = await World.running('abc', { voterReplaceAfterMs });
    const { nodeId } = await world.leader();
    const [first = '', second = ''] = world.followers().map((node) => node.nodeId);
    // Only the leader and the first follower store this entry.
    world.crash(second);
    await world.propose(nodeId, 'one');
    world.crash(first);
    world.crash(nodeId);
    world.wipe(first);
    await world.start(first);
    await world.start(second);
    await world.simulation.advance(10_000);
    expect([world.node(first).raft.leader(), world.node(second).raft.leader()]).toEqual([
      undefined,
      undefined,
    ]);
    await world.start(nodeId);
    await world.leader();
    expect(await world.read(second)).toBe('one');
  });
});

describe('removeNode', () => {
  test('a removed voter is replaced by an observer and cannot rejoin', async () => {
    const world = await withObserver();
    const removed = (await findOtherFollower(world, 'd')).nodeId;
    const { raft, nodeId } = await world.leader();
    await world.settle(raft.removeNode(removed));
    const voters = [...'abcd'].filter((name) => name !== removed).join(' ');
    expect(world.members(nodeId)).toBe(voters);
    await world.simulation.advance(5_000);
    expect(world.members(nodeId)).toBe(voters);
    world.crash(removed);
    world.wipe(removed);
    await world.start(removed);
    await world.simulation.advance(5_000);
    expect(world.members(nodeId)).toBe(voters);
    expect(world.node(removed).warnings).toEqual(['this node was removed from the Raft group']);
  });

  test('a leader that removes itself steps down', async () => {
    const world = await World.running('abc');
    const { raft, nodeId } = await world.leader();
    await world.settle(raft.removeNode(nodeId));
    expect(raft.status()).not.toBe('leader');
    const [other = ''] = [...'abc'].filter((name) => name !== nodeId);
    world.crash(nodeId);
    await world.propose(other ?? '', 'one');
    expect(world.members(other)).toBe([...'abc'].filter((name) => name !== nodeId).join(' '));
  });

  test('removing a node that has just asked to join keeps it out', async () => {
    for (const ms of [70, 140, 210]) {
      const world = await World.running('abc');
      const { raft } = await world.leader();
      const events = raft.events();
      await world.start('d');
      await world.simulation.advance(ms);
      await world.settle(raft.removeNode('d'));
      await world.simulation.advance(1_000);
      await world.settle(raft.stop());
      for await (const event of events) expect(event.kind).not.toBe('nodes-changed');
    }
  });

  test('addNode() lets a removed node rejoin', async () => {
    const world = await World.running('abc');
    const { raft, nodeId } = await world.leader();
    const removed = world.follower().nodeId;
    await world.settle(raft.removeNode(removed));
    await world.settle(raft.addNode(removed, world.addressOf(removed)));
    await world.until(() => world.members(nodeId) === 'a b c', 'the node is a voter again');
    await world.propose(removed, 'one');
  });

  test('the only node cannot be removed, but a sole voter with an observer can', async () => {
    const world = await World.running('a', { bootstrapExpect: 1 });
    expect(await world.failure(world.node('a').raft.removeNode('a'))).toBe('ACTOR_CONFIG_INVALID none');
    await world.propose('a', 'one');
    await world.start('b', { bootstrapExpect: 2 });
    await world.until(() => world.members('b') === 'a (b)', 'b is an observer');
    await world.settle(world.node('b').raft.removeNode('a'));
    expect(world.members('b')).toBe('b');
    world.crash('a');
    expect(await world.propose('b', 'two')).toBe('2');
  });

  test('a removal waits until the remaining nodes have a quorum', async () => {
    const world = await World.running('abc');
    const { raft, nodeId } = await world.leader();
    const [gone = '', removed = ''] = world.followers().map((node) => node.nodeId);
    world.crash(gone);
    await world.simulation.advance(2_000);
    expect(await world.failure(raft.removeNode(removed))).toBe('ACTOR_NO_QUORUM unknown');
    await world.propose(nodeId, 'one');
    await world.start(gone);
    await world.until(() => !world.members(nodeId).includes(removed), 'the node is removed');
  });
});
