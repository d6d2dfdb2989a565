// The application that the tests run as a process. `DATABASE_URL` selects the backend.

import { serve } from '@actor/serve';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, view } from '@actor/core';
import { gateway } from '@actor/gateway';

const greeting = process.env.GREETING;
let notReadyReason;

const anyValue = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const Counter = protocol('counter', { add: ask(anyValue, anyValue), total: view(undefined, anyValue) });
const counter = durable(Counter, {
  state: () => ({ total: 0 }),
  views: { total: ({ state }) => state.total },
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});
const backend = process.env.DATABASE_URL
  ? (await import('@actor/serve/postgres')).postgresBackend()
  : (await import('@actor/serve/raft')).raftBackend(JSON.parse(process.env.RAFT_OPTIONS ?? '{}'));

const app = defineApp((cluster, deps) => ({
  counters: cluster.entities(counter),
  cluster,
  deps,
}));

await serve(app, {
  name: 'counters',
  backend,
  deps: { greeting },
  readinessPath: '/ready',
  admin: { notReadyReason: () => notReadyReason },
  gateway: ({ counters }) =>
    Object.entries({ actors: 'ada', staff: 'bob' }).map(([name, subject]) =>
      gateway({ name, path: `/${name}`, authenticate: () => ({ subject }) }).expose(Counter, {
        messages: ['add'],
        to: ({ user }) => counters.get(user.subject),
      }),
    ),
  routes: ({ counters, cluster, deps }) => {
    const replies = {
      '/add': () => counters.get('ada').ask.add(1),
      '/bad-id': () => counters.get('x'.repeat(2_000)).ask.add(1),
      '/bug': () => Promise.reject(new Error('a private detail')),
      '/break-disk': async () => {
        const file = await open(process.argv[1]);
        const fail = () => Promise.reject(Object.assign(new Error('I/O error'), { code: 'EIO' }));
        Object.assign(Object.getPrototypeOf(file), { write: fail, writev: fail });
        await file.close();
        counters
          .get('ada')
          .ask.add(1)
          .catch(() => {});
      },
      '/large': async () => (await counters.get(randomUUID()).ask.add('x'.repeat(2_000_000))).length,
      '/unready': () => (notReadyReason = 'a private reason'),
      '/greeting': () => deps.greeting,
      '/members': () =>
        cluster
          .members()
          .map(({ nodeId }) => nodeId)
          .toSorted(),
      '/statement-timeout': async () =>
        (await backend.pool.query('show statement_timeout')).rows[0].statement_timeout,
      '/until-signal': async () => {
        console.log('a request is waiting');
        await once(process, 'SIGTERM');
        return counters.get('ada').ask.add(1);
      },
    };
    return async (request, response) => response.end(`${await replies[request.url]()}`);
  },
  shutdown: { afterStop: () => console.log('cleaned up') },
});
