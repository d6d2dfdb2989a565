// Runs the authentication and authorization code of the guides, which their own examples only compile or define.
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { ClusterManager } from '@actor/cluster';
import { type Authenticate, memoryStateStore, silentLogger } from '@actor/core';
import { gateway } from '@actor/gateway';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Workflow, type WorkflowMessages, workflows } from '@actor/workflow';
import { errors, generateKeyPair, type JWTVerifyGetKey, SignJWT } from 'jose';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { read, root } from '../../workspace.ts';
import { examples } from './examples.int.ts';

const scratch = join(root, 'tools/readme/test/gateway-guides');
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** Imports the first code block of a guide that contains the text. */
async function importBlock<T>(guide: string, text: string): Promise<T> {
  const path = `docs/guides/${guide}.md`;
  const { module, code } =
    examples(path, read(path)).find((one) => one.code.includes(text)) ?? expect.unreachable(text);
  const file = join(scratch, '.cache', `${module}.ts`);
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, code);
  return (await import(file)) as T;
}

test("the guide's byJwt accepts a valid token, rejects an expired one, and rethrows an outage", async () => {
  const { byJwt, issuer, audience } = await importBlock<{
    byJwt: (keys: JWTVerifyGetKey) => Authenticate;
    issuer: string;
    audience: string;
  }>('deploying-a-gateway', '// jwt.ts');
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  async function authenticate(exp: number, keys: JWTVerifyGetKey = () => publicKey) {
    const jwt = new SignJWT({ sub: 'ada', iss: issuer, aud: audience, exp });
    const token = await jwt.setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
    return byJwt(keys)({ token, cookies: {}, headers: {} });
  }

  expect(await authenticate(4e9)).toEqual({ subject: 'ada', expiresAtMs: 4e12 });
  await expect(authenticate(1e9)).rejects.toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
  const outage = new errors.JWKSTimeout();
  await expect(authenticate(4e9, () => Promise.reject(outage))).rejects.toBe(outage);
});

test("the guide's expense is started once by its owner, and approved only by a manager", async () => {
  const guide = 'workflows-in-a-page';
  const { expense } = await importBlock<{ expense: Workflow<WorkflowMessages, void> }>(
    guide,
    '// expense.ts',
  );
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'office',
    nodeName: 'a',
    transport,
    logger: silentLogger,
  });
  const expenses = workflows(cluster, expense, { store: memoryStateStore(), stateLoss: 'accepted' });
  const web = gateway({ authenticate: ({ token = '' }) => ({ subject: token, isManager: token === 'bob' }) });
  const server = createServer();
  onTestFinished(async () => void (vi.unstubAllGlobals(), await cluster.stop(), server.close()));
  vi.stubGlobal('web', web).stubGlobal('expenses', expenses);
  await importBlock(guide, 'web.expose');
  await cluster.open(web.attach(server));
  await cluster.start();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const call = (user: string, message: string, body = '') =>
    fetch(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors/call/expense/${message}?key=ada/1`,
      {
        method: 'POST',
        headers: { authorization: `Bearer ${user}` },
        body,
      },
    );

  expect((await call('bob', 'start', '{"cents":900}')).status).toBe(403);
  expect(await (await call('ada', 'start', '{"cents":900}')).json()).toEqual({ started: true });
  expect(await (await call('ada', 'start', '{"cents":900}')).json()).toEqual({ started: false });
  expect((await call('ada', 'approve')).status).toBe(403);
  expect((await call('bob', 'approve')).status).toBe(204);
  expect(await expenses.get('ada/1').result()).toBe('900 cents for ada, approved by bob');
});
