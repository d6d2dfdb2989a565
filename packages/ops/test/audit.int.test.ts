// Tests what the admin endpoint writes to the audit log.

import { expect, test } from 'vitest';
import { authenticate, startShopNode } from './shop.int.ts';

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const remoteAddress = '127.0.0.1';

async function startQuietNode() {
  const node = await startShopNode({ authenticate });
  node.cluster.reconfigure({ logLevel: 'error' });
  node.lines.length = 0;
  const send = async (route: string, token?: string, body?: object): Promise<number> => {
    const [method = '', path] = route.split(' ');
    const headers = token === undefined ? {} : bearer(token);
    const response = await fetch(`${node.url}${path}`, { method, headers, body: JSON.stringify(body) });
    await response.text();
    return response.status;
  };
  return { ...node, send };
}

test('a change of settings is logged with the names of the settings, but not their values', async () => {
  const { send, lines } = await startQuietNode();
  const changes = { askTimeoutMs: 4_321, entities: { order: { passivateAfterMs: 9_000 } }, metadata: {} };
  expect(await send('POST /settings?node=a', 'dan', changes)).toBe(200);
  const request = { subject: 'dan', route: 'POST /settings' };
  expect(lines).toEqual([
    request,
    { ...request, status: 200, changed: ['askTimeoutMs', 'entities.order', 'metadata'] },
  ]);
});

test('an invalid change of settings is logged without its content', async () => {
  const { send, lines } = await startQuietNode();
  expect(await send('POST /settings?node=a', 'dan', { askTimeoutMs: 'soon' })).toBe(400);
  expect(lines.at(-1)).toEqual({ subject: 'dan', route: 'POST /settings', status: 400 });
});

test("an operator can't turn the audit log off by setting the log level to silent", async () => {
  const { send, post, lines } = await startQuietNode();
  await send('POST /settings?node=a', 'dan', { logLevel: 'silent' });
  await post('entity', {}, bearer('bob'));
  expect(lines.slice(1)).toMatchObject([{ changed: ['logLevel'] }, { subject: 'bob', entity: '7' }]);
});

test('a wrong token and a missing permission are logged, without the token or an unknown path', async () => {
  const { send, lines } = await startQuietNode();
  await send('POST /settings?node=a', 'wrong-token');
  await send('GET /wrong-token', 'wrong-token');
  await send('GET /health/ready', 'wrong-token');
  await send('POST /leave?node=a');
  await send('POST /console/call', 'bob');
  const wrong = { reason: 'invalid credentials', remoteAddress };
  expect(lines).toEqual([
    { ...wrong, route: 'POST /settings', right: 'change' },
    { ...wrong, route: 'unknown', right: 'see' },
    { ...wrong, route: 'GET /health/ready', right: 'see' },
    { reason: 'no credentials', remoteAddress, route: 'POST /leave', right: 'change' },
    {
      reason: 'missing permission',
      remoteAddress,
      route: 'POST /console/call',
      right: 'call',
      subject: 'bob',
    },
  ]);
});

test("health probes and the console's first request, which carry no credentials, are not logged", async () => {
  const { send, lines } = await startQuietNode();
  expect([await send('GET /health/ready'), await send('GET /cluster.json')]).toEqual([200, 401]);
  expect(lines).toEqual([]);
});

test('a call is logged with its outcome, and a repeated request is not logged as a second call', async () => {
  const { post, lines } = await startQuietNode();
  const call = { message: 'fail', payload: 'secret reason', confirm: '7', once: 'first' };
  await post('call', call, bearer('ann'));
  await post('call', call, bearer('ann'));
  const request = { subject: 'ann', console: 'call', entities: 'order', entity: '7', message: 'fail' };
  expect(lines.filter((line) => 'subject' in line)).toEqual([
    request,
    { ...request, status: 200, code: 'ACTOR_REMOTE' },
  ]);
});

test('a page that repeats a read is logged once for each user and request', async () => {
  const { post, lines } = await startQuietNode();
  for (const user of ['bob', 'ann', 'bob'])
    for (const id of ['7', '8', '7']) await post('entity', { id }, bearer(user));
  expect(lines).toMatchObject([
    { subject: 'bob', entity: '7' },
    { subject: 'bob', entity: '8' },
    { subject: 'ann', entity: '7' },
    { subject: 'ann', entity: '8' },
  ]);
});
