import { reliable } from '@actor/client';
import { describe, expect, test } from 'vitest';
import type { Line } from './room.ts';
import { numbers, reading, World } from './world.ts';

const resume = (last: Line | undefined): { after: number } => ({ after: last?.id ?? 0 });

describe('a cut', () => {
  test('200 asks through 20 cuts over three nodes run once each, in order', async () => {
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

  test('a thousand cuts leave one session, and nothing else', async () => {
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

  test('in a drain clients move spread over time, relayed ones too, and no ask fails', async () => {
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

describe('limits', () => {
  test('a client that withholds `seen` holds a bounded amount, and goes on when it says it', async () => {
    const world = await World.of();
    for (const id of numbers(400))
      world.stage.lines.push({ id: Number(id), by: '', text: 'x'.repeat(10_000) });
    const eve = await world.raw();
    await eve.say({ stream: 1, to: 'room', m: 'lines', p: { after: 0 }, credit: 1e9 });
    await world.pass(3_000);
    await eve.say({ ask: 2, to: 'room', m: 'me', ms: 60_000 });
    expect([eve.frames('item').length, eve.frames('value').length]).toEqual([100, 0]);
    await eve.say({ seen: 100 });
    await world.pass(500);
    expect([eve.frames('item').length, eve.frames('value').length]).toEqual([200, 1]);
  });

  test("a subject's cut sessions give way to its new ones, and others are not touched", async () => {
    const world = await World.of('a', { subjectSessionsMax: 2 });
    const [first] = [await world.raw(), await world.raw()];
    expect((await world.raw()).frames()).toMatchObject([{ code: 'ACTOR_STREAMS_FULL', retryable: true }]);
    expect((await world.raw({ hello: 1, token: 'ada' })).session).toBeDefined();
    first.wire.cut();
    expect((await world.raw()).session).toBeDefined();
    expect(world.service().inspect()).toMatchObject({ sessions: 3, cut: 0 });
  });

  test("a subject's sessions hold a bounded amount together: cut ones go first, then answers", async () => {
    const world = await World.of('a', { sessionMaxBytes: 100_000, subjectMaxBytes: 200_000 });
    world.stage.raw = 'x'.repeat(90_000);
    const asked = async () => {
      const eve = await world.raw();
      await eve.say({ ask: 1, to: 'room', m: 'raw' });
      return eve;
    };
    const [first] = [await asked(), await asked()];
    expect((await asked()).frames('error')).toMatchObject([
      { code: 'ACTOR_SEND_QUEUE_FULL', outcome: 'unknown' },
    ]);
    first.wire.cut();
    expect((await asked()).frames('value')).toHaveLength(1);
    expect(world.service().inspect()).toMatchObject({ sessions: 3, cut: 0 });
  });

  test('a client that sends beyond its window is refused, and one that floods is cut', async () => {
    const world = await World.of();
    const [eager, flood] = [await world.raw(), await world.raw()];
    await eager.say(...numbers(1_000).map((p) => ({ tell: null, to: 'room', m: 'post', p })));
    expect(eager.frames('refused')).toMatchObject([{ code: 'ACTOR_BAD_FRAME' }]);
    await flood.say(...numbers(10_100).map(() => '{"seen":0}'));
    expect(flood.wire.isOpen).toBe(false);
  });

  test('a session has no more subscriptions than the limit', async () => {
    const world = await World.of('a', { topicsMax: 2 });
    const eve = await world.raw();
    await eve.say(...[1, 2, 3].map((id) => ({ subscribe: id, to: `prices/${id}` })));
    expect(eve.frames('error')).toMatchObject([{ error: 3, code: 'ACTOR_STREAMS_FULL', retryable: false }]);
  });

  test('before its hello a connection has five seconds, and one small frame', async () => {
    const world = await World.of();
    const [silent, hasty] = [await world.raw({}), await world.raw({})];
    const large = await world.raw({ hello: 1, token: 'x'.repeat(17_000) });
    world.authenticate = () => world.stage.pause(50).then(() => ({ subject: 'eve' }));
    await hasty.say({ hello: 1, token: 'eve' }, { tell: null, to: 'room', m: 'post', p: 'hi' });
    expect([large, hasty].map(({ frames }) => frames()[0]?.['code'])).toEqual([
      'ACTOR_BAD_FRAME',
      'ACTOR_BAD_FRAME',
    ]);
    await world.pass(5_000);
    expect(silent.wire.isOpen).toBe(false);
    expect(world.service().inspect()).toMatchObject({ sessions: 0, handshakes: 0 });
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
