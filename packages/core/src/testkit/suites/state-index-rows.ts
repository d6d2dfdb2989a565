// The cases of `stateIndexSuite` about keys and index rows.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { strict as assert } from 'node:assert';

import { type IndexRow, type IndexValue, placeMaxBytes, rowMaxBytes } from '../../storage/state-index.ts';
import { assertRejected, encodeUtf8 } from './storage-harness.ts';
import {
  toHex,
  type IndexCase,
  FencedStoreWriter,
  normalizeFields,
  normalizeRow,
  createTestRange,
  createTestRow,
  withOwner,
} from './state-index-harness.ts';
import { RandomStream } from '../random-stream.ts';

/**
 * Test ids, sorted by Unicode code point. The last two are above U+FFFF, so a store that wrongly sorts by
 * UTF-16 code unit would put them too early.
 */
const idsInCodePointOrder = [
  ...[
    '\0',
    '\0\0',
    '\0a',
    '\u0001',
    ' ',
    '%',
    '/',
    '1',
    '10',
    '2',
    'B',
    '\\',
    '_',
    'a',
    'a\0',
    'a\0b',
    'a b',
  ],
  ...['a/b', 'ab', 'e\u0301', 'f', `${'x'.repeat(1_023)}a`, `${'x'.repeat(1_023)}b`, 'é', '\ue000'],
  ...['\ufffd', '\uffff', '\u{1f600}'.repeat(256), '\u{10ffff}'],
];

const sampleFieldValues: readonly IndexValue[] = [
  ...[null, false, true, 0, -1, 0.1 + 0.2, 1e21, 2 ** 53 + 2, Number.MIN_VALUE, -Number.MAX_VALUE],
  ...[0, -1, 1_700_000_000_123, 8.64e15, -8.64e15].map((ms) => new Date(ms)),
  ...['', 'null', 'true', '1', '1970-01-01T00:00:00.000Z', '{"$date":0}', '"\'\\', '\\u0000', '\n'],
  ...['\0', 'a\0b', '\ud83d', '\ude00', 'a\ude00\ud83d', '\u{1f600}', '\ufffd', 'é', 'e\u0301'],
];

const sampleFieldNames = [
  '__proto__',
  'constructor',
  'toString',
  '',
  ' ',
  'a',
  'A',
  'a,b',
  'a.b',
  '"',
  '$date',
  '0',
  'é',
];

/** Returns incompressible bytes. */
const randomBytes = (length: number): Uint8Array => new RandomStream('noise').bytes(length);

