import { reliable } from '@actor/client';
import { subtopic } from '@actor/core';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { prices } from './room.ts';
import { numbers, collectStream, World } from './world.ts';

describe('calls', () => {
  test("a client connects on its first call, and handlers receive the user's subject", async () => {
    const world = await World.of();
    const { client, lobby } = world.client();
    const statuses: string[] = [];
    client.onStatus((status) => statuses.push(status));
    await world.pass(1_000);
    expect([client.status, world.internet.wires.length]).toEqual(['idle', 0]);
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
    expect(world.controls.lines).toEqual([{ id: 1, by: 'ada', text: 'hi' }]);
    await world.settle(client.close());
    expect(statuses).toEqual(['connecting', 'open', 'closed']);
    expect(await world.failure(lobby.ask.say('hi'))).toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
    expect(lobby.tell.post('hi')).toBe('dropped');
  });

  test('dates, maps, sets, bytes and bigints keep their types, also across nodes', async () => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const value = {
      at: new Date(5),
      map: new Map([[1n, new Set(['x'])]]),
      bytes: Uint8Array.of(1, 2),
      odd: { $date: 1 },
    };
    const echoed = (await world.settle(world.client().lobby.ask.echo(value))) as typeof value;
    expect({ ...echoed, bytes: [...echoed.bytes] }).toEqual({ ...value, bytes: [1, 2] });
  });

  test('a refusal (an error that the protocol declares) reaches the client with its typed details', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const error = await world.failure(lobby.ask.say('HELLO'));
    expect(lobby.isRefusal(error, 'tooLoud') && error.details.atMost).toBe(3);
    expectTypeOf(lobby.ask.say).returns.toEqualTypeOf<Promise<number>>();
    // @ts-expect-error
    expect(lobby.isRefusal(error, 'other')).toBe(false);
  });

  test('messages stay in order even if `to` takes a different time for each', async () => {
    const world = await World.of();
    let turn = 0;
    world.allows = () => world.controls.pause((turn += 7) % 20).then(() => true);
    const { lobby } = world.client();
    for (const text of numbers(30)) lobby.tell.post(text);
    await world.settle(lobby.ask.say('last'));
    expect(world.texts).toEqual([...numbers(30), 'last']);
  });

  test('asks beyond openCallsMax wait until earlier ones finish', async () => {
    const world = await World.of('a', { openCallsMax: 2 });
    const { lobby } = world.client();
    const all = Promise.all(numbers(20).map(() => lobby.ask.wait(100)));
    await world.pass(500);
    expect(world.service().inspect()['calls']).toBe(2);
    expect(await world.settle(all)).toHaveLength(20);
  });

  test('a stream beyond openCallsMax is rejected immediately', async () => {
    const world = await World.of('a', { openCallsMax: 2 });
    const { lobby } = world.client();
    const streams = [0, 1, 2].map(() => collectStream(lobby.stream.lines({ after: 0 })));
    await world.pass(200);
    expect(streams.map(({ error }) => error)).toMatchObject([
      undefined,
      undefined,
      { code: 'ACTOR_STREAMS_FULL' },
    ]);
  });

  test('an ask that times out or is aborted cancels its handler, and reports the outcome "none" if it was never sent', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const early = await world.failure(lobby.ask.say('never', { timeoutMs: 5 }));
    expect(early).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'none' });
    const late = await world.failure(lobby.ask.wait(400, { timeoutMs: 200 }));
    expect(late).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'unknown' });
    await world.pass(400);
    const controller = new AbortController();
    world.simulation.after(100, () => controller.abort('enough'));
    expect(await world.failure(lobby.ask.wait(400, { signal: controller.signal }))).toBe('enough');
    await world.pass(50);
    expect(world.controls.signals.map(({ aborted }) => aborted)).toEqual([true, true]);
    expect([world.texts, world.internet.wires.length]).toEqual([[], 1]);
  });

  test("tell returns 'rejected' when the client sends too fast, and no accepted tell is lost", async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const accepted = numbers(5_000).filter((text) => lobby.tell.post(text) === 'accepted');
    expect(accepted.length).toBeLessThan(2_000);
    await world.pass(3_000);
    expect(world.texts.length).toBeGreaterThan(350);
    expect(world.texts.length).toBeLessThanOrEqual(400);
    world.wire.cut();
    await world.pass(20_000);
    expect(world.texts).toEqual(accepted);
    expect(world.internet.wires).toHaveLength(2);
  });

  test('close() waits for pending tells, and ends streams immediately', async () => {
    const world = await World.of();
    const { client, lobby } = world.client();
    const lines = collectStream(lobby.stream.lines({ after: 0 }));
    for (const text of numbers(150)) lobby.tell.post(text);
    await world.settle(client.close());
    await world.pass(50);
    expect(world.texts).toEqual(numbers(150));
    expect([lines.error, world.errors]).toMatchObject([{ code: 'ACTOR_NODE_STOPPED' }, []]);
    expect(world.controls.signals[0]?.aborted).toBe(true);
    expect(world.service().inspect()).toMatchObject({ sessions: 0, calls: 0 });
  });

  test('queued tells still run after the page closes its socket', async () => {
    const world = await World.of();
    world.allows = () => world.controls.pause(50).then(() => true);
    const { wire } = await world.raw();
    for (const p of numbers(3)) wire.socket.send(JSON.stringify({ tell: null, to: 'room', m: 'post', p }));
    wire.socket.close(1_001);
    await world.pass(500);
    expect([world.texts, world.service().inspect()['sessions']]).toEqual([numbers(3), 0]);
  });

  test("tells that are queued when a client disconnects stay rate-limited, and are discarded when the user's sessions are ended", async () => {
    const world = await World.of('a', { callsPerSecond: 2 });
    const eve = await world.raw();
    await eve.say(...numbers(200).map((p) => ({ tell: null, to: 'room', m: 'post', p })));
    eve.wire.socket.close(1_000);
    await world.pass(1_200);
    expect(world.texts).toHaveLength(4);
    await world.settle(world.service().end('eve'));
    await world.pass(10_000);
    expect([world.texts.length, world.service().inspect()['sessions']]).toEqual([4, 0]);
  });

  test('an oversized or unserializable message fails its own call without closing the connection', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const large = 'ä'.repeat(40_000);
    lobby.tell.post(large);
    expect(await world.failure(lobby.ask.say(large))).toMatchObject({
      code: 'ACTOR_FRAME_TOO_LARGE',
      message: expect.stringMatching(/65536 bytes \(frameMaxBytes\): it has 800\d\d\./),
      outcome: 'none',
    });
    expect(lobby.tell.post(large)).toBe('dropped');
    expect(await world.failure(lobby.ask.echo(/x/))).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    expect(await world.settle(lobby.ask.say('small'))).toBe(1);
    expect(world.errors).toMatchObject([
      { code: 'ACTOR_FRAME_TOO_LARGE' },
      { code: 'ACTOR_FRAME_TOO_LARGE' },
    ]);
    expect(world.internet.wires).toHaveLength(1);
  });

  test('a reliable tell is deduplicated by key, separately for each user', async () => {
    const world = await World.of();
    const [ada, bob] = [world.client(), world.client({ token: 'bob' })];
    for (const { lobby } of [ada, bob, ada, bob])
      await world.settle(reliable(lobby).tell.post('hi', { key: '1' }));
    expect(world.controls.lines.map(({ by }) => by)).toEqual(['ada', 'bob']);
  });

  test("a reliable tell is retried while the gateway's `to` function throws, but not when it denies access", async () => {
    const world = await World.of();
    const { client, lobby } = world.client();
    let failures = 3;
    const { allows } = world;
    world.allows = (access) =>
      failures-- > 0 ? Promise.reject(new Error('database unavailable')) : allows(access);
    await world.settle(reliable(lobby).tell.post('hi'));
    expect(world.texts).toEqual(['hi']);
    const refused = reliable(client.ref<typeof import('./room.ts').Room>('room', 'private')).tell.post('no');
    expect(await world.failure(refused)).toMatchObject({ code: 'ACTOR_FORBIDDEN', outcome: 'none' });
  });
});

