// Tests of `reconfigure()`, which changes the settings of one running node.
import { actor, ask, protocol, tell } from '@actor/core';
import type { PluginChange, TransportFactory } from '@actor/core/plugin';
import { gossip } from '@actor/gossip';
import { memory } from '@actor/transport-memory';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { PartContext } from '../../src/node/parts.ts';
import { ClusterManager, type NodeChanges } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const withoutSeeds = { joinAddresses: [] };
const Slow = protocol('sloth', { wait: ask<void, void>(), poke: tell<void>(), feed: tell<string>() });
const slow = actor(Slow, {
  on: { wait: () => new Promise<void>(() => {}), poke: () => {}, feed: () => {} },
});

async function msUntilTimeout(node: ClusterManager): Promise<number> {
  const startMs = world.simulation.nowMs;
  await expect(settle(node.registerActor(slow).ask.wait())).rejects.toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
  });
  return Math.round((world.simulation.nowMs - startMs) / 100) * 100;
}

async function forceNewIncarnation(): Promise<void> {
  world.simulation.pause('a', 30_000);
  await world.waitForEvent('b', 'dead a');
  await world.agree('ab', 60_000);
}

/**
 * Returns a third-party transport with a reconfigurable `colour` option. Each instance adds the list of its
 * applied changes to `applied`.
 */
function customTransport(applied: unknown[][]): TransportFactory {
  return (context) => {
    const own: unknown[] = [];
    applied.push(own);
    const prepareChange = ({ options }: PluginChange) => {
      if (options['colour'] === 'pink') throw new Error('not pink');
      return () => void own.push(options);
    };
    return Object.assign(world.network.wrap(memory({ fabric: world.fabric }))(context), { prepareChange });
  };
}

