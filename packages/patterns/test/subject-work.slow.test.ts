// Tests `cluster.findWork` and `cluster.eraseWork` on an application that has every kind of work. A clerk makes all calls,
// and a shop passes each customer's notes through one outbox and one queue.

import { type ClusterManager, defineApp, type PendingWork } from '@actor/cluster';
import {
  ask,
  durable,
  message,
  protocol,
  refuse,
  reliable,
  type RunEnded,
  tell,
  type Undelivered,
  withHeaders,
} from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { debounce, oneAtATime } from '../src/index.ts';

type Note = { readonly customer: string; readonly text: string };

const hourMs = 3_600_000;
const Send = protocol('send', { run: ask<Note, void>() });
const Order = protocol('order', { run: ask<Note, string>() });
const Job = protocol('job', { run: ask<Note, void>() });
const Ordered = oneAtATime('ordered', { workflow: Send, by: () => 'endpoint' });
const Latest = debounce('latest', {
  workflow: Send,
  by: ({ customer }) => `${customer.length}`,
  waitMs: hourMs,
});
const Relay = protocol('relay', {
  pass: tell<Note>(),
  lost: tell<unknown>(),
  fail: tell<Note>(),
  slow: tell<Note>(),
  hang: tell<Note>(),
});
const Shop = protocol('shop', {
  post: ask<Note & { how: 'pass' | 'fail' | 'slow' | 'hang' }>(),
  plan: ask<Note>(),
  order: ask<Note>(),
  renew: tell<Note>(),
  ended: tell<RunEnded<string>>(),
  lost: tell<Undelivered<Note>>(),
});

function setUp() {
  const log: string[] = [];
  const send = workflow(Send, async (run, { text }) => {
    await run.sleep('back off', hourMs);
    await run.step('post', () => void log.push(`sent ${text}`));
  });
  const job = workflow(Job, async (run) => run.sleep('wait', hourMs), { batched: true });
  const order = workflow(Order, async (run, note) => {
    await run.step('reserve', () => {}, { undo: () => void log.push(`undone ${note.customer}`) });
    await run.child('send', Send, note).catch(() => run.step('fall back', () => void log.push('fell back')));
    return note.text;
  });
  const shop = durable(Shop, {
    on: {
      post: (ctx, { how, ...note }) => ctx.outbox(Relay, 'r').tell[how](note, { subject: note.customer }),
      plan: (ctx, note) =>
        ctx.remind(note.text, { afterMs: hourMs }, message('renew', note), { subject: note.customer }),
      order: (ctx, note) =>
        ctx
          .outbox(Order, note.customer)
          .start(note, { subject: note.customer, onEnd: 'ended', onFailure: 'lost' }),
      renew: (_, { text }) => void log.push(`renewed ${text}`),
      ended: (_, { id, state }) => void log.push(`${state} ${id}`),
      lost: () => void log.push('lost'),
    },
  });
  const host = defineApp((cluster) => {
    const relay = durable(Relay, {
      on: {
        pass: (ctx, note) => Ordered.add(ctx, note, { subject: ctx.statedSubject }),
        lost: () => expect.unreachable(),
        fail() {
          throw refuse(protocol('other', { no: ask<void, void, { closed: void }>() }), 'closed');
        },
        hang() {
          throw new Error('the relay is broken');
        },
        async slow(_, { text }) {
          await sleepOn(cluster, 1_000);
          log.push(`relayed ${text}`);
        },
      },
    });
    cluster.entities(relay);
    const shops = cluster.entities(shop, { passivateAfterMs: 1_000 });
    return {
      cluster,
      shops,
      clerk: reliable(withHeaders(shops.get('s'), { subject: 'clerk' })).ask,
      sends: workflows(cluster, send),
      orders: workflows(cluster, order),
      jobs: workflows(cluster, job),
      ordered: Ordered.host(cluster),
      latest: Latest.host(cluster),
    };
  });
  return { log, options: { host, expectedErrors: [/relay/] } };
}

type App = ReturnType<ReturnType<typeof setUp>['options']['host']>;

