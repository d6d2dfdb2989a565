// Checks that all factories and calls reject invalid options in the same way.
import { afterAll, describe, expect, test, vi } from 'vitest';
import { ClusterManager, defineApp, heartbeats, replicatedState } from '../../packages/cluster/src/index.ts';
import {
  actor,
  type ActorError,
  ActorSystem,
  ask,
  type Consensus,
  memoryStateStore,
  pool,
  protocol,
  reliable,
  restart,
  silentLogger,
  stream,
  tell,
} from '../../packages/core/src/index.ts';
import { basicTransport, type ConsensusFactory, pluginHost } from '../../packages/core/src/plugin/index.ts';
import {
  checkLinearizability,
  consensusSuite,
  FaultNetwork,
  faultNetwork,
  planFaults,
  probe,
  realTime,
  realTransports,
  SimulatedDatagrams,
  SimulatedFiles,
  simulatedMembers,
  Simulation,
  transportContext,
  transportSuite,
} from '../../packages/core/src/testkit/index.ts';
import { consul } from '../../packages/discovery-consul/src/index.ts';
import { dns } from '../../packages/discovery-dns/src/index.ts';
import { etcd } from '../../packages/discovery-etcd/src/index.ts';
import { staticDiscovery } from '../../packages/discovery-static/src/index.ts';
import { Entries, Gossip, profiles, UserEvents } from '../../packages/gossip/src/core/index.ts';
import { gossip } from '../../packages/gossip/src/index.ts';
import { admin, prometheus, stopOnSignal } from '../../packages/ops/src/index.ts';
import { gateway } from '../../packages/gateway/src/index.ts';
import { tracing } from '../../packages/otel/src/index.ts';
import { postgres } from '../../packages/postgres/src/index.ts';
import { configuration, Raft } from '../../packages/raft/src/core/index.ts';
import { fileStorage, memoryStorage, raft, recover, restoreBackup } from '../../packages/raft/src/index.ts';
import {
  lmdbReplica,
  lmdbStateStore,
  lmdbStorage,
  simulatedReplica,
} from '../../packages/storage-lmdb/src/index.ts';
import { simulate } from '../../packages/testkit/src/index.ts';
import { mixedWorkload } from '../../packages/testkit/src/plugin/index.ts';
import { memory } from '../../packages/transport-memory/src/index.ts';
import { tcp } from '../../packages/transport-tcp/src/index.ts';
import { workflow } from '../../packages/workflow/src/index.ts';

const P = protocol('p', { get: ask(), put: tell(), all: stream() });
const on = { get() {}, put() {}, async *all() {} };
const worker = actor(P, { on });
const node = { clusterName: 'c', nodeName: 'a', transport: memory(), logger: silentLogger };
const cluster = new ClusterManager(node);
const { system } = cluster;
const ref = system.spawn(worker);
afterAll(() => cluster.stop());

const bytes = new Uint8Array(1);
const machine = { apply: () => bytes, query: () => bytes, async *snapshot() {}, async restore() {} };
const raftCluster = new ClusterManager({
  ...node,
  clusterName: 'agreeing',
  consensus: raft({ storage: memoryStorage(), bootstrapExpect: 1, bootstrapSettleMs: 0 }),
});
await raftCluster.start();
const group = await raftCluster.replicate('g', machine);
afterAll(() => raftCluster.stop());

const unreachablePostgres = postgres({ pool: { connect: () => Promise.reject(new Error('away')) } });
const consensuses = {
  raft: raft({ storage: memoryStorage(), bootstrapExpect: 1 }),
  postgres: unreachablePostgres.consensus,
  gossip: gossip(),
};

/** Returns a function that makes the call on a new, unstarted consensus plugin with its own host. */
const onNewConsensus =
  (factory: ConsensusFactory, call: (consensus: Consensus, options: never) => Promise<unknown>) =>
  async (options: never) => {
    await using host = pluginHost({ nodeId: 'a', clusterName: 'plugins', transport: memory() });
    await host.start();
    await using consensus = factory({ ...host.context, machine });
    await call(consensus, options);
  };