describe('streams', () => {
  test('flow-control frames from many fast streams do not get the client disconnected for flooding', async () => {
    const world = await World.of();
    world.internet.delayMs = 0.1;
    for (let id = 1; id <= 700; id += 1) world.controls.lines.push({ id, by: '', text: '' });
    const { lobby } = world.client();
    const reads = numbers(20).map(() => collectStream(lobby.stream.lines({ after: 0 }, { aheadMax: 1 })));
    await world.pass(2_000);
    expect([reads.every(({ values }) => values.length === 700), world.internet.wires.length]).toEqual([
      true,
      1,
    ]);
  });

  test.each(['a', 'b'])(
    'streams that saturate a slow connection to node %s deliver all values',
    async (node) => {
      const world = await World.of('ab');
      world.internet.only = node;
      for (let id = 1; id <= 100; id += 1)
        world.controls.lines.push({ id, by: '', text: 'x'.repeat(10_000) });
      const { lobby } = world.client();
      await world.settle(lobby.ask.me());
      const { wire, internet } = world;
      const send = wire.send.bind(wire);
      wire.send = (text) => {
        internet.delayMs = 10 + (wire.downBytes + text.length) / 1_000;
        send(text);
        internet.delayMs = 10;
      };
      const reads = [1, 2, 3].map(() => collectStream(lobby.stream.lines({ after: 0 })));
      await world.pass(10_000);
      expect(reads.map(({ values, error }) => error ?? values.length)).toEqual([100, 100, 100]);
    },
  );

  test('an infinite timeout is accepted, and a NaN timeout or an invalid aheadMax is rejected', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    expect(await world.settle(lobby.ask.wait(8_000, { timeoutMs: Infinity }))).toBe(8_000);
    expect(await world.failure(lobby.ask.me(undefined, { timeoutMs: NaN }))).toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
    });
    for (const aheadMax of [0, Infinity])
      expect(() => lobby.stream.lines({ after: 0 }, { aheadMax })).toThrow('aheadMax');
  });

  test('a stream handler runs at most aheadMax values ahead, and stops when the reader stops', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    for (const text of numbers(100)) lobby.tell.post(text);
    const lines = lobby.stream.lines({ after: 0 }, { aheadMax: 4 });
    await world.settle(lines.next());
    await world.pass(1_000);
    expect(world.wire.down.filter((text) => text.startsWith('{"item"'))).toHaveLength(4);
    const rest = collectStream(lines);
    await world.pass(2_000);
    expect(rest.values).toHaveLength(99);
    await world.settle(lines.return?.() as Promise<unknown>);
    await world.pass(50);
    expect([rest.hasEnded, rest.error, world.controls.signals[0]?.aborted]).toEqual([true, undefined, true]);
  });

  test('a stream ends when its signal aborts or its timeout expires', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const controller = new AbortController();
    const resume = (): { after: number } => ({ after: 0 });
    const aborted = collectStream(lobby.stream.lines({ after: 0 }, { signal: controller.signal, resume }));
    const timed = collectStream(lobby.stream.lines({ after: 0 }, { timeoutMs: 300, resume }));
    await world.pass(100);
    controller.abort('enough');
    await world.pass(500);
    expect([aborted.error, timed.error]).toMatchObject(['enough', { code: 'ACTOR_ASK_TIMEOUT' }]);
    expect(world.service().inspect()['calls']).toBe(0);
  });
});