describe('reconfigure()', () => {
  test('a change of settings is applied atomically', async () => {
    const applied: unknown[][] = [];
    const a = await world.start('a', { ...withoutSeeds, transport: customTransport(applied) });
    a.entities(slow);
    const valid = { askTimeoutMs: 300, transport: { colour: 'red' }, metadata: { zone: 'b' } };
    const invalid = [
      { transport: { colour: 'pink' } },
      { maxRetries: -1 },
      { entities: { cart: {} } },
      { metadata: { zone: 'z'.repeat(4_080) } },
    ];
    for (const one of invalid)
      expect(() => a.reconfigure({ ...valid, ...one })).toThrow(
        expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }),
      );
    expect([applied, a.self().metadata['zone'], await msUntilTimeout(a)]).toEqual([[[]], undefined, 5_000]);
    a.reconfigure(valid);
    expect([applied, a.self().metadata['zone'], await msUntilTimeout(a)]).toEqual([
      [[{ colour: 'red' }]],
      'b',
      300,
    ]);
  });

  test('reconfigure() copies plugin options, and applies them to the plugins that the node creates when it rejoins', async () => {
    const applied: unknown[][] = [];
    await world.of('ab', {}, { a: { transport: customTransport(applied) } });
    const shades = ['dark'];
    world.node('a').reconfigure({ transport: { colour: 'red', shades } });
    world.node('a').reconfigure({ transport: { colour: 'blue', shades: undefined } });
    shades.push('changed later');
    await forceNewIncarnation();
    expect(applied.at(-1)).toEqual([{ colour: 'blue', shades: ['dark'] }]);
  });

  test.each<[unknown, string]>([
    [
      { port: 2 },
      'port can’t change while the node runs (other nodes connect to this address; a rolling restart changes it)',
    ],
    [{ clusterName: 'x' }, '(a different name identifies a different cluster)'],
    [{ leaseMs: 900 }, 'change it with reconfigureCluster()'],
    [{ remoting: { depthMax: 9 } }, 'remoting.depthMax can’t change'],
    [{ remoting: { ackDelayMs: 900 } }, 'remoting.ackDelayMs must be below remoting.retransmitMinMs'],
    [{ remoting: 'a secret' }, 'remoting must be an object, not a string'],
    [{ suspectTimeoutMs: 100 }, 'must be at least heartbeatIntervalMs'],
    [
      { transport: { queueMaxBytes: 9 } },
      'the plugin does not support reconfiguration; a rolling restart changes it',
    ],
    [{ transport: 'a secret' }, 'transport must be an object with plugin options.'],
    [{ transport: memory() }, 'transport can’t change while the node runs'],
    [JSON.parse('{"__proto__":{}}'), '__proto__ is not an option'],
    [{ discovery: {} }, 'discovery is not configured on this node'],
    [
      { gossip: { udp: ['a secret of sixteen bytes'] } },
      'gossip.udp can’t change while the node runs (the node started without UDP',
    ],
    [{ gossip: { udp: ['a secret'] } }, 'gossip.udp[0] must be a secret of at least 16 bytes, not a string'],
    [{ consensus: { lease: true } }, 'raft.lease can’t change'],
    [{ entities: { sloth: { shards: 2 } } }, 'entities.sloth.shards can’t change'],
    [{ entities: { sloth: null } }, 'entities.sloth must be an object'],
    [{ entities: { 'sloth.one': { passivateAfterMs: 5 } } }, 'a singleton is never passivated'],
  ])('the change %j is rejected with an error that explains why', async (changes, expectedMessage) => {
    const a = await world.start('a', { ...withoutSeeds, ...world.withRaft('a'), gossip: gossip() });
    a.entities(slow);
    a.singleton(slow, { name: 'one' });
    expect(() => a.reconfigure(changes as NodeChanges)).toThrow(expectedMessage);
  });

  test('reconfigure() keeps a preset that the config inherits from its prototype', async () => {
    const own = world.config('a', { ...withoutSeeds, ...world.withRaft('a') });
    const a = new ClusterManager(Object.assign(Object.create({ preset: 'fast' }), own));
    await settle(a.start());
    a.reconfigure({ metadata: { load: 1 } });
    const { settings } = a.inspect();
    await settle(a.stop());
    expect(settings).toMatchObject({ leaseMs: 800, electionTimeoutMs: 300 });
  });

  test('changing another option keeps the askTimeoutMs that was set on the actor system', async () => {
    const a = await world.start('a', withoutSeeds);
    a.system.reconfigure({ askTimeoutMs: 300 });
    a.reconfigure({ metadata: { load: 1 } });
    expect(await msUntilTimeout(a)).toBe(300);
  });

  test('plugin options cannot be changed before start()', () => {
    expect(() => world.make('a').reconfigure({ transport: {} })).toThrow('after start()');
  });

  test('a change is logged with its option names, unless only the metadata changed', async () => {
    const log = new LogRecorder();
    const a = await world.start('a', { ...withoutSeeds, logger: log.logger, transport: customTransport([]) });
    log.lines.length = 0;
    a.reconfigure({ metadata: { load: 1 } });
    a.reconfigure({ maxRetries: 1, transport: { colour: 'red' } });
    expect(log.lines.filter(({ message }) => message.includes('settings'))).toMatchObject([
      { fields: { changed: ['maxRetries', 'transport.colour'] } },
    ]);
  });
});

