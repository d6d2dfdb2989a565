// Tests that `stallTimeoutMs` decides how long a node may stall with open connections.
import { expect, test } from 'vitest';
import { World } from '../world.ts';

/** Stalls `c` for the given time, and returns the events that `a` has seen some time after that. */
async function eventsAfterStall(world: World, stallMs: number): Promise<readonly string[]> {
  world.simulation.pause('c', stallMs);
  await world.simulation.advance(stallMs + 20_000);
  return world.eventLog('a');
}

test('a node is declared dead only if it stalls for longer than stallTimeoutMs', async () => {
  const world = new World();
  await world.of('abc', { stallTimeoutMs: 30_000 });
  expect(await eventsAfterStall(world, 25_000)).not.toContain('dead c');
  expect(await eventsAfterStall(world, 40_000)).toContain('dead c');
  await world.agree('abc');
});

test('with a higher stallTimeoutMs, a node stays a member through continuous long event loop turns', async () => {
  const world = new World();
  await world.of('abc', { stallTimeoutMs: 30_000 });
  for (let turn = 0; turn < 20; turn += 1) {
    world.simulation.pause('c', 10_000);
    await world.simulation.advance(10_000.01);
  }
  await world.simulation.advance(20_000);
  expect(world.eventLog('a')).not.toContain('dead c');
});

test('a running node applies a change of stallTimeoutMs', async () => {
  const world = new World();
  const nodes = await world.of('abc');
  for (const node of nodes) node.reconfigure({ stallTimeoutMs: 30_000 });
  expect(await eventsAfterStall(world, 25_000)).not.toContain('dead c');
  for (const node of nodes) node.reconfigure({ stallTimeoutMs: 5_000 });
  expect(await eventsAfterStall(world, 25_000)).toContain('dead c');
  await world.agree('abc');
});

test('a stalled node gets stallTimeoutMs even if the only other member crashes meanwhile', async () => {
  const world = new World();
  await world.of('abc', { stallTimeoutMs: 60_000 });
  world.crash('b');
  const events = await eventsAfterStall(world, 40_000);
  expect(events.filter((event) => event.startsWith('dead'))).toEqual(['dead b']);
});

test.each([
  ['one member', 'j'],
  ['all other members', 'bcdefghij'],
])('a higher stallTimeoutMs does not delay the detection of a crash of %s', async (_, crashed) => {
  const world = new World();
  await world.of('abcdefghij', { stallTimeoutMs: 60_000 });
  for (const name of crashed) world.crash(name);
  await world.simulation.advance(25_000);
  for (const name of crashed) expect(world.eventLog('a')).toContain(`dead ${name}`);
});