describe('topics', () => {
  const subscribeToPrices = (world: World, name = 'prices') => {
    const received: [cents: number, missed: number][] = [];
    const { client } = world.client();
    const end = client.subscribe<typeof prices>(name, ({ cents }, missed) => received.push([cents, missed]));
    return { received, end, client };
  };

  test("clients receive a topic's values from any node, and share one cluster subscription per topic", async () => {
    const world = await World.of('ab');
    world.internet.only = 'a';
    const [first, pens] = [subscribeToPrices(world), subscribeToPrices(world, 'prices/pens')];
    await world.pass(500);
    world.node('b').publish(prices, { cents: 1 });
    world.node('b').publish(subtopic(prices, 'pens'), { cents: 9 });
    await world.pass(100);
    const second = subscribeToPrices(world);
    await world.pass(100);
    world.node('b').publish(prices, { cents: 2 });
    await world.pass(100);
    expect([first, second, pens].map(({ received }) => received.join(' '))).toEqual([
      '1,0 2,0',
      '2,0',
      '9,0',
    ]);
    expect(world.service().inspect()['topics']).toBe(2);
    for (const { end } of [first, second, pens]) end();
    await world.pass(500);
    expect(world.node('b').publish(prices, { cents: 3 })).toBe('no-route');
  });

  test('two subscriptions of one client each get every value once, and can be ended separately', async () => {
    const world = await World.of();
    const { received, client } = subscribeToPrices(world);
    const also: number[] = [];
    const end = client.subscribe<typeof prices>('prices', ({ cents }) => also.push(cents));
    for (const cents of [1, 2]) {
      await world.pass(100);
      world.node('a').publish(prices, { cents });
      await world.pass(100);
      end();
    }
    expect([received.join(' '), also]).toEqual(['1,0 2,0', [1]]);
  });

  test.each(['a', 'b'])(
    'a stalled subscriber on node %s skips to the latest value and is told how many it missed',
    async (node) => {
      const world = await World.of('ab');
      world.internet.only = 'a';
      const { received } = subscribeToPrices(world);
      await world.pass(200);
      world.internet.only = node;
      world.wire.cut();
      await world.pass(1_000);
      world.wire.stall();
      for (let cents = 1; cents <= 500; cents += 1) {
        world.node('a').publish(prices, { cents, pad: 'x'.repeat(10_000) });
        await world.pass(5);
      }
      expect(world.wire.downBytes).toBeLessThan(node === 'a' ? 80_000 : 160_000);
      world.wire.flow();
      await world.pass(500);
      expect(received.at(-1)?.[0]).toBe(500);
      expect(received.length + received.reduce((sum, [, missed]) => sum + missed, 0)).toBe(500);
    },
  );

  test('a subscriber is told that it missed topic values after a reconnect or a node crash', async () => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const { received } = subscribeToPrices(world);
    const publish = (cents: number): Promise<void> => (
      world.node('a').publish(prices, { cents }),
      world.pass(5)
    );
    await world.pass(500);
    world.wire.stall();
    for (const cents of [1, 2, 3]) await publish(cents);
    for (const _ of [1, 2]) {
      world.wire.cut();
      await world.pass(1_000);
    }
    world.internet.only = 'a';
    world.crash('b');
    await world.pass(5_000);
    await publish(4);
    await world.pass(100);
    expect(received.join(' ')).toBe('3,2 4,Infinity');
  });
});
