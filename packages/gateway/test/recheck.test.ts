// Tests `recheck`, which reauthorizes one user's streams and subscriptions on all nodes.
import { subtopic } from '@actor/core';
import { expect, test } from 'vitest';
import type { Access } from '../src/index.ts';
import { prices, type Room } from './room.ts';
import { collectStream, World } from './world.ts';

const forbidden = { code: 'ACTOR_FORBIDDEN' };

/**
 * Installs an `allows` function and returns its mutable set of banned `<subject>/<key>` entries. Each
 * decision reads the set, and then waits `delayMs`.
 */
function bans(world: World, delayMs = 0): Set<string> {
  const banned = new Set<string>();
  world.allows = async ({ user, key }: Access) => {
    const isAllowed = !banned.has(`${user.subject}/${key}`);
    await world.controls.pause(delayMs);
    return isAllowed;
  };
  return banned;
}

/** Opens a stream and a subscription with the key. */
function follow(client: ReturnType<World['client']>['client'], key: string) {
  const topic: { values: number[]; error?: unknown } = { values: [] };
  client.subscribe<typeof prices>(`prices/${key}`, ({ cents }) => topic.values.push(cents), {
    onError: (error) => (topic.error = error),
  });
  return { topic, stream: collectStream(client.ref<typeof Room>('room', key).stream.lines({ after: 0 })) };
}

async function publish(world: World): Promise<void> {
  world.controls.lines.push({ id: 1, by: 'ben', text: 'later' });
  world.controls.changes.publish();
  for (const key of ['red', 'blue']) world.node('a').publish(subtopic(prices, key), { cents: 1 });
  await world.pass(500);
}

const ended = { topic: { values: [], error: forbidden }, stream: { values: [], error: forbidden } };
const open = { topic: { values: [1] }, stream: { values: [{ text: 'later' }], hasEnded: false } };

test('recheck ends only the revoked streams and subscriptions of the user, on every node, before it resolves', async () => {
  const world = await World.of('abc');
  const banned = bans(world, 200);
  const followers = [];
  for (const [node, token] of [
    ['a', 'ada'],
    ['b', 'ada'],
    ['b', 'eve'],
  ]) {
    world.internet.only = node;
    const { client } = world.client({ token });
    followers.push({ red: follow(client, 'red'), blue: follow(client, 'blue') });
    await world.pass(2_000);
  }
  // Eve's ban shows that only Ada is rechecked.
  banned.add('ada/red').add('eve/red');
  await world.settle(world.service('a').recheck('ada'));
  await publish(world);
  expect(followers).toMatchObject([
    { red: ended, blue: open },
    { red: ended, blue: open },
    { red: open, blue: open },
  ]);
  expect(world.internet.wires).toHaveLength(3);
});

test('recheck also ends a subscription whose slow authorization started before the recheck', async () => {
  const world = await World.of('ab');
  const banned = bans(world, 1_000);
  world.internet.only = 'b';
  const red = follow(world.client().client, 'red');
  await world.pass(500);
  banned.add('ada/red');
  await world.settle(world.service('a').recheck('ada'));
  await publish(world);
  expect(red).toMatchObject(ended);
});

test('a slow recheck does not hold up the other messages between gateways', async () => {
  const world = await World.of('ab');
  world.internet.only = 'b';
  follow(world.client().client, 'red');
  await world.pass(500);
  bans(world, 4_000);
  let isDone = false;
  const rechecked = world.service('a').recheck('ada');
  void rechecked.then(() => (isDone = true));
  await world.pass(100);
  await world.settle(world.service('a').end('eve'));
  expect(isDone).toBe(false);
  await world.settle(rechecked);
});

test('recheck() rejects if one gateway fails, but still takes effect on the others', async () => {
  const world = await World.of('abc');
  const banned = bans(world, 200);
  world.service('c').requests.recheck = () => Promise.reject(new Error('broken'));
  const reds = [];
  for (const node of 'ab') {
    world.internet.only = node;
    reds.push(follow(world.client().client, 'red'));
    await world.pass(2_000);
  }
  banned.add('ada/red');
  expect(await world.failure(world.service('a').recheck('ada'))).toMatchObject({
    code: 'ACTOR_REMOTE',
  });
  await publish(world);
  expect(reds).toMatchObject([ended, ended]);
});

test('recheck rejects when a node does not reply', async () => {
  const world = await World.of('ab');
  world.simulation.kill('b');
  expect(await world.failure(world.service('a').recheck('ada'))).toMatchObject({ retryable: true });
});
