// Tests a read of the message queue that skips thousands of senders.

import { silentLogger, systemRuntime } from '@actor/core';
import { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { changesOf, messageTo, page, save, type Store } from './queue.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

test.skipIf(!hasPostgres)('a read skips 10,000 senders by a hash of their names', async () => {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start('autovacuum=off');
  const { connectionString } = server;
  const context = { runtime: systemRuntime(), clusterName: 'test', logger: silentLogger };
  const store = postgres({ connectionString }).state(context as never) as Store;
  onTestFinished(() => store.stop());
  await store.start();
  await save(store, 'k/1', changesOf({ send: [messageTo('k/to', 'first')] }));
  const client = new Client({ connectionString });
  onTestFinished(() => client.end());
  await client.connect();
  await client.query(`insert into actor.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
    select cluster, receiver_hash, 'n' || n, receiver, convert_to('k/' || n, 'UTF8'), sent_ms, content
    from actor.entity_message, generate_series(1, 10002) as n order by n`);

  const exceptSenders = Array.from({ length: 10_000 }, (_, at) => `k/${at + 2}`);
  const messages = await store.queue.read('k/to', { ...page, exceptSenders });
  expect(messages.map(({ id }) => id)).toEqual(['first', 'n1', 'n10002']);

  const plans: string[] = [];
  client.on('notice', ({ message }) => plans.push(message ?? ''));
  await client.query(`begin; load 'auto_explain'; set local auto_explain.log_min_duration = 0;
    set local auto_explain.log_nested_statements = on; set local auto_explain.log_level = notice;
    select count(*) from actor.read_messages('test', array(select receiver_hash from actor.entity_message limit 1), '{0}', '{9}',
      '{999}', array[array(select sender from actor.entity_message limit 10000)::text], '{"{}"}', 999); commit`);
  expect(plans.some((plan) => plan.includes('hashed SubPlan'))).toBe(true);
});
