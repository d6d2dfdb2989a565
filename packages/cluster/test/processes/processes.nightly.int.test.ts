// Tests of how a cluster of processes over TCP reacts to SIGKILL, SIGSTOP and restarts.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { actor, ask, protocol, systemRuntime, tell, type ActorRef } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { tcp, type TcpOptions } from '@actor/transport-tcp';
import { freePort } from '../../../../tools/testing/free-port.mjs';
import {
  portOf,
  ProcessWorld,
  secret,
  startNode,
  time,
  type Child,
  type Report,
} from './process-world.int.ts';
import { withTimersOf } from '../../../../tools/testing/manual-timers.ts';

const Cart = protocol('cart', { add: tell<number>(), total: ask<void, number>() });
const Watcher = protocol('watchman', { watch: tell<{ ref: ActorRef }>() });

let world: ProcessWorld;
beforeEach(async () => (world = await ProcessWorld.open({ askTimeoutMs: 120_000 })));
afterEach(() => world.close());

/** Spawns node `b` for a new observer that suspects a silent node only when the test advances the clock. */
async function spawnWithClock(clock: Simulation): Promise<Child> {
  await world.close();
  world = await ProcessWorld.open({ runtime: withTimersOf(clock, systemRuntime()) });
  return world.spawn({ nodeName: 'b', stallTimeoutMs: 120_000 });
}

/** Spawns an actor that watches the address, and returns the live list of terminations reported to it. */
function watchTerminations(address: string): string[] {
  const seen: string[] = [];
  const watcher = actor(Watcher, {
    on: { watch: (ctx, { ref }) => ctx.watch(ref) },
    onTerminated: (_, ref) => void seen.push(ref.address),
  });
  const watcherRef = world.observer.registerActor(watcher, { name: 'watchman' });
  watcherRef.tell.watch({ ref: world.observer.ref(Cart, address) });
  return seen;
}

describe('process failures', () => {
  test('a killed process is suspected, then declared dead, and a watcher of its actor is notified once', async () => {
    const clock = new Simulation();
    const child = await spawnWithClock(clock);
    const { address } = await child.running();
    const ref = world.observer.ref(Cart, `${address}/cart`);
    ref.tell.add(2);
    expect(await ref.ask.total()).toBe(2);
    const seen = watchTerminations(`${address}/cart`);
    await world.observer.ref(Cart, `${address}/cart`).ask.total();

    child.process.kill('SIGKILL');
    await child.exited();
    // The observer reads the last heartbeats before its clock moves.
    await time.pass(1);
    await clock.advance(10_000);
    await world.waitForEvent('b', 'member-suspect');
    await world.waitForEvent('b', 'member-dead');
    await time.eventually(() => seen.length > 0, 'the watcher is notified');
    expect(seen).toEqual([`${address}/cart`]);
    expect(world.eventLog('b')).toEqual(['member-up', 'member-suspect', 'member-dead']);
  });

  test('a killed process that restarts on the same port replaces its previous incarnation', async () => {
    const killed = world.spawn({ nodeName: 'b' });
    const first = await killed.running();
    killed.process.kill('SIGKILL');
    await killed.exited();
    const { port } = first.self.address;
    const second = await world.spawn({ nodeName: 'b', port }).running();
    expect(second.self.incarnation).toBeGreaterThan(first.self.incarnation);
    await time.eventually(
      () => world.isAlive('b', second.self.incarnation),
      'the new incarnation is a member',
    );
    expect(await world.observer.ref(Cart, `${first.address}/cart`).ask.total()).toBe(0);
    const death = world.events.find((event) => event.kind === 'member-dead');
    expect(death).toMatchObject({ member: { incarnation: first.self.incarnation } });
  });

  test('a suspended process rejoins with a new incarnation and keeps its actors', async () => {
    const child = world.spawn({ nodeName: 'b' });
    const first = await child.running();
    const ref = world.observer.ref(Cart, `${first.address}/cart`);
    ref.tell.add(7);
    expect(await ref.ask.total()).toBe(7);
    child.process.kill('SIGSTOP');
    await world.waitForEvent('b', 'member-dead');
    child.process.kill('SIGCONT');
    const isBack = (): boolean =>
      child.last?.status === 'running' && (child.last.self?.incarnation ?? 0) > first.self.incarnation;
    await time.eventually(isBack, 'the child has a new incarnation');
    const again = child.last?.self?.incarnation ?? 0;
    await time.eventually(() => world.isAlive('b', again), 'the new incarnation is a member');
    expect(child.last?.address).toBe(first.address);
    expect(await ref.ask.total()).toBe(7);
  });

  test('a suspended process whose name was taken by another fails with ACTOR_NAME_TAKEN when it resumes', async () => {
    const sleeper = world.spawn({ nodeName: 'b' });
    await sleeper.running();
    sleeper.process.kill('SIGSTOP');
    const second = await world.spawn({ nodeName: 'b' }).running();
    await time.eventually(
      () => world.isAlive('b', second.self.incarnation),
      'the second process is a member',
    );
    sleeper.process.kill('SIGCONT');
    await time.eventually(() => sleeper.last?.status === 'failed', 'the first process has failed');
    expect(sleeper.last?.code).toBe('ACTOR_NAME_TAKEN');
    expect(await world.observer.ref(Cart, `${second.address}/cart`).ask.total()).toBe(0);
    expect(world.isAlive('b', second.self.incarnation)).toBe(true);
  });

  test('a process that shuts down gracefully is reported as having left', async () => {
    const child = await spawnWithClock(new Simulation());
    await child.running();
    child.process.send('stop');
    await world.waitForEvent('b', 'member-left');
    await child.exited();
    expect(child.process.exitCode).toBe(0);
    expect(world.eventLog('b')).toEqual(['member-up', 'member-left']);
  });
});

