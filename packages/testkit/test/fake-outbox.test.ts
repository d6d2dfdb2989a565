import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, refusals, silentLogger, tell } from '@actor/core';
import { databaseLimits } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { type FakePostgres, fakePostgres, testCluster } from '../src/index.ts';

const Mail = protocol('mail', {
  send: tell<unknown>(),
  forward: ask<string>(),
  sent: ask<void, unknown[]>(),
});
const mail = durable(Mail, {
  state: (_: { db: FakePostgres }) => ({ sent: [] as unknown[] }),
  on: {
    send: (ctx, text) => void ctx.state.sent.push(text),
    forward: (ctx, text) =>
      ctx.args.db.onCommit(ctx, (tx) => ctx.args.db.outbox(tx, Mail, 'bob').tell.send(text)),
    sent: (ctx) => [...ctx.state.sent],
  },
});

test('db.outbox delivers the messages of committed transactions in order, including those sent before a node started', async () => {
  const db = fakePostgres();
  const client = {};
  expect(() => db.outbox({ totalCount: 0 }, Mail, 'bob')).toThrow('is a pool');
  await Promise.all(['first', 'second'].map((text) => db.outbox(client, Mail, 'bob').tell.send(text)));
  await db.once('committed', (tx) => db.outbox(tx, Mail, 'bob').tell.send(3n));
  const rolledBack = db.once('rolled back', async (tx) => {
    await db.outbox(tx, Mail, 'bob').tell.send('never');
    throw new Error('no');
  });
  await expect(rolledBack).rejects.toThrow('no');

  const simulation = new Simulation();
  const cluster = new ClusterManager({
    enableConsensus: false,
    clusterName: 'test',
    nodeName: 'one',
    logger: silentLogger,
    runtime: simulation.runtime('one'),
    transport: memory({ fabric: memoryFabric() }),
  });
  const mails = cluster.entities(mail, { store: db.state, args: () => ({ db }) });
  await simulation.settle(cluster.start());
  await simulation.settle(mails.get('ada').ask.forward('saved'));
  await simulation.advance(2_100);
  expect(await simulation.settle(mails.get('bob').ask.sent())).toEqual(['first', 'second', 3n, 'saved']);
});

test('db.outbox stores the version of a message', async () => {
  const db = fakePostgres();
  const NewMail = protocol('mail', { send: tell({ version: 2, migrate: (text: string) => ({ text }) }) });
  await db.outbox({}, NewMail, 'bob').tell.send({ text: 'a' });
  const [stored] = (await db.state({} as never).queue?.read('mail/bob', { limit: 1, maxBytes: 100 })) ?? [];
  expect(new TextDecoder().decode(stored?.content)).toBe('{"name":"send@2","payload":{"text":"a"}}');
});

test('db.outbox rejects a payload that is not plain data, and a transaction that has ended', async () => {
  const db = fakePostgres();
  let outbox = db.outbox({}, Mail, 'bob');
  await expect(outbox.tell.send(() => {})).rejects.toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
  await db.once('key', async (tx) => void (outbox = db.outbox(tx, Mail, 'bob')));
  await expect(outbox.tell.send('late')).rejects.toMatchObject({ code: 'ACTOR_TERMINATED' });
});

test('the fake rejects a message and a result of once that PostgreSQL would reject for their size', async () => {
  const db = fakePostgres();
  const send = db.outbox({}, Mail, 'bob').tell.send('x'.repeat(databaseLimits.valueMaxBytes));
  await expect(send).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
  const once = db.once('large', async (tx) => {
    await tx.query('insert into mail values (1)');
    return 'x'.repeat(databaseLimits.onceResultMaxBytes);
  });
  await expect(once).rejects.toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
  expect(db.committed).toEqual([]);
});

test('a message of db.outbox can have a subject', () => {
  const db = fakePostgres();
  const host = (cluster: ClusterManager) => {
    cluster.entities(mail, { store: db.state, args: () => ({ db }) });
    return cluster;
  };
  return testCluster({ host, standalone: true }, async ({ app: cluster }) => {
    await db.outbox({}, protocol('absent', { send: tell() }), 'x').tell.send(undefined, { subject: 'ada' });
    expect((await cluster.findWork('ada').next()).value).toEqual({
      kind: 'message',
      type: 'absent',
      id: 'x',
      name: 'send',
    });
    await cluster.eraseWork('ada');
  });
});

test('db.outbox rejects a tell that declares refusals, because no sender could receive them', async () => {
  const Picky = protocol('picky', { send: tell(undefined, refusals<{ closed: void }>()) });
  // @ts-expect-error the outbox lacks that tell
  const sending: unknown = fakePostgres().outbox({}, Picky, 'bob').tell.send('hello');
  await expect(sending).rejects.toThrow(/picky.send declares refusals.* no onFailure/);
});
