// Tests a cluster that starts paused: what it holds back, how the pause spreads, and how it ends.
import { ask, durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import type { CheckRestore } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, ClusterManager } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  return world.stop();
});

const { settle, advance } = simulatedTime(() => world.simulation);
const warningsOf = (name: string): string => world.node(name).health().warnings?.join('\n') ?? '';
const pausedNodes = (names: string): string => [...names].filter((n) => world.node(n).isPaused()).join('');

const Shop = protocol('shop', {
  order: ask<void, void>(),
  expire: ask<number | null, void>(),
  count: ask<void, number>(),
  mail: tell<string>(),
});

/** Returns a function that starts a node. All its nodes share one store, and record their side effects. */
function shops() {
  const effects: string[] = [];
  const shared = memoryStateStore()();
  const stop = async (): Promise<void> => {};
  const store = () =>
    new Proxy(shared, {
      get(target, key) {
        const member: unknown =
          key === 'stop' ? stop : key === 'scope' ? 'cluster' : Reflect.get(target, key);
        return typeof member === 'function' ? (member.bind(target) as unknown) : member;
      },
    });
  const shop = durable(Shop, {
    state: () => ({ count: 0 }),
    on: {
      order(ctx) {
        ctx.outbox(Shop, 'warehouse').tell.mail('outbox');
        ctx.remind('r', { afterMs: 1 }, message('mail', 'reminder'));
      },
      expire(ctx, deleteAfterMs) {
        ctx.state.count += 1;
        ctx.deleteAfter(deleteAfterMs);
      },
      count: ({ state }) => state.count,
      mail: (_, why) => void effects.push(why),
    },
  });
  const starter = (name: string) =>
    durable(protocol(name, { wake: ask<void, void>() }), {
      state: () => ({}),
      onStart: () => void effects.push(name),
      on: { wake() {} },
    });
  const start = async (name: string, config: Partial<ClusterConfig> = {}, hasStarters = false) => {
    const cluster = world.make(name, config);
    const handle = cluster.entities(shop, { store, shards: 4 });
    if (hasStarters) cluster.singleton(starter('singleton'), { name: 'one', store });
    const remembered = cluster.entities(starter('remembered'), { store, shards: 1, remember: true });
    await settle(cluster.start());
    return { cluster, shops: handle, remembered };
  };
  return { effects, start };
}

describe('a paused node', () => {
  test('delivers no reminder and no outbox message until it is resumed', async () => {
    const { effects, start } = shops();
    const { cluster, shops: all } = await start('a', { startPaused: true });
    await settle(all.get('1').ask.order());
    await advance(70_000);
    expect(effects).toEqual([]);
    expect(cluster.inspect().outbox).toMatchObject([{ backlogs: [{ count: 1 }] }]);
    expect(await settle(cluster.resume())).toEqual({ wasPaused: true, pending: [] });
    await advance(2_500);
    expect(effects.toSorted()).toEqual(['outbox', 'reminder']);
  });

  test('serves entities that are past their deadline, and deletes them only after the resume', async () => {
    const { cluster, shops: all } = await shops().start('a', { startPaused: true });
    const counts = () => settle(Promise.all(['kept', 'gone'].map((id) => all.get(id).ask.count())));
    for (const id of ['kept', 'gone']) await settle(all.get(id).ask.expire(1_000));
    await advance(30_000);
    expect(await counts()).toEqual([1, 1]);
    await settle(all.get('kept').ask.expire(null));
    await settle(cluster.resume());
    await advance(1_000);
    expect(await settle(all.expiresAt('gone'))).toBeUndefined();
    expect(await counts()).toEqual([2, 0]);
  });

  test('starts no singleton and no remembered entity until it is resumed', async () => {
    const { effects, start } = shops();
    await settle((await start('a')).remembered.get('1').ask.wake());
    world.crash('a');
    effects.length = 0;
    const { cluster } = await start('a', { startPaused: true }, true);
    await advance(20_000);
    expect(effects).toEqual([]);
    await settle(cluster.resume());
    await advance(100);
    expect(effects.toSorted()).toEqual(['remembered', 'singleton']);
  });

  test('is ready, and reports the pause in its health, inspection and log', async () => {
    const log = new LogRecorder();
    const cluster = await world.start('a', { startPaused: true, logger: log.logger });
    expect(cluster.inspect()).toMatchObject({ isPaused: true, health: { ready: true } });
    expect(warningsOf('a')).toMatch(/paused.*CLI command "resume"/);
    expect(log.at('warn')).toContain(warningsOf('a'));
    await settle(cluster.resume());
    expect(cluster.inspect()).not.toHaveProperty('isPaused');
    expect(log.at('info')).toContain('the cluster was resumed');
  });
});