export const keyCases: readonly IndexCase[] = [
  {
    name: 'the keys of an entity type are paginated in code point order, in both directions',
    run: withOwner(async (owner) => {
      const keys = idsInCodePointOrder.map((id) => `k/${id}`);
      await Promise.all(new RandomStream(1).shuffle(keys).map((key) => owner.save(key)));
      assert.deepEqual(await owner.keys(), keys);
      for (const descending of [false, true]) {
        const all = descending ? keys.toReversed() : keys;
        const pages = [undefined, ...all].map(async (after, at) => {
          const page = await owner.index.keys('k', { after, descending, limit: 3 });
          assert.deepEqual(page, all.slice(at, at + 3));
        });
        await Promise.all(pages);
        const page = await owner.index.keys('k', { after: 'k/aa', descending, limit: 1 });
        assert.deepEqual(page, [descending ? 'k/a/b' : 'k/ab']);
      }
    }),
  },
  {
    name: 'a query returns only keys of its own entity type, and never a key without a type',
    run: withOwner(async (owner) => {
      const kinds = ['a', 'A', 'ab', 'a.', 'a0', 'a-b', 'a b', 'a%', 'a_', '%', '_', 'é'];
      const write = async (kind: string): Promise<void> => {
        await owner.save(`${kind}/1`, { row: createTestRow(kind) });
        await Promise.all([owner.save(`${kind}/b/2`), owner.save(kind)]);
      };
      await Promise.all(kinds.map(write));
      const check = async (kind: string): Promise<void> => {
        assert.deepEqual(await owner.keys(kind), [`${kind}/1`, `${kind}/b/2`]);
        const last = await owner.index.keys(kind, { descending: true, limit: 3 });
        assert.deepEqual(last, [`${kind}/b/2`, `${kind}/1`]);
        assert.equal(await owner.findAndFormat({ kind }), `${kind}/1@${kind} | ${kind}/b/2`);
      };
      await Promise.all(kinds.map(check));
      assert.deepEqual([await owner.keys('other'), await owner.findAndFormat({ kind: 'other' })], [[], '|']);
    }),
  },
  {
    name: 'a key is listed while it has a value or events, unless its last write was unlisted',
    run: withOwner(async (owner) => {
      await Promise.all([owner.load('k/loaded'), owner.read('k/read'), owner.append('k/event')]);
      await owner.write('k/empty', (fence) => owner.store.save('k/empty', encodeUtf8(''), fence));
      assert.deepEqual(await owner.keys(), ['k/empty', 'k/event']);
      await Promise.all([owner.delete('k/empty'), owner.delete('k/event'), owner.delete('k/loaded')]);
      for (const [row, found] of [
        [createTestRow('a'), 'k/1@a |'],
        ['same', '| k/1'],
        [undefined, '| k/1'],
      ] as const) {
        const fence = await owner.save('k/1', { row: 'unlisted' });
        await owner.index.putRow('k/1', createTestRow('late'), fence);
        const { value, row: none } = await owner.load('k/1');
        assert.deepEqual([value?.length, none], [5, undefined]);
        assert.deepEqual([await owner.keys(), await owner.findAndFormat()], [[], '|']);
        await owner.append('k/1', { row });
        assert.deepEqual([await owner.keys(), await owner.findAndFormat()], [['k/1'], found]);
      }
    }),
  },
  {
    name: 'tombstones, if the store has it, returns the keys whose last write was unlisted',
    run: withOwner(async (owner) => {
      const { index } = owner;
      if (index.tombstones === undefined) return;
      const many = Array.from({ length: 260 }, (_, number) => `k/é${number}`);
      await Promise.all([owner.save('k/had-a-state'), owner.save('k/listed')]);
      const hidden = [...many, 'k/had-a-state', 'k/deleted', 'k/saved', 'kk/1'];
      await Promise.all(hidden.map((key) => owner.save(key, { row: 'unlisted' })));
      await Promise.all([owner.delete('k/deleted'), owner.save('k/saved')]);
      const found: string[] = [];
      let after: string | undefined;
      do {
        const page = await index.tombstones('k', after);
        found.push(...page.keys);
        after = page.next;
      } while (after !== undefined);
      assert.deepEqual(found.sort(), [...many, 'k/had-a-state'].sort());
    }),
  },
];

