import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { DialQueue } from '../src/dial-queue.ts';

/** Queues 30 routes, whose dials last until the test ends them. */
function queueRoutes() {
  const simulation = new Simulation();
  const routes = Array.from({ length: 30 }, () => ({ isDialing: false, isEnded: false }));
  const dialed: typeof routes = [];
  const queue = new DialQueue<(typeof routes)[number]>(simulation.runtime('a'), (route) => {
    route.isDialing = true;
    dialed.push(route);
  });
  for (const route of routes) queue.add(route);
  return { simulation, routes, dialed, queue };
}

test('eight dials start at once, and the next when one of them has ended', async () => {
  const { simulation, dialed } = queueRoutes();
  await simulation.advance(10);
  expect(dialed).toHaveLength(8);
  dialed[0]!.isDialing = false;
  await simulation.advance(10);
  expect(dialed).toHaveLength(9);
});

test('thirty addresses that never respond are all dialed within 200 ms', async () => {
  const { simulation, dialed } = queueRoutes();
  await simulation.advance(200);
  expect(new Set(dialed).size).toBe(30);
});

test('a node whose turns take 200 ms starts no more dials while eight are in progress', async () => {
  const { simulation, dialed } = queueRoutes();
  for (let atMs = 0; atMs < 4_000; atMs += 200) simulation.after(atMs, () => simulation.pause('a', 199.99));
  await simulation.advance(4_000);
  expect(dialed).toHaveLength(8);
});

test('a waiting route is not dialed once the peer has connected, or the transport has stopped', async () => {
  const [connected, stopped] = [queueRoutes(), queueRoutes()];
  for (const route of connected.routes) route.isEnded = true;
  stopped.queue.stop();
  for (const { simulation, dialed } of [connected, stopped]) {
    await simulation.advance(1_000);
    expect(dialed).toHaveLength(8);
  }
});
