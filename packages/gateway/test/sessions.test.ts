import { reliable } from '@actor/client';
import { actor, ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import type { Line } from './room.ts';
import { numbers, collectStream, World } from './world.ts';

const resume = (last: Line | undefined): { after: number } => ({ after: last?.id ?? 0 });

describe('reconnects', () => {
  test('the client keeps reconnecting with bounded backoff while connections are refused', async () => {
    const world = await World.of();
    world.internet.only = 'nobody';
    const { lobby } = world.client();
    const sent = reliable(lobby).tell.post('hi', { timeoutMs: 200_000 });
    await world.pass(120_000);
    expect(world.internet.wires.length).toBeGreaterThan(24);
    expect(world.internet.wires.length).toBeLessThan(80);
    world.internet.only = 'a';
    await world.pass(5_100);
    expect(world.texts).toEqual(['hi']);
    await sent;
  });

  test('on a stalled connection, an ask times out and the next one succeeds', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    await world.settle(lobby.ask.say('one'));
    world.wire.stall();
    expect(await world.failure(lobby.ask.say('two', { timeoutMs: 300 }))).toMatchObject({
      outcome: 'unknown',
    });
    await world.settle(lobby.ask.say('three', { timeoutMs: 1_500 }));
  });

  test('an idle client keeps its connection, and detects a stall by the missing heartbeat', async () => {
    const world = await World.of();
    const lines = collectStream(world.client().lobby.stream.lines({ after: 0 }));
    await world.pass(600_000);
    expect(world.internet.wires).toHaveLength(1);
    world.wire.stall();
    world.client({ token: 'bob' }).lobby.tell.post('hi');
    await world.pass(36_000);
    expect(lines.values).toHaveLength(1);
  });

  test('a session ends after 30 s without a connection, and its client continues in a new one', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const [plain, resumed] = [{}, { resume }].map((how) =>
      collectStream(lobby.stream.lines({ after: 0 }, how)),
    );
    await world.pass(100);
    world.internet.only = 'nobody';
    world.wire.cut();
    await world.pass(29_000);
    expect(world.controls.signals[0]?.aborted).toBe(false);
    await world.pass(2_100);
    expect(world.controls.signals[0]?.aborted).toBe(true);
    lobby.tell.post('written offline');
    world.internet.only = 'a';
    await world.pass(6_000);
    expect(plain?.error).toMatchObject({ code: 'ACTOR_LINK_LOST', retryable: true });
    expect(resumed?.values).toMatchObject([{ text: 'written offline' }]);
  });

  test('a connection that the client has abandoned does not affect the session when its authentication finishes late', async () => {
    const world = await World.of();
    const { lobby } = world.client({ askTimeoutMs: 30_000 });
    await world.settle(lobby.ask.me());
    const quick = world.authenticate;
    world.authenticate = (given) => (
      (world.authenticate = quick),
      world.controls.pause(3_000).then(() => quick(given))
    );
    world.wire.cut();
    await world.simulation.runUntil(() => world.authenticate === quick);
    // Only the client notices that this socket is closed, not the gateway.
    world.wire.listener = undefined;
    world.wire.cut();
    await world.settle(lobby.ask.echo('x'.repeat(20_000)));
    expect(await world.settle(lobby.ask.wait(5_000))).toBe(5_000);
  });

  test('resuming a session closes its previous connection', async () => {
    const world = await World.of();
    const first = await world.raw();
    const second = await world.raw({ hello: 1, token: 'eve', session: first.session, seen: 0 });
    expect([second.session, first.wire.isOpen]).toEqual([first.session, false]);
  });
});

