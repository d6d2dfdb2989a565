// The conformance suite for a state store's `index`. Multiple nodes, restarts, transactions and data from an
// earlier release are tested if the fixture supports them.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { strict as assert } from 'node:assert';

import { type Case, rejection } from '../case.ts';
import { createCases } from '../case-definition.ts';
import { assertRejected, encodeUtf8 } from './storage-harness.ts';
import {
  IndexHarness,
  type IndexCase,
  FencedStoreWriter,
  normalizeRow,
  normalizeReminderRecord,
  createTestRange,
  createTestRow,
  type StateIndexFeatures,
  type StateIndexFixture,
  createReminderRecord,
  withOwner,
} from './state-index-harness.ts';
import { IndexModel } from './state-index-model.ts';
import { keyCases, secondaryIndexCases, rowCases } from './state-index-rows.ts';
import { reminderTimeCases } from './state-index-times.ts';

export type { StateIndexFeatures, StateIndexFixture };

const lifecycleCases: readonly IndexCase[] = [
  {
    name: 'hasAnyKey, if the index has it, finds a key that was saved or only loaded',
    run: async (harness) => {
      const writer = new FencedStoreWriter(harness.make());
      const { store, index } = writer;
      if (index.hasAnyKey === undefined) return;
      await store.start();
      await writer.save('saved');
      await store.load('loaded', 1);
      for (const key of ['saved', 'loaded', 'absent'])
        assert.equal(await index.hasAnyKey(['other', key]), key !== 'absent', key);
    },
  },
  {
    name: 'index calls reject before start and after stop, and a new store knows all its keys',
    run: async (harness) => {
      const { store, index } = new FencedStoreWriter(harness.make());
      const calls = [
        () => index.keys('k', { limit: 1 }),
        () => index.countKeys('k'),
        () => index.find(createTestRange(), { limit: 1 }),
        () => index.count(createTestRange()),
        () => index.putRow('k/1', createTestRow('a'), { epoch: 1, version: 1 }),
        () => index.putTimes('k/1', createReminderRecord(1, 1), 1),
        () => index.due({ kind: 'k', shards: [0], untilMs: 1, limit: 1 }),
        () => index.tally('k', [0]),
      ];
      for (const call of calls) await assertRejected(call(), 'ACTOR_NODE_NOT_STARTED');
      await store.start();
      await new FencedStoreWriter(store).save('k/1');
      assert.equal((await index.countUnnamed?.()) ?? 0, 0);
      await store.stop();
      for (const call of calls) await assertRejected(call(), 'ACTOR_NODE_STOPPED');
    },
  },
  {
    name: 'the index copies bytes and dates, so the caller may modify its inputs and results',
    run: withOwner(async (owner) => {
      const make = () => ({
        row: { fields: { at: new Date(5) }, places: { by: encodeUtf8('a') } },
        times: createReminderRecord(1, 10),
      });
      const given = make();
      await owner.save('k/1', given);
      const readAndCheck = async (): Promise<unknown[]> => {
        const [{ row, times }, { hits }, due] = await Promise.all([
          owner.load('k/1'),
          owner.index.find(createTestRange(), { limit: 1 }),
          owner.readAllDueHits(),
        ]);
        const rows = [row, ...hits.map(({ fields, place }) => ({ fields, places: { by: place } }))];
        assert.deepEqual(rows.map(normalizeRow), [make().row, make().row].map(normalizeRow));
        assert.deepEqual(
          [times, ...due].map(normalizeReminderRecord),
          [make().times, make().times].map(normalizeReminderRecord),
        );
        return [
          ...[given.row, ...rows].flatMap((one) => [one?.fields['at'], one?.places['by']]),
          ...[given.times, times, ...due].map((one) => one?.wake?.notes),
        ];
      };
      for (const part of await readAndCheck()) {
        if (part instanceof Date) part.setTime(0);
        if (part instanceof Uint8Array) part.fill(0);
      }
      await readAndCheck();
    }),
  },
  {
    name: 'after random writes by successive owners, the index agrees with a reference model',
    run: async (harness) => {
      const { store } = await harness.startOwner();
      const model = new IndexModel(1);
      for (let epoch = 1; epoch <= 3; epoch += 1) {
        const owner = new FencedStoreWriter(store, epoch);
        for (let round = 0; round < 5; round += 1) {
          await model.applyRandomWrites(owner);
          await model.assertMatchesStore(owner);
        }
      }
    },
  },
  {
    name: "reminder times count towards the store's size limit, and a full store accepts writes that don't grow it",
    requires: 'bounded',
    run: withOwner(async (owner, harness) => {
      const { totalMaxBytes = 0 } = harness.fixture;
      const notes = new Uint8Array(Math.floor(Math.min(owner.store.valueMaxBytes / 2, totalMaxBytes / 10)));
      const put = (key: string, revision: number): Promise<void> =>
        owner.putTimes(key, createReminderRecord(revision, revision, { notes }));
      const fill = async (): Promise<void> => {
        for (let at = 0; at * notes.length <= totalMaxBytes; at += 1) await put(`k/${at}`, 1);
      };
      await assertRejected(fill(), 'ACTOR_STORAGE_FULL');
      await assertRejected(
        owner.save('k/more', { times: createReminderRecord(1, 1, { notes }) }),
        'ACTOR_STORAGE_FULL',
      );
      await put('k/0', 2);
      for (const key of ['k/1', 'k/2']) await owner.putTimes(key, { revision: 2 });
      await put('k/more', 1);
    }),
  },
  {
    name: 'keys, index rows and reminder times survive restarts',
    requires: 'durable',
    run: async (harness) => {
      const model = new IndexModel(2);
      for (let epoch = 1; epoch <= 3; epoch += 1) {
        const owner = await harness.startOwner(epoch);
        await model.assertMatchesStore(owner);
        for (let round = 0; round < 2; round += 1) await model.applyRandomWrites(owner);
        await model.assertMatchesStore(owner);
        await owner.store.stop();
      }
    },
  },
  {
    name: 'every node immediately sees the index entries that another node has written',
    requires: 'cluster',
    run: async (harness) => {
      const owners = [await harness.startOwner(1), await harness.startOwner(2), await harness.startOwner(3)];
      const model = new IndexModel(3);
      for (const owner of owners) {
        await model.applyRandomWrites(owner);
        await Promise.all(owners.map((other) => model.assertMatchesStore(other)));
      }
    },
  },
  {
    name: 'the index row and reminder times of a transaction become visible only when it commits',
    requires: 'transactions',
    run: withOwner(async (owner, harness) => {
      const { transact } = harness.fixture;
      const saveWithin = owner.store.saveWithin?.bind(owner.store);
      assert.ok(
        transact !== undefined && saveWithin !== undefined,
        'the store must implement saveWithin, and the fixture transact',
      );
      const all = async (): Promise<string> =>
        `${await owner.findAndFormat()} ${await owner.formatDueHits()}`;
      const save = (options: Parameters<typeof saveWithin>[4], end = async () => {}): Promise<unknown> =>
        owner.write('k/1', (fence) =>
          transact((within) => saveWithin(within, 'k/1', encodeUtf8('value'), fence, options).then(end)),
        );
      await save({ row: createTestRow('a'), times: createReminderRecord(1, 10) }, async () =>
        assert.equal(await all(), '| '),
      );
      const reason = new RangeError('the test rolled this transaction back');
      const failed = save({ row: createTestRow('b'), times: createReminderRecord(2, 20) }, () =>
        Promise.reject(reason),
      );
      assert.equal(await rejection(failed, 'the transaction'), reason);
      await assertRejected(save({ row: createTestRow('c'), times: createReminderRecord(3, 30) }));
      await save({ row: 'same' });
      assert.equal(await all(), 'k/1@a | k/1@10#1');
      await save({ times: { revision: 2 } });
      assert.equal(await all(), '| k/1 ');
    }),
  },
  {
    name: 'a state in an older format is either listed or counted as unnamed, and its next load lists it',
    requires: 'earlier',
    run: async (harness) => {
      assert.ok(harness.fixture.writeAsEarlier !== undefined, 'the fixture must implement writeAsEarlier');
      await harness.fixture.writeAsEarlier('k/old', encodeUtf8('value'));
      const before = await harness.startOwner(2);
      const { index } = before;
      await before.save('k/new', { row: createTestRow('a') });
      assert.equal((await before.keys()).length + ((await index.countUnnamed?.()) ?? 0), 2);
      const after = new FencedStoreWriter(before.store, 3);
      const old = await after.load('k/old');
      assert.equal((await index.countUnnamed?.()) ?? 0, 0);
      assert.deepEqual(
        [await after.keys(), await after.findAndFormat()],
        [['k/new', 'k/old'], 'k/new@a | k/old'],
      );
      await index.putRow('k/old', createTestRow('b'), old.fence);
      await after.save('k/new', { row: createTestRow('c'), times: createReminderRecord(1, 10) });
      assert.deepEqual(
        [await after.findAndFormat(), await after.formatDueHits()],
        ['k/old@b k/new@c |', 'k/new@10#1'],
      );
    },
  },
];

/**
 * Returns the conformance suite for the `index` of a `StateStore`. `make` must return a fixture with its own
 * empty storage.
 *
 * @example
 * const suite = stateIndexSuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('state index conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function stateIndexSuite(
  make: () => Promise<StateIndexFixture>,
): readonly Case<keyof StateIndexFeatures>[] {
  const definitions = [
    ...keyCases,
    ...secondaryIndexCases,
    ...rowCases,
    ...reminderTimeCases,
    ...lifecycleCases,
  ];
  const settled = definitions.map((definition): IndexCase => ({
    ...definition,
    run: (harness) => harness.settle(definition.run(harness)),
  }));
  return createCases(settled, async () => new IndexHarness(await make()));
}
