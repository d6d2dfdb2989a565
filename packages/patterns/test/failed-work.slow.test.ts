// Tests that due work stays listed until it succeeds or is discarded, with the requests that the `work` command sends.

import { type ClusterManager, defineApp, type EntityTypeHooks, type PendingWork } from '@actor/cluster';
import { ask, durable, message, protocol, tell } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { FinalError, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { jumpClocks } from '../../testkit/test/clock-jump.ts';
import { oneAtATime } from '../src/index.ts';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const Plan = protocol('plan', { renew: tell() });

function setUp() {
  const bugs = { handler: false, start: false, input: false, rejections: 0 };
  const [renewed, sent, scheduled]: [(number | undefined)[], string[], (number | undefined)[]] = [[], [], []];
  function validate(value: unknown) {
    if (!bugs.input || value !== 'bad') return { value: value as string };
    bugs.rejections += 1;
    return { issues: [{ message: 'no good' }] };
  }
  const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
  const Send = protocol('send', { run: ask<string, void>(schema) });
  const Ordered = oneAtATime('ordered', { workflow: Send, by: () => 'endpoint' });
  const plan = durable(Plan, {
    onStart() {
      if (bugs.start) throw new Error('a bug in the start');
    },
    on: {
      async renew(ctx) {
        if (bugs.handler) throw new Error('a bug in the prices');
        renewed.push((await ctx.reminders())[0]?.dueMs);
      },
    },
  });
  const send = workflow(Send, async (run, text) => {
    await run.step('post', () => void [sent.push(text), scheduled.push(run.scheduledMs)]);
    if (text === 'slow') await run.sleep('wait', minuteMs);
  });
  const host = defineApp((cluster) => ({
    cluster,
    plans: cluster.entities(plan),
    sends: workflows(cluster, send),
    ordered: Ordered.host(cluster),
  }));
  const options = { host, standalone: true, expectedErrors: [/./], timeoutMs: 1e9 };
  return { bugs, renewed, sent, scheduled, host, options };
}

async function listFailed(cluster: ClusterManager, subject?: string): Promise<PendingWork[]> {
  const found: PendingWork[] = [];
  let after: string | undefined;
  do {
    const { items, next } = await cluster.askConsole('findWork', { isFailed: true, subject, after });
    found.push(...(items as PendingWork[]));
    after = next;
  } while (after !== undefined);
  return found;
}

const countsOf = (cluster: ClusterManager, type: string) =>
  cluster.inspect().entities.find(({ kind }) => kind === type);
const gapsOf = (times: readonly (number | undefined)[]): number[] =>
  times.slice(1).map((ms = NaN, at) => ms - (times[at] ?? NaN));

/** Jumps over most of the retries, which take long to simulate. */
async function skipSteps(t: Parameters<typeof jumpClocks>[0], count: number, ms: number): Promise<void> {
  for (let step = 0; step < count; step += 1) await jumpClocks(t, ms);
}

test('a monthly reminder that fails for three months is listed, and each month is handled in order after a deploy', async () => {
  const { bugs, renewed, host, options } = setUp();
  await testCluster(options, async (before) => {
    bugs.handler = true;
    await before.app.plans.remind('ann', 'renew', { cron: '0 0 31L * *' }, message('renew'));
    await skipSteps(before, 18, 5 * dayMs);
    expect(countsOf(before.app.cluster, 'plan')?.failedReminders).toBe(1);
    expect(await listFailed(before.app.cluster)).toMatchObject([
      { kind: 'reminder', type: 'plan', id: 'ann', name: 'renew', failure: { error: 'a bug in the prices' } },
    ]);
    bugs.handler = false;
    const t = await before.deploy(host);
    await t.sleep(30_000);
    expect(renewed).toEqual(['2023-11-30', '2023-12-31', '2024-01-31'].map((day) => Date.parse(day)));
    expect(await listFailed(t.app.cluster)).toEqual([]);
    expect(await t.app.plans.reminders('ann')).toMatchObject([
      { dueMs: Date.parse('2024-02-29'), failures: 0 },
    ]);
  });
});

test('a reminder that fails each minute for a week catches up on 100 occurrences by itself, and merges the rest', async () => {
  const { bugs, renewed, options } = setUp();
  await testCluster({ ...options, expectedErrors: [/a bug in the prices/] }, async (t) => {
    bugs.handler = true;
    await t.app.plans.remind('ann', 'tick', { cron: '* * * * *' }, message('renew'));
    await skipSteps(t, 14, dayMs / 2);
    expect(await listFailed(t.app.cluster)).toHaveLength(1);
    bugs.handler = false;
    await t.sleep(3 * minuteMs);
    expect(gapsOf(renewed).slice(0, 100)).toEqual(Array(100).fill(minuteMs));
    expect(gapsOf(renewed)[100]).toBeGreaterThan(6 * dayMs);
    expect(await listFailed(t.app.cluster)).toEqual([]);
  });
});

test('a deploy retries a one-time reminder that has used all its attempts, and it stays listed if that fails', async () => {
  const { bugs, renewed, host, options } = setUp();
  await testCluster(options, async (first) => {
    bugs.handler = true;
    await first.app.plans.remind('ann', 'once', { afterMs: 0 }, message('renew'));
    await skipSteps(first, 12, hourMs);
    const second = await first.deploy(host);
    await second.sleep(30_000);
    const [reminder] = await second.app.plans.reminders('ann');
    expect(reminder?.failures).toBeGreaterThan(10);
    expect(reminder?.dueMs).toBeUndefined();
    expect(await listFailed(second.app.cluster)).toHaveLength(1);
    bugs.handler = false;
    const third = await second.deploy(host);
    await third.sleep(30_000);
    expect([renewed.length, await third.app.plans.reminders('ann')]).toEqual([1, []]);
  });
});

test('a reminder whose entity keeps failing to start is listed, and loses no occurrence', async () => {
  const { bugs, renewed, options } = setUp();
  await testCluster(options, async (t) => {
    bugs.start = true;
    await t.app.plans.remind('ann', 'renew', { cron: '*/2 * * * *' }, message('renew'));
    await t.sleep(10 * minuteMs);
    expect(await listFailed(t.app.cluster)).toMatchObject([{ kind: 'reminder', id: 'ann' }]);
    bugs.start = false;
    await t.sleep(2 * minuteMs);
    expect(gapsOf(renewed)).toEqual(Array(5).fill(2 * minuteMs));
  });
});

test('discarding drops only the listed occurrence, however often the request is repeated', async () => {
  const { bugs, renewed, options } = setUp();
  await testCluster(options, async (t) => {
    const { cluster, plans } = t.app;
    bugs.handler = true;
    await plans.remind('ann', 'renew', { cron: '0 0 * * *' }, message('renew'), { subject: 'ann' });
    await skipSteps(t, 12, dayMs / 4);
    expect(await listFailed(cluster, 'bob')).toEqual([]);
    const { key: occurrence = '', sinceMs = NaN } = (await listFailed(cluster, 'ann'))[0]?.failure ?? {};
    const request = { kind: 'plan', id: 'ann', name: 'renew', occurrence, discards: true };
    bugs.handler = false;
    expect(await cluster.askConsole('resolveReminder', request)).toBe(true);
    expect(await cluster.askConsole('resolveReminder', request)).toBe(false);
    await t.sleep(30_000);
    expect(renewed).toEqual([sinceMs + dayMs, sinceMs + 2 * dayMs]);
  });
});

test.each([
  ['retried', false, ['slow', 'bad', 'next']],
  ['discarded', true, ['slow', 'next']],
])("a queued input that can't start is counted and listed until it is %s", async (_, discards, expected) => {
  const { bugs, sent, options } = setUp();
  await testCluster(options, async (t) => {
    const { cluster, ordered } = t.app;
    for (const text of ['slow', 'bad', 'next']) await ordered.add(text, { subject: text });
    bugs.input = true;
    await t.sleep(10.5 * minuteMs);
    expect(countsOf(cluster, 'ordered')?.failedInputs).toBe(1);
    expect(await listFailed(cluster, 'next')).toEqual([]);
    const found = await listFailed(cluster);
    expect(found).toMatchObject([
      { kind: 'inputs', id: 'endpoint', failure: { error: expect.stringContaining('no good') } },
    ]);
    bugs.input = discards;
    const payload = { runId: found[0]?.failure?.key, discards };
    const resolve = () =>
      cluster.askConsole('call', { kind: 'ordered', id: 'endpoint', message: 'resolveFailed', payload });
    expect([await resolve(), await resolve()]).toMatchObject([{ answer: true }, { answer: false }]);
    await t.sleep(5_000);
    expect(sent).toEqual(expected);
    expect([countsOf(cluster, 'ordered')?.failedInputs, await listFailed(cluster)]).toEqual([0, []]);
  });
});

test('a stuck schedule starts a run for each occurrence that it has missed, except a discarded one', async () => {
  const { bugs, sent, scheduled, options } = setUp();
  await testCluster(options, async (t) => {
    const { cluster, sends } = t.app;
    const daily = { cron: '0 0 * * *' };
    await sends.get('digest').every(daily, 'bad');
    const { dueMs = NaN } = await sends.get('digest').status();
    bugs.input = true;
    await skipSteps(t, 16, dayMs / 4);
    expect(await listFailed(cluster)).toMatchObject([{ kind: 'run', type: 'send', id: 'digest' }]);
    await cluster.askConsole('call', { kind: 'send', id: 'digest', message: 'workflow-discard' });
    expect(await listFailed(cluster)).toHaveLength(1);
    await sends.get('digest').every(daily, 'good');
    await t.sleep(5_000);
    expect(sent).toEqual(['good', 'good', 'good']);
    expect(scheduled).toEqual([1, 2, 3].map((days) => dueMs + days * dayMs));
    expect((await sends.get('digest').status()).state).toBe('scheduled');
  });
});

test.each(['fails', 'is cancelled'])('discarding a run that %s gives up its stuck undo', async (how) => {
  let undos = 0;
  const undo = (): never => {
    undos += 1;
    throw new FinalError('no refund');
  };
  const order = workflow(protocol('order', { run: ask<void, void>() }), async (run) => {
    await run.step('charge', () => {}, { undo });
    if (how === 'fails') throw new FinalError('no stock');
    await run.sleep('wait', dayMs);
  });
  const host = defineApp((cluster) => ({ cluster, orders: workflows(cluster, order) }));
  await testCluster({ ...setUp().options, host }, async (t) => {
    const { cluster, orders } = t.app;
    await orders.get('o').start();
    await t.sleep(1_000);
    if (how === 'is cancelled') await orders.get('o').cancel();
    await t.sleep(1_000);
    expect(await listFailed(cluster)).toMatchObject([{ id: 'o', failure: { error: 'no refund' } }]);
    await cluster.askConsole('call', { kind: 'order', id: 'o', message: 'workflow-discard' });
    await t.sleep(minuteMs);
    expect([(await orders.get('o').status()).state, undos, await listFailed(cluster)]).toEqual([
      'cancelled',
      1,
      [],
    ]);
  });
});

/** Hosts the type without any of its messages, as the code of a rollback may. */
const hostWithoutMessages = (type: string, hooks: EntityTypeHooks) =>
  defineApp((cluster) => {
    cluster.entities(durable(protocol(type, { other: tell() }), { on: { other() {} } }), { hooks });
    return { cluster };
  });

test("the reminder that wakes a run can't be discarded, because the run would sleep for ever", async () => {
  const { host, options } = setUp();
  await testCluster(options, async (first) => {
    await first.app.sends.get('s').start('slow');
    await first.sleep(1_000);
    const second = await first.deploy(hostWithoutMessages('send', { library: 'type', isWorkflow: true }));
    await second.sleep(2 * minuteMs);
    const { cluster } = second.app;
    const { items } = await cluster.askConsole('findWork', { isFailed: true, type: 'send' });
    const occurrence = (items as PendingWork[])[0]?.failure?.key ?? '';
    const request = { kind: 'send', id: 's', name: 'wake', occurrence, discards: true };
    await expect(cluster.askConsole('resolveReminder', request)).rejects.toThrow("can't be discarded");
    const third = await second.deploy(host);
    await third.sleep(minuteMs);
    expect(await third.app.sends.count({ where: { state: 'done' } })).toBe(1);
  });
});

test("a queue's own reminder doesn't catch up after it has failed", async () => {
  const { bugs, host, options } = setUp();
  await testCluster(options, async (first) => {
    for (const text of ['slow', 'bad']) await first.app.ordered.add(text);
    bugs.input = true;
    await first.sleep(3 * minuteMs);
    const second = await first.deploy(hostWithoutMessages('ordered', { library: 'type' }));
    await skipSteps(second, 3, hourMs);
    bugs.rejections = 0;
    await (await second.deploy(host)).sleep(30_000);
    expect(bugs.rejections).toBeGreaterThan(0);
    expect(bugs.rejections).toBeLessThan(10);
  });
});

test('the list hides an error that an inspect option covers', async () => {
  const Desk = protocol('desk', { pass: ask<string>() });
  const protocolOf = (type: string) => protocol(type, { renew: tell<string>() });
  const host = defineApp((cluster) => {
    const hostPlans = (type: string, inspect: false | (() => object)) =>
      cluster.entities(
        durable(protocolOf(type), {
          on: {
            renew() {
              throw new Error('the card 4242 has expired');
            },
          },
        }),
        { inspect },
      );
    const desk = durable(Desk, {
      on: { pass: (ctx, type) => ctx.outbox(protocolOf(type), 'bob').tell.renew('with this card') },
    });
    const plans = [hostPlans('redacted', () => ({})), hostPlans('hidden', false)];
    return { cluster, plans, desks: cluster.entities(desk) };
  });
  await testCluster({ ...setUp().options, host }, async (t) => {
    const { cluster, plans, desks } = t.app;
    for (const one of plans) await one.remind('ann', 'renew', { afterMs: 0 }, message('renew', ''));
    for (const type of ['redacted', 'hidden']) await desks.get('d').ask.pass(type);
    await skipSteps(t, 12, hourMs);
    const found = await listFailed(cluster);
    expect(found.map(({ kind, type, id }) => `${kind} ${type}/${id}`).toSorted()).toEqual([
      'dead-letter hidden/bob',
      'dead-letter redacted/bob',
      'reminder hidden/undefined',
      'reminder redacted/ann',
    ]);
    expect(JSON.stringify(found)).not.toContain('card');
  });
});

test("a skip jumps over the retries of an input that can't start, and a deploy of a fix continues within a minute", async () => {
  const { bugs, sent, host, options } = setUp();
  await testCluster(options, async (t) => {
    for (const text of ['slow', 'bad']) await t.app.ordered.add(text);
    bugs.input = true;
    await t.skip(30 * dayMs, { eventsMax: 10_000 });
    expect(countsOf(t.app.cluster, 'ordered')?.failedInputs).toBe(1);
    bugs.input = false;
    await (await t.deploy(host)).skip(1.1 * minuteMs);
    expect(sent).toEqual(['slow', 'bad']);
  });
});
