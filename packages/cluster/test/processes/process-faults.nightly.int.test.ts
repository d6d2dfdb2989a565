// Tests of node processes under CPU overload, network faults and connections from incompatible peers.

import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { ask, protocol, tell } from '@actor/core';
import { tcp } from '@actor/transport-tcp';
import type { ClusterConfig } from '../../src/index.ts';
import { freePort } from '../../../../tools/testing/free-port.mjs';
import { portOf, ProcessWorld, secret, time, type Child } from './process-world.int.ts';
import { Proxy } from './proxy.int.ts';

const Cart = protocol('cart', {
  add: tell<number>(),
  total: ask<void, number>(),
  echo: ask<unknown, unknown>(),
  block: tell<number>(),
  flood: tell<{ address: string; times: number }>(),
});

const cleanups: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

async function openWorld(config: Partial<ClusterConfig> = {}): Promise<ProcessWorld> {
  const world = await ProcessWorld.open(config);
  cleanups.push(() => world.close());
  return world;
}

/**
 * Starts the observer and one child process in one cluster, and returns them with a ref to the child's cart.
 */
async function startPair(config: Partial<ClusterConfig> = {}) {
  const world = await openWorld(config);
  const { stallTimeoutMs, heartbeatIntervalMs } = config;
  const child = world.spawn({ nodeName: 'b', stallTimeoutMs, heartbeatIntervalMs });
  const { address, self } = await child.running();
  const cart = world.observer.ref(Cart, `${address}/cart`);
  expect(await cart.ask.total()).toBe(0);
  return { world, child, cart, self };
}

const deathEvents = ({ world, child }: { world: ProcessWorld; child: Child }): readonly string[] => [
  ...world.eventLog('b').filter((kind) => kind === 'member-dead'),
  ...child.eventLog.filter((seen) => /member-dead|declared-dead/.test(seen)),
];

describe('a busy node is not declared dead', () => {
  test('a node that blocks its event loop for four seconds is suspected and then recovers', async () => {
    const fixture = await startPair();
    fixture.cart.tell.block(4_000);
    await fixture.world.waitForEvent('b', 'member-suspect');
    await fixture.world.waitForEvent('b', 'member-reachable');
    expect(await fixture.cart.ask.echo(1)).toBe(1);
    expect(deathEvents(fixture)).toEqual([]);
    expect(fixture.world.isAlive('b', fixture.self.incarnation)).toBe(true);
  });

  test('a node serves a thousand concurrent callers on an overloaded machine without being declared dead', async () => {
    const fixture = await startPair();
    const failures = new Set<unknown>();
    /** Keeps a thousand calls in flight for `ms`, and returns the number of answers. */
    async function load(ms: number): Promise<number> {
      const endMs = performance.now() + ms;
      let answers = 0;
      const caller = async (): Promise<void> => {
        while (performance.now() < endMs) {
          await fixture.cart.ask.echo({ id: answers, action: 'checkout' }).then(
            () => (answers += 1),
            (error: unknown) => failures.add(error),
          );
        }
      };
      await Promise.all(Array.from({ length: 1_000 }, caller));
      return answers;
    }
    await load(500);
    const burn = 'const endMs = Date.now() + 6_000; while (Date.now() < endMs);';
    const burners = Array.from({ length: 8 }, () =>
      fork('-e', { execPath: process.execPath, execArgv: ['-e', burn], stdio: 'ignore' }),
    );
    cleanups.push(() => {
      for (const burner of burners) burner.kill('SIGKILL');
      return Promise.resolve();
    });
    expect(await load(6_000)).toBeGreaterThan(1_000);
    await load(1_000);
    expect([...failures]).toEqual([]);
    expect(deathEvents(fixture)).toEqual([]);
  });

  test('a node that floods another with messages keeps responding, and neither is declared dead', async () => {
    const fixture = await startPair();
    fixture.cart.tell.flood({ address: `${fixture.world.observer.address}/nobody`, times: 300_000 });
    expect(await fixture.cart.ask.echo(1, { timeoutMs: 20_000 })).toBe(1);
    expect(deathEvents(fixture)).toEqual([]);
  });
});

