// Tests of the lifecycle methods of a node when they are called twice, too early, too late or concurrently.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { actor, ask, protocol, tell } from '@actor/core';
import type { ClusterEvent } from '../../src/index.ts';
import { World } from '../world.ts';

const Idle = protocol('idle', { poke: tell<void>(), nap: ask<void, void>() });
const idle = actor(Idle, { on: { poke: () => {}, nap: () => {} } });
const nodeStoppedError = { code: 'ACTOR_NODE_STOPPED', outcome: 'none' };

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

test('an ask before start() or after leave() or stop() rejects with a non-retryable error', async () => {
  const a = world.make('a', { joinAddresses: [] });
  const refs = [a.entities(Idle).get('one'), a.ref(Idle, 'memory://b.test:1/idle')];
  const expectAsksToReject = async (expected: object): Promise<void> => {
    for (const ref of refs)
      await expect(world.simulation.settle(ref.ask.nap())).rejects.toMatchObject(expected);
  };
  await expectAsksToReject({ code: 'ACTOR_NODE_NOT_STARTED', retryable: false });
  await world.simulation.settle(a.start());
  await world.simulation.settle(a.leave());
  await expectAsksToReject(nodeStoppedError);
  await world.simulation.settle(a.stop());
  await expectAsksToReject(nodeStoppedError);
});

describe('a stopped node', () => {
  test('a stopped node rejects start(), join() and registerActor() with ACTOR_NODE_STOPPED', async () => {
    const a = await world.start('a');
    await world.simulation.settle(a.stop());
    await expect(a.start()).rejects.toMatchObject(nodeStoppedError);
    await expect(a.join(['b.test:1'])).rejects.toMatchObject(nodeStoppedError);
    expect(() => a.registerActor(idle, { name: 'idle' })).toThrow(expect.objectContaining(nodeStoppedError));
    expect(a.members()).toEqual([]);
    expect(a.inspect()).toMatchObject({ status: 'stopped', address: undefined });
    await world.simulation.settle(a.leave());
    await world.simulation.settle(a.stop());
    expect(a.status()).toBe('stopped');
  });

  test('a stopped node releases its address for a new node with the same name', async () => {
    const a = await world.start('a');
    await world.simulation.settle(a.stop());
    const restarted = await world.start('a');
    expect(restarted.status()).toBe('running');
  });
});

describe('leave()', () => {
  test('calling leave() repeatedly leaves the cluster once', async () => {
    const [, b] = await world.of('ab');
    if (b === undefined) throw new Error('no node');
    expect(b.leave()).toBe(b.leave());
    await world.simulation.settle(b.leave());
    await world.simulation.settle(b.leave({ deadlineMs: 0 }));
    expect(world.eventLog('a').filter((each) => each === 'left b')).toHaveLength(1);
    expect(world.eventLog('b').filter((each) => each === 'leaving')).toHaveLength(1);
    await expect(b.start()).rejects.toMatchObject(nodeStoppedError);
  });

  test('stop() during leave() leaves the cluster once and stops the node', async () => {
    const [, b] = await world.of('ab');
    if (b === undefined) throw new Error('no node');
    const left = b.leave();
    await world.simulation.settle(Promise.all([left, b.stop()]));
    expect(b.status()).toBe('stopped');
    expect(world.eventLog('a').filter((each) => each.endsWith('b'))).toEqual(['up b', 'left b']);
  });

  test('leave() during startup aborts start()', async () => {
    const a = world.make('a');
    const start = a.start();
    await world.simulation.advance(100);
    const leave = a.leave();
    await expect(world.simulation.settle(start)).rejects.toMatchObject(nodeStoppedError);
    await world.simulation.settle(leave);
    expect(a.members()).toEqual([]);
    await world.simulation.settle(a.stop());
    expect(a.status()).toBe('stopped');
  });

  test('a node that leaves before start() can never start', async () => {
    const a = world.make('a');
    await world.simulation.settle(a.leave());
    await expect(a.start()).rejects.toMatchObject(nodeStoppedError);
    await world.simulation.settle(a.stop());
    expect(a.status()).toBe('stopped');
  });
});

test('after stop({ endsProcess: true }), start() and open() stay pending instead of rejecting', async () => {
  const settled: string[] = [];
  const trackSettlement = (name: string, promise: Promise<unknown>): void => {
    const end = (): void => void settled.push(name);
    promise.then(end, end);
  };
  const [early, late] = [world.make('a'), world.make('b')];
  const page = { name: 'page', start: () => Promise.resolve(), stop: () => Promise.resolve() };
  trackSettlement('pending start', early.start());
  await world.simulation.advance(100);
  await world.simulation.settle(Promise.all([early, late].map((node) => node.stop({ endsProcess: true }))));
  trackSettlement('late start', late.start());
  trackSettlement('late part', late.open(page));
  await world.simulation.advance(60_000);
  expect([early.status(), late.status(), settled]).toEqual(['stopped', 'stopped', []]);
});

test('a node that failed to start is still stopped by `await using`', async () => {
  await world.start('a');
  const conflicting = world.make('b', { host: 'a.test' });
  const scope = async (): Promise<void> => {
    await using cluster = conflicting;
    await cluster.start();
  };
  await expect(world.simulation.settle(scope())).rejects.toMatchObject({ code: 'ACTOR_BIND_FAILED' });
  expect(conflicting.status()).toBe('stopped');
  expect(world.node('a').status()).toBe('running');
});

test('aborting one event stream does not affect the others', async () => {
  const a = await world.start('a', { joinAddresses: [] });
  const controller = new AbortController();
  const seen: ClusterEvent[] = [];
  const watching = (async () => {
    for await (const event of a.events({ signal: controller.signal })) seen.push(event);
  })();
  controller.abort();
  await world.simulation.settle(watching);
  await world.start('b', { joinAddresses: ['a.test:1'] });
  await world.agree('ab');
  expect(seen).toEqual([]);
  expect(world.eventLog('a')).toContain('up b');
  // A stream whose signal is already aborted ends immediately.
  const late = a.events({ signal: controller.signal });
  expect(await world.simulation.settle(late.next())).toMatchObject({ done: true });
});

test('no node is suspected or has to rejoin when wall clocks jump forward or back by a day', async () => {
  const clusters = await world.of('abc');
  const before = clusters.map((cluster) => cluster.self().incarnation);
  world.seat('a').runtime.jump(86_400_000);
  world.seat('b').runtime.jump(-86_400_000);
  await world.simulation.advance(60_000);
  expect(clusters.map((cluster) => cluster.self().incarnation)).toEqual(before);
  for (const name of 'abc') {
    expect(world.view(name)).toBe('abc');
    expect(world.eventLog(name).filter((each) => /suspect|dead/.test(each))).toEqual([]);
  }
});
