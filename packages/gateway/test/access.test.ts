import { actor, protocol, refuse, ask } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { gateway } from '../src/index.ts';
import { prices, Room, createRoom } from './room.ts';
import { collectStream, World } from './world.ts';

const nested = (depth: number): string => `${'['.repeat(depth)}${']'.repeat(depth)}`;

describe('invalid and unauthorized calls', () => {
  test.each([
    { ask: 1, to: 'room', m: 'secret' },
    { ask: 1, to: 'room', m: 'post', p: 'a tell as an ask' },
    { tell: 1, to: 'room', m: 'say', p: 'an ask as a tell', once: 'k' },
    { stream: 1, to: 'room', m: 'history' },
    { ask: 1, to: 'room', m: '$delete' },
    { ask: 1, to: 'room', m: 'constructor' },
    { ask: 1, to: '__proto__', m: 'toString' },
    { ask: 1, to: 'memory://a.test:1/room', m: 'me' },
    { ask: 1, to: 'cluster-gateway', m: 'end', p: 'ada' },
    { ask: 1, to: 'prices', m: 'publish' },
    { subscribe: 1, to: 'room' },
    { subscribe: 1, to: 'pricesx' },
    { subscribe: 1, to: 'prices/' },
    { subscribe: 1, to: '/prices' },
    { subscribe: 1, to: '$gateway' },
  ])('the frame %j fails with ACTOR_UNKNOWN_MESSAGE and reaches no actor', async (frame) => {
    const world = await World.of();
    const eve = await world.raw();
    const { sent } = world.node('a').system.stats();
    await eve.say(frame);
    expect(eve.frames('error')).toMatchObject([{ error: 1, code: 'ACTOR_UNKNOWN_MESSAGE', outcome: 'none' }]);
    expect(world.node('a').system.stats().sent).toBe(sent);
  });

  test.each([
    ['a key that is an array', '"m":"me","key":["lobby"]', 'key must be a string'],
    ['a key that is too long', `"m":"me","key":"${'k'.repeat(257)}"`, 'key must be a string'],
    ['a key with an unpaired surrogate', '"m":"me","key":"\\ud800"', 'key must be a string'],
    ['a message name that is an array', '"m":["me"]', 'message must be a string'],
    ['a payload for a message without a schema', '"m":"raw","p":1', 'takes no payload'],
    ['a payload that fails its schema', '"m":"say","p":7', 'expected string'],
    ['a ref', '"m":"echo","p":{"$ref":["memory://a.test:1/room",null,"room"]}', 'the unknown tag $ref'],
    ['an error', '"m":"echo","p":{"$error":{"name":"Error","message":""}}', 'the unknown tag $error'],
    ['a regular expression', '"m":"echo","p":[{"$regexp":["(a+)+$",""]}]', 'the unknown tag $regexp'],
    ['the key __proto__', '"m":"echo","p":{"a":{"__proto__":{"admin":true}}}', 'the forbidden key __proto__'],
    [
      'the key __proto__ inside a type tag',
      '"m":"echo","p":{"$object":{"__proto__":{"admin":true}}}',
      'the forbidden key __proto__',
    ],
    [
      'the key constructor.prototype',
      '"m":"echo","p":{"constructor":{"prototype":{"admin":1}}}',
      'the forbidden key constructor',
    ],
    ['deep nesting', `"m":"echo","p":${nested(30_000)}`, 'more than 32 levels'],
  ])('a call with %s is rejected with the reason, and the session stays open', async (_, fields, why) => {
    const world = await World.of();
    const eve = await world.raw();
    await eve.say(`{"ask":1,"to":"room",${fields}}`, { ask: 2, to: 'room', m: 'me' });
    const message = expect.stringContaining(why);
    expect(eve.frames('error')).toMatchObject([{ error: 1, code: 'ACTOR_PAYLOAD_INVALID', message }]);
    expect(eve.frames('value')).toMatchObject([{ value: 2 }]);
  });

  test.each([
    '',
    'null',
    '[]',
    '{',
    '{"ask":"1"}',
    '{"ask":null}',
    '{"stream":-1}',
    '{"seen":1}',
    '{"seen":"0"}',
  ])('the malformed frame %j ends the session', async (text) => {
    const world = await World.of();
    const eve = await world.raw();
    await eve.say(text);
    expect(eve.frames('refused')).toMatchObject([{ code: 'ACTOR_BAD_FRAME', retryable: false }]);
    expect(world.service().inspect()['sessions']).toBe(0);
  });

  test("a client can't set message headers or reuse the id of an open call", async () => {
    const world = await World.of();
    const eve = await world.raw();
    await eve.say({ ask: 1, to: 'room', m: 'me', headers: { subject: 'ada' }, subject: 'ada' });
    expect(eve.frames('value')).toEqual([{ value: 1, p: { name: 'eve' } }]);
    await eve.say({ subscribe: 2, to: 'prices' }, { ask: 2, to: 'room', m: 'me' });
    expect(eve.frames('refused')).toMatchObject([{ code: 'ACTOR_BAD_FRAME' }]);
  });

  test('a call or subscription that the application denies fails with ACTOR_FORBIDDEN', async () => {
    const world = await World.of();
    const { client } = world.client();
    const room = client.ref<typeof Room>('room', 'private');
    room.tell.post('hi');
    client.subscribe('prices/private', () => {});
    expect(await world.failure(room.ask.say('hi'))).toMatchObject({
      code: 'ACTOR_FORBIDDEN',
      retryable: false,
    });
    await world.pass(50);
    expect(world.errors).toMatchObject([{ code: 'ACTOR_FORBIDDEN' }, { code: 'ACTOR_FORBIDDEN' }]);
    expect(world.texts).toEqual([]);
  });

  test.each([
    ['throws', () => Promise.reject(new Error('secret')), []],
    ['never resolves', () => new Promise(() => {}), [expect.stringContaining('decisionMs')]],
    ['returns a string', () => 'no', []],
  ])('an `allow` function that %s rejects the subscription and is logged', async (_, allows, limitLines) => {
    const world = await World.of();
    world.allows = allows;
    const eve = await world.raw();
    await eve.say({ subscribe: 1, to: 'prices' });
    await world.pass(5_000);
    expect(eve.frames('error')).toMatchObject([{ code: 'ACTOR_REMOTE', outcome: 'none', retryable: true }]);
    expect([world.log, eve.wire.down.join().includes('secret')]).toEqual([
      [...limitLines, 'allow() of "prices" failed'],
      false,
    ]);
  });
});

