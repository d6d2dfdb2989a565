import { afterEach, beforeEach, expect, test } from 'vitest';
import type { StateMachine } from '@actor/core';
import type { DiscoveryFactory } from '@actor/core/plugin';
import { Chronicle, SelfStoringMachine } from '@actor/core/testkit';
import { staticDiscovery } from '@actor/discovery-static';
import { RaftConsensus } from '@actor/raft';
import type { ClusterConfig } from '../../src/index.ts';
import { Registry, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const withRaft = (name: string): Partial<ClusterConfig> => world.withRaft(name);

const startThreeNodes = (): Promise<unknown> =>
  world.of('abc', {}, { a: withRaft('a'), b: withRaft('b'), c: withRaft('c') });

const leaders = (): string[] => [...'abc'].map((name) => String(world.node(name).leader()));
const hasAgreedLeader = (): boolean =>
  leaders().every((leader) => leader !== 'undefined' && leader === leaders()[0]);

test('nodes with a consensus agree on one leader and emit leader-changed', async () => {
  await startThreeNodes();
  await world.simulation.runUntil(hasAgreedLeader, { withinMs: 5_000 });
  const roles = [...'abc'].map((name) => world.node(name).role()).toSorted();
  expect(roles).toEqual(['follower', 'follower', 'leader']);
  expect(world.seat('a').events).toContainEqual(
    expect.objectContaining({ kind: 'leader-changed', leader: leaders()[0] }),
  );
  expect(world.node('a').plugin(RaftConsensus).guarantees.order).toBe('total');
});

test('an isolated node emits quorum-lost, and finds the leader again after the partition heals', async () => {
  await startThreeNodes();
  await world.simulation.runUntil(hasAgreedLeader);
  const heal = world.network.isolate('a');
  await world.waitForEvent('a', 'quorum-lost', 30_000);
  heal();
  await world.simulation.runUntil(hasAgreedLeader, { withinMs: 30_000 });
});

test('a node keeps its consensus plugin across incarnations', async () => {
  await startThreeNodes();
  await world.simulation.runUntil(hasAgreedLeader);
  const consensus = world.node('a').plugin(RaftConsensus);
  const { incarnation } = world.node('a').self();
  const heal = world.network.isolate('a');
  await world.simulation.advance(30_000);
  heal();
  await world.agree('abc');
  expect(world.node('a').self().incarnation).toBeGreaterThan(incarnation);
  expect(world.node('a').plugin(RaftConsensus)).toBe(consensus);
  await world.simulation.runUntil(hasAgreedLeader, { withinMs: 30_000 });
});

test('an application’s state machine is replicated to all nodes', async () => {
  await startThreeNodes();
  await world.simulation.runUntil(hasAgreedLeader);
  const texts = new Map<string, string>();
  const machineOf = (name: string): StateMachine => ({
    apply(entry) {
      texts.set(name, `${texts.get(name) ?? ''}${Buffer.from(entry).toString()}`);
      return entry;
    },
    query: () => Buffer.from(texts.get(name) ?? ''),
    async *snapshot() {
      yield Buffer.from(texts.get(name) ?? '');
    },
    async restore(chunks) {
      let text = '';
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      texts.set(name, text);
    },
  });
  const joining = [...'abc'].map((name) => world.node(name).replicate('notes', machineOf(name)));
  const groups = await world.simulation.settle(Promise.all(joining));
  for (const [number, group] of groups.entries())
    await world.simulation.settle(group.propose(Buffer.from(`${number}`)));
  await world.simulation.advance(1_000);
  expect([...texts.values()]).toEqual(['012', '012', '012']);
  const alone = await world.start('d', { joinAddresses: [] });
  await expect(alone.replicate('notes', machineOf('d'))).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
  });
});

test('replicate() rejects a machine with its own storage if the consensus would not open it', async () => {
  const node = await world.start('a', { ...withRaft('a'), joinAddresses: [] });
  Object.assign(node.plugin(RaftConsensus), { supportsMachineStorage: undefined });
  const disk = { read: async () => undefined, write: async () => {} };
  await expect(node.replicate('notes', new SelfStoringMachine(new Chronicle(), disk, 1))).rejects.toThrow(
    'stores its own state',
  );
});

test('a node fails when its disk fails, and the other nodes keep running', async () => {
  await startThreeNodes();
  await world.simulation.runUntil(hasAgreedLeader);
  world.disks.get('a')?.faults.failSyncs();
  void world.node('b').plugin(RaftConsensus).openSession();
  await world.simulation.runUntil(() => world.node('a').status() === 'failed', { withinMs: 30_000 });
  await world.agree('bc');
});

test('bootstrapExpect is required with a discovery plugin that may list only some of the initial nodes', async () => {
  const registry = new Registry();
  const node = world.make('a', { ...withRaft('a'), discovery: registry.factory, joinAddresses: [] });
  await expect(world.simulation.settle(node.start())).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    details: { path: 'bootstrapExpect' },
  });
  // The next node would wait for the failed one, whose entry a real registry lets expire.
  registry.nodes.clear();
  const next = world.make('b', {
    ...withRaft('b'),
    discovery: registry.factory,
    joinAddresses: [],
    bootstrapExpect: 1,
  });
  await world.simulation.settle(next.start());
  await world.simulation.runUntil(() => next.leader() === 'b');
});

test('a node that is isolated at startup does not bootstrap its own cluster, and joins the others later', async () => {
  const heal = world.network.isolate('a');
  const starts = [...'abc'].map((name) => world.make(name, withRaft(name)).start());
  await world.simulation.advance(20_000);
  expect(leaders()).toEqual(['undefined', leaders()[1], leaders()[1]]);
  expect(leaders()[1]).not.toBe('undefined');
  heal();
  await world.simulation.settle(Promise.all(starts));
  await world.simulation.runUntil(hasAgreedLeader, { withinMs: 30_000 });
});

test('a node with static discovery waits for a majority of the list before it bootstraps', async () => {
  const discovery = staticDiscovery(['a.test:1', 'b.test:1', 'c.test:1']);
  const options = (name: string) => ({ ...withRaft(name), discovery, joinAddresses: [] });
  const a = await world.start('a', options('a'));
  await world.simulation.advance(20_000);
  expect(a.leader()).toBeUndefined();
  const b = await world.start('b', options('b'));
  await world.simulation.runUntil(() => a.leader() !== undefined && a.leader() === b.leader());
});

test('a node bootstraps a cluster alone if its static discovery list contains only itself', async () => {
  const discovery = staticDiscovery(['a.test:1']);
  const a = await world.start('a', { ...withRaft('a'), discovery, joinAddresses: [] });
  await world.simulation.runUntil(() => a.leader() === 'a');
});

test('a node does not bootstrap a cluster alone until its discovery has responded', async () => {
  const registry = new Registry();
  registry.faults = { discover: 'fails', watch: 'fails' };
  const completeDiscovery: DiscoveryFactory = (context) => ({ ...registry.factory(context), complete: true });
  const a = await world.start('a', { ...withRaft('a'), discovery: completeDiscovery, joinAddresses: [] });
  await world.simulation.advance(20_000);
  expect(a.leader()).toBeUndefined();
  registry.faults = {};
  await world.simulation.runUntil(() => a.leader() === 'a', { withinMs: 20_000 });
});
