// The cases of `stateIndexSuite` about reminder times, which determine when entities are activated.

import { strict as assert } from 'node:assert';

import { RandomStream } from '../random-stream.ts';
import { assertRejected, encodeUtf8 } from './storage-harness.ts';
import {
  type IndexCase,
  FencedStoreWriter,
  normalizeReminderRecord,
  createTestRow,
  createReminderRecord,
  withOwner,
} from './state-index-harness.ts';

const farFutureMs = Number.MAX_SAFE_INTEGER;

export const reminderTimeCases: readonly IndexCase[] = [
  {
    name: 'a write either replaces or keeps the reminder times, and they survive deletion of the state',
    run: withOwner(async (owner) => {
      let revision = 0;
      for (const write of ['save', 'append', 'delete'] as const) {
        revision += 1;
        const times = createReminderRecord(revision, 100 - revision);
        await owner[write]('k/1', { times });
        await owner[write]('k/1');
        await owner.save('k/1', { row: 'unlisted' });
        await owner.delete('k/1');
        assert.equal(await owner.formatDueHits(), `k/1@${100 - revision}#${revision}`);
        assert.deepEqual(
          normalizeReminderRecord((await owner.load('k/1')).times),
          normalizeReminderRecord(times),
        );
      }
      await owner.delete('k/1', { times: { revision: 4 } });
      assert.deepEqual(
        [await owner.formatDueHits(), normalizeReminderRecord((await owner.read('k/1')).times)],
        ['', 4],
      );
      await assertRejected(owner.putTimes('k/1', createReminderRecord(1, 5)));
      await owner.putTimes('k/1', createReminderRecord(5, 5));
      assert.equal(await owner.formatDueHits(), 'k/1@5#5');
    }),
  },
  {
    name: 'reminder times need no state, leave the fence and index row unchanged, and prevent forget from removing the key',
    run: withOwner(async (owner) => {
      await owner.putTimes('k/1', createReminderRecord(1, 10));
      await owner.store.forget?.('k/1', 1);
      const { fence, value, times } = await owner.read('k/1');
      assert.deepEqual([fence, value], [{ epoch: 0, version: 0 }, undefined]);
      assert.deepEqual(normalizeReminderRecord(times), normalizeReminderRecord(createReminderRecord(1, 10)));
      assert.deepEqual(
        [await owner.formatDueHits(), await owner.keys(), await owner.findAndFormat()],
        ['k/1@10#1', [], '|'],
      );
      const saved = await owner.save('k/1', { row: createTestRow('a') });
      await owner.putTimes('k/1', createReminderRecord(2, 20));
      assert.deepEqual((await owner.read('k/1')).fence, saved);
      assert.deepEqual([await owner.formatDueHits(), await owner.findAndFormat()], ['k/1@20#2', 'k/1@a |']);
    }),
  },
  {
    name: 'only the next revision of the reminder times is accepted, and a rejected write changes nothing',
    run: withOwner(async (owner) => {
      for (const revision of [0, 2])
        await assertRejected(owner.save('k/1', { times: createReminderRecord(revision, 1) }));
      await owner.putTimes('k/1', createReminderRecord(1, 10));
      const fence = await owner.save('k/1', { row: createTestRow('a'), times: createReminderRecord(2, 20) });
      for (const revision of [0, 1, 2, 4]) {
        const options = { row: createTestRow('wrong'), times: createReminderRecord(revision, 30) };
        for (const write of ['save', 'append', 'delete'] as const)
          await assertRejected(owner[write]('k/1', options));
        await assertRejected(owner.putTimes('k/1', options.times));
      }
      assert.deepEqual((await owner.read('k/1')).fence, fence);
      assert.deepEqual([await owner.formatDueHits(), await owner.findAndFormat()], ['k/1@20#2', 'k/1@a |']);
      const competingWrites = [31, 32, 33, 34].map((dueMs) =>
        owner.putTimes('k/1', createReminderRecord(3, dueMs)),
      );
      const outcomes = await Promise.allSettled(competingWrites);
      const taken = outcomes.flatMap(({ status }, at) =>
        status === 'fulfilled' ? [`k/1@${31 + at}#3`] : [],
      );
      assert.deepEqual(taken, [await owner.formatDueHits()]);
    }),
  },
  {
    name: 'only the latest owner can change reminder times, and repeating a change has no further effect',
    run: async (harness) => {
      const old = await harness.startOwner(2);
      const { store, index } = old;
      await assertRejected(index.putTimes('k/1', createReminderRecord(1, 10), 2));
      for (let time = 1; time <= 2; time += 1) await old.putTimes('k/1', createReminderRecord(1, 10));
      const fence = await old.save('k/1', { times: createReminderRecord(2, 20) });
      const repeat = (): Promise<void> =>
        store.save('k/1', encodeUtf8('value'), fence, { times: createReminderRecord(2, 20) });
      await repeat();
      for (const times of [createReminderRecord(2, 21), createReminderRecord(3, 30)])
        await assertRejected(store.save('k/1', encodeUtf8('value'), fence, { times }));
      for (let time = 1; time <= 2; time += 1) await old.putTimes('k/1', { revision: 3 });
      await repeat();
      assert.equal(await old.formatDueHits(), '');
      const next = new FencedStoreWriter(store, 4);
      await next.load('k/1');
      for (const epoch of [1, 2, 3, 5])
        await assertRejected(index.putTimes('k/1', createReminderRecord(4, 40), epoch));
      await assertRejected(old.save('k/1', { times: createReminderRecord(4, 40) }));
      await next.putTimes('k/1', createReminderRecord(4, 41));
      assert.equal(await next.formatDueHits(), 'k/1@41#4');
      assert.deepEqual(
        (await index.tally('k', [0])).map(({ keys, count }) => [keys, count]),
        [[1, 1]],
      );
    },
  },
  {
    name: "reminder times are read back unchanged, and their notes don't count towards the value's size limit",
    run: withOwner(async (owner) => {
      const { store } = owner;
      const notes = new RandomStream(3).bytes(Math.floor(store.valueMaxBytes / 2));
      const first = createReminderRecord(1, -8.64e15, {
        shard: 65_535,
        setMs: farFutureMs,
        count: 70_000,
        failed: 9,
        notes,
      });
      const value = new Uint8Array(store.valueMaxBytes);
      await owner.write('k/1', (fence) => store.save('k/1', value, fence, { times: first }));
      const second = createReminderRecord(1, farFutureMs, { setMs: -1, notes: encodeUtf8('') });
      const odd = `k/\0\u{1f600}${'x'.repeat(1_019)}`;
      await owner.putTimes(odd, second);
      const hits = await owner.readAllDueHits({ shards: [0, 65_535] });
      assert.deepEqual(
        hits.map(({ key }) => key),
        ['k/1', odd],
      );
      const states = [await owner.read('k/1'), await owner.load(odd)];
      for (const all of [hits, states.map(({ times }) => times)])
        assert.deepEqual(all.map(normalizeReminderRecord), [first, second].map(normalizeReminderRecord));
    }),
  },
  {
    name: 'due returns each entry of the requested entity type and shards once, earliest first',
    run: withOwner(async (owner) => {
      const dues = [-(2 ** 40), -256, -1, 0, 1, 7, 7, 7, 7, 7, 7, 7, 255, 256, 2 ** 32, 2 ** 50, farFutureMs];
      const shards = [256, 0, 1];
      const all = new RandomStream(4)
        .shuffle(dues)
        .map((dueMs, at) => ({ key: `k/${at}`, dueMs, shard: shards[at % 3] ?? 0 }));
      await Promise.all([
        ...all.map(({ key, dueMs, shard }) => owner.putTimes(key, createReminderRecord(1, dueMs, { shard }))),
        ...['kk/1', 'K/1', '_/1'].map((key) => owner.putTimes(key, createReminderRecord(1, 0))),
      ]);
      const check = async (asked: number[], untilMs: number, limit: number): Promise<void> => {
        const hits = await owner.readAllDueHits({ shards: asked, untilMs, limit });
        const expected = all.filter(({ shard, dueMs }) => asked.includes(shard) && dueMs <= untilMs);
        assert.deepEqual(hits.map(({ key }) => key).toSorted(), expected.map(({ key }) => key).toSorted());
        const inOrder = expected.map(({ dueMs }) => dueMs).toSorted((a, b) => a - b);
        assert.deepEqual(
          hits.map(({ wake }) => wake.dueMs),
          inOrder,
        );
      };
      await Promise.all([
        ...[1, 2, 5, dues.length].map((limit) => check(shards, farFutureMs, limit)),
        ...[-(2 ** 41), -1, 6, 7, farFutureMs - 1].map((untilMs) => check(shards, untilMs, 3)),
        ...[[], [2], [0], [1, 256]].map((asked) => check(asked, farFutureMs, 3)),
      ]);
      assert.equal(await owner.formatDueHits({ kind: '_' }), '_/1@0#1');
    }),
  },
  {
    name: 'paging through due skips nothing when earlier hits are updated between pages',
    run: withOwner(async (owner) => {
      const keys = Array.from({ length: 9 }, (_, at) => `k/${at}`);
      await Promise.all(
        keys.map((key, at) => owner.putTimes(key, createReminderRecord(1, 5, { shard: at % 2 }))),
      );
      const query = { kind: 'k', shards: [0, 1], untilMs: 5, limit: 2 };
      const seen: string[] = [];
      let after: string | undefined;
      do {
        const { hits, next } = await owner.index.due({ ...query, after });
        seen.push(...hits.map(({ key }) => key));
        const [ended, later] = [{ revision: 2 }, createReminderRecord(2, 6)];
        await Promise.all(hits.map(({ key }, at) => owner.putTimes(key, at === 0 ? ended : later)));
        after = next;
      } while (after !== undefined && seen.length <= keys.length);
      assert.deepEqual(seen.toSorted(), keys);
    }),
  },
  {
    name: 'tally returns totals for each shard that has pending reminders',
    run: withOwner(async (owner) => {
      const tally = async (...shards: number[]): Promise<number[][]> =>
        (await owner.index.tally('k', shards))
          .toSorted((a, b) => a.shard - b.shard)
          .map(({ shard, keys, count, failed, setMs }) => [shard, keys, count, failed, setMs]);
      await Promise.all([
        owner.putTimes('k/1', createReminderRecord(1, 10, { count: 2, failed: 1, setMs: 7 })),
        owner.save('k/2', { times: createReminderRecord(1, farFutureMs, { count: 3, failed: 3, setMs: 5 }) }),
        owner.putTimes('k/3', createReminderRecord(1, 10, { shard: 300, setMs: -4 })),
        owner.putTimes('k/4', { revision: 1 }),
        owner.putTimes('kk/1', createReminderRecord(1, 10, { setMs: 99 })),
      ]);
      assert.deepEqual(await tally(300, 1, 0), [
        [0, 2, 5, 4, 7],
        [300, 1, 1, 0, -4],
      ]);
      assert.deepEqual([await tally(), await tally(300)], [[], [[300, 1, 1, 0, -4]]]);
      await owner.putTimes('k/1', createReminderRecord(2, 10, { count: 4, setMs: 8 }));
      await owner.delete('k/2', { times: { revision: 2 } });
      await owner.putTimes('k/3', createReminderRecord(2, 10, { shard: 1, setMs: 2 }));
      assert.deepEqual(await tally(0, 1, 300), [
        [0, 1, 4, 0, 8],
        [1, 1, 1, 0, 2],
      ]);
    }),
  },
];