export const secondaryIndexCases: readonly IndexCase[] = [
  {
    name: 'sort keys are ordered as bytes, and a range includes its start and excludes its end',
    run: withOwner(async (owner) => {
      const long = (...end: number[]): number[] => [254, ...randomBytes(placeMaxBytes - 2), ...end];
      const short = [[], [0], [0, 0], [0, 1], [1], [1, 0], [1, 255], [92], [127], [128]];
      const places = [...short, long(), long(0), long(1), [255], [255, 255]].map((all) =>
        Uint8Array.from(all),
      );
      // Use the longest range bound that a store must support, which is one byte longer than the longest sort
      // key.
      const end = new Uint8Array(placeMaxBytes + 1).fill(255);
      const keys = new RandomStream(2).shuffle(places.map((_, at) => `k/${'x'.repeat(1_000)}${at}`));
      const all = places.map((place, at) => ({ key: keys[at] ?? '', place }));
      await Promise.all(
        all.map(({ key, place }) => owner.save(key, { row: { fields: {}, places: { by: place } } })),
      );
      const check = async (from: Uint8Array, before: Uint8Array, limit: number): Promise<void> => {
        const range = createTestRange({ from, before, fields: [] });
        const inside = all.filter(({ place }) => toHex(place) >= toHex(from) && toHex(place) < toHex(before));
        const plain = (hits: readonly { key: string; place: Uint8Array }[]): unknown =>
          hits.map(({ key, place }) => [key, toHex(place)]);
        for (const descending of [false, true]) {
          const { hits } = await owner.index.find(range, { limit, descending });
          assert.deepEqual(plain(hits), plain((descending ? inside.toReversed() : inside).slice(0, limit)));
        }
        assert.equal((await owner.index.count(range)).count, inside.length);
      };
      const checks = places.flatMap((place) => [
        check(new Uint8Array(0), place, 100),
        check(place, end, 2),
        check(Uint8Array.of(...place, 0), Uint8Array.of(255), 1),
      ]);
      await Promise.all(checks);
    }),
  },
  {
    name: 'find, load and read return fields of every type and name unchanged',
    run: withOwner(async (owner) => {
      const all: IndexRow['fields'][] = [
        Object.fromEntries(sampleFieldValues.map((value, at) => [`field ${at}`, value])),
        Object.fromEntries(sampleFieldNames.map((name, at) => [name, at % 2 === 0 ? new Date(at) : name])),
        { long: toHex(randomBytes(rowMaxBytes / 2 - 32)) },
        {},
      ];
      for (const [at, fields] of all.entries()) {
        const [key, row] = [`k/${at}`, { fields, places: { by: Uint8Array.of(at) } }];
        await owner.save(key, { row });
        const range = createTestRange({ from: row.places.by, fields: Object.keys(fields) });
        const { hits, behind } = await owner.index.find(range, { limit: 1 });
        assert.deepEqual(
          hits.map((hit) => normalizeFields(hit.fields)),
          [normalizeFields(fields)],
        );
        assert.ok(!behind.includes(key), `${key} must not be reported as stale`);
        for (const state of [await owner.read(key), await owner.load(key)])
          assert.deepEqual(normalizeRow(state.row), normalizeRow(row));
      }
    }),
  },
  {
    name: 'each secondary index has its own order, whatever its name',
    run: withOwner(async (owner) => {
      for (const some of [sampleFieldNames.slice(0, 7), sampleFieldNames.slice(7)]) {
        const keys = ['k/0', 'k/1'];
        for (const [at, key] of keys.entries()) {
          const places = Object.fromEntries(some.map((list, turn) => [list, Uint8Array.of((at + turn) % 2)]));
          await owner.save(key, { row: { fields: { at }, places } });
          assert.deepEqual(
            normalizeRow((await owner.read(key)).row),
            normalizeRow({ fields: { at }, places }),
          );
        }
        const expected = (list: string): string =>
          ['k/0@0 k/1@1 |', 'k/1@1 k/0@0 |'][some.indexOf(list) % 2] ?? '| k/0 k/1';
        assert.deepEqual(
          await Promise.all(sampleFieldNames.map((list) => owner.findAndFormat({ list }))),
          sampleFieldNames.map(expected),
        );
      }
    }),
  },
  {
    name: 'a key is reported as stale and omitted if it has no row, or its row lacks the index or a field',
    run: withOwner(async (owner) => {
      const rows: Record<string, IndexRow | undefined> = {
        'k/none': undefined,
        'k/no-list': { fields: { at: 'a', more: 1 }, places: { other: encodeUtf8('a') } },
        'k/no-field': createTestRow('b'),
        'k/whole': {
          fields: { at: 'c', more: null },
          places: { by: encodeUtf8('c'), other: encodeUtf8('c') },
        },
      };
      await Promise.all(Object.entries(rows).map(([key, row]) => owner.save(key, { row })));
      const fields = ['at', 'more'];
      assert.equal(await owner.findAndFormat(), 'k/no-field@b k/whole@c | k/no-list k/none');
      assert.equal(await owner.findAndFormat({ fields }), 'k/whole@c | k/no-field k/no-list k/none');
      assert.equal(await owner.findAndFormat({ list: 'other' }), 'k/no-list@a k/whole@c | k/no-field k/none');
      assert.equal(await owner.findAndFormat({ from: encodeUtf8('z') }), '| k/no-list k/none');
      assert.equal(
        await owner.findAndFormat({ fields: ['toString'] }),
        '| k/no-field k/no-list k/none k/whole',
      );
      // A store may ignore `isSparse`.
      assert.match(
        await owner.findAndFormat({ fields, isSparse: true }),
        /^k\/whole@c \| k\/no-field( k\/no-list)? k\/none$/,
      );
      for (const behindMax of [0, 1, 2, 3]) {
        const range = createTestRange({ fields, behindMax });
        const page = await owner.index.find(range, { limit: 1 });
        const counted = await owner.index.count(range);
        assert.deepEqual([page.hits.map(({ key }) => key), counted.count], [['k/whole'], 1]);
        for (const { behind } of [page, counted]) {
          assert.deepEqual([behind.length, new Set(behind).size], [behindMax, behindMax]);
          assert.ok(behind.every((key) => key in rows && key !== 'k/whole'));
        }
      }
    }),
  },
];