describe('startup failures of a process', () => {
  const failureReport = (config: object): Promise<Report | undefined> => {
    const child = world.spawn({ nodeName: 'b', maxRetries: 1, ...config });
    return time
      .eventually(
        () => child.last?.status === 'failed' && child.last.code !== undefined,
        'the child has failed',
      )
      .then(() => child.last);
  };

  test('a node with the wrong secret fails with ACTOR_UNAUTHENTICATED', async () => {
    const report = await failureReport({ tcp: { secret: 'another secret of some length' } });
    expect(report?.code).toBe('ACTOR_UNAUTHENTICATED');
    expect(world.observer.members()).toHaveLength(1);
  });

  test('a node of another cluster is rejected', async () => {
    const report = await failureReport({ clusterName: 'other' });
    expect(report?.code).toMatch(/ACTOR_(UNAUTHENTICATED|PROTOCOL_MISMATCH)/);
  });

  test('a node whose port is in use fails with ACTOR_BIND_FAILED', async () => {
    const report = await failureReport({ port: portOf(world.observer.address) });
    expect(report?.code).toBe('ACTOR_BIND_FAILED');
  });
});

test.each(['::1', 'localhost'])('nodes find each other at %s', async (host) => {
  const options: TcpOptions = { secret };
  const first = await startNode({ nodeName: 'first', host, transport: tcp(options) });
  const second = await startNode({
    nodeName: 'second',
    host,
    transport: tcp(options),
    joinAddresses: [first.address],
  });
  await time.eventually(() => first.members().length === 2, 'two members');
  expect(second.members().map((member) => member.nodeId)).toEqual(['first', 'second']);
  await Promise.all([first.stop({ deadlineMs: 1_000 }), second.stop({ deadlineMs: 1_000 })]);
});

test('a node whose seeds include itself under another host name runs alone, and can be joined by that name', async () => {
  const port = await freePort();
  const joinAddresses = [`localhost:${port}`, `localhost:${await freePort()}`];
  const options = { transport: tcp({ secret }), joinAddresses, maxRetries: 1 };
  const first = await startNode({ nodeName: 'first', port, ...options });
  expect(first.status()).toBe('running');
  const second = await startNode({ nodeName: 'second', ...options });
  await time.eventually(() => first.members().length === 2, 'two members');
  await Promise.all([first.stop({ deadlineMs: 1_000 }), second.stop({ deadlineMs: 1_000 })]);
});
