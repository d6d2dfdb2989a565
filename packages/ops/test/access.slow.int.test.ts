// Tests the permissions of an admin endpoint that uses `authenticate`.

import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager } from '@actor/cluster';
import { type Credentials, type Logger, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test, vi } from 'vitest';
import { admin, type AdminOptions, type AdminRight, type AdminUser, prometheus } from '../src/index.ts';
import { routes } from '../src/routes.ts';
import { hasChromium, launch } from './chromium.int.ts';

const permissionsByUser: Record<string, AdminRight[]> = { ann: ['change'], bob: ['read', 'call'], eve: [] };
function authenticate({ token, cookies }: Credentials): AdminUser | undefined {
  const subject = token ?? cookies['session'] ?? '';
  const may = permissionsByUser[subject];
  return may && { subject, may };
}
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const leave = 'POST /leave?node=a&drainMs=0';

async function startEndpoint(options: AdminOptions = { authenticate }) {
  const lines: object[] = [];
  const write = (fields: object | string): void => void lines.push(fields as object);
  const logger: Logger = { ...silentLogger, info: write, warn: write, error: write, child: () => logger };
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'shop', nodeName: 'a', transport, logger });
  onTestFinished(() => cluster.stop());
  const endpoint = admin({ port: 0, ...options });
  await cluster.open(endpoint);
  await cluster.start();
  const url = endpoint.url ?? '';
  const send = async (route: string, headers: Record<string, string> = {}) => {
    const [method, path] = route.split(' ');
    const [response] = (await once(request(`${url}${path}`, { method, headers }).end(), 'response')) as [
      IncomingMessage,
    ];
    return `${response.statusCode} ${(await response.toArray()).join('')}`;
  };
  return { cluster, url, lines, send };
}

