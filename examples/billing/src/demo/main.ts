// Bills three customers on one node, against the mocks. It needs DATABASE_URL, and uses three consecutive ports from PORT.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startMocks } from './mocks.ts';

const port = Number(process.env['PORT'] ?? 4_200);
const [url, token] = [`http://127.0.0.1:${port}`, randomBytes(32).toString('hex')];
const mocks = await startMocks([url]);
const ports = { PORT: `${port}`, ADMIN_PORT: `${port + 1}`, NODE_PORT: `${port + 2}` };
const node = spawn(process.execPath, [fileURLToPath(new URL('../main.js', import.meta.url))], {
  env: {
    ...process.env,
    ...mocks.env,
    ...ports,
    NODE_ENV: 'development',
    API_TOKEN: token,
    CLUSTER_SECRET: token,
  },
  stdio: ['ignore', 'ignore', 'inherit'],
});

async function call(method: string, path: string, body?: object): Promise<string> {
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch(url + path, { method, headers, body: body ? JSON.stringify(body) : null });
  if (!response.ok) throw new Error(`${method} ${path} has failed with status ${response.status}.`);
  return response.text();
}

async function waitUntil(condition: () => unknown): Promise<void> {
  const timeout = AbortSignal.timeout(60_000);
  while (!(await condition())) await pause(100, undefined, { signal: timeout });
}

async function printWebhooks(title: string, count: number): Promise<void> {
  await waitUntil(() => mocks.webhooks.length >= count);
  console.log(`\n${title}`);
  for (const { sequence, type, data } of mocks.webhooks.splice(0))
    console.log(`  ${sequence} ${type} ${data.customer}`);
}

const tenant = `t${Date.now().toString(36)}`; // unique, because earlier runs may have used the database
const endpoint = `/tenants/${tenant}/endpoints/main`;
const subscribe = (name: string, card: string) =>
  call('PUT', `/subscriptions/${tenant}-${name}`, { tenant, cents: 900, card, trialEnd: new Date() });

try {
  await waitUntil(() =>
    call('PUT', endpoint, mocks.endpoint('main')).then(
      () => true,
      () => false,
    ),
  );
  await subscribe('ada', 'pm_visa');
  await printWebhooks('Ada pays by card', 3);
  await subscribe('bob', 'pm_bank');
  await printWebhooks("Bob's bank debit is settled by an event", 3);
  await subscribe('cy', 'pm_declined');
  await printWebhooks("Cy's card is declined", 3);
  await mocks.sendEvent('evt_1', 'payment_method.attached', { id: 'pm_visa', customer: `${tenant}-cy` });
  await printWebhooks('Cy adds another card', 1);

  mocks.downEndpoints.add('main');
  const refund = {
    customer: `${tenant}-ada`,
    amount_refunded: 900,
    metadata: { invoice: `${tenant}-ada-1` },
  };
  await mocks.sendEvent('evt_2', 'charge.refunded', refund);
  await call('DELETE', `/subscriptions/${tenant}-ada`);
  await waitUntil(async () => /503.*"waiting":\[\d/.test(await call('GET', `${endpoint}/backlog`)));
  console.log(`\nThe endpoint is down: ${await call('GET', `${endpoint}/backlog`)}`);
  mocks.downEndpoints.clear();
  await printWebhooks('The endpoint is back. Stripe has sent its refund event twice', 2);

  await call('POST', `${endpoint}/replays`, { after: 9 });
  await printWebhooks('The tenant asks for a replay', 3);
} finally {
  node.kill('SIGKILL');
  mocks.stop();
}