export const rowCases: readonly IndexCase[] = [
  {
    name: 'save and append can replace, keep or drop the index row, and delete drops it',
    run: withOwner(async (owner) => {
      const assertRowAt = async (at: string | undefined): Promise<void> => {
        assert.equal(await owner.findAndFormat(), at === undefined ? '| k/1' : `k/1@${at} |`);
        const { row } = await owner.read('k/1');
        assert.deepEqual(normalizeRow(row), at === undefined ? undefined : normalizeRow(createTestRow(at)));
      };
      for (const write of ['save', 'append'] as const) {
        for (const [row, at] of [
          ['same', undefined],
          [createTestRow('a'), 'a'],
          ['same', 'a'],
          [createTestRow('b'), 'b'],
          [undefined, undefined],
          ['same', undefined],
          [createTestRow('c'), 'c'],
        ] as const) {
          await owner[write]('k/1', { row });
          await assertRowAt(at);
        }
        await owner.delete('k/1', { row: write === 'save' ? 'same' : createTestRow('d') });
        assert.deepEqual([await owner.findAndFormat(), (await owner.read('k/1')).row], ['|', undefined]);
      }
    }),
  },
  {
    name: 'a row can change its fields without changing its sort key, and can reuse a freed sort key',
    run: withOwner(async (owner) => {
      await owner.save('k/1', { row: createTestRow('a') });
      await owner.save('k/1', { row: { ...createTestRow('a'), fields: { at: 'changed' } } });
      assert.equal(await owner.findAndFormat(), 'k/1@changed |');
      await owner.save('k/1', { row: createTestRow('b') });
      await owner.save('k/2', { row: createTestRow('a') });
      assert.equal(await owner.findAndFormat(), 'k/2@a k/1@b |');
    }),
  },
  {
    name: 'a rejected or repeated write leaves the index row unchanged',
    run: async (harness) => {
      const old = await harness.startOwner();
      const { store, index } = old;
      const first = await old.save('k/1');
      await index.putRow('k/1', createTestRow('put'), first);
      await store.save('k/1', encodeUtf8('value'), first);
      assert.equal(await old.findAndFormat(), 'k/1@put |');
      const fence = await old.append('k/1', { row: createTestRow('a') });
      await store.append('k/1', encodeUtf8('event'), fence, { row: createTestRow('a') });
      const large = new Uint8Array(store.valueMaxBytes);
      const tooLarge = old.write('k/1', (next) =>
        store.append('k/1', large, next, { row: createTestRow('large') }),
      );
      await assertRejected(tooLarge, 'ACTOR_STORAGE_FULL');
      await new FencedStoreWriter(store, 2).load('k/1');
      await store.append('k/1', encodeUtf8('event'), fence, { row: createTestRow('a') });
      for (const row of [createTestRow('late'), 'unlisted', undefined] as const)
        for (const write of ['save', 'append', 'delete'] as const)
          await assertRejected(old[write]('k/1', { row }));
      assert.deepEqual([await old.findAndFormat(), await old.keys()], ['k/1@a |', ['k/1']]);
    },
  },
  {
    name: 'putRow replaces the row only for the fence of the latest write, and does not take ownership',
    run: async (harness) => {
      const owner = await harness.startOwner(2);
      const { index } = owner;
      const first = await owner.save('k/1');
      await index.putRow('k/1', createTestRow('a'), first);
      assert.equal(await owner.findAndFormat(), 'k/1@a |');
      await index.putRow('k/1', createTestRow('b'), first);
      const second = await owner.append('k/1', { row: 'same' });
      for (const fence of [first, { ...second, epoch: 1 }, { ...second, epoch: 3 }, { epoch: 2, version: 3 }])
        await index.putRow('k/1', createTestRow('wrong'), fence);
      assert.equal(await owner.findAndFormat(), 'k/1@b |');
      const next = new FencedStoreWriter(owner.store, 3);
      await next.load('k/1');
      await index.putRow('k/1', createTestRow('c'), second);
      assert.equal(await owner.findAndFormat(), 'k/1@c |');
      await index.putRow('k/1', createTestRow('deleted'), await next.delete('k/1'));
      await index.putRow('k/2', createTestRow('never'), { epoch: 0, version: 0 });
      assert.deepEqual([await owner.findAndFormat(), await owner.keys()], ['|', []]);
    },
  },
  {
    name: 'when putRow races with a newer write, the write wins',
    run: withOwner(async (owner) => {
      const race = async (at: number): Promise<void> => {
        const key = `k/${at}`;
        const fence = await owner.save(key);
        const put = (): Promise<unknown> => owner.index.putRow(key, createTestRow(`old ${at}`), fence);
        const write = (): Promise<unknown> =>
          at % 3 === 2
            ? owner.delete(key)
            : owner.save(key, { row: at % 3 === 0 ? createTestRow(`${at}`) : undefined });
        await Promise.all(at % 2 === 0 ? [put(), write()] : [write(), put()]);
      };
      await Promise.all(Array.from({ length: 9 }, (_, at) => race(at)));
      assert.equal(await owner.findAndFormat(), 'k/0@0 k/3@3 k/6@6 | k/1 k/4 k/7');
    }),
  },
  {
    name: 'during concurrent writes, pagination returns each unchanged row once, and every key is either found or stale',
    run: withOwner(async (owner) => {
      const [staying = [], moving = []] = ['stays', 'moves'].map((name) =>
        Array.from({ length: 6 }, (_, at) => `k/${at} ${name}`),
      );
      await Promise.all([...staying, ...moving].map((key) => owner.save(key, { row: createTestRow(key) })));
      const move = async (key: string): Promise<void> => {
        for (let turn = 0; turn < 12; turn += 1)
          await owner.save(key, {
            row: turn % 3 === 1 ? undefined : createTestRow(`k/${(turn * 5) % 7} ${key}`),
          });
      };
      const page = async (): Promise<void> => {
        const seen: string[] = [];
        for (let from = new Uint8Array(0); ;) {
          const { hits } = await owner.index.find(createTestRange({ from }), { limit: 2 });
          seen.push(...hits.map(({ key }) => key).filter((key) => staying.includes(key)));
          if (hits[1] === undefined) break;
          from = Uint8Array.of(...hits[1].place, 0);
        }
        assert.deepEqual(seen, staying);
      };
      const checkAllKeysVisible = async (): Promise<void> => {
        for (let turn = 0; turn < 12; turn += 1) {
          const [{ hits, behind }, counted] = await Promise.all([
            owner.index.find(createTestRange(), { limit: 100 }),
            owner.index.count(createTestRange()),
            owner.save('other/1'),
          ]);
          const keys = [...hits.map(({ key }) => key), ...behind];
          assert.deepEqual(keys.toSorted(), [...staying, ...moving].toSorted());
          assert.equal(counted.count + counted.behind.length, keys.length);
        }
      };
      await Promise.all([...moving.map(move), page(), checkAllKeysVisible()]);
    }),
  },
];
