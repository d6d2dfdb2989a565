import type { User } from '@actor/core';
import { expect, test } from 'vitest';
import { Room, createRoom } from './room.ts';
import { readEvents, readLastEvent, post } from './http.int.ts';
import { startGateway } from './gateway-server.int.ts';

test('recheck ends the event streams that a user may no longer read, and leaves the others open', async () => {
  const { web, url, cluster, controls } = await startGateway();
  const room = cluster.system.spawn(createRoom(controls));
  const keys = new Set(['red', 'blue']);
  web.expose({ ...Room, name: 'club' }, { messages: ['lines'], to: ({ key }) => keys.has(key) && room });
  const stream = (key: string) => post(`${url}/stream/club/lines?key=${key}`, '{"after":0}');
  const [red, blue] = [await stream('red'), await stream('blue')];

  keys.delete('red');
  await web.recheck('ada');
  await room.ask.say('later');
  const received = [];
  for await (const event of readEvents(red)) received.push(event);
  expect(received).toMatchObject([['error', { code: 'ACTOR_FORBIDDEN' }]]);
  expect((await readEvents(blue).next()).value).toMatchObject(['message', { text: 'later' }]);
});

test.each([
  ['refuses its credentials', undefined],
  ['returns another user', { subject: 'bob' }],
])('an event stream survives an outage, and ends when authenticate %s', async (_, later) => {
  const answers: (User | Error | undefined)[] = [{ subject: 'ada' }, new Error('down'), { subject: 'ada' }];
  const authenticate = async (): Promise<User | undefined> => {
    const answer = answers.length > 0 ? answers.shift() : later;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const { url } = await startGateway({ authenticate, recheckMs: 20 });
  const events = await post(`${url}/stream/room/lines?key=red`, '{"after":0}');
  const failure = { code: 'ACTOR_UNAUTHENTICATED', retryable: false, outcome: 'unknown' };
  expect([await readLastEvent(events), answers]).toMatchObject([['error', failure], []]);
});
