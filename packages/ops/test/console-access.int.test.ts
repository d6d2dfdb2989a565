// Tests the permissions for reading and calling entities through the admin endpoint.

import { describe, expect, test } from 'vitest';
import { routes } from '../src/routes.ts';
import { authenticate, key, startShopNode } from './shop.int.ts';

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const token = 'a token of sixteen bytes or more';
const readRoutes = [
  'find',
  'count',
  'entity',
  'undoingRuns',
  'history',
  'reminders',
  'errors',
  'collection',
  'pendingMessages',
  'postponedMessages',
  'deadLetters',
  'findWork',
];
const actionRoutes = [
  'call',
  'reliableCall',
  'remind',
  'forget',
  'resolveReminder',
  'retryMessage',
  'retryDeadLetter',
  'deleteDeadLetter',
  'eraseWork',
];
/** A request body that is valid for every console route. */
const add = {
  message: 'add',
  payload: { sku: 'secret ink', qty: 2, ship: 'post' },
  name: 'soon',
  key: 'k',
  ids: ['7'],
  occurrence: 'gone',
  time: { afterMs: 1e9 },
  store: 'order@a',
  messageId: '1.gone',
  subject: '7',
  confirm: '7',
};

/** Returns the names of the console routes that accept a request with these headers. */
async function allowedRoutes(
  { post }: Awaited<ReturnType<typeof startShopNode>>,
  headers: Record<string, string>,
) {
  const names = [];
  for (const name of [...readRoutes, ...actionRoutes]) {
    const confirm = name.endsWith('DeadLetter') ? add.messageId : add.confirm;
    const answer = await post(name, { ...add, confirm }, headers);
    if (answer.startsWith('200')) names.push(name);
    else expect(answer).toMatch(/^4(01|03|15) (?!.*secret)/s);
  }
  return names;
}

test("the console's API has exactly the expected routes, and none of them edits an entity's state", () => {
  const names = Object.keys(routes).flatMap((route) => route.split('POST /console/')[1] ?? []);
  expect(names.sort()).toEqual(['kind', ...readRoutes, ...actionRoutes].sort());
});

describe('in production', () => {
  test('reading an entity requires the `read` permission, and calling it requires the `call` permission', async () => {
    const node = await startShopNode({ token, authenticate });
    for (const headers of [{}, bearer('eve'), bearer(token), bearer('dan'), bearer(key)])
      expect(await allowedRoutes(node, headers)).toEqual([]);
    expect(await allowedRoutes(node, bearer('bob'))).toEqual(readRoutes);
    expect(await node.writes()).toBe(1);
    expect(await allowedRoutes(node, bearer('cat'))).toEqual(actionRoutes);
    expect(await node.post('kind', {})).toMatch(/^401/);
    expect(await node.post('kind', {}, bearer(token))).toMatch(/^200 (?!.*secret)/);
  });

  test("without `authenticate`, even local requests can't read or call entities", async () => {
    const node = await startShopNode({});
    expect(await allowedRoutes(node, {})).toEqual([]);
    expect(await allowedRoutes(node, bearer('undefined'))).toEqual([]);
    expect(await node.post('entity', {})).toContain('actor-ops dev');
  });

  test('a request with side effects is rejected with 428 unless `confirm` repeats the entity id', async () => {
    const { post, writes, orders } = await startShopNode({ authenticate });
    for (const name of actionRoutes)
      for (const wrong of [{ confirm: undefined }, { confirm: '8' }, { confirm: undefined, id: undefined }])
        expect(await post(name, { ...add, ...wrong }, bearer('ann'))).toMatch(/^428/);
    expect([await writes(), await orders.reminders('7')]).toEqual([1, []]);
  });

  test('every read and call is audit-logged without its payload, even at log level error', async () => {
    const node = await startShopNode({ authenticate });
    node.cluster.reconfigure({ logLevel: 'error' });
    node.lines.length = 0;
    await allowedRoutes(node, bearer('ann'));
    const line = (name: string) => ({
      subject: 'ann',
      console: name,
      entities: 'order',
      entity: '7',
      message: 'add',
      [name === 'collection' ? 'collection' : 'reminder']: 'soon',
      store: 'order@a',
      messageId: '1.gone',
      ...(name === 'resolveReminder' && { action: 'retry' }),
      ...(name.endsWith('Work') && { workOf: '7' }),
    });
    expect(node.lines).toEqual([
      ...readRoutes.map(line),
      ...actionRoutes.flatMap((name) => [line(name), { ...line(name), status: 200 }]),
    ]);
  });

  test('a call carries the authenticated user in the `operator` header, whatever the request claims', async () => {
    const { post } = await startShopNode({ authenticate });
    const answer = await post(
      'call',
      { ...add, operator: 'boss', headers: { subject: 'ada' } },
      bearer('ann'),
    );
    expect(JSON.parse(answer.slice(4)).answer.headers).toEqual({ operator: 'ann' });
  });

  test('a cookie is accepted only in a same-origin request with a JSON content type', async () => {
    const node = await startShopNode({ authenticate });
    const cookie = 'session=ann';
    for (const from of [
      {},
      { origin: 'http://127.0.0.1:1' },
      { 'sec-fetch-site': 'same-site' },
      { origin: node.url, 'content-type': 'text/plain' },
    ])
      expect(await allowedRoutes(node, { cookie, ...from })).toEqual([]);
    expect(await allowedRoutes(node, { cookie, origin: node.url })).toEqual([...readRoutes, ...actionRoutes]);
  });
});

test('in development, reading and calling entities require the console key as a bearer token and a local Host header', async () => {
  const node = await startShopNode('dev');
  for (const headers of [
    {},
    bearer('another-key-14'),
    { cookie: `key=${key}` },
    { ...bearer(key), host: 'shop.example' },
  ])
    expect(await allowedRoutes(node, headers)).toEqual([]);
  expect(node.url).toMatch(/^http:\/\/127\.0\.0\.1:/);
  expect((await fetch(`${node.url}/cluster.json`)).status).toBe(200);
  expect((await fetch(`${node.url}/leave?node=a`, { method: 'POST', headers: bearer(key) })).status).toBe(
    403,
  );
  expect(await allowedRoutes(node, bearer(key))).toEqual([...readRoutes, ...actionRoutes]);
  expect(await node.post('call', { ...add, confirm: undefined }, bearer(key))).toMatch(/^200/);
});

test('an invalid console request gets an error response that names the cause', async () => {
  const { post } = await startShopNode('dev');
  expect(await post('entity', '[', bearer(key))).toMatch(/^400 The request body must be a JSON object/);
  expect(await post('entity', { id: 7 }, bearer(key))).toMatch(
    /^400 The field "id" of the console request must be a string/,
  );
  expect(await post('entity', { id: 'x'.repeat(2e6) }, bearer(key))).toMatch(/^413/);
  expect(await post('entity', { kind: 'cart' }, bearer(key))).toMatch(
    /^503 No node currently hosts the entity type "cart"/,
  );
  expect(await post('call', { ...add, payload: { ...add.payload, qty: 0 } }, bearer(key))).toMatch(
    /^400 .*qty: Too small/,
  );
});