describe('reconfigurable settings', () => {
  test('a new logLevel applies to running actors, but not to the application’s own logger', async () => {
    const lines: string[] = [];
    const logger = pino({ level: 'warn' }, { write: (line) => lines.push(JSON.parse(line).msg) });
    const a = await world.start('a', { ...withoutSeeds, logger });
    const talker = a.registerActor(
      actor(Slow, {
        on: { wait: ({ log }) => log.debug('debug'), poke: ({ log }) => log.error('error'), feed: () => {} },
      }),
    );
    const loggedLines = async (): Promise<string[]> => {
      lines.length = 0;
      talker.tell.poke();
      await settle(talker.ask.wait());
      logger.debug('of the program');
      return lines;
    };
    expect(await loggedLines()).toEqual(['error']);
    a.reconfigure({ logLevel: 'debug' });
    expect(await loggedLines()).toEqual(['error', 'debug']);
    a.reconfigure({ logLevel: 'silent' });
    expect(await loggedLines()).toEqual([]);
  });

  test('audit lines are logged at every logLevel', async () => {
    const lines: string[] = [];
    const logger = pino({ level: 'warn' }, { write: (line) => lines.push(JSON.parse(line).msg) });
    const a = await world.start('a', { ...withoutSeeds, logger });
    let own: PartContext['logger'] = logger;
    await settle(
      a.open({
        name: 'desk',
        start: async (_, context) => void (own = context?.logger ?? own),
        stop: async () => {},
      }),
    );
    const audit = own.child({ audit: true });
    audit.info('first');
    for (const logLevel of ['error', 'silent'] as const) {
      a.reconfigure({ logLevel });
      audit.info(logLevel);
      own.info('no audit');
    }
    expect(lines).toEqual(['first', 'error', 'silent']);
  });

  test('a node with a longer heartbeat interval is not suspected, and takes longer to detect a crash', async () => {
    await world.of('ab', { heartbeatIntervalMs: 100, gossip: undefined });
    world.node('a').reconfigure({ heartbeatIntervalMs: 3_000 });
    await world.simulation.advance(20_000);
    expect(
      [...world.eventLog('a'), ...world.eventLog('b')].filter((one) => one.startsWith('suspect')),
    ).toEqual([]);
    const startMs = world.simulation.nowMs;
    world.crash('b');
    await world.waitForEvent('a', 'dead b');
    // By default, a suspect is declared dead after three heartbeat intervals.
    expect(world.simulation.nowMs - startMs).toBeGreaterThan(9_000);
  });

  test('a longer heartbeat interval delays the detection of a crash by gossip', async () => {
    await world.of('ab', { gossip: gossip() });
    world.node('a').reconfigure({ heartbeatIntervalMs: 10_000 });
    await world.simulation.advance(1_000);
    const startMs = world.simulation.nowMs;
    world.crash('b');
    await world.waitForEvent('a', 'dead b', 600_000);
    expect(world.simulation.nowMs - startMs).toBeGreaterThan(20_000);
  });

  test('a new windowMaxBytes applies to open sessions and to those of the next incarnation', async () => {
    const [a, b] = (await world.of('ab')) as [ClusterManager, ClusterManager];
    b.registerActor(slow, { name: 'sloth' });
    const countAccepted = async (): Promise<number> => {
      await world.simulation.advance(1_000);
      const ref = a.ref(Slow, `${b.address}/sloth`);
      return Array.from({ length: 900 }, () => ref.tell.feed('x'.repeat(200))).filter(
        (result) => result === 'accepted',
      ).length;
    };
    expect(await countAccepted()).toBe(900);
    a.reconfigure({ remoting: { windowMaxBytes: 100 } });
    a.reconfigure({ remoting: { ackDelayMs: 5 } });
    expect(await countAccepted()).toBeLessThan(200);
    await forceNewIncarnation();
    expect(await countAccepted()).toBeLessThan(200);
  });

  test('a new passivateAfterMs applies to active entities and to the next incarnation', async () => {
    const [a] = (await world.of('ab')) as [ClusterManager];
    const entity = a.entities(slow, { passivateAfterMs: Infinity }).get('one');
    const activeCountAfter = async (ms: number): Promise<number | undefined> => {
      await world.simulation.advance(ms);
      return a.inspect().entities[0]?.count;
    };
    entity.tell.poke();
    expect(await activeCountAfter(10_000)).toBe(1);
    a.reconfigure({ entities: { sloth: { passivateAfterMs: 20_000 } } });
    expect(await activeCountAfter(30_000)).toBe(0);
    await forceNewIncarnation();
    entity.tell.poke();
    expect([await activeCountAfter(10_000), await activeCountAfter(30_000)]).toEqual([1, 0]);
  });

  test('new Raft limits apply to running groups', async () => {
    const a = await world.start('a', { ...withoutSeeds, ...world.withRaft('a') });
    const emptyBytes = (): Uint8Array => new Uint8Array();
    const machine = {
      apply: emptyBytes,
      query: emptyBytes,
      async *snapshot() {},
      restore: () => Promise.resolve(),
    };
    const group = await settle(a.replicate('mine', machine));
    await settle(group.propose(new Uint8Array(5_000)));
    a.reconfigure({ consensus: { proposalMaxBytes: 4_000 } });
    await expect(settle(group.propose(new Uint8Array(5_000)))).rejects.toMatchObject({
      code: 'ACTOR_FRAME_TOO_LARGE',
    });
  });
});
