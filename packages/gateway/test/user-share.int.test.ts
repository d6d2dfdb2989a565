import { expect, test, vi } from 'vitest';
import { call, patiently, post } from './http.int.ts';
import type { Room } from './room.ts';
import { served } from './served.int.ts';

test('open streams do not block other requests over HTTP', async () => {
  const { url } = await served({ openCallsMax: 1 });
  const open = await post(`${url}/stream/room/lines`, '{"after":0}');
  expect(await call(`${url}/call/room/say`, '"hi"')).toEqual([200, 1]);
  await open.body?.cancel();
});

test("request bodies count towards their user's budget until they are answered", async () => {
  const limits = { frameMaxBytes: 200_000, sessionMaxBytes: 65_536, subjectMaxBytes: 400_000 };
  const { url, stage, log, client } = await served(limits);
  let finish = (): void => {};
  stage.pause = () => new Promise((resolve) => (finish = resolve));
  const padding = ' '.repeat(150_000);
  const slow = call(`${url}/call/room/wait`, `1${padding}`, { 'actor-timeout-ms': '120000' });
  await vi.waitFor(() => expect(stage.signals).toHaveLength(1), patiently);
  const say = (user: string) =>
    call(`${url}/call/room/say?key=other`, `"hi"${padding}`, { authorization: `Bearer ${user}` });
  expect(await say('ada')).toMatchObject([429, { code: 'ACTOR_SEND_QUEUE_FULL', outcome: 'none' }]);
  await expect(client().ref<typeof Room>('room', 'other').ask.say('x'.repeat(100_000))).rejects.toMatchObject(
    {
      code: 'ACTOR_SEND_QUEUE_FULL',
    },
  );
  expect(await say('bob')).toEqual([200, 1]);
  expect(log).toMatchObject([{ fields: { limit: 'subjectMaxBytes', subject: 'ada' } }]);
  finish();
  await slow;
  expect(await say('ada')).toEqual([200, 2]);
});