const simulation = new Simulation();
const network = new FaultNetwork({ seed: 1 });
const files = new SimulatedFiles({ simulation, node: 'a' });
const runtime = simulation.runtime('a');
const listener = probe(system, P);
const members = { membership: heartbeats(), transport: memory(), crash() {} };
const initialSnapshot = { index: 0, term: 0, configuration: configuration([1]) };
const entries = { entriesMax: 1, graceMs: 1, wallMs: () => 0 };
const swim = {
  nodeId: 'a',
  incarnation: 1,
  address: { host: 'a', port: 1 },
  metadata: {},
  settings: profiles.lan,
  random: () => 0,
  sizeOf: () => 1,
  state: new Entries(entries),
};
const Job = protocol('job', { run: ask() });
const never = () => new Promise<never>(() => {});

/** A test case: a call, valid options for it, and the name of one of its options. */
type Case = readonly [title: string, call: (options: never) => unknown, right: object, option: string];

const factories: readonly Case[] = [
  ['ActorSystem', (o) => new ActorSystem(o), {}, 'askTimeoutMs'],
  ['actor', (o) => actor(P, o), { on }, 'stopTimeoutMs'],
  ['mailbox', (mailbox) => actor(P, { on, mailbox }), { capacity: 1, overflow: 'reject' }, 'capacity'],
  ['restart', restart, {}, 'withinMs'],
  ['supervise', (supervise) => actor(P, { on, supervise }), restart(), 'withinMs'],
  ['spawn', (o) => system.spawn(worker, o), {}, 'supervise'],
  ['pool', (o) => pool(worker, o), { size: 1, policy: 'random' }, 'policy'],
  ['group', (o) => system.group(P, o), { policy: 'random', address: 'g', actors: () => [] }, 'policy'],
  ['memoryStateStore', memoryStateStore, {}, 'valueMaxBytes'],
  ['pluginHost', pluginHost, { nodeId: 'a', clusterName: 'c', transport: memory() }, 'incarnation'],
  ['probe', (o) => probe(system, P, o), {}, 'withinMs'],
  ['Simulation', (o) => new Simulation(o), {}, 'epochMs'],
  ['SimulatedFiles', (o) => new SimulatedFiles(o), { simulation: new Simulation(), node: 'a' }, 'syncMs'],
  ['faultNetwork', (o) => faultNetwork(memory(), o), { seed: 1 }, 'noticeMs'],
  ['SimulatedDatagrams', (o) => new SimulatedDatagrams(o), { simulation, model: network.model }, 'model'],
  ['simulatedMembers', simulatedMembers, members, 'seed'],
  ['realTime', (o) => realTime(runtime, o), {}, 'withinMs'],
  ['realTransports', (o) => realTransports(memory(), o), {}, 'withinMs'],
  ['transportSuite', (o) => transportSuite(never, o), {}, 'hosts'],
  ['consensusSuite', (o) => consensusSuite(never, o), {}, 'needsMajority'],
  ['checkLinearizability', (o) => checkLinearizability([], {} as never, o), {}, 'stepsMax'],
  ['ClusterManager', (o) => new ClusterManager(o), node, 'askTimeoutMs'],
  ['remoting', (remoting) => new ClusterManager({ ...node, remoting }), {}, 'depthMax'],
  ['reconfigure', (o) => cluster.reconfigure(o), {}, 'maxRetries'],
  ['defineApp', (o) => defineApp(o, () => {}), { edition: 2027 }, 'edition'],
  ['entities', (o) => cluster.entities(worker, o), {}, 'passivateAfterMs'],
  ['singleton', (o) => cluster.singleton(worker, o), { name: 's' }, 'exclusive'],
  ['router', (o) => cluster.router(P, o), { service: 's', policy: 'random' }, 'policy'],
  ['workflow', (o) => workflow(Job, () => {}, o), {}, 'version'],
  ['replicatedState', replicatedState, {}, 'totalMaxBytes'],
  ['heartbeats', heartbeats, {}, 'stallTimeoutMs'],
  ['dns', dns, { type: 'srv', name: 'nodes.test' }, 'timeoutMs'],
  ['consul', consul, { address: 'consul.test:8500' }, 'ttlMs'],
  ['etcd', etcd, { hosts: 'http://etcd.test:2379' }, 'leaseTtlMs'],
  ['staticDiscovery', (o) => staticDiscovery([], o), {}, 'resolve'],
  ['gossip', gossip, {}, 'graceMs'],
  ['the core of gossip', (o) => new Gossip(o, 0), swim, 'incarnation'],
  ['the settings of SWIM', (settings) => new Gossip({ ...swim, settings }, 0), profiles.lan, 'gossipFanout'],
  ['Entries', (o) => new Entries(o), entries, 'graceMs'],
  [
    'UserEvents',
    (o) => new UserEvents(o),
    { incarnation: 1, rememberedMax: 1, isThere: () => true },
    'rememberedMax',
  ],
  ['gateway', gateway, { authenticate() {} }, 'resumeMs'],
  ['admin', admin, {}, 'port'],
  ['prometheus', prometheus, {}, 'seriesMax'],
  ['stopOnSignal', (o) => stopOnSignal(cluster, o)(), {}, 'afterStop'],
  ['tracing', tracing, {}, 'tracerProvider'],
  ['postgres', postgres, {}, 'keepEvents'],
  ['raft', raft, { storage: memoryStorage() }, 'votersMax'],
  [
    'the core of Raft',
    (o) => new Raft(o),
    { id: 1, random: () => 0, snapshot: initialSnapshot },
    'electionTicks',
  ],
  ['fileStorage', fileStorage, { dir: 'log' }, 'groupsMax'],
  ['recover', recover, { storage: memoryStorage(), clusterName: 'c' }, 'acceptLoss'],
  ['restoreBackup', restoreBackup, { file: 'backup' }, 'storage'],
  ['lmdbStorage', lmdbStorage, { dir: 'log' }, 'groupsMax'],
  ['lmdbStateStore', lmdbStateStore, { dir: 'state' }, 'valueMaxBytes'],
  ['lmdbReplica', lmdbReplica, { dir: 'states' }, 'pendingMaxBytes'],
  ['simulatedReplica', simulatedReplica, { dir: 'states' }, 'pendingMaxBytes'],
  ['simulate', simulate, { seed: 1 }, 'renewals'],
  ['mixedWorkload', mixedWorkload, {}, 'clients'],
  ['basicTransport', (options) => basicTransport(() => undefined as never, options), {}, 'insecure'],
  ['tcp', tcp, {}, 'insecure'],
  ['advertise', (advertise) => tcp({ advertise }), {}, 'port'],
];

