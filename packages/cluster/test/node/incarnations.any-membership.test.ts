// Tests that a node never reuses an incarnation number, because peers would confuse the sessions of the two
// incarnations.
import { actor, ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Echo = protocol('echo', { same: ask<number, number>() });
const echo = actor(Echo, { on: { same: (_ctx, number) => number } });

test('a node that restarts twice with its clock set back never reuses an incarnation number', async () => {
  const world = new World();
  const [a] = await world.of('abc');
  const firstIncarnation = world.seat('b').cluster.self().incarnation;
  world.crash('b');
  await world.waitForEvent('a', 'dead b');
  await world.waitForEvent('c', 'dead b');

  const healFirstPartition = world.network.partition(['a', 'b'], ['c']);
  const second = await world.start('b', { runtime: world.simulation.runtime('b', { offsetMs: -3_600_000 }) });
  second.registerActor(echo, { name: 'echo' });
  await world.agree('ab');
  const ref = a?.ref(Echo, 'memory://b.test:1/echo');
  for (let number = 0; number < 10; number += 1) {
    expect(await world.simulation.settle(ref?.ask.same(number) ?? Promise.reject())).toBe(number);
  }
  const secondIncarnation = second.self().incarnation;
  world.crash('b');
  world.network.partition(['b', 'c'], ['a']);
  healFirstPartition();

  const third = await world.start('b', { runtime: world.simulation.runtime('b', { offsetMs: -3_600_000 }) });
  third.registerActor(echo, { name: 'echo' });
  await world.agree('bc');
  expect(secondIncarnation).toBeGreaterThan(firstIncarnation);
  expect(third.self().incarnation).toBeGreaterThan(firstIncarnation);
  expect(third.self().incarnation).not.toBe(secondIncarnation);
  world.network.heal();
  // The peers may have declared `b` dead, in which case it starts a fourth incarnation.
  const currentIncarnation = (): number | undefined => third.self().incarnation;
  const hasMet = (): boolean =>
    a?.members().some(({ incarnation }) => incarnation === currentIncarnation()) === true;
  await world.simulation.runUntil(hasMet, { what: 'a has seen the current incarnation of b' });
  expect(await world.simulation.settle(ref?.ask.same(7) ?? Promise.reject())).toBe(7);
});

/**
 * Starts a second process with the node id `b`, at another address and without seeds. Its clock is off by
 * `offsetMs`.
 */
async function startDuplicateNode(world: World, offsetMs: number): Promise<ClusterManager> {
  const runtime = world.simulation.runtime('other', { offsetMs });
  return world.start('other', { nodeId: 'b', runtime, joinAddresses: [] });
}

test('a node can rejoin under its old name from a new address, even with its clock set back', async () => {
  const world = new World();
  await world.of('ab');
  world.crash('b');
  // This is long enough for the link to close, but too short for `b` to be declared dead.
  await world.simulation.advance(100);
  const restarted = await startDuplicateNode(world, -86_400_000);
  await world.simulation.settle(restarted.join(['a.test:1']));
  await world.simulation.advance(10_000);
  expect(restarted.status()).toBe('running');
  expect(world.node('a').members()).toContainEqual(restarted.self());
  await world.stop();
});

test('a node that has run alone fails when it joins a cluster in which a newer process has the same node name', async () => {
  const world = new World();
  const earlier = await startDuplicateNode(world, 0);
  await world.simulation.advance(1_000);
  const [a, later] = await world.of('ab');
  await world.simulation.settle(earlier.join(['a.test:1']).catch(() => {}));
  await world.simulation.advance(70_000);
  expect([earlier.status(), later?.status()]).toEqual(['failed', 'running']);
  expect(a?.members()).toContainEqual(later?.self());
  await world.stop();
});
