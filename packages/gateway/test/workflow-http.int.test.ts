import { ask, memoryStateStore, protocol, refusals, refuse } from '@actor/core';
import { FinalError, runProtocol, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { startGateway } from './gateway-server.int.ts';
import { ada, call, readEvents } from './http.int.ts';
import { ink, order, OrderRun } from './orders.ts';

test('a plain HTTP client starts a run, sends it messages and follows it as an event stream', async () => {
  const { cluster, web, url } = await startGateway();
  const orders = workflows(cluster, order, { store: memoryStateStore(), stateLoss: 'accepted', shards: 4 });
  web.expose(OrderRun, {
    messages: ['start', 'status', 'tip', 'approved'],
    to: ({ key }) => orders.get(key),
  });
  const send = (message: string, payload?: unknown, headers?: object) =>
    call(`${url}/call/order/${message}?key=7`, JSON.stringify(payload), headers);
  expect(await send('start', ink)).toEqual([200, { started: true }]);
  const [, refused] = await send('start', ink, { authorization: 'Bearer bob' });
  expect(JSON.stringify(refused)).toContain('WORKFLOW_ID_TAKEN');
  expect(await send('tip', 1)).toEqual([200, 10_000]);
  const forged = { authorization: 'Bearer bob', subject: 'eve', 'idempotency-key': 'click' };
  expect([await send('approved', undefined, forged), await send('approved', undefined, forged)]).toEqual([
    [204],
    [204],
  ]);
  let view: unknown;
  for await ([, view] of readEvents(await fetch(`${url}/stream/order/status?key=7`, { headers: ada })))
    if ((view as { state?: string } | undefined)?.state === 'done') break;
  expect(view).toEqual({
    state: 'done',
    steps: ['reserve', 'ship'],
    progress: { percent: 50 },
    result: { receipt: expect.stringMatching(/for ada, approved by bob$/), points: 100 },
  });
  const document = await (await fetch(`${url}/openapi.json`, { headers: ada })).text();
  expect(document).toMatch(/WORKFLOW_ID_TAKEN/);
  expect(document).not.toMatch(/order\/(cancel|retry|workflow-)/);
});

const Wallet = protocol('wallet', { pay: ask<number, void, { tooLow: { balance: number } }>() });
const Purchase = protocol('purchase', {
  run: ask(z.string(), z.object({ sold: z.string() }), refusals({ soldOut: z.object({ left: z.int() }) })),
});
const failures: Record<string, Error | undefined> = {
  final: Object.assign(new FinalError('hunter2', { code: 'declined' }), { card: 'hunter2' }),
  foreign: refuse(Wallet, 'tooLow', { balance: 3 }),
  own: refuse(Purchase, 'soldOut', { left: 0 }),
  internal: Object.assign(new Error('hunter2'), { code: 'ECONNREFUSED' }),
};

async function startPurchases() {
  const { cluster, web, url } = await startGateway();
  const attempts: string[] = [];
  const buy = (seat: string) => {
    attempts.push(seat);
    if (failures[seat]) throw failures[seat];
    return { sold: seat, secret: 'hunter2' };
  };
  const retry = { max: 0, exhausted: 'throw' } as const;
  const purchase = workflow(Purchase, (run, seat) => run.step('buy', () => buy(seat), { retry }));
  const purchases = workflows(cluster, purchase, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    shards: 4,
  });
  web.expose(runProtocol(Purchase), { messages: ['run'], to: ({ key }) => purchases.get(key) });
  const run = (seat: string, headers?: object) =>
    call(`${url}/call/purchase/run?key=${seat}`, JSON.stringify(seat), headers);
  return { url, run, attempts };
}

const refused = (refusal: string, outcome: string, details = {}) => [
  422,
  { code: 'ACTOR_REFUSED', outcome, retryable: false, refusal, details },
];

test('one request starts a run and returns its result, and only the same user can join that run', async () => {
  const { run, attempts } = await startPurchases();
  const sold = [200, { sold: 'A1' }];
  expect([...(await Promise.all([run('A1'), run('A1')])), await run('A1')]).toEqual([sold, sold, sold]);
  expect(await run('A1', { authorization: 'Bearer bob' })).toEqual(refused('WORKFLOW_ID_TAKEN', 'none'));
  expect(attempts).toEqual(['A1']);
});

test('the user who started a run learns which final failure cancelled it, and nothing else about the error', async () => {
  const { url, run, attempts } = await startPurchases();
  const expected = {
    final: { code: 'declined' },
    foreign: { refusal: 'tooLow' },
    own: { refusal: 'soldOut', details: { left: 0 } },
    internal: {},
  };
  for (const [seat, details] of Object.entries(expected)) {
    const cancelled = refused('WORKFLOW_CANCELLED', 'unknown', details);
    expect([await run(seat), await run(seat)]).toEqual([cancelled, cancelled]);
    expect(await run(seat, { authorization: 'Bearer bob' })).toEqual(refused('WORKFLOW_ID_TAKEN', 'none'));
  }
  expect(attempts).toEqual(Object.keys(expected));
  expect(await (await fetch(`${url}/openapi.json`)).text()).toContain('identify its final failure');
});
