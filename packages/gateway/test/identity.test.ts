import { reliable } from '@actor/client';
import { describe, expect, test } from 'vitest';
import { hashSubjectToUserId } from '../src/sessions/identity.ts';
import { collectStream, World } from './world.ts';

const userChanged = { code: 'ACTOR_UNAUTHENTICATED', retryable: false, details: { reason: 'user-changed' } };
const resume = (): { after: number } => ({ after: 0 });

/**
 * Returns Ada's tab, which has a session on node b. The test can replace its cookie, as another tab would.
 */
async function adasTab() {
  const world = await World.of('ab');
  const cookies = { token: 'ada' };
  const headers = () => ({ origin: 'http://shop.test', host: 'shop.test', cookie: `token=${cookies.token}` });
  const tab = world.client({ token: undefined }, headers);
  world.internet.only = 'b';
  await world.settle(tab.lobby.ask.me());
  world.internet.only = 'a';
  return { world, cookies, ...tab };
}

describe('when another user signs in', () => {
  test.each<[string, (world: World) => void]>([
    ['a lost node', (world) => world.crash('b')],
    ['a drain', (world) => world.service('b').drain(0)],
    ['a resume through a relay', (world) => world.wire.cut()],
  ])(
    "a client does not send the previous user's calls as the new user when it reconnects after %s",
    async (_, interrupt) => {
      const { world, cookies, client, lobby } = await adasTab();
      const lines = collectStream(lobby.stream.lines({ after: 0 }, { resume }));
      await world.pass(100);
      cookies.token = 'bob';
      interrupt(world);
      await world.simulation.runUntil(() => client.status === 'connecting');
      lobby.tell.post('diary');
      expect(await world.failure(reliable(lobby).tell.post('pay'))).toMatchObject({
        ...userChanged,
        outcome: 'none',
      });
      await world.pass(5_000);
      expect([lines.error, client.lastError, ...world.errors]).toMatchObject(Array(3).fill(userChanged));
      expect([client.status, world.texts]).toEqual(['refused', []]);
    },
  );

  test('after a user change, calls fail until the original user signs in again', async () => {
    const { world, cookies, client, lobby } = await adasTab();
    cookies.token = 'bob';
    world.crash('b');
    await world.simulation.runUntil(() => client.status === 'refused');
    expect(await world.failure(lobby.ask.me())).toMatchObject(userChanged);
    cookies.token = 'ada';
    expect(await world.settle(lobby.ask.me())).toEqual({ name: 'ada' });
    expect(client.lastError).toBeUndefined();
  });

  test('a renewed token for a different user does not start a new session', async () => {
    const world = await World.of();
    let subject = 'ada';
    const tab = world.client({ token: (): string => `${subject}:${tab.runtime.wallMs() + 10_000}` });
    const lines = collectStream(tab.lobby.stream.lines({ after: 0 }, { resume }));
    await world.pass(100);
    subject = 'bob';
    await world.pass(10_000);
    expect([lines.error, await world.failure(tab.lobby.ask.me())]).toMatchObject([userChanged, userChanged]);
  });

  test('the `subject` option rejects a different user on the first connection', async () => {
    const world = await World.of();
    const stale = world.client({ subject: 'ada', token: 'bob' }).lobby;
    const current = world.client({ subject: 'bob', token: 'bob' }).lobby;
    expect(await world.failure(stale.ask.say('pay'))).toMatchObject(userChanged);
    expect(await world.settle(current.ask.say('hi'))).toBe(1);
  });

  test('a client of version 8 that sends only its session id is refused after a user change', async () => {
    const world = await World.of('ab');
    world.internet.only = 'b';
    const { session } = await world.raw({ hello: 1, token: 'ada' });
    world.crash('b');
    world.internet.only = 'a';
    const [bob, ada] = [
      await world.raw({ hello: 1, token: 'bob', session, seen: 0 }),
      await world.raw({ hello: 1, token: 'ada', session, seen: 0 }),
    ];
    await world.pass(3_000);
    expect(bob.frames()).toMatchObject([userChanged]);
    expect(ada.frames('welcome')).toHaveLength(1);
  });
});

test('the welcome frame identifies the user without revealing their subject', async () => {
  const world = await World.of();
  const { wire, frames } = await world.raw({ hello: 1, token: 'ada@shop.test' });
  // The value must stay the same, because open pages present it to the next release.
  expect(frames('welcome')).toMatchObject([{ identity: '6mh5ka-BX_Jd2LKXAmxS0w' }]);
  expect(wire.down.join()).not.toContain('ada');
  expect(hashSubjectToUserId('\ud800')).not.toBe(hashSubjectToUserId('\ud801'));
});