describe('in a cluster', () => {
  test('a node without the option is paused before it starts any work, even after the first node is gone', async () => {
    const { effects, start } = shops();
    const { shops: all } = await start('a', { startPaused: true });
    await settle(Promise.all([...'12345678'].map((id) => all.get(id).ask.order())));
    await start('b');
    await settle(world.node('a').stop());
    await start('c');
    await advance(30_000);
    expect([pausedNodes('bc'), effects]).toEqual(['bc', []]);
  });

  test('a node that still has the option joins a resumed cluster without pausing it, and warns', async () => {
    await world.of('ab', { startPaused: true });
    await settle(world.node('a').resume());
    for (const name of 'ab') {
      await settle(world.node(name).stop());
      await world.start(name, { startPaused: true });
      await world.agree('ab');
      await advance(100);
      expect(pausedNodes('ab')).toBe('');
    }
    expect(warningsOf('b')).toMatch(/still has startPaused/);
  });

  test('resume() reports an unreachable member, which resumes once it is reachable', async () => {
    await world.of('abc', { startPaused: true, suspectTimeoutMs: 20_000 });
    world.network.isolate('c');
    const result = await settle(world.node('a').resume({ timeoutMs: 1_000 }));
    expect([result.pending, pausedNodes('abc')]).toEqual([['c'], 'c']);
    world.network.heal();
    await world.simulation.runUntil(() => pausedNodes('abc') === '');
  });

  test('resume() changes nothing in a cluster that is not paused', async () => {
    await world.of('ab');
    expect(await settle(world.node('a').resume())).toEqual({ wasPaused: false, pending: [] });
    await world.start('c', { startPaused: true });
    await advance(1_000);
    expect(pausedNodes('abc')).toBe('abc');
  });

  test('with Raft on disk, the pause and the resume both survive a crash of all nodes', async () => {
    const restart = (config: Partial<ClusterConfig> = {}) => {
      for (const name of world.seats.keys()) world.crash(name);
      return world.of('abc', config, Object.fromEntries([...'abc'].map((n) => [n, world.withRaft(n)])));
    };
    await restart({ startPaused: true });
    await advance(1_000);
    await restart();
    expect(pausedNodes('abc')).toBe('abc');
    await settle(world.node('b').resume());
    await restart();
    expect(pausedNodes('abc')).toBe('');
  });
});

describe('on a restored database', () => {
  /** Starts the nodes. Returns a function with which a node reads the pause, and gets the answer after `delayMs`. */
  async function startOnRestored(names: string, config: Partial<ClusterConfig> = {}) {
    const checks = new Map<string, CheckRestore | undefined>();
    const idle = durable(protocol('idle', {}), { state: () => ({}), on: {} });
    const shared = Object.assign(memoryStateStore()(), { scope: 'cluster', stop: async () => {} });
    for (const name of names) {
      const cluster = world.make(name, config);
      cluster.entities(idle, { store: (context) => (checks.set(name, context.checkRestore), shared) });
      await settle(cluster.start());
    }
    await world.agree(names);
    await advance(1_000);
    let isHeld = true;
    return async (name: string, delayMs = 0): Promise<void> =>
      checks.get(name)?.({
        async isHeld() {
          const answer = isHeld;
          await new Promise<void>((resolve) => world.simulation.after(delayMs, resolve));
          return answer;
        },
        end: async () => void (isHeld = false),
      });
  }

  test('resume() waits for a member that has heard of it from another, but has not read the database yet', async () => {
    const read = await startOnRestored('abc');
    await settle(Promise.all([read('a'), read('b'), read('c', 3_000)]));
    const heal = world.network.oneWay(['a'], ['c']);
    const resuming = world.node('a').resume();
    await advance(100);
    heal();
    expect([(await settle(resuming)).pending, pausedNodes('abc')]).toEqual([[], '']);
  });

  test.each(['a', 'b'])('a read that %s began before resume() does not pause it afterwards', async (name) => {
    const read = await startOnRestored('ab');
    await settle(Promise.all([read('a'), read('b')]));
    const reading = read(name, 2_000);
    expect((await settle(world.node('a').resume())).pending).toEqual([]);
    await settle(reading);
    expect(pausedNodes('ab')).toBe('');
  });

  test.each(['a', 'b'])('resume() reports %s at its timeout if a read of that node hangs', async (name) => {
    const read = await startOnRestored('ab');
    await settle(Promise.all([read('a'), read('b')]));
    void read(name, 600_000);
    const startMs = world.simulation.nowMs;
    expect((await settle(world.node('a').resume({ timeoutMs: 1_000 }))).pending).toEqual([name]);
    expect(world.simulation.nowMs - startMs).toBeLessThan(1_100);
  });

  test('resume() waits for the members of a cluster that was resumed before', async () => {
    const read = await startOnRestored('ab', { startPaused: true });
    await settle(world.node('a').resume());
    await settle(Promise.all([read('a'), read('b')]));
    expect([(await settle(world.node('a').resume())).pending, pausedNodes('ab')]).toEqual([[], '']);
  });
});

test('ACTOR_START_PAUSED is the default of startPaused, and an unknown value is an error', () => {
  const isPaused = (value: string, startPaused?: boolean): boolean => {
    vi.stubEnv('ACTOR_START_PAUSED', value);
    return new ClusterManager(world.config('a', { startPaused })).isPaused();
  };
  expect(['1', 'TRUE', '0', ''].map((value) => isPaused(value))).toEqual([true, true, false, false]);
  expect(isPaused('1', false)).toBe(false);
  expect([isPaused('yes'), isPaused(' Off\r')]).toEqual([true, false]);
  expect(() => isPaused('maybe')).toThrow(/ACTOR_START_PAUSED.*must be 1, true, 0 or false, not "maybe"/);
});