const repeatableCalls: readonly Case[] = [
  ['ask', (o) => ref.ask.get(undefined, o), {}, 'timeoutMs'],
  ['stream', (o) => ref.stream.all(undefined, o), {}, 'aheadMax'],
  ['reliable', (o) => reliable(ref).tell.put(undefined, o), {}, 'signal'],
  ['deadLetters', (o) => system.deadLetters(o), {}, 'bufferMax'],
  ['system.stop', (o) => new ActorSystem().stop(o), {}, 'deadlineMs'],
  ['cluster.stop', (o) => new ClusterManager(node).stop(o), {}, 'drainMs'],
  ['memory', memory, {}, 'frameMaxBytes'],
  ['propose to a group', (o) => group.propose(bytes, o), {}, 'timeoutMs'],
  ['read of a group', (o) => group.read(o), {}, 'level'],
  ...Object.entries(consensuses).flatMap(([name, factory]): Case[] => [
    [`start of ${name}`, onNewConsensus(factory, (one, o) => one.start(o)), {}, 'signal'],
    [`stop of ${name}`, onNewConsensus(factory, (one, o) => one.stop(o)), {}, 'deadlineMs'],
  ]),
  ['simulation.runtime', (o) => new Simulation().runtime('a', o), {}, 'offsetMs'],
  ['simulation.pause', (o) => simulation.pause('a', 1, o), {}, 'suspended'],
  ['simulation.run', (o) => simulation.run(o), { untilMs: 1 }, 'untilMs'],
  ['simulation.runUntil', (o) => simulation.runUntil(() => true, o), {}, 'withinMs'],
  ['simulation.settle', (o) => simulation.settle(Promise.resolve(), o), {}, 'withinMs'],
  ['flipFlop', (o) => network.flipFlop([], o)(), { periodMs: 1, clock: simulation }, 'periodMs'],
  ['losePower', (o) => files.losePower(o), {}, 'survivalRate'],
  ['planFaults', planFaults, { seed: 1, nodes: ['a', 'b'], fromMs: 0, untilMs: 1 }, 'untilMs'],
  ['transportContext', transportContext, { nodeId: 'a', runtime }, 'incarnation'],
  ['expectNoMessage', (o) => listener.expectNoMessage(o), { forMs: 0 }, 'forMs'],
];

