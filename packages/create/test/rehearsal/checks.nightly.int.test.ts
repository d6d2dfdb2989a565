// Tests which findings fail a rehearsal, and that its report accounts for every run.

import { defineApp } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  type Logger,
  message,
  protocol,
  refuse,
  tell,
  userView,
  view,
} from '@actor/core';
import { rehearse, type RehearsalReport } from '@actor/testkit';
import { FinalError, type Run, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { formatReport } from '../../../testkit/src/rehearsal/report.ts';
import { exportAfter, failureOf, writeExport } from './exports.int.ts';

const dayMs = 86_400_000;

const notes = (definition: object, messages: object = {}) =>
  defineApp((cluster) =>
    cluster.entities(durable(protocol('note', { ...messages }), { on: {}, ...definition })),
  );
const note = (value: unknown) => ({ record: 'entity', type: 'note', id: 'n', state: { value } });
const list = (causes: RehearsalReport['warnings'] = []) => causes.map(({ kind, at }) => `${kind} ${at}`);

test('what an optional field or a union would explain fails until it is listed', async () => {
  const host = notes({
    state: () => ({ meta: { tag: '' }, size: 0, items: [] }),
    migrate: { 1: { state: (old: object) => ({ ...old, items: [{ price: undefined }] }) } },
  });
  const options = { host, file: writeExport([note({ meta: {}, size: 'large', items: [] })]), skipMs: 0 };
  const found = ['missing-field meta.tag', 'changed-type size', 'lost-value items[].price'];
  expect(list((await failureOf(rehearse(options))).causes)).toEqual(found);
  const optionalFields = ['note.meta', 'note.size', 'note.items[].price'];
  await rehearse({ ...options, optionalFields });
  await expect(rehearse({ ...options, strict: false })).rejects.toThrow('UPGRADING.md');
});

const changing = (state: () => object, change: (state: Record<string, unknown>) => unknown, more = {}) =>
  notes({ state, on: { go: (ctx: { state: never }) => void change(ctx.state) }, ...more }, { go: tell() });
const remind = (id: string, afterMs: number) => (test: { app: ReturnType<ReturnType<typeof notes>> }) =>
  test.app.remind(id, 'next', { afterMs }, message('go') as never);

test('a union or a removed key that the exporting code had too is no problem, even through a migration', async () => {
  const initial = () => ({ status: { idleSince: 0 }, tags: { inbox: 1 }, size: 0, coupon: '' });
  const leave = (state: object) =>
    Object.assign(state, { status: { job: 'a' }, tags: {}, size: 'large', coupon: undefined });
  const file = await exportAfter(changing(initial, leave), async (test) => {
    await remind('changed', 0)(test);
    await remind('later', dayMs)(test);
  });
  await rehearse({ host: changing(initial, leave), file, skipMs: 2 * dayMs });
  const migrating = (state: (old: object) => object) =>
    changing(() => ({ ...initial(), draft: undefined }), leave, { migrate: { 1: { state } } });
  await rehearse({ host: migrating((old) => ({ ...old, draft: undefined })), file, skipMs: 0 });
  const broken = rehearse({ host: migrating((old) => ({ ...old, size: true })), file, skipMs: 0 });
  expect(list((await failureOf(broken)).causes)).toEqual(['changed-type size']);
});

test.each([
  ['lost-value cents', { cents: NaN }],
  ['lost-value cents', { cents: undefined }],
  ['changed-type cents', { cents: '5' }],
  ['lost-value lines[].at', { lines: [{ at: new Date(NaN) }] }],
])('the last check finds a %s in an entity that the run has created', async (cause, change) => {
  const host = changing(
    () => ({ cents: 0, lines: [] }),
    (state) => Object.assign(state, change),
  );
  const file = writeExport([note({ cents: 1, lines: [] })]);
  const { causes, data } = await failureOf(rehearse({ host, file, skipMs: dayMs }, remind('new', 3_600_000)));
  expect([list(causes), causes[0]?.ids]).toEqual([[cause], ['new']]);
  expect(data).toMatchObject([{ stored: 1, changed: 0, created: 1, deliveries: { go: 1 } }]);
});

test('the report sums the numbers of changed and unchanged entities, and quotes no value or key', async () => {
  const host = changing(
    () => ({ cents: 0, token: '', debts: {} }),
    (state) => Object.assign(state, { cents: 7, token: 'new-secret', debts: { bob: 3 } }),
  );
  const stored = note({ cents: 100, token: 'old-secret', debts: { ada: 2 } });
  const file = writeExport([stored, { ...stored, id: 'other' }]);
  const text = formatReport(await rehearse({ host, file, skipMs: dayMs }, remind('n', 3_600_000)), 20);
  expect(text).toContain('the run: cents: 1 changed, sum from 200 to 107');
  expect(text).toContain('the run: debts.*: 1 added, 1 removed, sum from 4 to 5');
  expect(text).not.toMatch(/secret|ada|bob/);
});

test('the report ends with a value that has become infinite, but not with a field that has got its first value', async () => {
  const host = changing(
    () => ({ cents: 0, coupon: null }),
    (state) => Object.assign(state, { cents: 1 / 0, coupon: 'new' }),
  );
  const file = writeExport([note({ cents: 1, coupon: null })]);
  expect(formatReport(await rehearse({ host, file, skipMs: 0 }, remind('n', 1_000)), 20)).toMatch(
    /intend this:\n {2}note: the run: cents: 1 changed, number to infinity, sum from 1 to ∞$/,
  );
});

test('the report has the deliveries to an entity that the run has created and deleted', async () => {
  const go = (ctx: { deleteAfter(ms: number): void }) => ctx.deleteAfter(60_000);
  const host = notes({ on: { go } }, { go: tell() });
  const file = writeExport([{ ...note({}), type: 'relic' }], { unhosted: ['relic'] });
  const { data } = await rehearse({ host, file, skipMs: 0 }, remind('new', 1_000));
  expect(data).toMatchObject([{ type: 'note', stored: 0, created: 0, deliveries: { go: 1 } }]);
});

test('a rehearsal that has found a problem soon stops if much is due, and says when', async () => {
  const onStart = ({ log }: { log: Logger }): void => log.error('no account');
  const host = notes({ onStart, on: { go() {} } }, { go: tell() });
  const lines: string[] = [];
  const options = { host, file: writeExport([note({})]), onProgress: (line: string) => lines.push(line) };
  const { notTried } = await failureOf(
    rehearse(options, ({ app }) => app.remind('n', 'often', { cron: '* * * * *' }, message('go') as never)),
  );
  expect(notTried).toEqual([expect.stringMatching(/^the time after \d+ of 725 hours/)]);
  expect(lines.filter((line) => line.startsWith('Skipping'))).toHaveLength(1);
});

test('NaN from the migration of a state, an event or an item always fails', async () => {
  const host = notes({
    state: () => ({ debts: {} }),
    apply() {},
    migrate: {
      1: { state: () => ({ debts: { ada: NaN, bob: NaN } }), event: () => ({ at: new Date(NaN) }) },
    },
  });
  const file = writeExport([
    { ...note({ debts: {} }), events: [{ value: {} }], items: {} },
    { record: 'item', type: 'note', id: 'n', collection: 'lines', key: '1', value: 1 },
  ]);
  const collections = [collection('lines', { version: 2, migrate: () => ({ cents: NaN }) })];
  const { causes } = await failureOf(rehearse({ host, file, collections, skipMs: 0 }));
  expect(list(causes)).toEqual(['lost-value debts.*', 'lost-value $event.at', 'lost-value lines[].cents']);
});

test('NaN that a migration only passes on is no problem', async () => {
  const definition = { state: () => ({ mean: 0 }) };
  const old = notes(
    { ...definition, on: { clear: (ctx: { state: object }) => void (ctx.state = { mean: NaN }) } },
    { clear: tell() },
  );
  const file = await exportAfter(old, ({ app }) =>
    app.remind('n', 'now', { afterMs: 0 }, message('clear') as never),
  );
  const seen: object[] = [];
  const host = notes({
    ...definition,
    migrate: { 1: { state: (state: object) => (seen.push(state), { ...state }) } },
  });
  await rehearse({ host, file, skipMs: 0 });
  expect(seen[0]).toEqual({ mean: NaN });
});

test('views are computed after onStart and without interceptors, and those that need a reader are listed', async () => {
  const schema = (validate: (value: unknown) => object) =>
    ({ '~standard': { version: 1, vendor: 'test', validate } }) as never;
  const Note = {
    ...{
      started: view(),
      refused: view<void, void, { empty: void }>(),
      byKey: view<string>(),
      mine: userView(),
    },
    page: view(schema((value = 1) => ({ value }))),
    invalid: view(
      undefined,
      schema(() => ({ issues: [{ message: 'is no text' }] })),
    ),
  };
  const pages: unknown[] = [];
  type Context = { local: { text?: string } };
  const definition = {
    local: () => ({}),
    onStart: ({ local }: Context) => void (local.text = ''),
    interceptors: [{ handle: () => expect.unreachable() }],
    views: {
      started: ({ local }: Context) => local.text!.trim(),
      refused(_: Context) {
        throw refuse(protocol('note', Note), 'empty');
      },
      byKey: (_: Context, key: string) => key.trim(),
      mine: (_: Context) => expect.unreachable(),
      page: (_: Context, page: unknown) => void pages.push(page),
      invalid: (_: Context) => 1,
    },
  };
  const { causes, notTried } = await failureOf(
    rehearse({ host: notes(definition, Note), file: writeExport([note({})]), skipMs: 0 }),
  );
  expect(causes).toMatchObject([
    { kind: 'view', at: 'invalid', message: expect.stringContaining('is no text') },
  ]);
  expect(notTried).toEqual([expect.stringContaining('"byKey"'), expect.stringContaining('"mine"')]);
  expect(pages).toContain(1);
});

test('the payload of a reminder is migrated and validated, however late it is due', async () => {
  const build = (renew: object) => notes({ on: { renew() {} } }, { renew });
  const file = await exportAfter(build(tell()), ({ app }) =>
    app.remind('n', 'yearly', { afterMs: 365 * dayMs }, message('renew', 1) as never),
  );
  const validate = (value: unknown) =>
    value === 'one' ? { value } : { issues: [{ message: 'is no word' }] };
  const word = { '~standard': { version: 1, vendor: 'test', validate } } as const;
  const { causes } = await failureOf(rehearse({ host: build(tell(word)), file, skipMs: 0 }));
  expect(causes).toMatchObject([
    { kind: 'reminder', message: expect.stringMatching(/"yearly".*is no word/) },
  ]);
  await rehearse({ host: build(tell(word, { version: 2, migrate: () => 'one' })), file, skipMs: 0 });
});

test("a log line's fields don't decide what it is about", async () => {
  const fields = { entities: 'other', entity: 'x', step: 'pay', method: 'add', suppressedLevel: 'error' };
  const onStart = ({ log }: { log: Logger }): void => {
    log.debug(fields, 'a detail');
    log.warn({ ...fields, err: new Error('slow') }, 'a hint');
    log.error(fields, 'no account');
  };
  const report = await failureOf(
    rehearse({ host: notes({ onStart }), file: writeExport([note({})]), skipMs: 0 }),
  );
  expect(report.causes).toMatchObject([
    { type: 'note', ids: ['n'], at: undefined, steps: [], message: 'no account' },
  ]);
  expect(report.warnings).toMatchObject([
    { kind: 'logged', type: 'note', ids: ['n'], message: 'a hint: slow' },
  ]);
});

test('a state that is too large to store is a problem, even if the caller catches the error', async () => {
  const growing = durable(protocol('note', { write: ask<string>() }), {
    state: () => ({ text: '' }),
    on: { write: (ctx, text) => void (ctx.state.text = text) },
  });
  const host = defineApp((cluster) => cluster.entities(growing));
  const rehearsal = rehearse({ host, file: writeExport([note({ text: '' })]), skipMs: 0 }, ({ app }) =>
    expect(app.get('n').ask.write('x'.repeat(3_000_000))).rejects.toThrow('valueMaxBytes'),
  );
  expect((await failureOf(rehearsal)).causes).toMatchObject([{ at: 'write', code: 'ACTOR_STORAGE_FULL' }]);
});

const Job = protocol('job', { run: ask<string, unknown>(), go: tell() });
const jobs = (
  body: (run: Run<typeof Job.messages>, input: string) => Promise<unknown>,
  options: object = {},
) => defineApp((cluster) => workflows(cluster, workflow(Job, body, options), { keepMs: 0 }));

test('every run is counted although it is deleted, and only an unexplained cancellation is reported', async () => {
  const host = jobs(async (run, plan) => {
    if (plan === 'child') return run.until('go');
    await run.sleep('first', dayMs);
    if (plan === 'declined')
      await run.step('pay', () => Promise.reject(new FinalError('No.', { code: plan })));
    if (plan === 'refused') throw run.cancel('not wanted');
    if (plan === 'waits') await run.until('go');
    if (plan !== 'late') return;
    void run.child('helper', Job, 'child');
    await run.until('go', { timeoutMs: dayMs });
    throw run.cancel('too late');
  });
  const file = await exportAfter(host, ({ app }) =>
    Promise.all(['done', 'declined', 'refused', 'waits', 'late'].map((plan) => app.get(plan).start(plan))),
  );
  const report = await failureOf(rehearse({ host, file }));
  expect(report.runs).toMatchObject([
    { outcome: 'done', count: 1 },
    { outcome: 'cancelled', count: 4, details: { 'No.': 1, 'not wanted': 1, 'too late': 1 } },
    { outcome: 'open', count: 1 },
  ]);
  expect(report.causes.flatMap(({ ids }) => ids).sort()).toEqual(['declined', 'refused']);
  expect(formatReport(report, 20)).toMatch(
    /Runs: 1 done, 4 cancelled, 0 stuck, 1 still open\.\n.*waiting at "go".*Reminders: 0 fired.*later steps.*failed/s,
  );
  const options = { host, file };
  const { causes } = await failureOf(rehearse({ ...options, expectedCancellations: ['job.declined'] }));
  expect(causes).toMatchObject([{ ids: ['refused'], message: expect.stringContaining('"job.not wanted"') }]);
  await rehearse({ ...options, expectedCancellations: ['job'] });
});

test("a run's deadline explains its cancellation", async () => {
  const host = jobs((run) => run.until('go'), { deadlineMs: dayMs });
  const file = await exportAfter(host, ({ app }) => app.get('j').start(''));
  const { runs } = await rehearse({ host, file });
  expect(runs).toMatchObject([{ outcome: 'cancelled', details: { 'its deadline has passed': 1 } }]);
});

test('each run of a batch is counted once', async () => {
  const host = jobs(async (run, plan) =>
    plan === 'long' ? run.sleep('wait', dayMs) : run.step('work', () => 1),
  );
  const file = await exportAfter(host, async ({ app }) => {
    await app.startAll(['short', 'short', 'long'], { afterMs: dayMs });
    await app.startAll(['short', 'short'], { afterMs: 90 * dayMs });
  });
  const { runs } = await rehearse({ host, file });
  expect(runs).toMatchObject([
    { outcome: 'done', count: 3 },
    { outcome: 'open', count: 2 },
  ]);
});

test('an unread message of a run is checked against the protocol', async () => {
  const body = (run: Pick<Run<typeof Job.messages>, 'sleep'>) => run.sleep('wait', 90 * dayMs);
  const file = await exportAfter(jobs(body), async ({ app }) => {
    await app.get('j').start('');
    await app.get('j').tell.go();
  });
  const renamed = workflow(protocol('job', { run: Job.messages.run }), body);
  const host = defineApp((cluster) => workflows(cluster, renamed));
  const { causes } = await failureOf(rehearse({ host, file, skipMs: 0 }));
  expect(causes).toMatchObject([{ kind: 'unread-message', at: 'go', ids: ['j'] }]);
});

test('the undos of open runs are tried, and those of runs that have ended are named', async () => {
  const undone: unknown[] = [];
  const host = jobs(async (run, plan) => {
    await run.step('plain', () => 1);
    await run.step(`pay ${plan}`, () => plan, { undo: (paid) => void undone.push(paid) });
    await (plan === 'waits' ? run.until('go') : run.sleep('wait', dayMs));
  });
  const file = await exportAfter(host, ({ app }) =>
    Promise.all(['waits', 'ends'].map((plan) => app.get(plan).start(plan))),
  );
  const { runs, notTried } = await rehearse({ host, file, skipMs: 2 * dayMs });
  expect([undone, notTried]).toEqual([['waits'], ['these undos of job: "pay ends" (1)']]);
  expect(runs?.map(({ outcome }) => outcome)).toEqual(['done', 'open']);
});