async function createWork({ clerk, shops, sends, jobs, latest }: App, customer: string): Promise<void> {
  const note = (name: string): Note => ({ customer, text: `mark-${customer}-${name}` });
  const options = { subject: customer };
  for (const name of ['first', 'second']) await clerk.post({ ...note(name), how: 'pass' });
  await clerk.plan(note('plan'));
  await clerk.order(note('order'));
  await shops.remind('t', customer, { cron: '0 0 1 1 *' }, message('renew', note('cron')), options);
  await sends.get(`${customer}-schedule`).every({ cron: '0 0 1 1 *' }, note('schedule'), options);
  await jobs.enqueue(note('job'), options);
  await jobs.startAll([note('all')], { ...options, key: customer });
  await latest.add(note('latest'), options);
}

async function findAll(cluster: ClusterManager, subject: string): Promise<PendingWork[]> {
  const found: PendingWork[] = [];
  for await (const item of cluster.findWork(subject)) found.push(item);
  return found;
}

const kindsOf = (items: readonly PendingWork[]): string[] =>
  items.map(({ kind, type }) => `${kind} ${type}`).toSorted();

async function exportedMarks(cluster: ClusterManager): Promise<string[]> {
  let [text, cursor]: [string, string | undefined] = ['', undefined];
  do {
    const page = await cluster.exportPage({ cursor });
    [text, cursor] = [text + page.lines.join(), page.cursor];
  } while (cursor !== undefined);
  return [...new Set(text.match(/mark-\w+-\w+/g))].toSorted();
}

test("a reminder's handler can pass its subject on to the work that it creates", async () => {
  const Plan = protocol('plan', { renew: tell() });
  const plan = durable(Plan, {
    on: {
      renew: (ctx) =>
        ctx.remind('next', { afterMs: hourMs }, message('renew'), { subject: ctx.statedSubject }),
    },
  });
  const host = defineApp((cluster) => ({ cluster, plans: cluster.entities(plan) }));
  await testCluster({ host, standalone: true }, async ({ app: { cluster, plans }, sleep }) => {
    await plans.remind('p', 'first', { afterMs: 100 }, message('renew'), { subject: 'ann' });
    await sleep(2_000);
    expect(await findAll(cluster, 'ann')).toEqual([
      { kind: 'reminder', type: 'plan', id: 'p', name: 'next' },
    ]);
  });
});

test("an export has none of an erased customer's marks, and all of the others'", async () => {
  const { log, options } = setUp();
  await testCluster(options, async ({ app, sleep, skip }) => {
    const { cluster, clerk } = app;
    for (const customer of ['ann', 'bobby']) await createWork(app, customer);
    for (const customer of ['ann', 'bobby'])
      await clerk.post({ customer, text: `mark-${customer}-dead`, how: 'fail' });
    await sleep(5_000);
    for (let attempt = 0; attempt < 24; attempt++) await skip(60_000).then(() => sleep(100));
    const before = await exportedMarks(cluster);
    expect(before).toHaveLength(20);
    expect(await findAll(cluster, 'clerk')).toEqual([]);
    expect(kindsOf(await findAll(cluster, 'ann'))).toEqual([
      'dead-letter relay',
      'inputs latest',
      'inputs ordered',
      'reminder shop',
      'reminder shop',
      'run job',
      'run job',
      'run order',
      'run send',
      'run send',
      'run send',
    ]);
    await cluster.eraseWork('clerk');
    expect(await exportedMarks(cluster)).toEqual(before);

    for (let round = 0; round < 2; round++) await cluster.eraseWork('ann');
    expect(log).toEqual(['undone ann', 'cancelled ann']);
    expect(await findAll(cluster, 'ann')).toEqual([]);
    expect(await exportedMarks(cluster)).toEqual(before.filter((mark) => !mark.includes('ann')));
    for (let hour = 0; hour < 4; hour++) await skip(hourMs).then(() => sleep(5_000));
    expect(log.filter((line) => line.includes('mark-ann'))).toEqual([]);
    expect(log.filter((line) => /first|second/.test(line))).toEqual([
      'sent mark-bobby-first',
      'sent mark-bobby-second',
    ]);
    await cluster.eraseWork('bobby');
  });
});