describe('node failures and shutdowns', () => {
  test('when a node crashes, asks fail with the outcome unknown, reliable tells run once in order, and streams resume', async () => {
    const world = await World.of('abc');
    world.internet.only = 'b';
    const { lobby } = world.client({ askTimeoutMs: 20_000 });
    const lines = collectStream(lobby.stream.lines({ after: 0 }, { resume }));
    await world.pass(500);
    const posts = numbers(3).map((text) => reliable(lobby).tell.post(text));
    const asked = lobby.ask.wait(100);
    lobby.tell.post('plain');
    await world.pass(15);
    world.internet.only = 'c';
    world.crash('b');
    await world.pass(5);
    posts.push(reliable(lobby).tell.post('later'));
    expect(await world.failure(asked)).toMatchObject({ code: 'ACTOR_LINK_LOST', outcome: 'unknown' });
    await world.settle(Promise.all(posts));
    await world.pass(500);
    expect(world.texts.filter((text) => text !== 'plain')).toEqual([...numbers(3), 'later']);
    expect(lines.values).toEqual(world.controls.lines);
    expect(world.errors).toMatchObject([{ code: 'ACTOR_LINK_LOST', outcome: 'unknown' }]);
  });

  test('a reliable tell that is denied when resent after a node crash reports the outcome "unknown"', async () => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const { lobby } = world.client();
    await world.settle(lobby.ask.me());
    const sent = reliable(lobby).tell.post('pay');
    await world.simulation.runUntil(() => world.texts.length === 1);
    world.crash('b');
    world.internet.only = 'a';
    world.allows = () => false;
    expect(await world.failure(sent)).toMatchObject({ code: 'ACTOR_FORBIDDEN', outcome: 'unknown' });
  });

  test.each(['b', 'c'])(
    'a client whose session is on node b and whose socket is on node c can still make calls after node %s crashes',
    async (lost) => {
      const world = await World.of('abc');
      world.internet.only = 'b';
      const { lobby } = world.client();
      const lines = collectStream(lobby.stream.lines({ after: 0 }, { resume }));
      await world.pass(500);
      world.internet.only = 'c';
      world.wire.cut();
      await world.pass(500);
      expect(world.service('c').inspect()['relayed']).toBe(1);
      world.internet.only = 'a';
      world.crash(lost);
      await world.settle(reliable(lobby).tell.post('hi'));
      await world.pass(30_000);
      expect(lines.values).toMatchObject([{ text: 'hi' }]);
      expect(world.sessionCount).toBe(lost === 'b' ? 2 : 1);
      if (lost === 'b') expect(world.service('c').inspect()['relayed']).toBe(0);
    },
  );

  test('during a drain, a slow ask does not make later asks time out', async () => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const { client, lobby } = world.client();
    const Slow = protocol('slow', { think: ask() });
    const slow = world
      .node('b')
      .registerActor(actor(Slow, { on: { think: () => world.controls.pause(8_000) } }));
    world.internet.gateways.get('b')?.exposures.add(Slow, { messages: ['think'], to: () => slow });
    const thought = client.ref<typeof Slow>('slow').ask.think(undefined, { timeoutMs: 30_000 });
    await world.pass(500);
    world.internet.only = 'a';
    world.service('b').drain(100);
    await world.pass(200);
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
    await world.settle(thought);
    await world.pass(500);
    expect(world.wire.gateway?.nodeId).toBe('a');
  });

  test.each(['stop', 'leave'] as const)(
    'clients move immediately when their node calls %s() without a drain',
    async (how) => {
      const world = await World.of('ab');
      world.internet.only = 'b';
      const { lobby } = world.client();
      await world.settle(lobby.ask.me());
      // A stopping node waits for pending replies. A node that only leaves loses contact with its cluster
      // sooner.
      const asked = how === 'stop' && lobby.ask.wait(300);
      await world.pass(50);
      world.internet.only = 'a';
      await world.settle(Promise.all([world.node('b')[how](), asked]));
      await world.pass(100);
      expect(world.wire.gateway?.nodeId).toBe('a');
      expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
    },
  );
});

describe('forward compatibility', () => {
  test('the gateway ignores unknown frames and fields, but still acknowledges the frames', async () => {
    const world = await World.of();
    const eve = await world.raw({ hello: 1, token: 'eve', more: true });
    await eve.say({ tomorrow: 1 }, { ask: 1, to: 'room', m: 'me', more: true });
    expect([eve.frames('value').length, eve.frames('seen').at(-1)]).toEqual([1, { seen: 2 }]);
  });

  test('a value with an unknown type tag fails only its own call', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const asked = lobby.ask.wait(1_000);
    await world.pass(100);
    world.wire.send('{"value":1,"p":{"$tomorrow":1}}');
    expect(await world.failure(asked)).toMatchObject({ code: 'ACTOR_BAD_FRAME', outcome: 'unknown' });
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
  });

  test('a client accepts an unknown error code, and ignores an unknown frame', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const asked = lobby.ask.wait(1_000);
    await world.pass(100);
    world.wire.send('{"tomorrow":1}');
    world.wire.send('{"error":1,"code":"ACTOR_OF_TOMORROW","outcome":"none","retryable":true,"more":1}');
    expect(await world.failure(asked)).toMatchObject({
      code: 'ACTOR_OF_TOMORROW',
      outcome: 'none',
      retryable: true,
    });
  });
});