describe('data sent to clients', () => {
  test('if a call fails inside the gateway, the client gets only the error code, and the cause is logged', async () => {
    const world = await World.of();
    const Desk = protocol('desk', { ring: ask() });
    const refOfAnotherCopy = { [Symbol.for('@actor/ref')]: true } as never;
    world.internet.gateways.get('a')?.exposures.add(Desk, { messages: ['ring'], to: () => refOfAnotherCopy });
    const eve = await world.raw();
    await eve.say({ ask: 1, to: 'desk', m: 'ring' }, { ask: 2, to: 'desk', m: 'unknown' });
    expect(eve.frames('error')[0]).toEqual({
      error: 1,
      code: 'ACTOR_CONFIG_INVALID',
      outcome: 'none',
      retryable: false,
    });
    expect(world.log).toEqual(['a WebSocket call failed']);
  });

  test('fields outside the schema are stripped from replies and topic values', async () => {
    const world = await World.of();
    const eve = await world.raw();
    await eve.say({ ask: 1, to: 'room', m: 'me' }, { subscribe: 2, to: 'prices' });
    world.node('a').publish(prices, { cents: 1, passwordHash: 'x' } as never);
    await world.pass(100);
    expect([...eve.frames('value'), ...eve.frames('news')].map(({ p }) => p)).toEqual([
      { name: 'eve' },
      { cents: 1 },
    ]);
  });

  test('refs, errors and oversized values are not sent to clients', async () => {
    const world = await World.of();
    const { lobby } = world.client();
    const ref = world.node('a').ref(Room, 'room');
    for (const raw of [{ ref }, [new Error('secret')], /secret/, 'x'.repeat(1_100_000)]) {
      world.controls.raw = raw;
      expect(await world.failure(lobby.ask.raw())).toMatchObject({ outcome: 'unknown', retryable: false });
    }
    expect(world.wire.down.join()).not.toMatch(/secret|memory:/);
  });

  test("when a handler fails, the client gets a generic error without the original error's details", async () => {
    const world = await World.of();
    const Bank = protocol('bank', { pay: ask<void, void, { poor: { balance: number } }>() });
    const Shop = protocol('shop', { buy: ask() });
    const shop = actor(Shop, { on: { buy: () => Promise.reject(refuse(Bank, 'poor', { balance: 7 })) } });
    const to = () => world.node('a').registerActor(shop);
    world.internet.gateways.get('a')?.exposures.add(Shop, { messages: ['buy'], to });
    const eve = await world.raw();
    await eve.say({ ask: 1, to: 'room', m: 'fail' }, { ask: 2, to: 'shop', m: 'buy' });
    const told = { code: 'ACTOR_REMOTE', outcome: 'unknown', retryable: false };
    expect(eve.frames('error').map(({ error: _, ...rest }) => rest)).toEqual([told, told]);
  });
});

