import { reliable } from '@actor/client';
import { actor, ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import type { Line } from './room.ts';
import { numbers, reading, World } from './world.ts';

const resume = (last: Line | undefined): { after: number } => ({ after: last?.id ?? 0 });

describe('a cut', () => {
  test('200 asks through 20 cuts over three nodes run once each, in order', { tags: 'long' }, async () => {
    const world = await World.of('abc');
    const { lobby } = world.client({ askTimeoutMs: 60_000 });
    const lines = reading(lobby.stream.lines({ after: 0 }));
    const answers: Promise<number>[] = [];
    for (const text of numbers(200)) {
      answers.push(lobby.ask.say(text));
      await world.pass(answers.length % 10 === 0 ? 12 : 40);
      if (answers.length % 10 === 0) world.wire.cut();
    }
    expect(await world.settle(Promise.all(answers))).toEqual(numbers(200).map((text) => Number(text) + 1));
    await world.pass(1_000);
    expect(world.texts).toEqual(numbers(200));
    expect(lines.values).toEqual(world.stage.lines);
    // Its stream never ended, so no list of members would have changed.
    expect(world.stage.signals.map(({ aborted }) => aborted)).toEqual([false]);
    expect(new Set(world.internet.wires.map(({ gateway }) => gateway?.nodeId)).size).toBe(3);
  });

  test('a thousand cuts leave one session, and nothing else', { tags: 'long' }, async () => {
    const world = await World.of('abc');
    const { lobby } = world.client();
    for (const text of numbers(1_000)) {
      await world.settle(lobby.ask.say(text));
      world.wire.cut();
    }
    await world.pass(1_000);
    const sum = (name: string): number =>
      [...'abc'].reduce((all, at) => all + (world.service(at).inspect()[name] ?? 0), 0);
    expect(['sessions', 'cut', 'calls', 'handshakes'].map(sum)).toEqual([1, 0, 0, 0]);
    expect(sum('relayed')).toBeLessThanOrEqual(1);
    expect(world.texts).toEqual(numbers(1_000));
  });

  test('refused connections do not end the tries, whose waits grow up to a bound', async () => {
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

  test('on a stalled connection an ask expires, and the next one succeeds', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    await world.settle(lobby.ask.say('one'));
    world.wire.stall();
    expect(await world.failure(lobby.ask.say('two', { timeoutMs: 300 }))).toMatchObject({
      outcome: 'unknown',
    });
    await world.settle(lobby.ask.say('three', { timeoutMs: 1_500 }));
  });

  test('a client that only listens finds a stall by the missing beat, and keeps a quiet connection', async () => {
    const world = await World.of();
    const lines = reading(world.client().lobby.stream.lines({ after: 0 }));
    await world.pass(600_000);
    expect(world.internet.wires).toHaveLength(1);
    world.wire.stall();
    world.client({ token: 'bob' }).lobby.tell.post('hi');
    await world.pass(36_000);
    expect(lines.values).toHaveLength(1);
  });

  test('a session that is cut for 30 s ends, and its client goes on in a new one', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const [plain, resumed] = [{}, { resume }].map((how) => reading(lobby.stream.lines({ after: 0 }, how)));
    await world.pass(100);
    world.internet.only = 'nobody';
    world.wire.cut();
    await world.pass(29_000);
    expect(world.stage.signals[0]?.aborted).toBe(false);
    await world.pass(2_100);
    expect(world.stage.signals[0]?.aborted).toBe(true);
    lobby.tell.post('written offline');
    world.internet.only = 'a';
    await world.pass(6_000);
    expect(plain?.error).toMatchObject({ code: 'ACTOR_LINK_LOST', retryable: true });
    expect(resumed?.values).toMatchObject([{ text: 'written offline' }]);
  });

  test('a resume that its client has given up, and that is authenticated late, leaves the session alone', async () => {
    const world = await World.of();
    const { lobby } = world.client({ askTimeoutMs: 30_000 });
    await world.settle(lobby.ask.me());
    const quick = world.authenticate;
    world.authenticate = (given) => (
      (world.authenticate = quick),
      world.stage.pause(3_000).then(() => quick(given))
    );
    world.wire.cut();
    await world.simulation.runUntil(() => world.authenticate === quick);
    // The client knows that this socket is gone too, and the gateway does not.
    world.wire.listener = undefined;
    world.wire.cut();
    await world.settle(lobby.ask.echo('x'.repeat(20_000)));
    expect(await world.settle(lobby.ask.wait(5_000))).toBe(5_000);
  });

  test('a resume closes the older connection', async () => {
    const world = await World.of();
    const first = await world.raw();
    const second = await world.raw({ hello: 1, token: 'eve', session: first.session, seen: 0 });
    expect([second.session, first.wire.isOpen]).toEqual([first.session, false]);
  });
});

describe('the loss of a node', () => {
  test('asks fail as unknown, reliable tells go on once and in order, and streams resume', async () => {
    const world = await World.of('abc');
    world.internet.only = 'b';
    const { lobby } = world.client({ askTimeoutMs: 20_000 });
    const lines = reading(lobby.stream.lines({ after: 0 }, { resume }));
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
    expect(lines.values).toEqual(world.stage.lines);
    expect(world.errors).toMatchObject([{ code: 'ACTOR_LINK_LOST', outcome: 'unknown' }]);
  });

  test('a reliable tell that the next session refuses may have run in the one before', async () => {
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

  test.each(['b', 'c'])('a relayed client goes on when node %s is lost', async (lost) => {
    const world = await World.of('abc');
    world.internet.only = 'b';
    const { lobby } = world.client();
    const lines = reading(lobby.stream.lines({ after: 0 }, { resume }));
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
    expect(world.stage.signals).toHaveLength(lost === 'b' ? 2 : 1);
    if (lost === 'b') expect(world.service('c').inspect()['relayed']).toBe(0);
  });

  test(
    'in a drain clients move spread over time, relayed ones too, and no ask fails',
    { tags: 'long' },
    async () => {
      const world = await World.of('abc');
      const clients = numbers(36).map((at) => world.client({ token: `user-${at}` }));
      let [isOver, asks] = [false, 0];
      const asking = clients.map(async ({ lobby }) => {
        for (; !isOver; asks += 1) await Promise.all([lobby.ask.me(), world.stage.pause(200)]);
      });
      await world.pass(500);
      for (const wire of world.internet.open.slice(0, 10)) wire.cut();
      await world.pass(1_500);
      const before = world.internet.wires.length;
      const stopping = world.node('b').stop({ drainMs: 5_000 });
      await world.pass(4_990);
      expect(world.service('b').inspect()).toMatchObject({ sessions: 0, relayed: 0 });
      await world.settle(stopping);
      isOver = true;
      await world.settle(Promise.all(asking));
      const times = world.internet.wires.slice(before).map(({ dialledMs }) => dialledMs);
      expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(2_500);
      expect(asks).toBeGreaterThan(1_000);
      expect(world.errors).toEqual([]);
    },
  );

  test('in a drain, a slow ask does not make later ones expire', async () => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const { client, lobby } = world.client();
    const Slow = protocol('slow', { think: ask() });
    const slow = world
      .node('b')
      .registerActor(actor(Slow, { on: { think: () => world.stage.pause(8_000) } }));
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

  test.each(['stop', 'leave'] as const)('at a %s without a drain, clients move at once', async (how) => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const { lobby } = world.client();
    await world.settle(lobby.ask.me());
    // A node that stops waits for answers. One that only leaves is cut off from its cluster sooner.
    const asked = how === 'stop' && lobby.ask.wait(300);
    await world.pass(50);
    world.internet.only = 'a';
    await world.settle(Promise.all([world.node('b')[how](), asked]));
    await world.pass(100);
    expect(world.wire.gateway?.nodeId).toBe('a');
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
  });
});

describe('other versions', () => {
  test('unknown frames and fields do no harm, and count on both sides', async () => {
    const world = await World.of();
    const eve = await world.raw({ hello: 1, token: 'eve', more: true });
    await eve.say({ tomorrow: 1 }, { ask: 1, to: 'room', m: 'me', more: true });
    expect([eve.frames('value').length, eve.frames('seen').at(-1)]).toEqual([1, { seen: 2 }]);
  });

  test('a value with a tag that the client does not know costs its call alone', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const asked = lobby.ask.wait(1_000);
    await world.pass(100);
    world.wire.send('{"value":1,"p":{"$tomorrow":1}}');
    expect(await world.failure(asked)).toMatchObject({ code: 'ACTOR_BAD_FRAME', outcome: 'unknown' });
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
  });

  test('a client takes an error code that it does not know, and passes over an unknown frame', async () => {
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
