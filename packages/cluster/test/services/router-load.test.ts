// A least-load router knows which nodes are near, and which are busy.

import { actor, type ActorRef, ask, protocol, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from '../world.ts';

const Job = protocol('job', { run: tell<void>(), ping: ask<void, void>() });

let world: World;
let handled: Record<string, number>;
beforeEach(() => {
  world = new World();
  handled = { a: 0, b: 0, c: 0 };
});
afterEach(() => world.stop());

/** One actor at each of three nodes, in these zones. */
async function routerAmong(zones: string, preferZone?: boolean): Promise<ActorRef<typeof Job>> {
  const own = Object.fromEntries([...zones].map((zone, at) => ['abc'[at] ?? '', { metadata: { zone } }]));
  for (const node of await world.of('abc', {}, own)) {
    const { nodeId } = node.self();
    const count = (): void => void (handled[nodeId] = (handled[nodeId] ?? 0) + 1);
    const job = actor(Job, { on: { run: count, ping: count } });
    node.receptionist.register('jobs', node.registerActor(job, { name: 'job' }));
  }
  await world.simulation.runUntil(() => world.node('a').receptionist.find('jobs', Job).length === 3);
  return world.node('a').router(Job, { service: 'jobs', policy: 'least-load', preferZone });
}

function keepBusy(name: string, load: number): void {
  const { runtime } = world.seat(name);
  const again = (): void => {
    runtime.work(50 * load);
    runtime.after(50, again);
  };
  again();
}

/** The part of the tells that each node gets, once the loads are known. */
async function shares(jobs: ActorRef<typeof Job>): Promise<number[]> {
  for (let second = 0; second < 14; second += 1) {
    if (second === 10) handled = { a: 0, b: 0, c: 0 };
    for (let sent = 0; sent < 150; sent += 1) jobs.tell.run();
    await world.simulation.advance(1_000);
  }
  return Object.values(handled).map((count) => count / 600);
}

test('idle nodes take equal turns', async () => {
  expect(await shares(await routerAmong(''))).toEqual([1 / 3, 1 / 3, 1 / 3]);
});

test('a busy node gets tells as far as it has time, though none of them is an open ask', async () => {
  const jobs = await routerAmong('');
  keepBusy('b', 0.8);
  expect(await shares(jobs)).toEqual([0.45, 0.1, 0.45].map((share) => expect.closeTo(share, 1)));
});

test('messages stay in the zone, and follow the node to another one', async () => {
  const jobs = await routerAmong('xxy');
  expect(await shares(jobs)).toEqual([0.5, 0.5, 0]);
  world.node('a').reconfigure({ metadata: { zone: 'y' } });
  expect(await shares(jobs)).toEqual([0.5, 0, 0.5]);
});

test('they spill over when the zone is busy', async () => {
  const jobs = await routerAmong('xxy');
  for (const name of 'ab') keepBusy(name, 0.85);
  expect((await shares(jobs))[2]).toBeGreaterThan(0.6);
});

test('and when asks pile up in it', async () => {
  const jobs = await routerAmong('xyy');
  const some = (count: number): Promise<unknown> =>
    world.simulation.settle(Promise.all(Array.from({ length: count }, () => jobs.ask.ping())));
  await some(3);
  expect(handled).toEqual({ a: 3, b: 0, c: 0 });
  await some(9);
  expect(handled).toEqual({ a: 3 + 5, b: 2, c: 2 });
});

test('zones can be ignored, and only least-load knows them', async () => {
  expect(await shares(await routerAmong('xxy', false))).toEqual([1 / 3, 1 / 3, 1 / 3]);
  expect(() => world.node('a').router(Job, { service: 'jobs', policy: 'random', preferZone: true })).toThrow(
    /preferZone.*needs the policy least-load/,
  );
});