test('messages to a suspended process are queued up to a limit, and the accepted ones arrive when it resumes', async () => {
  const fixture = await startPair({ stallTimeoutMs: 60_000 });
  fixture.child.process.kill('SIGSTOP');
  // Other test files have used this process, so only the growth says anything about the queue.
  const rssBefore = process.memoryUsage().rss;
  let accepted = 0;
  let last = '';
  // Send enough 1 kB messages to overflow both the send window and the socket buffers.
  const payload = 'x'.repeat(1_000);
  const cart = fixture.world.observer.ref(
    protocol('cart', { echo: tell<unknown>(), add: tell<unknown>() }),
    fixture.cart.address,
  );
  for (let round = 0; round < 200 && last !== 'rejected'; round += 1) {
    for (let count = 0; count < 200 && last !== 'rejected'; count += 1) {
      last = cart.tell.add(payload);
      if (last === 'accepted') accepted += 1;
    }
    await time.pass(1);
  }
  expect(last).toBe('rejected');
  expect(accepted).toBeGreaterThan(1_000);
  expect(process.memoryUsage().rss - rssBefore).toBeLessThan(500_000_000);
  fixture.child.process.kill('SIGCONT');
  let total: unknown;
  // The ask is rejected too while the queue is full, so retry it.
  for (let attempts = 0; total === undefined && attempts < 5_000; attempts += 1) {
    await time.pass(1);
    total = await fixture.cart.ask.total(undefined, { timeoutMs: 20_000 }).catch(() => undefined);
  }
  expect(String(total)).toHaveLength(accepted * payload.length + 1);
  expect(deathEvents(fixture)).toEqual([]);
});

/**
 * Starts the observer and a child that reach each other only through proxies, and returns them with a ref to
 * the child's cart.
 */
async function startProxiedPair(config: Partial<ClusterConfig>) {
  const [toObserver, toChild] = [await Proxy.open(), await Proxy.open()];
  const [observerPort, childPort] = [await freePort(), await freePort()];
  toObserver.forwardTo(observerPort);
  toChild.forwardTo(childPort);
  const timing = { maxRetries: 1, ...config };
  const world = await openWorld({
    port: observerPort,
    transport: tcp({ secret, advertise: { port: toObserver.port } }),
    ...timing,
  });
  cleanups.unshift(() => Promise.all([toObserver.close(), toChild.close()]));
  const child = world.spawn({
    nodeName: 'b',
    port: childPort,
    tcp: { secret, advertise: { port: toChild.port } },
    ...timing,
  });
  const { address, self } = await child.running();
  const cart = world.observer.ref(Cart, `${address}/cart`);
  return { world, child, self, cart, proxies: [toObserver, toChild] };
}

test('connections that a firewall silently drops are replaced before a node is declared dead', async () => {
  const fixture = await startProxiedPair({});
  fixture.cart.tell.add(7);
  expect(await fixture.cart.ask.total()).toBe(7);
  for (const proxy of fixture.proxies) proxy.dropConnections();
  fixture.cart.tell.add(1);
  // The message waits for the next connection and is delivered exactly once.
  expect(await fixture.cart.ask.total(undefined, { timeoutMs: 20_000 })).toBe(8);
  expect(deathEvents(fixture)).toEqual([]);
});

test('nodes that declared each other dead reconnect as soon as the network heals, before the next discovery round', async () => {
  const { world, child, proxies, cart } = await startProxiedPair({
    discoveryIntervalMs: 120_000,
    maxRetries: 3,
  });
  for (const proxy of proxies) {
    proxy.dropConnections();
    proxy.cut('silent');
  }
  await world.waitForEvent('b', 'member-dead');
  await time.eventually(
    () => child.eventLog.includes('member-dead observer'),
    'the child has declared the observer dead',
  );
  for (const proxy of proxies) proxy.heal();
  await time.eventually(() => world.member('b') !== undefined, 'the child has rejoined');
  expect(await cart.ask.total(undefined, { timeoutMs: 20_000 })).toBe(0);
});

