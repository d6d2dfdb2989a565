import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { NodeAddress } from '@actor/core';
import type { TransportFactory } from '@actor/core/plugin';
import type { ClusterConfig } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

describe('the listen address of a new incarnation', () => {
  /**
   * Returns the listen address of each incarnation of `c`. The peers connect to `outside.test:7`, which is
   * forwarded to the address that `c` has bound.
   */
  async function recordListenAddresses(changes: Partial<ClusterConfig>): Promise<readonly NodeAddress[]> {
    const listenAddresses: NodeAddress[] = [];
    const advertised = { host: 'outside.test', port: 7 };
    const { transport } = world.config('c');
    let bound = advertised;
    const forwarding: TransportFactory = (context) => {
      const inner = transport(context);
      const send = inner.send.bind(inner);
      inner.send = (to, ...rest) => send(to.host === advertised.host ? bound : to, ...rest);
      return inner;
    };
    const behindNat: TransportFactory = (context) => {
      const inner = transport(context);
      const start = inner.start.bind(inner);
      const address = inner.address.bind(inner);
      listenAddresses.push(context.listen);
      inner.start = async (options) => {
        await start(options);
        bound = address();
      };
      inner.address = () => advertised;
      return inner;
    };
    await world.of('ab', { transport: forwarding });
    await world.start('c', { ...changes, transport: behindNat });
    await world.agree('abc');
    world.simulation.pause('c', 30_000);
    await world.waitForEvent('a', 'dead c');
    await world.agree('abc', 60_000);
    return listenAddresses;
  }

  test('a new incarnation listens at the previous listen address, not at the advertised address', async () => {
    const expected = { host: 'c.test', port: 1 };
    expect(await recordListenAddresses({})).toEqual([expected, expected]);
  });

  test('with port 0, a new incarnation tries its previous port and falls back to any free port', async () => {
    await world.start('z', { host: 'c.test', port: 7, joinAddresses: [] });
    // The advertised port is in use on this host, so it can't be bound.
    const listenAddresses = await recordListenAddresses({ port: 0, maxRetries: 1 });
    expect(listenAddresses[0]).toEqual({ host: 'c.test', port: 0 });
    expect(listenAddresses[1]).toEqual({ host: 'c.test', port: 7 });
    expect(listenAddresses.at(-1)).toEqual({ host: 'c.test', port: 0 });
  });
});

test('while a node is between incarnations, it has no members but keeps its address, and join() waits for the next incarnation', async () => {
  await world.of('abc');
  const c = world.node('c');
  world.simulation.pause('c', 30_000);
  await world.waitForEvent('c', 'declared-dead');
  expect([c.status(), c.members(), c.address]).toEqual(['joining', [], 'memory://c.test:1']);
  const before = c.self().incarnation;
  await world.simulation.settle(c.join(['a.test:1']));
  expect(c.self().incarnation).toBeGreaterThan(before);
  await world.agree('abc');
});

test('a join() that is in flight when an incarnation ends continues in the next one', async () => {
  await world.of('abc', { maxRetries: 100, retryDelayMs: 1_000 });
  const c = world.node('c');
  const join = c.join(['d.test:1']);
  world.simulation.pause('c', 30_000);
  await world.waitForEvent('c', 'declared-dead');
  await world.agree('abc', 30_000);
  await world.start('d', { joinAddresses: [] });
  await world.simulation.settle(join);
  await world.agree('abcd');
});

describe('a new incarnation whose port is in use', () => {
  /** Starts another node on the port of `c` between two incarnations of `c`. */
  async function occupyPort(changes: Partial<ClusterConfig> = { maxRetries: 5 }) {
    await world.of('abc', changes);
    world.simulation.pause('c', 30_000);
    await world.waitForEvent('c', 'declared-dead');
    await world.simulation.runUntil(() => world.fabric.find({ host: 'c.test', port: 1 }) === undefined);
    return world.start('z', { host: 'c.test', joinAddresses: [] });
  }

  test('a new incarnation binds its port once the port is free again', async () => {
    const occupant = await occupyPort();
    await world.simulation.advance(500);
    await world.simulation.settle(occupant.stop());
    await world.agree('abc', 30_000);
  });

  test('a new incarnation retries the bind maxRetries times, retryDelayMs apart', async () => {
    await occupyPort({ maxRetries: 3, retryDelayMs: 2_000 });
    const startMs = world.simulation.nowMs;
    await world.waitForEvent('c', 'failed', 20_000);
    expect(world.simulation.nowMs - startMs).toBeGreaterThanOrEqual(6_000);
    expect(world.simulation.nowMs - startMs).toBeLessThan(9_000);
  });

  test('a node fails if the port for its new incarnation stays in use', async () => {
    await occupyPort();
    await world.waitForEvent('c', 'failed');
    expect(world.node('c').health().reasons[0]).toMatch(/c\.test:1/);
    expect(world.node('c').members()).toEqual([]);
  });
});
