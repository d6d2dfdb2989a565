// Tests of the cluster's version, and of the refusal of nodes that are too old. A node poses as an earlier release by its
// handshake. The tests with real nodes of the previous release are in tools/released.
import {
  actor,
  ActorError,
  ask,
  type ConsensusEvent,
  durable,
  FeedSource,
  memoryStateStore,
  type ProposeOptions,
  protocol,
  type StateStoreFactory,
} from '@actor/core';
import type { ConsensusFactory } from '@actor/core/plugin';
import { memoryStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { Handshakes } from '../../src/clustering/remoting/handshakes.ts';
import { type ClusterConfig, type ClusterManager, replicatedState } from '../../src/index.ts';
import { versionWarnings } from '../../src/operations/monitoring/version-warnings.ts';
import { World } from '../world.ts';

let world: World;
/** The version that the other nodes read in a node's handshake. With `silent`, they receive none. */
let poses: Map<string, number | 'silent'>;
beforeEach(() => {
  [world, poses] = [new World(), new Map()];
  // oxlint-disable-next-line typescript/unbound-method -- the method is called with its receiver below
  const { introduced } = Handshakes.prototype;
  vi.spyOn(Handshakes.prototype, 'introduced').mockImplementation(function (
    this: Handshakes,
    nodeId,
    handshake,
  ) {
    const version = poses.get(nodeId) ?? handshake.version;
    if (version !== 'silent') introduced.call(this, nodeId, { ...handshake, version });
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const { settle, advance } = simulatedTime(() => world.simulation);
const Counter = protocol('counter', { add: ask<void, number>() });
const counter = durable(Counter, {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});
const Echo = protocol('echo', { echo: ask<string, string>() });
const echo = actor(Echo, { on: { echo: (_, text) => text } });

function create(name: string, config: Partial<ClusterConfig>, store: StateStoreFactory): ClusterManager {
  const node = world.make(name, config);
  node.entities(counter, { shards: 8, store, stateLoss: 'accepted' });
  return node;
}

async function start(
  names: string,
  configOf = (name: string): Partial<ClusterConfig> => world.withRaft(name),
  storeOf = (): StateStoreFactory => replicatedState(),
): Promise<void> {
  await settle(Promise.all([...names].map((name) => create(name, configOf(name), storeOf()).start())));
  await advance(10_000);
}

/** Returns a store that other nodes could use too, and the spy on its start. */
function sharedStore(): { store: StateStoreFactory; starts: () => number } {
  const store = Object.defineProperty(memoryStateStore()(), 'scope', { value: 'cluster' });
  const { mock } = vi.spyOn(store, 'start');
  return { store: () => store, starts: () => mock.calls.length };
}

const versionsOf = (names: string): unknown =>
  [...names].map((name) => world.node(name).inspect().clusterVersion);
const ownedBy = (name: string): number | undefined => world.node(name).inspect().shards[0]?.owned;
const tooOld = { code: 'ACTOR_PROTOCOL_MISMATCH', details: { nodes: ['old'], reason: 'version' } };

describe('the first version', () => {
  test('a new cluster starts at this release’s version, without a warning, and upgrade() changes nothing', async () => {
    await start('abc');
    expect(versionsOf('abc')).toEqual([9, 9, 9]);
    expect(world.node('a').health()).toEqual({ live: true, ready: true, reasons: [] });
    expect(await settle(world.node('a').upgrade())).toEqual({ version: 9 });
  });

  test('a new cluster without entities has a version too', async () => {
    await world.of('abc', {}, Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)])));
    await advance(10_000);
    expect(versionsOf('abc')).toEqual([9, 9, 9]);
  });

  test('a new log in memory doesn’t make the data of another store new', async () => {
    await start(
      'a',
      () => ({ consensus: raft({ storage: memoryStorage() }), joinAddresses: [] }),
      () => sharedStore().store,
    );
    expect(versionsOf('a')).toEqual([8]);
  });

  test('a log in memory is never new, because a store may open later, or on another node', async () => {
    await world.of('abc', { consensus: raft({ storage: memoryStorage() }) });
    await advance(10_000);
    expect(versionsOf('abc')).toEqual([8, 8, 8]);
  });

  test('without a consensus, no version is committed', async () => {
    await start('ab', () => ({}), memoryStateStore);
    expect(await settle(world.node('a').upgrade())).toEqual({ version: 8, hasConsensus: false });
    expect(versionsOf('ab')).toEqual([undefined, undefined]);
  });
});

/** Starts a, b and c on durable logs, in a cluster that has the previous release's version. */
async function startBeforeUpgrade(): Promise<void> {
  for (const name of 'abc') poses.set(name, 8);
  await start('abc');
  poses.clear();
  expect(versionsOf('abc')).toEqual([8, 8, 8]);
}

describe('a restart with one broken link', () => {
  async function expectReadyWithout(peer: string, restart: () => Promise<void>): Promise<void> {
    await settle(world.node('b').stop());
    world.network.partition(['b'], [peer]);
    await restart();
    expect(world.view('b')).toContain(peer);
    expect(world.node('b').health().reasons).toEqual([]);
  }

  test.each([
    ['local', memoryStateStore],
    ['shared', () => sharedStore().store],
  ])('opens a %s store without a consensus', async (_, storeOf) => {
    await start('abc', () => ({}), storeOf);
    await expectReadyWithout('c', () => start('b', () => ({}), storeOf));
  });

  test('refuses to start if another member knows that the node behind that link is too old', async () => {
    await world.of('ab');
    poses.set('d', 0);
    await world.start('d');
    await settle(world.node('b').stop());
    world.network.partition(['b'], ['d']);
    const { store, starts } = sharedStore();
    await expect(
      start(
        'b',
        () => ({}),
        () => store,
      ),
    ).rejects.toThrow('on d is too old');
    expect(starts()).toBe(0);
  });

  test('learns the release of a voter without entities from another member', async () => {
    for (const name of 'abc') poses.set(name, 8);
    await world.of('abc', {}, Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)])));
    await advance(10_000);
    poses.clear();
    expect(versionsOf('abc')).toEqual([8, 8, 8]);
    await settle(world.node('b').stop());
    await advance(10_000);
    // A node needs its link to the leader in any case.
    const follower = world.node('a').inspect().leader === 'a' ? 'c' : 'a';
    await expectReadyWithout(follower, () => start('b'));
  });

  test('doesn’t wait for a member that has neither entities nor a vote', async () => {
    await startBeforeUpgrade();
    poses.set('d', 'silent');
    await world.start('d', world.withRaft('d'));
    await expectReadyWithout('d', () => start('b'));
  });
});

