import { fork } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { type ClusterConfig, ClusterManager } from '@actor/cluster';
import { silentLogger, systemRuntime } from '@actor/core';
import { memory, memoryFabric, type MemoryFabric } from '@actor/transport-memory';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { admin, type AdminOptions, prometheus } from '../src/index.ts';

const open: ClusterManager[] = [];
afterEach(async () => {
  for (const cluster of open.splice(0)) await cluster.stop();
});

function createNode(
  nodeName: string,
  fabric: MemoryFabric,
  overrides: Partial<ClusterConfig> = {},
): ClusterManager {
  const config = { clusterName: 'shop', nodeName, logger: silentLogger, transport: memory({ fabric }) };
  const cluster = new ClusterManager({ ...config, ...overrides });
  open.push(cluster);
  return cluster;
}

async function startEndpoint(
  options: AdminOptions = {},
  fabric = memoryFabric(),
): Promise<{ cluster: ClusterManager; url: string }> {
  const cluster = createNode('a', fabric, { metrics: options.metrics });
  const endpoint = admin({ port: 0, ...options });
  await cluster.open(endpoint);
  return { cluster, url: endpoint.url ?? '' };
}

/** Sends a request with `node:http`, because `fetch` doesn't allow setting the `Host` header. */
function get(url: string, headers: Record<string, string> = {}, method = 'GET') {
  return new Promise<{ status: number | undefined; body: string }>((resolve, reject) => {
    request(url, { method, headers }, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk.toString()));
      response.on('end', () => resolve({ status: response.statusCode, body }));
    })
      .on('error', reject)
      .end();
  });
}

