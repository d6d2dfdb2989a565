// Tests that a rehearsal reports each kind of problem, and everything that it has not tried.

import { readFileSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { defineApp } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  type Logger,
  memoryStateStore,
  message,
  protocol,
  refuse,
  tell,
} from '@actor/core';
import { fakePostgres, rehearse, sleepOn } from '@actor/testkit';
import { FinalError, type Run, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { createdAt, exportAfter, failureOf, writeExport } from './exports.int.ts';

const dayMs = 86_400_000;
const Wallet = protocol('wallet', { credit: tell<number, { zero: void }>(), read: ask<void, number>() });
const fail = (why: string): never => {
  throw new RangeError(why);
};
const wallets = (definition: object = {}, options: object = {}) =>
  defineApp((cluster) =>
    cluster.entities(
      durable(Wallet, {
        state: () => ({ cents: 0 }),
        on: {
          credit(ctx, cents) {
            if (cents === 0) throw refuse(Wallet, 'zero');
            ctx.state.cents += cents > 0 ? cents : fail(`${cents} is negative`);
          },
          read: (ctx) => ctx.state.cents,
        },
        ...definition,
      }),
      options,
    ),
  );
const host = wallets();
const entity = (id: string, version = 1) => ({
  record: 'entity',
  type: 'wallet',
  id,
  state: { value: { cents: 1 }, version },
});
let messageCount = 0;
const sent = (receiver: string, payload: number, name = 'credit') => ({
  ...{ record: 'message', type: 'wallet', id: 'ada', sender: 'wallet/ada', sentMs: Date.parse(createdAt) },
  ...{ messageId: `m${(messageCount += 1)}`, receiver, value: { name, payload } },
});

const Job = protocol('job', { run: ask<number, unknown>(), go: tell() });
const jobs = (
  body: (run: Run<typeof Job.messages>, input: number) => Promise<unknown>,
  options: object = {},
) => defineApp((cluster) => workflows(cluster, workflow(Job, body, options)));

test("the test continues at the export's time with the waiting messages delivered, and the file is unchanged", async () => {
  const file = writeExport([entity('ada'), sent('wallet/ada', 2), sent('$dead', 4)]);
  const before = readFileSync(file);
  const seen: number[] = [];
  const report = await rehearse({ host, file }, async (cluster) => {
    await cluster.crash();
    seen.push(
      await cluster.app.get('ada').ask.read(),
      Math.floor((cluster.now() - Date.parse(createdAt)) / 300_000),
    );
  });
  expect(seen).toEqual([3, 0]);
  expect(report).toEqual({
    tried: { entities: 1, runs: 0, messages: 1 },
    data: [expect.objectContaining({ type: 'wallet', stored: 1, changed: 1 })],
    notTried: ['dead letters that the export already had: 1'],
    causes: [],
  });
  expect(readFileSync(file)).toEqual(before);
});

test.each([
  [
    'a state that cannot be stored',
    wallets({ migrate: { 1: { state: () => ({ cents: () => 1 }) } } }),
    { code: 'ACTOR_NOT_SERIALIZABLE' },
  ],
  [
    'a removed migration step',
    wallets({ migrate: { 2: { state: (old: object) => old } } }),
    { code: 'ACTOR_CONFIG_INVALID' },
  ],
  [
    'a failing onStart',
    wallets({ onStart: () => Promise.resolve().then(() => fail('no')) }),
    { code: 'RangeError' },
  ],
  ['an onStart that never ends', wallets({ onStart: () => new Promise(() => {}) }), {}],
  ['failing args', wallets({}, { args: () => fail('no') }), { code: 'RangeError' }],
  [
    'a forgotten migration',
    wallets({ state: () => ({ cents: 0, visits: 0 }) }),
    { kind: 'missing-field', at: 'visits' },
  ],
  [
    'a hidden type',
    wallets({ migrate: { 1: { state: () => fail('no') } } }, { inspect: false }),
    { code: 'RangeError' },
  ],
])('each entity is reported for %s', async (_, app, cause) => {
  const { causes } = await failureOf(
    rehearse({ host: app, file: writeExport([entity('ada'), entity('bob')]) }),
  );
  expect(causes).toMatchObject([{ kind: 'unreadable', version: 1, ids: ['ada', 'bob'], ...cause }]);
});

test('a field that a state may lack is no problem once it is listed', async () => {
  const app = wallets({ state: () => ({ cents: 0, draft: '', visits: 0 }) });
  const options = { host: app, file: writeExport([entity('ada')]), skipMs: 0 };
  const { causes } = await failureOf(
    rehearse({ ...options, optionalFields: ['wallet.draft', 'cart.visits'] }),
  );
  expect(causes).toMatchObject([{ at: 'visits', message: expect.stringContaining('"wallet.visits"') }]);
  await rehearse({ ...options, optionalFields: ['wallet.draft', 'wallet.visits'] });
});

test('the report shows each different message of one cause', async () => {
  const app = wallets({
    onStart: ({ entityId }: { entityId: string }) => fail(entityId === 'ada' ? 'no name' : 'no order'),
  });
  const file = writeExport([entity('ada'), entity('bob'), entity('eve')]);
  await expect(rehearse({ host: app, file, skipMs: 0 })).rejects.toThrow(
    /no name\n {2}ids: ada, bob, eve\n {2}1 other message\(s\):\n {4}bob: .*no order\n/,
  );
});

test('a failing index is reported for its entities and for the queries of their type', async () => {
  const app = wallets({}, { index: { fields: () => fail('no'), lists: [['a']] } });
  const { causes } = await failureOf(rehearse({ host: app, file: writeExport([entity('ada')]) }));
  expect(causes).toMatchObject([
    { kind: 'unreadable', ids: ['ada'] },
    { kind: 'error', type: 'wallet' },
  ]);
});

test("the application's logged errors are problems, whatever their fields, and its plain warnings are not", async () => {
  const onStart = ({ log, entityId }: { log: Logger; entityId: string }): void => {
    if (entityId === 'ada') log.warn('low balance');
    if (entityId === 'bob') log.error('no account');
    if (entityId === 'eve') log.error({ method: 2, step: 'checkout' }, 'no payment');
  };
  const file = writeExport([entity('ada'), entity('bob'), entity('eve')]);
  const { causes } = await failureOf(rehearse({ host: wallets({ onStart }), file }));
  expect(causes.map(({ ids, message }) => `${ids.join()}: ${message}`).sort()).toEqual([
    'bob,eve: no account',
  ]);
});

test('every entity starts, and every reminder of a burst fires', async () => {
  const count = 1_500;
  const file = await exportAfter(host, async ({ app }) => {
    for (let at = 0; at < count; at += 1) {
      app.get(`w${at}`).tell.credit(1);
      await app.remind(`w${at}`, 'soon', { afterMs: 29 * dayMs }, message('credit', 1));
    }
  });
  let [started, fired] = [0, 0];
  const app = wallets({
    onStart: () => void (started += 1),
    on: { credit: () => void (fired += 1), read: () => 0 },
  });
  await rehearse({ host: app, file }, () => expect(started).toBe(count));
  expect(fired).toBe(count);
});

test('a type for certain nodes is tried only with their metadata, and fails without it', async () => {
  const options = { host: wallets({}, { where: { role: 'bank' } }), file: writeExport([entity('ada')]) };
  expect((await rehearse({ ...options, config: { metadata: { role: 'bank' } } })).tried.entities).toBe(1);
  await expect(rehearse(options)).rejects.toThrow('wallet');
});

test('a rollback reports the states of each newer version', async () => {
  const file = writeExport([entity('ada'), entity('bob', 2), entity('eve', 3)]);
  const { causes } = await failureOf(rehearse({ host, file }));
  expect(causes).toMatchObject([
    { version: 2, ids: ['bob'] },
    { version: 3, ids: ['eve'] },
  ]);
});

test('a type that the new code drops is a problem, and the gaps of the export are listed', async () => {
  const records = ['cart', 'relic'].map((type) => ({ ...entity('ada'), type }));
  const file = writeExport(
    records,
    { unhosted: ['relic'], consistent: false, type: 'cart' },
    { warnings: ['A store was skipped.'] },
  );
  const { causes, notTried } = await failureOf(rehearse({ host, file }));
  expect(causes).toMatchObject([
    { kind: 'unreadable', type: 'cart', message: expect.stringContaining('does not host'), ids: ['ada'] },
  ]);
  expect(notTried.join()).toMatch(/store was skipped.*but cart\/\*.*one moment.*relic/);
});

test('failed messages are grouped by name and code, whatever their errors say', async () => {
  const failing = Array.from({ length: 150 }, (_, at) => sent(`wallet/w${at}`, -1 - at));
  const others = [sent('wallet/bob', 0), sent('wallet/eve', 1, 'removed'), sent('gone/x', 1)];
  const file = writeExport([entity('ada'), ...failing, ...others]);
  const { causes } = await failureOf(rehearse({ host, file, skipMs: 0 }));
  expect(causes.map(({ kind, type, at, ids }) => `${kind} ${type} ${at} ${ids.length}`).sort()).toEqual([
    'dead-letter wallet credit 1',
    'dead-letter wallet credit 150',
    'dead-letter wallet removed 1',
    'undelivered gone undefined 1',
  ]);
});

test('reminders fire until skipMs, even beside one that recurs every six hours', async () => {
  const file = await exportAfter(host, async ({ app }) => {
    await app.remind('ada', 'often', { cron: '0 */6 * * *' }, message('credit', 1));
    await app.remind('bob', 'soon', { afterMs: 29 * dayMs }, message('credit', -1));
    await app.remind('eve', 'late', { afterMs: 40 * dayMs }, message('credit', -1));
    await app.remind('joe', 'renamed', { afterMs: 29 * dayMs }, message('credit', 7));
  });
  writeFileSync(file, readFileSync(file, 'utf8').replace(/("joe".*)"credit"/, '$1"removed"'));
  const { causes } = await failureOf(rehearse({ host, file }));
  expect(causes.flatMap(({ ids }) => ids).sort()).toEqual(['bob', 'joe']);
});

test('a late reminder whose payload the new code rejects is reported', async () => {
  const file = await exportAfter(host, ({ app }) =>
    app.remind('ada', 'soon', { afterMs: 29 * dayMs }, message('credit', 1)),
  );
  const validate = () => ({ issues: [{ message: 'is not a price' }] });
  const Strict = protocol('wallet', {
    credit: tell({ '~standard': { version: 1, vendor: 'test', validate } }),
  });
  const app = defineApp((cluster) => cluster.entities(durable(Strict, { on: { credit() {} } })));
  const { causes } = await failureOf(rehearse({ host: app, file }));
  expect(causes).toMatchObject([{ ids: ['ada'], message: expect.stringContaining('is not a price') }]);
});

test('items are migrated if their collection is passed, and listed as left out otherwise', async () => {
  const item = { record: 'item', type: 'wallet', id: 'ada', collection: 'ledger' };
  const items = Array.from({ length: 1_100 }, (_, value) => ({ ...item, key: `${1_000 + value}`, value }));
  const file = writeExport([{ ...entity('ada'), items: {} }, ...items]);
  expect((await rehearse({ host, file })).notTried).toEqual([expect.stringContaining('"ledger" of wallet')]);
  const Ledger = collection<number>('ledger', {
    version: 2,
    migrate: (old: number) => (old < 1_099 ? old : fail('no')),
  });
  const { causes } = await failureOf(rehearse({ host, file, collections: [Ledger] }));
  expect(causes).toMatchObject([
    { kind: 'unreadable', ids: ['ada'], message: expect.stringContaining('"2099"') },
  ]);
});

test('a run that gets stuck later is reported, unlike one that was stuck before or waits for a message', async () => {
  const build = (send: () => unknown) =>
    jobs(async (run, input) => {
      await run.step('large', () => 'x'.repeat(60_000));
      if (input === 0) fail('at once');
      await (input === 1 ? run.sleep('wait', 10 * dayMs) : run.until('go'));
      await run.step('send', send, { retry: { max: 2 } });
    });
  const file = await exportAfter(
    build(() => 1),
    ({ app }) => Promise.all([0, 1, 2].map((at) => app.get(`j${at}`).start(at))),
  );
  const { tried, causes, notTried } = await failureOf(rehearse({ host: build(() => fail('later')), file }));
  expect(tried.runs).toBe(2);
  expect(causes).toMatchObject([
    { kind: 'stuck', type: 'job', steps: ['send'], code: 'RangeError', ids: ['j1'] },
  ]);
  expect(notTried).toEqual(['runs of job that were already stuck: 1']);
});

test('a step that fails shortly before the end is reported, although it has attempts left', async () => {
  const build = (send: () => unknown) =>
    jobs(async (run) => {
      // A rehearsal ends five hours after `skipMs`.
      await run.sleep('wait', 295 * 60_000);
      await run.step('send', send, { retry: { max: 100 } });
    });
  const file = await exportAfter(
    build(() => 1),
    ({ app }) => app.get('j').start(1),
  );
  const { causes } = await failureOf(rehearse({ host: build(() => fail('later')), file, skipMs: 0 }));
  expect(causes).toMatchObject([{ kind: 'error', steps: ['send'], ids: ['j'] }]);
});

test('a step whose fake is slow runs once, and is no problem', async () => {
  const build = (send: () => unknown) =>
    jobs(async (run) => {
      await run.sleep('wait', 3_600_000);
      await run.step('send', send);
    });
  const file = await exportAfter(
    build(() => 1),
    ({ app }) => app.get('j').start(1),
  );
  let starts = 0;
  await rehearse({
    host: (cluster, store) => build(() => ((starts += 1), sleepOn(cluster, 40_000)))(cluster, store),
    file,
  });
  expect(starts).toBe(1);
});

test('runs that an expected final error cancels are no problem', async () => {
  const app = jobs(
    async (run, days) => {
      await run.sleep('wait', days * dayMs);
      await run.step('send', () => Promise.reject(new FinalError('no', { code: 'declined' })));
    },
    { deadlineMs: 10 * dayMs },
  );
  const file = await exportAfter(app, (cluster) =>
    Promise.all([0, 1, 2, 9].map((days) => cluster.app.get(`j${days}`).start(days))),
  );
  const report = await rehearse({ host: app, file, expectedCancellations: ['job.declined'] });
  expect(report).toMatchObject({ tried: { runs: 3 }, causes: [] });
});

test('runs that one change strands have one cause, even if the names of their steps differ', async () => {
  const build = (verb: string) =>
    jobs(async (run, input) => {
      await run.step(`${verb} ${input}`, () => 1);
      await run.until('go');
    });
  const file = await exportAfter(build('pay'), ({ app }) =>
    Promise.all([1, 2].map((at) => app.get(`j${at}`).start(at))),
  );
  const { causes } = await failureOf(rehearse({ host: build('charge'), file }));
  expect(causes).toMatchObject([{ kind: 'stuck', ids: ['j1', 'j2'], steps: ['pay 1', 'pay 2'] }]);
});

test('a sample has all of a rare version and the receivers of messages, and says what it lacks', async () => {
  const common = Array.from({ length: 1_000 }, (_, at) => entity(`w${at}`));
  const file = writeExport([...common, entity('x', 2), entity('y', 2), sent('wallet/w501', 2)]);
  const { tried, causes, notTried } = await failureOf(
    rehearse({ host, file, sampleMaxBytes: 127_000 }, async ({ app }) =>
      expect(await app.get('w501').ask.read()).toBe(3),
    ),
  );
  expect(tried.entities).toBe(128);
  expect(causes).toMatchObject([{ version: 2, ids: ['x', 'y'] }]);
  expect(notTried).toEqual([expect.stringMatching(/wallet \(version 1\) outside the sample.*: 874$/)]);
});

test('an entity outside the sample is imported and checked when something first calls it', async () => {
  const ids = Array.from({ length: 300 }, (_, at) => `w${at}`);
  const file = await exportAfter(host, async ({ app }) => {
    for (const id of ids) app.get(id).tell.credit(5);
    await app.remind('w77', 'soon', { afterMs: dayMs }, message('credit', 100));
  });
  const options = { file, sampleMaxBytes: 2_000, skipMs: 2 * dayMs };
  const { tried, data, notTried } = await rehearse({ ...options, host }, async ({ app }) => {
    expect(await app.exists('w78')).toBe(true);
    // That is more loads than a node runs at once.
    expect(new Set(await Promise.all(ids.map((id) => app.get(id).ask.read())))).toEqual(new Set([5]));
  });
  expect([tried.entities, notTried]).toEqual([300, []]);
  expect(data).toMatchObject([{ stored: 300, changed: 1, run: [{ sum: { before: 1_500, after: 1_600 } }] }]);
  const losing = wallets({ migrate: { 1: { state: () => ({ cents: NaN }) } } });
  const { causes } = await failureOf(
    rehearse({ ...options, host: losing }, ({ app }) => app.get('w78').ask.read()),
  );
  expect(causes).toMatchObject([{ kind: 'lost-value', ids: expect.arrayContaining(['w78']) }]);
});

test('ended runs do not crowd the open ones out of a sample', async () => {
  const app = jobs(async (run, input) => input % 50 === 7 && (await run.until('go')));
  const file = await exportAfter(app, async (cluster) => {
    for (let at = 0; at < 200; at += 1) await cluster.app.get(`j${at}`).start(at);
  });
  const { tried } = await rehearse({ host: app, file, sampleMaxBytes: 20_000 });
  expect(tried.runs).toBe(4);
  expect(tried.entities).toBeLessThan(20);
});

test('a compressed file with Windows line breaks is read', async () => {
  const plain = writeExport([entity('ada')]);
  const file = `${plain}.gz`;
  writeFileSync(file, gzipSync(`\uFEFF${readFileSync(plain, 'utf8').replaceAll('\n', '\r\n')}`));
  expect((await rehearse({ host, file })).tried.entities).toBe(1);
});

test('a file that is cut off, empty, invalid or missing is refused with the cause', async () => {
  const cut = writeExport([entity('ada')]);
  writeFileSync(cut, readFileSync(cut, 'utf8').replace(/.*\n$/, ''));
  for (const [file, why] of [
    [cut, 'Line 2: the file ends here'],
    [writeExport([]), 'no entities'],
    [writeExport([{ ...entity('ada'), stat: 1 }]), 'Line 2: "stat" is not a known field'],
    [writeExport([entity('ada')], { createdAt: '01/05/2031' }), 'ISO 8601'],
    [`${cut}.missing`, 'ENOENT'],
  ] as const)
    await expect(rehearse({ host, file })).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining(why),
    });
});

test("nothing is imported into a store of the application's own", async () => {
  const store = memoryStateStore()();
  const app = wallets({}, { store: () => store, stateLoss: 'accepted' });
  await expect(rehearse({ host: app, file: writeExport([entity('ada')]) })).rejects.toThrow(
    'Use the store that',
  );
  await store.start();
  expect((await store.read('wallet/ada')).value).toBeUndefined();
});

test('a fake database that is created anew for each start does not pass as empty', async () => {
  const file = writeExport([entity('ada')]);
  await expect(rehearse({ host: (cluster) => host(cluster, fakePostgres().state), file })).rejects.toThrow(
    'lost the imported state',
  );
});

test('a fake database takes a state as large as PostgreSQL does', async () => {
  const db = fakePostgres();
  const file = writeExport([
    { ...entity('ada'), state: { value: { cents: 1, text: 'x'.repeat(2_000_000) } } },
  ]);
  expect((await rehearse({ host: (cluster) => host(cluster, db.state), file })).tried.entities).toBe(1);
});