test('a user needs any permission to view the cluster, and the `change` permission to call /leave', async () => {
  const { cluster, lines, send } = await startEndpoint();
  expect(await send('GET /')).toMatch(/^200/);
  expect(await send('GET /cluster.json')).toMatch(/^401/);
  expect(await send('GET /cluster.json', bearer('eve'))).toMatch(/^403 .*"see"/);
  expect(await send('GET /cluster.json', bearer('bob'))).toMatch(
    /^200 .*"parts":\[\{"name":"admin endpoint"/,
  );
  expect(await send('GET /health/ready', bearer('eve'))).not.toContain('reasons');
  expect(await send('GET /health/ready', bearer('bob'))).toContain('reasons');
  expect(await send(leave, bearer('bob'))).toMatch(/^403 .*"change"/);
  expect(cluster.status()).toBe('running');
  expect(await send(leave, bearer('ann'))).toMatch(/^200/);
  expect(lines).toContainEqual(expect.objectContaining({ subject: 'bob', right: 'change' }));
  expect(lines).toContainEqual({ subject: 'ann', route: 'POST /leave', status: 200 });
});

const metricsToken = 'the token of the monitoring system';

test('the metrics token reads the metrics and the health checks, and nothing else', async () => {
  const acceptAll = (): AdminUser => ({ subject: 'anyone', may: ['change', 'read', 'export', 'import'] });
  const { send } = await startEndpoint({ metrics: prometheus(), metricsToken, authenticate: acceptAll });
  expect(await send('GET /metrics', bearer(metricsToken))).toMatch(/^200/);
  for (const check of ['live', 'ready'])
    expect(await send(`GET /health/${check}`, bearer(metricsToken))).toMatch(/^200 .*"reasons"/);
  for (const route of Object.keys(routes).filter((name) => name !== 'GET /metrics'))
    expect(await send(route, bearer(metricsToken)), route).toMatch(/^403 The metricsToken can only read/);
});

test('an endpoint with only a metrics token rejects requests without it', async () => {
  const { send } = await startEndpoint({ metrics: prometheus(), metricsToken });
  expect(await send('GET /metrics', bearer(metricsToken))).toMatch(/^200/);
  for (const route of ['GET /metrics', 'GET /cluster.json']) expect(await send(route)).toMatch(/^401/);
});

test.each(['token', 'backupToken'])('the metrics token must differ from %s', (name) => {
  expect(() => admin({ metricsToken, [name]: `${metricsToken}\n` })).toThrow(/metricsToken.* must differ/);
});

test('when authenticate throws, users get 503, but the admin token and health probes are still accepted', async () => {
  const token = 'a token of sixteen bytes or more';
  const failing = vi.fn(() => Promise.reject(new Error('no database')));
  const { lines, send } = await startEndpoint({ token, authenticate: failing });
  expect(await send('GET /health/ready')).toMatch(/^200/);
  expect(await send('GET /cluster.json', bearer(token))).toMatch(/^200/);
  expect(failing).not.toHaveBeenCalled();
  expect(await send('GET /cluster.json', bearer('ann'))).toMatch(/^503 (?!.*database)/);
  expect(lines).toContainEqual({
    err: expect.objectContaining({ message: expect.stringContaining('no database') }),
  });
  expect(await send(leave, bearer(token))).toMatch(/^200/);
  expect(lines).toContainEqual({ subject: 'token', route: 'POST /leave', status: 200 });
});

test('a user whose `may` is not an array is rejected with 503', async () => {
  const { send } = await startEndpoint({
    authenticate: () => ({ subject: 'ann', may: 'never change' as never }),
  });
  expect(await send(leave)).toMatch(/^503/);
});

test('a cookie authorizes a change only in a same-origin request', async () => {
  const { url, send } = await startEndpoint();
  const cookie = 'session=ann';
  expect(await send('GET /cluster.json', { cookie })).toMatch(/^200/);
  expect(await send('GET /cluster.json', { cookie, 'sec-fetch-site': 'same-site' })).toMatch(/^403/);
  expect(await send(leave, { cookie })).toMatch(/^401/);
  for (const origin of ['null', 'http://127.0.0.1:1'])
    expect(await send(leave, { cookie, origin })).toMatch(/^403/);
  // These are the headers that arrive through a proxy that rewrites `Host`.
  const proxied = { cookie, origin: 'https://ops.example', 'sec-fetch-site': 'same-origin' };
  expect(await send('POST /leave?node=b', proxied)).toMatch(/^409/);
  expect(await send(leave, { cookie, origin: url })).toMatch(/^200/);
});

test('admin() accepts a public address with authenticate and no token', () => {
  expect(() => admin({ host: '0.0.0.0', authenticate })).not.toThrow();
});

test.runIf(hasChromium)(
  "in a browser, a session cookie opens the console, but another site can't use it to change the cluster",
  async () => {
    const { cluster, url } = await startEndpoint();
    const inspect = () => ({ note: '<b>text</b>', long: 'x'.repeat(200) });
    await cluster.open({ name: 'gate', start: async () => {}, stop: async () => {}, inspect });
    const other = createServer((_, response) => response.end('another page')).listen(0, '127.0.0.1');
    onTestFinished(() => void other.close());
    const browser = await launch();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 390, height: 844 } });
    await page.context().addCookies([{ name: 'session', value: 'eve', url }]);
    await page.goto(url);
    await page.getByText('requires the "see" permission').waitFor();
    await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
    await page.reload();
    await page.locator('#parts').getByText('note: <b>text</b>').waitFor();
    expect(await page.locator('#parts .table').evaluate((one) => one.scrollWidth - one.clientWidth)).toBe(0);
    await page.goto(`http://127.0.0.1:${(other.address() as AddressInfo).port}`);
    const post = `fetch('${url}/leave?node=a&drainMs=0', { method: 'POST', mode: 'no-cors', credentials: 'include' }).then(() => {})`;
    await page.evaluate(post);
    expect(cluster.status()).toBe('running');
    await page.goto(url);
    await page.evaluate(post);
    expect(cluster.status()).toBe('leaving');
  },
);