describe('a partition between processes', () => {
  test.each(['silent', 'refused'] as const)(
    'two processes rejoin after a %s partition, and their actors keep their state',
    async (mode) => {
      const { world, child, self, cart, proxies } = await startProxiedPair({
        stallTimeoutMs: 2_000,
        discoveryIntervalMs: 500,
      });
      cart.tell.add(7);
      expect(await cart.ask.total()).toBe(7);

      for (const proxy of proxies) proxy.cut(mode);
      await world.waitForEvent('b', 'member-dead');
      await time.eventually(
        () => child.eventLog.includes('member-dead observer'),
        'the child has declared the observer dead',
      );
      const before = [self.incarnation, world.observer.self().incarnation];
      for (const proxy of proxies) proxy.heal();
      // One of the two nodes starts a new incarnation. Both rejoin, and the actor keeps its state.
      await time.eventually(() => world.member('b') !== undefined, 'the child has rejoined');
      await time.eventually(
        () =>
          child.eventLog.lastIndexOf('member-up observer') >
          child.eventLog.lastIndexOf('member-dead observer'),
        'the child sees the observer again',
      );
      await time.eventually(() => world.observer.status() === 'running', 'the observer runs');
      const after = [world.member('b')?.incarnation ?? 0, world.observer.self().incarnation];
      expect(after).not.toEqual(before);
      expect(await cart.ask.total()).toBe(7);
    },
  );
});

describe('incompatible peers', () => {
  test('a node whose transport protocol version is incompatible with the cluster’s fails with ACTOR_PROTOCOL_MISMATCH', async () => {
    const transport = tcp({ insecure: true });
    const world = await openWorld({ transport });
    // The hello starts with: magic (4 bytes), size (2), kind (1), versionMin (2), versionMax (2).
    const proxy = await Proxy.open((hello) => {
      const changed = Buffer.from(hello);
      changed.writeUInt16BE(7, 7);
      changed.writeUInt16BE(9, 9);
      return changed;
    });
    cleanups.push(() => proxy.close());
    proxy.forwardTo(portOf(world.observer.address));
    const joinAddresses = [`127.0.0.1:${proxy.port}`];
    const child = world.spawn({ nodeName: 'b', tcp: { insecure: true }, joinAddresses, maxRetries: 1 });
    await time.eventually(
      () => child.last?.status === 'failed' && child.last.code !== undefined,
      'the child has failed',
    );
    expect(child.last?.code).toBe('ACTOR_PROTOCOL_MISMATCH');
    expect(world.observer.members()).toHaveLength(1);
  });

  test('connections that send garbage or nothing do not affect the cluster', async () => {
    const fixture = await startPair();
    const { port } = fixture.self.address;
    const sockets = Array.from({ length: 40 }, () => connect(port, '127.0.0.1'));
    for (const [index, socket] of sockets.entries()) {
      socket.on('error', () => {});
      if (index % 2 === 0) socket.once('connect', () => socket.write(randomBytes(index * 500 + 1)));
    }
    cleanups.push(() => {
      for (const socket of sockets) socket.destroy();
      return Promise.resolve();
    });
    await Promise.all(sockets.filter((socket) => socket.connecting).map((socket) => once(socket, 'connect')));
    for (let count = 0; count < 200; count += 1) expect(await fixture.cart.ask.echo(count)).toBe(count);
    // A real node can still join while those connections are open.
    const third = fixture.world.spawn({ nodeName: 'c' });
    await third.running();
    await time.eventually(() => fixture.world.observer.members().length === 3, 'three members');
    expect(deathEvents(fixture)).toEqual([]);
  });
});