const calls: readonly Case[] = [
  ...repeatableCalls,
  ['join', (o) => cluster.join([], o), {}, 'signal'],
  ['expectMessage', (o) => listener.expectMessage('put', o), {}, 'withinMs'],
  ['expectTerminated', (o) => listener.expectTerminated(ref, o), {}, 'withinMs'],
  ['a simulated member', (o) => simulatedMembers(members).start(o), { nodeId: 'a' }, 'incarnation'],
  ['leave of raft', onNewConsensus(consensuses.raft, (one, o) => one.leave!(o)), {}, 'deadlineMs'],
  ['leave of postgres', onNewConsensus(consensuses.postgres, (one, o) => one.leave!(o)), {}, 'deadlineMs'],
  ['openSession', onNewConsensus(consensuses.raft, (one, o) => one.openSession!(o)), {}, 'timeoutMs'],
  ...Object.entries(consensuses).flatMap(([name, factory]): Case[] => [
    [
      `propose to ${name}`,
      onNewConsensus(factory, (one, o) => one.start().then(() => one.propose(bytes, o))),
      {},
      'timeoutMs',
    ],
    [`read of ${name}`, onNewConsensus(factory, (one, o) => one.read(o)), {}, 'query'],
  ]),
];

async function captureError(
  call: (options: never) => unknown,
  options: unknown,
): Promise<ActorError | undefined> {
  try {
    await call(options as never);
    return undefined;
  } catch (error) {
    return error as ActorError;
  }
}

describe.each([...factories, ...calls])('%s', (_, call, validOptions, option) => {
  test('a misspelled option is rejected with a suggestion', async () => {
    const name = option.slice(0, 2) + option.slice(1);
    const path = expect.stringMatching(`(^|\\.)${name}$`);
    expect(await captureError(call, { ...validOptions, [name]: 17 })).toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining(`${name} is not an option (did you mean ${option}?)`),
      details: { path, issues: [{ path, message: 'is not an option' }] },
    });
  });

  test('an invalid option value is rejected and quoted in the message', async () => {
    const path = expect.stringMatching(`(^|\\.)${option}$`);
    expect(await captureError(call, { ...validOptions, [option]: '5' })).toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringMatching(`${option} must be .+, not "5"`),
      details: { path, value: '5', issues: [{ path, value: '5' }], faults: [expect.anything()] },
    });
  });
});

const inert = factories.filter(([title]) => title !== 'reconfigure');

test.each(inert)(
  '%s warns about an unknown option without showing its value',
  async (title, call, validOptions, option) => {
    using emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
    // Each name is reported only once, and some factories share a table.
    const name = `colour of ${title}`;
    const error = await captureError(call, { ...validOptions, [name]: 'hush' });
    expect(String(error?.message)).not.toContain(name);
    const warnings = emitWarning.mock.calls.map(([message]) => String(message));
    expect(warnings).toContainEqual(
      expect.stringMatching(`unknown options: ${name} \\(valid options: .*${option}`),
    );
    expect(String(warnings)).not.toContain('hush');
  },
);

test.each<readonly [string, (options: never) => unknown, object]>([
  ['secret', (o) => new ClusterManager(o), { ...node, secret: 'hush' }],
  ['store', (o) => new ClusterManager(o), { ...node, store: memoryStateStore() }],
  ['ssl', tcp, { ssl: true }],
  ['secret', gossip, { secret: 'hush' }],
  ['tls', admin, { tls: { key: 'hush' } }],
  ['authorize', gateway, { authenticate() {}, authorize() {} }],
  ['password', etcd, { hosts: 'http://etcd.test:2379', password: 'hush' }],
  ['dir', raft, { dir: 'data' }],
  ['storage', (o) => cluster.entities(worker, o), { storage: memoryStateStore() }],
  ['ssl', postgres, { connectionString: 'postgres://db.test/shop', ssl: true }],
  ['databaseUrl', postgres, { databaseUrl: 'postgres://shop:hush@db.test/shop' }],
  ['uri', postgres, { uri: 'postgresql://shop:hush@db.test/shop' }],
  ['colour', (o) => cluster.reconfigure(o), { colour: 'hush' }],
])(
  'the unknown option %s is rejected where ignoring it would be unsafe (%#)',
  async (name, call, options) => {
    const error = await captureError(call, options);
    expect(error?.message).toContain(`${name} is not an option (valid options: `);
    expect(JSON.stringify([error?.message, error?.details])).not.toContain('hush');
  },
);

test.each(repeatableCalls)(
  '%s ignores unrelated properties in its options',
  async (_, call, validOptions) => {
    expect(await captureError(call, { ...validOptions, colour: 'red' })).toBeUndefined();
  },
);