describe('a node that is too old', () => {
  test('stops neither a restart nor a new node, if it has no part in the consensus', async () => {
    await startBeforeUpgrade();
    poses.set('old', 0);
    await world.start('old', world.withRaft('old'));
    for (const names of ['b', 'abc', 'd']) {
      if (names !== 'd') await settle(Promise.all([...names].map((name) => world.node(name).stop())));
      await start(names);
      for (const name of names)
        expect(world.node(name).health()).toMatchObject({
          ready: true,
          warnings: expect.arrayContaining([expect.stringContaining('on old is too old')]),
        });
    }
  });

  test('fails the start of a node if it is a voter, even without entities', async () => {
    for (const name of 'abc') poses.set(name, 8);
    await world.of('abc', {}, Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)])));
    await advance(10_000);
    await settle(world.node('b').stop());
    poses.set('c', 0);
    const { store, starts } = sharedStore();
    await expect(settle(create('b', world.withRaft('b'), store).start())).rejects.toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
      details: { nodes: ['c'] },
    });
    expect(starts()).toBe(0);
  });

  test('fails the start of a node that joins it, before a store opens', async () => {
    poses.set('old', 0);
    await world.start('old', { joinAddresses: [] });
    const { store, starts } = sharedStore();
    await expect(settle(create('a', { joinAddresses: ['old.test:1'] }, store).start())).rejects.toMatchObject(
      tooOld,
    );
    expect(starts()).toBe(0);
  });

  test('fails that start even if only its registration shows its release', async () => {
    poses.set('old', 'silent');
    const consensus: ConsensusFactory = (context) => {
      const plugin = raft({ storage: memoryStorage() })(context);
      const propose = plugin.propose.bind(plugin);
      const asOld = (entry: Uint8Array) =>
        Buffer.from(Buffer.from(entry).toString().replace('"knows":9', '"knows":7'));
      return Object.assign(plugin, {
        propose: (entry: Uint8Array, options?: ProposeOptions) => propose(asOld(entry), options),
      });
    };
    await start('d', () => ({ nodeName: 'old', consensus, joinAddresses: [] }));
    const node = create(
      'a',
      { consensus: raft({ storage: memoryStorage() }), joinAddresses: ['d.test:1'] },
      replicatedState(),
    );
    await expect(settle(node.start())).rejects.toMatchObject(tooOld);
  });

  test('gets no vote and no log, but learns that a cluster exists, so that it bootstraps no other', async () => {
    const config = (): Partial<ClusterConfig> => ({
      consensus: raft({ storage: memoryStorage() }),
      joinAddresses: ['a.test:1'],
    });
    await start('ab', config, () => sharedStore().store);
    expect(versionsOf('ab')).toEqual([8, 8]);
    poses.set('old', 0);
    const old = await world.start('old', config());
    await advance(10_000);
    expect(world.node('a').inspect().groups[0]?.voters).not.toContain('old');
    expect(old.inspect()).toMatchObject({
      leader: undefined,
      groups: [{ voters: expect.arrayContaining(['a']) }],
    });
  });

  test('gets no vote before its handshake, unlike a current node after its own', async () => {
    const config = (): Partial<ClusterConfig> => ({
      consensus: raft({ storage: memoryStorage() }),
      joinAddresses: ['a.test:1'],
    });
    await start('ab', config, () => sharedStore().store);
    poses.set('old', 'silent');
    await world.start('old', config());
    await advance(10_000);
    expect(world.node('a').inspect().groups[0]?.voters).toEqual(['a']);
    await world.start('c', config());
    await advance(3_000);
    expect(world.node('a').inspect().groups[0]?.voters).toEqual(['a', 'b', 'c']);
  });

  test('keeps the stores closed while it is silent, however long that lasts', async () => {
    poses.set('old', 'silent');
    const old = await world.start('old', { joinAddresses: [] });
    const { store, starts } = sharedStore();
    await start(
      'a',
      () => ({ joinAddresses: ['old.test:1'] }),
      () => store,
    );
    await advance(60_000);
    expect([starts(), world.node('a').health().reasons]).toEqual([
      0,
      [expect.stringContaining('earlier release: old.')],
    ]);
    await settle(old.stop());
    await advance(15_000);
    expect([starts(), world.node('a').health().ready]).toEqual([1, true]);
  });

  test('gets no shards and no messages if it arrives later, and is accepted once it runs this release', async () => {
    await start('ab', () => ({}), memoryStateStore);
    poses.set('old', 0);
    await start('d', () => ({ nodeName: 'old' }), memoryStateStore);
    const [a, old] = [world.node('a'), world.node('d')];
    expect((ownedBy('a') ?? 0) + (ownedBy('b') ?? 0)).toBe(8);
    expect(a.health()).toMatchObject({
      ready: true,
      warnings: [expect.stringMatching(/on old is too old.*4187d223/)],
    });
    expect((await settle(a.inspectAll())).missing).toEqual([
      { nodeId: 'old', kind: 'untold', why: 'its release is too old' },
    ]);
    const [onA, onOld] = [a, old].map((node) => node.system.spawn(echo, { name: 'echo' }).address) as [
      string,
      string,
    ];
    await expect(settle(a.system.ref(Echo, onOld).ask.echo('to'))).rejects.toMatchObject({
      ...tooOld,
      outcome: 'none',
    });
    await expect(settle(old.system.ref(Echo, onA).ask.echo('from'))).rejects.toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
    });

    await settle(old.stop());
    poses.clear();
    await start('d', () => ({ nodeName: 'old' }), memoryStateStore);
    expect(a.health().warnings).toBeUndefined();
    expect((ownedBy('a') ?? 0) + (ownedBy('b') ?? 0) + (ownedBy('d') ?? 0)).toBe(8);
    expect(ownedBy('d')).toBeGreaterThan(0);
  });
});

test('start() rejects with the reason if the consensus fails while the node joins', async () => {
  const error = new ActorError('ACTOR_PROTOCOL_MISMATCH', 'The cluster uses version 10.');
  const consensus: ConsensusFactory = (context) => {
    const events = new FeedSource<ConsensusEvent>();
    context.runtime.after(10, () => events.publish({ kind: 'failed', error }));
    return Object.assign(raft({ storage: memoryStorage() })(context), { events: () => events.open({}) });
  };
  await world.start('b');
  world.network.isolate('b');
  const node = world.make('a', { consensus });
  await expect(settle(node.start())).rejects.toBe(error);
  expect(world.eventLog('a')).toEqual(expect.arrayContaining(['joining', 'failed']));
  expect(world.eventLog('a')).not.toContain('running');
  expect(node.health().reasons.join()).toContain(error.message);
});

test('a fix that waits for the upgrade is a health warning until the upgrade', () => {
  const fixes = [{ version: 9, problem: 'Totals can be too high.' }];
  expect([8, 9].map((version) => versionWarnings(version, [], fixes))).toEqual([
    ['Totals can be too high. The fix takes effect once you run the CLI command "upgrade".'],
    [],
  ]);
});
