// A session lasts only as long as its credentials, and survives an outage of the identity provider.
import { inspect } from 'node:util';
import type { User } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { Login } from '../src/access/login.ts';
import type { Access, GatewayOptions } from '../src/index.ts';
import { prices } from './room.ts';
import { collectStream, numbers, World } from './world.ts';

const minute = 60_000;
const unauthenticated = { code: 'ACTOR_UNAUTHENTICATED' };
const outages = [
  ['throws', () => Promise.reject(new Error('The provider is down.'))],
  ['hangs', () => new Promise<never>(() => {})],
] as const;

/** Returns a page with an open stream and a subscription. */
async function openPage(world: World, ...options: Parameters<World['client']>) {
  const page = world.client(...options);
  const lines = collectStream(page.lobby.stream.lines({ after: 0 }));
  const topic: { cents: number[]; error?: unknown } = { cents: [] };
  page.client.subscribe<typeof prices>('prices', ({ cents }) => void topic.cents.push(cents), {
    onError: (error) => (topic.error = error),
  });
  await world.pass(500);
  return { ...page, lines, topic };
}

async function publish(world: World): Promise<void> {
  world.controls.lines.push({ id: 1, by: 'ben', text: 'later' });
  world.controls.changes.publish();
  world.node('a').publish(prices, { cents: 1 });
  await world.pass(500);
}

test('a user who has logged out can neither call nor listen after recheckMs', async () => {
  const world = await World.of();
  const { client, lobby, lines, topic } = await openPage(world);
  world.revoked.add('ada');
  await world.pass(minute + 2_000);
  await publish(world);
  expect([client.status, lines, topic.cents]).toMatchObject([
    'refused',
    { values: [], error: unauthenticated },
    [],
  ]);
  expect(await world.failure(lobby.ask.say('hi'))).toMatchObject(unauthenticated);
});

test('recheck() cuts off a logged-out user on another node before it resolves', async () => {
  const world = await World.of('ab');
  world.internet.only = 'b';
  const eve = await world.raw();
  world.revoked.add('eve');
  await world.settle(world.service('a').recheck('eve'));
  await eve.say({ ask: 1, to: 'room', key: 'lobby', m: 'say', p: 'hi' });
  expect([world.texts, world.service('b').inspect()]).toMatchObject([[], { cut: 1 }]);
});

test('a session ends when its credentials identify another user', async () => {
  const world = await World.of();
  const { lines } = await openPage(world);
  world.authenticate = () => ({ subject: 'bob' });
  await world.pass(minute + 2_000);
  expect(lines.error).toMatchObject({ ...unauthenticated, details: { reason: 'user-changed' } });
  expect(world.service().inspect()).toMatchObject({ sessions: 0 });
});

test('a page whose cookie has been replaced resumes its session with the new one', async () => {
  const world = await World.of();
  let cookie = 'first';
  world.authenticate = ({ cookies }) => (cookies['token'] === cookie ? { subject: 'ada' } : undefined);
  const headers = () => ({ origin: 'http://shop.test', host: 'shop.test', cookie: `token=${cookie}` });
  const { lines } = await openPage(world, { token: undefined }, headers);
  cookie = 'second';
  await world.pass(minute + 5_000);
  await publish(world);
  expect([world.internet.wires.length, world.sessionCount, lines.values.length]).toEqual([2, 1, 1]);
});

test('a permission that authenticate returns is revoked within one recheckMs', async () => {
  const world = await World.of();
  let isMember = true;
  world.authenticate = () => ({ subject: 'ada', isMember }) as User;
  world.allows = ({ user }: Access) => Reflect.get(user, 'isMember');
  const { lines, topic } = await openPage(world);
  isMember = false;
  await world.pass(minute + 2_000);
  expect([lines.error, topic.error]).toMatchObject([
    { code: 'ACTOR_FORBIDDEN' },
    { code: 'ACTOR_FORBIDDEN' },
  ]);
});

test('a slow check does not bring back a permission that recheck() has revoked', async () => {
  const world = await World.of();
  const { lobby } = await openPage(world);
  world.allows = ({ user }: Access) => Reflect.get(user, 'isBanned') !== true;
  world.authenticate = () => world.controls.pause(4_000).then(() => ({ subject: 'ada' }));
  await world.pass(minute + 1_000);
  world.authenticate = () => ({ subject: 'ada', isBanned: true }) as User;
  await world.settle(world.service().recheck('ada'));
  await world.pass(5_000);
  expect(await world.failure(lobby.ask.say('hi'))).toMatchObject({ code: 'ACTOR_FORBIDDEN' });
});

test('credentials with an expiry are authenticated only once', async () => {
  const world = await World.of();
  const expiresAtMs = (world.runtimes.get('a')?.wallMs() ?? 0) + 60 * minute;
  world.authenticate = vi.fn<World['authenticate']>().mockReturnValueOnce({ subject: 'ada', expiresAtMs });
  const { lobby } = await openPage(world);
  await world.pass(5 * minute);
  await world.settle(world.service().recheck('ada'));
  expect(await world.settle(lobby.ask.say('hi'))).toBe(1);
  expect(world.authenticate).toHaveBeenCalledOnce();
});

test.each(outages)(
  'while authenticate %s, a session continues for 15 minutes, and then waits',
  async (_, outage) => {
    const world = await World.of();
    const { client, lobby, lines } = await openPage(world);
    const { authenticate } = world;
    world.authenticate = outage;
    await world.pass(14 * minute);
    expect([await world.settle(lobby.ask.say('hi')), lines.hasEnded]).toEqual([1, false]);
    expect(await world.failure(world.service().recheck('ada'))).toMatchObject({ retryable: true });

    await world.pass(4 * minute);
    const failure = { ...unauthenticated, retryable: true };
    expect([await world.failure(lobby.ask.say('no')), lines.error]).toMatchObject([failure, failure]);
    expect(world.service().inspect()).toMatchObject({ topics: 0 });

    world.authenticate = authenticate;
    await world.pass(minute + 6_000);
    expect(await world.settle(lobby.ask.say('again'))).toBe(2);
    expect([client.status, world.internet.wires.length]).toEqual(['open', 1]);
  },
);

test('an outage neither exceeds handshakesMax calls at once, nor delays the checks of permissions', async () => {
  const options: Partial<GatewayOptions> = { handshakesMax: 2, recheckMs: 10_000 };
  const world = await World.of('a', options);
  const pages = [];
  for (const token of numbers(6)) pages.push(await openPage(world, { token }));
  world.authenticate = vi.fn<World['authenticate']>(outages[1][1]);
  world.allows = () => false;
  await world.pass(11_000);
  expect(world.authenticate).toHaveBeenCalledTimes(2);
  expect(pages.map(({ lines }) => lines.hasEnded)).toEqual(pages.map(() => true));
});

test('printing or serializing a login reveals no credentials', () => {
  const context = { runtime: { wallMs: () => 0 } } as never;
  const login = new Login(context, { subject: 'ada' }, { cookie: 'id=SECRET' }, 'SECRET');
  expect(inspect(login, { depth: null, showHidden: true }) + JSON.stringify(login)).not.toContain('SECRET');
});
