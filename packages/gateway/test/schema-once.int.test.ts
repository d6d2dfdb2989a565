import { expect, test } from 'vitest';
import { call, eventsOf, post } from './http.int.ts';
import { served } from './served.int.ts';
import { runs, Till, till } from './till.ts';

test('schemas run once for each kind of call over HTTP', async () => {
  const { cluster, web, url } = await served();
  const tills = cluster.entities(till);
  web.expose(Till, { messages: ['pay', 'tip', 'watch', 'received'], to: () => tills.get('one') });
  expect(await call(`${url}/call/till/pay`, '1')).toEqual([200, 200]);
  expect(await call(`${url}/call/till/tip`, '2')).toEqual([204]);
  expect(await call(`${url}/call/till/tip`, '3', { 'idempotency-key': 'k' })).toEqual([204]);
  const events = [];
  for await (const event of eventsOf(await post(`${url}/stream/till/watch`, '4'))) events.push(event);
  expect(events).toEqual([
    ['message', 800],
    ['end', null],
  ]);
  expect(await call(`${url}/call/till/tip`, '"five"')).toMatchObject([400, {}]);
  expect(await call(`${url}/call/till/received`)).toEqual([200, [100, 200, 300, 400]]);
  expect(runs).toEqual({ payload: [1, 2, 3, 4], reply: [100, 400] });
});