test('erased messages that the receiver has already read are not handled, and the others stay in order', async () => {
  const { log, options } = setUp();
  await testCluster(options, async ({ app: { cluster, clerk }, sleep }) => {
    const notes = Array.from({ length: 20 }, (_, at) => ({
      customer: at % 2 ? 'ann' : 'bob',
      text: `${at}`,
    }));
    for (const note of notes) await clerk.post({ ...note, how: 'slow' });
    await sleep(1_500);
    await cluster.eraseWork('ann');
    await sleep(30_000);
    const kept = notes.filter(({ customer, text }) => customer === 'bob' || text === '1');
    expect(log).toEqual(kept.map(({ text }) => `relayed ${text}`));
  });
});

test('erasing a message that waits for a retry releases the later ones at once', async () => {
  const { log, options } = setUp();
  await testCluster(options, async ({ app: { cluster, clerk }, sleep }) => {
    await clerk.post({ customer: 'ann', text: 'a', how: 'hang' });
    await clerk.post({ customer: 'bob', text: 'b', how: 'slow' });
    await sleep(90_000);
    expect(await findAll(cluster, 'ann')).toEqual([
      { kind: 'message', type: 'relay', id: 'r', name: 'hang' },
    ]);
    await cluster.eraseWork('ann');
    await sleep(1_500);
    expect(log).toEqual(['relayed b']);
  });
});

test('an erasure covers more reminders, messages and runs than fit into a page', async () => {
  await testCluster(
    { ...setUp().options, standalone: true },
    async ({ app: { cluster, clerk, shops, jobs } }) => {
      const note = { customer: 'ann', text: 'a' };
      const times = <T>(count: number, make: (at: number) => T): T[] =>
        Array.from({ length: count }, (_, at) => make(at));
      await Promise.all(times(520, () => clerk.post({ ...note, how: 'hang' })));
      await Promise.all(
        times(120, (at) =>
          shops.remind(`${at}`, 'r', { afterMs: hourMs }, message('renew', note), { subject: 'ann' }),
        ),
      );
      await jobs.startAll(
        times(120, () => note),
        { subject: 'ann' },
      );
      expect(await findAll(cluster, 'ann')).toHaveLength(760);
      await cluster.eraseWork('ann');
      expect(await findAll(cluster, 'ann')).toEqual([]);
    },
  );
});

test('an erasure that starts during a crash waits for the cluster, and leaves nothing', () =>
  testCluster({ ...setUp().options, seeds: 2 }, async ({ app, crash }) => {
    for (const customer of ['bobby', 'ann']) await createWork(app, customer);
    await crash('node-2');
    await app.cluster.eraseWork('ann');
    const marks = await exportedMarks(app.cluster);
    expect(marks.filter((mark) => mark.includes('ann'))).toEqual([]);
    expect(marks).toHaveLength(9);
  }));

test('a type that no node hosts fails the search, unless it is excepted', () =>
  testCluster(setUp().options, async ({ app, deploy }) => {
    await app.clerk.plan({ customer: 'ann', text: 'a' });
    const next = await deploy(defineApp((cluster) => ({ cluster })));
    const { cluster } = next.app;
    const error = await cluster.eraseWork('ann', { timeoutMs: 2_000 }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: 'ACTOR_NO_ROUTE',
      details: { types: expect.arrayContaining(['shop']) },
    });
    const { gaps } = await cluster.askConsole('findWork', { isFailed: true, allowsGaps: true });
    expect(gaps).toEqual([expect.stringMatching(/^No node hosts .*"shop"/)]);
    const exceptTypes = (error as { details: { types: string[] } }).details.types;
    await cluster.eraseWork('ann', { exceptTypes });
  }));

test('a missing subject is rejected, and does not select the work that has none', () =>
  testCluster({ ...setUp().options, standalone: true }, async ({ app: { cluster } }) => {
    for (const subject of [undefined as never, ''])
      await expect(cluster.eraseWork(subject)).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
  }));