describe('users', () => {
  test('a rejected token fails the pending calls, and the next call fetches a new token', async () => {
    const world = await World.of();
    let token: string | undefined = undefined;
    const { client, lobby } = world.client({ token: () => token });
    expect(await world.failure(lobby.ask.say('hi'))).toMatchObject({
      code: 'ACTOR_UNAUTHENTICATED',
      outcome: 'none',
    });
    await world.pass(60_000);
    expect([client.status, world.internet.wires.length]).toEqual(['refused', 1]);
    token = 'ada';
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
  });

  test('the client keeps retrying while `authenticate` or `token` throws', async () => {
    const world = await World.of();
    const { authenticate } = world;
    let failures = 4;
    const fail = (): Promise<never> | false => failures-- > 0 && Promise.reject(new Error('away'));
    world.authenticate = (given) => fail() || authenticate(given);
    const { lobby } = world.client({ token: () => (failures > 2 && fail()) || 'ada', askTimeoutMs: 30_000 });
    expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
    expect([world.errors.length, world.log.length]).toEqual([4, 2]);
  });

  test.each(['a', 'b'])(
    "a token that was revoked while offline can't resume the session on node %s",
    async (node) => {
      const world = await World.of('ab');
      const lines = collectStream(world.client().lobby.stream.lines({ after: 0 }));
      await world.pass(100);
      world.revoked.add('ada');
      world.internet.only = node;
      world.wire.cut();
      world.node('a').ref(Room, 'room').tell.post('news');
      await world.pass(1_000);
      expect(lines).toMatchObject({
        values: [],
        error: { code: 'ACTOR_UNAUTHENTICATED', outcome: 'unknown' },
      });
    },
  );

  test.each(['a', 'b'])("a user can't resume another user's session on node %s", async (node) => {
    const world = await World.of('ab');
    const ada = await world.raw({ hello: 1, token: 'ada' });
    world.internet.only = node;
    const eve = await world.raw({ hello: 1, token: 'eve', session: ada.session, seen: 0 });
    expect(eve.frames()).toMatchObject([{ code: 'ACTOR_UNAUTHENTICATED' }]);
    expect(ada.wire.isOpen).toBe(true);
  });

  test.each(['elsewhere.test:1.x', 'memory://b.test:1/room', '', '.'])(
    'a client that connects with the unknown session id %j gets a new session',
    async (session) => {
      const world = await World.of('ab');
      const { sent } = world.node('a').system.stats();
      const eve = await world.raw({ hello: 1, token: 'eve', session, seen: 0 });
      expect(eve.session).toMatch(/^[\w-]{12}\.[\w-]{22}\.[\w-]{22}$/);
      expect(world.node('a').system.stats().sent).toBe(sent);
    },
  );

  test.each(['a token', 'cookies'])(
    'a stream stays open while expiring credentials (%s) are renewed',
    async (how) => {
      const world = await World.of();
      const fresh = (): string => `ada:${made.runtime.wallMs() + 100_000}`;
      const cookies = () => ({ origin: 'http://shop.test', host: 'shop.test', cookie: `token=${fresh()}` });
      const made =
        how === 'cookies'
          ? world.client({ token: undefined }, cookies)
          : world.client({ token: () => fresh() });
      const lines = collectStream(made.lobby.stream.lines({ after: 0 }));
      await world.pass(400_000);
      await world.settle(made.lobby.ask.say('hi'));
      await world.pass(100);
      expect([lines.values.length, world.controls.signals.length]).toEqual([1, 1]);
      expect(world.internet.wires).toHaveLength(how === 'cookies' ? 6 : 1);
    },
  );

  test('a token that is not renewed stops working when it expires, even if the client keeps sending', async () => {
    const world = await World.of();
    const expiresAtMs = world.client().runtime.wallMs() + 10_000;
    const eve = await world.raw({ hello: 1, token: `eve:${expiresAtMs}` });
    const { lobby } = world.client({ token: `ada:${expiresAtMs}` });
    const lines = collectStream(lobby.stream.lines({ after: 0 }));
    await world.pass(9_950);
    await eve.say({ tell: null, to: 'room', m: 'post', p: 'late' });
    await world.pass(2_000);
    expect([world.texts, eve.wire.isOpen]).toEqual([[], false]);
    expect(lines.error).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
  });

  test('renewing with a token of another user ends the session', async () => {
    const world = await World.of();
    const eve = await world.raw({ hello: 1, token: `eve:${world.client().runtime.wallMs() + 10_000}` });
    await world.pass(6_500);
    await eve.say({ token: 'ada' });
    expect(eve.frames('refused')).toMatchObject([{ code: 'ACTOR_UNAUTHENTICATED' }]);
  });

  test('revoking a permission ends streams and subscriptions within a minute', async () => {
    const world = await World.of();
    const { client, lobby } = world.client();
    const lines = collectStream(lobby.stream.lines({ after: 0 }, { resume: () => ({ after: 0 }) }));
    client.subscribe('prices', () => {});
    await world.pass(100_000);
    expect(lines.hasEnded).toBe(false);
    world.allows = () => false;
    await world.pass(61_000);
    expect([lines.error, ...world.errors]).toMatchObject([
      { code: 'ACTOR_FORBIDDEN' },
      { code: 'ACTOR_FORBIDDEN' },
    ]);
    expect(world.service().inspect()).toMatchObject({ calls: 0, topics: 0 });
    expect(world.controls.signals[0]?.aborted).toBe(true);
  });

  test.each(['fails', 'returns another actor'])(
    "an open stream fails if the application's actor lookup (`to`) %s during the periodic permission check",
    async (how) => {
      const world = await World.of();
      const Team = protocol('team', { lines: Room.messages.lines });
      let team = 'room';
      const to = () =>
        team === 'fails' ? Promise.reject(new Error('away')) : world.node('a').ref(Team, team);
      world.internet.gateways.get('a')?.exposures.add(Team, { messages: ['lines'], to });
      const lines = collectStream(world.client().client.ref<typeof Team>('team').stream.lines({ after: 0 }));
      await world.pass(70_000);
      expect(lines.hasEnded).toBe(false);
      team = how === 'fails' ? how : 'other';
      await world.pass(61_000);
      expect(lines.error).toMatchObject({ retryable: true, outcome: 'unknown' });
    },
  );

  test("end(subject) ends the user's sessions on every node, including one that is still authenticating", async () => {
    const world = await World.of('abc');
    const streams = ['ada', 'ada', 'ada', 'bob'].map((token) =>
      collectStream(world.client({ token }).lobby.stream.lines({ after: 0 })),
    );
    await world.pass(200);
    world.authenticate = () => world.controls.pause(1_000).then(() => ({ subject: 'ada' }));
    const late = await world.raw();
    await world.settle(world.service('c').end('ada'));
    await world.pass(2_000);
    expect(streams.map(({ hasEnded }) => hasEnded)).toEqual([true, true, true, false]);
    expect(late.frames()).toMatchObject([{ code: 'ACTOR_UNAUTHENTICATED' }]);
  });
});

describe('configuration errors', () => {
  const authenticate = (): undefined => undefined;
  const to = (): undefined => undefined;

  test.each([
    'shop.example',
    '*',
    'https://*.shop.example',
    'https://shop.example/app',
    'localhost:3000',
    'null',
  ])('gateway() rejects the invalid origin %s', (origin) =>
    expect(() => gateway({ authenticate, origins: [origin] })).toThrow('an origin with a scheme'),
  );

  test('expose() throws a descriptive error for invalid arguments', () => {
    const web = gateway({ authenticate }).expose(prices, { allow: () => true });
    expect(() => web.expose(Room, { messages: ['shout' as never], to })).toThrow(
      /messages\[0\] must be 'say'/,
    );
    expect(() => web.expose(Room, { messages: ['say'] } as never)).toThrow('to is missing');
    expect(() => web.expose(createRoom({} as never) as never, { messages: [], to })).toThrow(
      'pass its protocol',
    );
    expect(() => web.expose(prices, { allow: () => true })).toThrow('already exposed');
  });
});