describe('the admin endpoint', () => {
  test('reports the node as live before it starts, and as ready once it has started', async () => {
    const { cluster, url } = await startEndpoint();
    expect(await get(`${url}/health/live`)).toMatchObject({ status: 200 });
    expect(await get(`${url}/health/ready`)).toEqual({
      status: 503,
      body: '{"live":true,"ready":false,"reasons":["the node has not been started"]}\n',
    });
    await cluster.start();
    expect(await get(`${url}/health/ready`)).toMatchObject({ status: 200 });
  });

  test('reports a running node as live but not ready while the application has a reason', async () => {
    let reason: string | undefined = 'The cache is empty.';
    const { cluster, url } = await startEndpoint({ notReadyReason: () => reason });
    await cluster.start();
    expect(await get(`${url}/health/live`)).toMatchObject({ status: 200 });
    expect(await get(`${url}/health/ready`)).toEqual({ status: 503, body: expect.stringContaining(reason) });
    reason = undefined;
    expect(await get(`${url}/health/ready`)).toMatchObject({ status: 200 });
  });

  test('an error of notReadyReason makes the node unready, and is hidden from a probe', async () => {
    const notReadyReason = () => Promise.reject(new Error('a private detail'));
    const { cluster, url } = await startEndpoint({ notReadyReason, token: 't'.repeat(32) });
    await cluster.start();
    expect(await get(`${url}/health/ready`)).toEqual({ status: 503, body: '{"live":true,"ready":false}\n' });
  });

  test('a notReadyReason that never settles makes the node unready', async () => {
    const { cluster, url } = await startEndpoint({ notReadyReason: () => new Promise(() => {}) });
    await cluster.start();
    const body = expect.stringContaining('notReadyReason did not finish');
    expect(await get(`${url}/health/ready`)).toEqual({ status: 503, body });
  }, 30_000);

  test("serves the node's metrics at /metrics", async () => {
    const { cluster, url } = await startEndpoint({ metrics: prometheus() });
    await cluster.start();
    const { status, body } = await get(`${url}/metrics`);
    expect(status).toBe(200);
    expect(body).toMatch(/^actor_members_count 1$/m);
  });

  test('stops listening when the node stops', async () => {
    const { cluster, url } = await startEndpoint();
    await cluster.stop();
    await expect(get(`${url}/health/live`)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });

  test('rejects a request whose Host header is not local, to prevent DNS rebinding', async () => {
    const { url } = await startEndpoint({ metrics: prometheus() });
    const host = 'rebound.example.org:9464';
    expect(await get(`${url}/metrics`, { host })).toMatchObject({ status: 403 });
    const { body } = await get(`${url}/health/ready`, { host });
    expect(body).toBe('{"live":true,"ready":false}\n');
  });

  test('serves the console page without a token, but not for a foreign Host header', async () => {
    const open = await startEndpoint({ token: 'a token of sixteen bytes or more' });
    expect(await get(`${open.url}/`)).toMatchObject({ status: 200, body: expect.stringContaining('<h1') });
    const { url } = await startEndpoint();
    expect(await get(`${url}/`)).toMatchObject({ status: 200 });
    expect(await get(`${url}/`, { host: 'rebound.example.org:9464' })).toMatchObject({ status: 403 });
  });

  test('requires its token for /metrics, but not for health checks', async () => {
    const token = 'a token of sixteen bytes or more';
    const { url } = await startEndpoint({ token, metrics: prometheus() });
    expect(await get(`${url}/metrics`)).toMatchObject({ status: 401 });
    expect(await get(`${url}/metrics`, { authorization: `Bearer ${token}x` })).toMatchObject({ status: 401 });
    expect(await get(`${url}/metrics`, { authorization: `Bearer ${token}` })).toMatchObject({ status: 200 });
    expect(await get(`${url}/health/live`)).toMatchObject({
      status: 200,
      body: '{"live":true,"ready":false}\n',
    });
  });

  test('serves a snapshot of the whole cluster, and shares one inspection between concurrent requests', async () => {
    const fabric = memoryFabric();
    const cluster = createNode('a', fabric);
    await cluster.start();
    const endpoint = admin({ port: 0 });
    // The endpoint's clock stands still, because a busy machine can outlast the cached snapshot between two requests.
    const runtime = { ...systemRuntime(), monotonicMs: () => 0 };
    await endpoint.start(cluster, { logger: silentLogger, metrics: prometheus(), runtime });
    onTestFinished(() => endpoint.stop());
    const { url = '' } = endpoint;
    const other = createNode('b', fabric, { joinAddresses: [cluster.address] });
    await other.start();
    const inspectAll = vi.spyOn(cluster, 'inspectAll');
    const answers = await Promise.all(Array.from({ length: 10 }, () => get(`${url}/cluster.json`)));
    expect(inspectAll).toHaveBeenCalledTimes(1);
    expect(new Set(answers.map(({ body }) => body)).size).toBe(1);
    expect(JSON.parse(answers[0]?.body ?? '')).toMatchObject({
      clusterName: 'shop',
      by: 'a',
      missing: [],
      nodes: [{ nodeId: 'a' }, { nodeId: 'b' }],
    });
  });

  test('an authorized POST /leave makes the named node leave the cluster and report itself as not ready', async () => {
    const token = 'a token of sixteen bytes or more';
    const headers = { authorization: `Bearer ${token}` };
    const { cluster, url } = await startEndpoint({ token });
    await cluster.start();
    const leave = `${url}/leave?node=a&drainMs=0`;
    expect(await get(leave, {}, 'POST')).toMatchObject({ status: 401 });
    expect(await get(leave, headers)).toMatchObject({ status: 404 });
    expect(await get(`${url}/leave?node=b`, headers, 'POST')).toEqual({
      status: 409,
      body: 'This is node a, not b.\n',
    });
    expect(await get(`${url}/leave`, headers, 'POST')).toMatchObject({ status: 400 });
    expect(await get(`${leave}&deadlineMs=soon`, headers, 'POST')).toMatchObject({ status: 400 });
    expect(cluster.status()).toBe('running');
    expect(await get(leave, headers, 'POST')).toMatchObject({ status: 200 });
    expect(cluster.status()).toBe('leaving');
    expect(await get(`${url}/health/live`)).toMatchObject({ status: 200 });
    expect(await get(`${url}/health/ready`)).toMatchObject({ status: 503 });
  });

  test('rejects changes when no token is configured, and rejects CORS preflight requests', async () => {
    const { cluster, url } = await startEndpoint();
    await cluster.start();
    expect(await get(`${url}/leave?node=a`, {}, 'POST')).toEqual({
      status: 403,
      body: 'Changes are disabled on this endpoint. Pass a `token` to admin() to enable them.\n',
    });
    // A browser sends this preflight request before a cross-site request with custom headers.
    const preflight = { origin: 'https://example.org', 'access-control-request-method': 'POST' };
    expect(await get(`${url}/leave?node=a`, preflight, 'OPTIONS')).toMatchObject({ status: 405 });
    expect(cluster.status()).toBe('running');
  });

  test('responds with 405 to a wrong method, and with a helpful 404 to an unknown path', async () => {
    const { url } = await startEndpoint();
    expect(await get(`${url}/health/live`, {}, 'POST')).toMatchObject({ status: 405 });
    expect(await get(`${url}/other`)).toMatchObject({
      status: 404,
      body: expect.stringContaining('/metrics'),
    });
    expect(await get(`${url}/metrics`)).toMatchObject({
      status: 404,
      body: expect.stringContaining('admin()'),
    });
  });

  test('accepts IPv4 connections when it listens on "::"', async () => {
    const { url } = await startEndpoint({ host: '::', token: 'a token of sixteen bytes or more' });
    const { port } = new URL(url);
    expect(await get(`http://127.0.0.1:${port}/health/live`)).toMatchObject({ status: 200 });
  });

  test('open() rejects with ACTOR_BIND_FAILED when the port is in use', async () => {
    const { cluster, url } = await startEndpoint();
    const port = Number(new URL(url).port);
    await expect(cluster.open(admin({ port }))).rejects.toMatchObject({ code: 'ACTOR_BIND_FAILED' });
  });

  test('open() rejects with ACTOR_BIND_FAILED when another node:cluster worker uses the port', async () => {
    const program = fileURLToPath(new URL('admin-workers.mjs', import.meta.url));
    const primary = fork(program, { execArgv: [] });
    try {
      expect(await once(primary, 'message')).toEqual([['open', 'ACTOR_BIND_FAILED'], undefined]);
    } finally {
      primary.kill('SIGKILL');
    }
  });

  test('answers a health check when idle clients hold every connection, and keeps requests in flight', async () => {
    const { cluster, url } = await startEndpoint();
    await cluster.start();
    let failInspection = (): void => {};
    const inspectAll = vi
      .spyOn(cluster, 'inspectAll')
      .mockReturnValue(new Promise((_, reject) => (failInspection = () => reject(new Error('enough')))));
    const busy = get(`${url}/cluster.json`);
    await expect.poll(() => inspectAll).toHaveBeenCalled();
    const port = Number(new URL(url).port);
    const sockets = Array.from({ length: 120 }, () => connect(port, '127.0.0.1').on('error', () => {}));
    try {
      await Promise.all(sockets.map((socket) => once(socket, 'connect')));
      expect(await get(`${url}/health/live`)).toMatchObject({ status: 200 });
      failInspection();
      expect(await busy).toEqual({ status: 500, body: 'enough\n' });
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });

  test.each([
    ['a public address without a token', { host: '0.0.0.0' }],
    ['a public host name without a token', { host: 'localhost.example.org' }],
    ...['token', 'backupToken', 'metricsToken'].map((name): [string, object] => [
      `the manual's secret as the ${name} of a public address`,
      { host: '0.0.0.0', token: 't'.repeat(32), [name]: 'a secret of sixteen bytes or more' },
    ]),
    ['a short token', { token: 'short' }],
    ['a port out of range', { port: 70_000 }],
  ])('admin() throws ACTOR_CONFIG_INVALID for %s', (_, options) => {
    expect(() => admin(options)).toThrow(expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }));
  });
});