test.each([
  ['system', system],
  ['cluster', cluster],
])('%s.ref validates its uid option', (_, refs) => {
  expect(refs.ref(P, ref.address, { uid: 7, colour: 'red' } as object).uid).toBe(7);
  expect(() => refs.ref(P, ref.address, { uid: '5' as never })).toThrow('uid must be a number, not "5"');
  expect(() => refs.ref(P, ref.address, { UID: 5 } as object)).toThrow('did you mean uid?');
});

test.each(Object.entries(consensuses))(
  'the %s consensus rejects invalid options asynchronously and stays usable',
  (_, factory) =>
    onNewConsensus(factory, async (one, wrong) => {
      const why = 'options must be an object';
      await expect(one.start(wrong)).rejects.toThrow(why);
      await expect(one.stop(wrong)).rejects.toThrow(why);
      await one.start();
      await expect(one.propose(bytes, wrong)).rejects.toThrow(why);
      await expect(one.read(wrong)).rejects.toThrow(why);
    })(5 as never),
);

test('a session serial of 0 is rejected', async () => {
  await expect(group.propose(bytes, { session: { id: 1, serial: 0 } })).rejects.toThrow(
    'session.serial must be a whole number of at least 1, not 0',
  );
});

test('ctx.every reports misspelled options', async () => {
  const Q = protocol('q', { every: ask() });
  const messages: string[] = [];
  const own = system.spawn(
    actor(Q, {
      on: {
        every: async (ctx) =>
          void messages.push(
            `${(await captureError((o) => ctx.every(1, () => {}, o), { keepalive: true }))?.message}`,
          ),
      },
    }),
  );
  await own.ask.every();
  expect(messages).toEqual([expect.stringContaining('mean keepAlive?')]);
});

test.each<readonly [string, (options: never) => unknown, unknown]>([
  ['a short secret', tcp, { secret: 'hush' }],
  ['a short secret in a list', tcp, { secret: ['hush'] }],
  ['a misspelt secret', tcp, { secrett: 'hush' }],
  ['a key passed as the tls option', tcp, { tls: 'hush' }],
  ['a secret passed as the udp option', gossip, { udp: 'hush' }],
  ['a short token', admin, { token: 'hush' }],
  ['a password in a host', etcd, { hosts: 'http://shop:hush@etcd.test:2379' }],
  ['a password passed as the auth option', etcd, { hosts: 'http://etcd.test:2379', auth: 'shop:hush' }],
  ['a connection string passed as the options', postgres, 'postgres://shop:hush@db.test/shop'],
  ['a connection string passed as the pool option', postgres, { pool: 'postgres://shop:hush@db.test/shop' }],
])('%s is rejected without appearing in the error', async (_, call, options) => {
  const error = await captureError(call, options);
  expect(error?.code).toBe('ACTOR_CONFIG_INVALID');
  expect(JSON.stringify([error?.message, error?.details])).not.toContain('hush');
});

test.each<readonly [string, () => unknown]>([
  ['a copy of a definition', () => actor(P, { ...worker.definition, stashMax: 1 })],
  [
    'an instance of a class as a definition',
    () =>
      actor(
        P,
        new (class {
          on = on;
          stats = 0;
          onStart() {}
        })(),
      ),
  ],
  ['a directive as the options of restart()', () => restart({ ...restart(), max: 1 })],
  [
    'a replicatedState() option passed to memoryStateStore()',
    () => memoryStateStore({ group: 'g' } as object),
  ],
  [
    'a hosting option passed to a singleton proxy',
    () => cluster.singleton(P, { name: 's', where: {} } as { name: string }),
  ],
  [
    'a cluster stop option passed to ActorSystem.stop()',
    () => new ActorSystem().stop({ leave: true } as object),
  ],
  ['null for each option of a read', () => group.read({ query: null, level: null, signal: null } as object)],
  ['a deadline that has passed', () => group.read({ level: 'stale', timeoutMs: -1 })],
  ['Number.MAX_VALUE as bufferMax', () => system.deadLetters({ bufferMax: Number.MAX_VALUE })],
  ['Number.MAX_VALUE as seriesMax', () => prometheus({ seriesMax: Number.MAX_VALUE })],
  ['null for an unset option', () => etcd({ hosts: 'http://etcd.test:2379', auth: null as never })],
])('%s is accepted', async (_, call) => {
  expect(await captureError(call, undefined)).toBeUndefined();
});
