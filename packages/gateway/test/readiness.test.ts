import { expect, test, vi } from 'vitest';
import { collectStream, World } from './world.ts';

/** Returns a client with a stream on node b. New connections are routed to node a. */
async function clientAtB() {
  const world = await World.of('ab');
  world.internet.only = 'b';
  const page = world.client();
  const lines = collectStream(page.lobby.stream.lines({ after: 0 }, { resume: () => ({ after: 0 }) }));
  await world.pass(500);
  world.internet.only = 'a';
  const fail = (node = 'b') =>
    vi
      .spyOn(world.node(node), 'health')
      .mockReturnValue({ live: true, ready: false, reasons: ['no quorum'] });
  return { world, lines, fail, ...page };
}

test('a node that is not ready moves its clients away, and accepts clients again once it is ready', async () => {
  const { world, lines, fail, lobby } = await clientAtB();
  const outage = fail();
  await world.pass(7_500);
  expect(world.wire.gateway?.nodeId).toBe('a');
  await world.settle(lobby.ask.say('hi'));
  await world.pass(500);
  expect([lines.values.length, world.errors]).toEqual([1, []]);
  expect(world.log).toEqual([expect.stringContaining('not ready')]);
  expect(world.service('b').checkAdmission({})).toMatchObject({ retryable: true });
  outage.mockRestore();
  world.internet.only = 'b';
  await world.settle(world.client().lobby.ask.me());
  expect(world.internet.wires).toHaveLength(3);
});

test('an unready node eventually disconnects a client that is still waiting for a reply', async () => {
  const { world, fail, lobby } = await clientAtB();
  const stuck = world.failure(lobby.ask.wait(100_000, { timeoutMs: 30_000 }));
  fail();
  expect(await stuck).toMatchObject({ code: 'ACTOR_LINK_LOST', outcome: 'unknown' });
  expect(world.wire.gateway?.nodeId).toBe('a');
});

test('a client that is relayed through a node that becomes unready reconnects elsewhere without losing its session', async () => {
  const { world, fail } = await clientAtB();
  world.wire.cut();
  await world.pass(1_000);
  expect(world.service('a').inspect()['relayed']).toBe(1);
  world.internet.only = 'b';
  fail('a');
  await world.pass(7_500);
  expect([world.wire.gateway?.nodeId, world.sessionCount]).toEqual(['b', 1]);
});

test('short readiness outages do not move any client', async () => {
  const { world, fail } = await clientAtB();
  for (let outages = 0; outages < 3; outages += 1) {
    const outage = fail();
    await world.pass(2_500);
    outage.mockRestore();
    await world.pass(1_500);
  }
  expect(world.internet.wires).toHaveLength(1);
});

test('a draining node completes a slow ask, although it is not ready', async () => {
  const { world, lobby } = await clientAtB();
  const slow = lobby.ask.wait(12_000, { timeoutMs: 30_000 });
  await world.pass(100);
  const stopping = world.node('b').stop({ drainMs: 14_000 });
  expect(await world.settle(slow)).toBe(12_000);
  await world.settle(stopping);
});
