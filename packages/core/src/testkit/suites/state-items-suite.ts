// The conformance suite for a state store's `items`. `stateQueueSuite` tests that they are written atomically.

import { strict as assert } from 'node:assert';

import { itemNameMaxBytes, type ItemRange } from '../../storage/state-items.ts';
import type { Case } from '../case.ts';
import { assertRejected, decodeUtf8, encodeUtf8 } from './storage-harness.ts';
import {
  fullItemRange,
  type ChangesCase,
  createChangesSuite,
  itemChange,
  largestPageOptions,
  withWriter,
} from './state-changes-harness.ts';
import { ItemsModel, modelCases } from './state-changes-model.ts';
import { toHex, type StateIndexFeatures, type StateIndexFixture } from './state-index-harness.ts';

const createItemRange = (from: string, to: string): ItemRange => ({
  from: encodeUtf8(from),
  to: encodeUtf8(to),
});
const createItemsFromNames = (names: string) => names.split(' ').map((name) => itemChange(name, '1'));

const stateItemsCases: readonly ChangesCase[] = [
  {
    name: 'item calls reject before start and after stop, and a new store has no items',
    run: async (harness) => {
      const writer = harness.createWriter(harness.make());
      const { store, items } = writer;
      const calls = [
        () => items.get([encodeUtf8('a')]),
        () => writer.formatItemPage(),
        () => items.clear(fullItemRange, 1),
      ];
      for (const call of calls) await assertRejected(call(), 'ACTOR_NODE_NOT_STARTED');
      await harness.settle(store.start());
      assert.deepEqual(
        [
          await items.get([encodeUtf8('a')]),
          await writer.formatItemPage(),
          await items.clear(fullItemRange, 1),
        ],
        [[undefined], '', true],
      );
      await harness.settle(store.stop());
      for (const call of calls) await assertRejected(call(), 'ACTOR_NODE_STOPPED');
    },
  },
  {
    name: 'get returns the values in the order of the names, and distinguishes an empty value from a missing item',
    run: withWriter(async (writer) => {
      await writer.putItems(...createItemsFromNames('a b c'));
      await writer.putItems(
        itemChange('a', '2'),
        itemChange('b'),
        itemChange('empty', ''),
        itemChange('missing'),
      );
      const values = await writer.items.get(['empty', 'c', 'b', 'a', 'missing', 'c'].map(encodeUtf8));
      assert.deepEqual(
        values.map((value) => value && decodeUtf8(value)),
        ['', '1', undefined, '2', undefined, '1'],
      );
      assert.deepEqual([await writer.items.get([]), await writer.formatItemPage()], [[], 'a=2 c=1 empty=']);
    }),
  },
  {
    name: 'names and values may hold any bytes, and names of up to 400 bytes sort byte by byte',
    run: withWriter(async (writer) => {
      const longest = (last: number): number[] => [...new Uint8Array(itemNameMaxBytes - 1).fill(255), last];
      const sorted = [[0], [0, 0], [0, 255], [1], [127], [128], [255], [255, 0], longest(254), longest(255)];
      const items = sorted.map((name, at) => ({
        name: Uint8Array.from(name),
        value: Uint8Array.from({ length: at === 0 ? 5_000 : 256 }, (_, index) => index + at),
      }));
      await writer.putItems(...items.toReversed());
      const expected = items.map(({ name, value }) => [toHex(name), toHex(value)]);
      const read = async (range: ItemRange, reverse = false): Promise<unknown> => {
        const page = await writer.items.range(range, { ...largestPageOptions, reverse });
        return page.items.map(({ name, value }) => [toHex(name), toHex(value)]);
      };
      assert.deepEqual(
        [await read(fullItemRange), await read(fullItemRange, true)],
        [expected, expected.toReversed()],
      );
      const from = Uint8Array.from([...longest(254), 0]);
      assert.deepEqual(await read({ ...fullItemRange, from }), expected.slice(-1));
      assert.deepEqual(await read({ ...fullItemRange, to: from }, true), expected.slice(0, -1).toReversed());
      const values = await writer.items.get(items.map(({ name }) => name));
      assert.deepEqual(
        values.map((value) => value && toHex(value)),
        items.map(({ value }) => toHex(value)),
      );
      assert.deepEqual([await writer.items.clear(fullItemRange, 100), await read(fullItemRange)], [true, []]);
    }),
  },
  {
    name: 'the caller may modify the bytes that a read returns',
    run: withWriter(async (writer) => {
      const large = 'x'.repeat(5_000);
      await writer.putItems(itemChange('a', '1'), itemChange('b', large));
      for (const value of await writer.items.get([encodeUtf8('a'), encodeUtf8('b')])) value?.fill(0);
      for (const { name, value } of (await writer.items.range(fullItemRange, largestPageOptions)).items)
        for (const part of [name, value]) part.fill(0);
      assert.equal(await writer.formatItemPage(), `a=1 b=${large}`);
    }),
  },
  {
    name: 'a range includes its start and excludes its end, in both directions',
    run: withWriter(async (writer) => {
      await writer.putItems(...createItemsFromNames('a b ba c d'));
      assert.equal(await writer.formatItemPage({}, createItemRange('b', 'd')), 'b=1 ba=1 c=1');
      assert.equal(await writer.formatItemPage({ reverse: true }, createItemRange('b', 'd')), 'c=1 ba=1 b=1');
      for (const reverse of [false, true]) {
        assert.equal(await writer.formatItemPage({ reverse }, createItemRange('b\0', 'bb')), 'ba=1');
        for (const empty of [
          createItemRange('b', 'b'),
          createItemRange('d', 'b'),
          createItemRange('e', 'f'),
          createItemRange('0', 'a'),
        ])
          assert.equal(await writer.formatItemPage({ reverse }, empty), '');
      }
    }),
  },
  {
    name: 'a page ends at the limit or before it exceeds maxBytes, and hasMore is true only if the range continues',
    run: withWriter(async (writer) => {
      await writer.putItems(
        ...createItemsFromNames('a e'),
        itemChange('b', '22'),
        itemChange('c', '4444'),
        itemChange('d', '1'),
      );
      const pages = [
        [{ limit: 2 }, 'b=22 c=4444 …'],
        [{ limit: 3 }, 'b=22 c=4444 d=1'],
        [{ limit: 1, reverse: true }, 'd=1 …'],
        [{ limit: 3, reverse: true }, 'd=1 c=4444 b=22'],
        [{ maxBytes: 1 }, 'b=22 …'],
        [{ maxBytes: 5 }, 'b=22 …'],
        [{ maxBytes: 6 }, 'b=22 c=4444 …'],
        [{ maxBytes: 7 }, 'b=22 c=4444 d=1'],
        [{ maxBytes: 5, reverse: true }, 'd=1 c=4444 …'],
      ] as const;
      for (const [options, expected] of pages)
        assert.equal(await writer.formatItemPage(options, createItemRange('b', 'e')), expected);
      assert.equal(await writer.formatItemPage({ maxBytes: 1 }, createItemRange('c', 'd')), 'c=4444');
    }),
  },
  {
    name: 'a write and a get can have 1,000 items, and a page 2,000',
    run: withWriter(async (writer) => {
      const names = Array.from({ length: 2_001 }, (_, at) => `${10_000 + at}`);
      for (let at = 0; at < names.length; at += 1_000)
        await writer.putItems(...names.slice(at, at + 1_000).map((name) => itemChange(name, name)));
      const wanted = names.slice(500, 1_500);
      const values = await writer.items.get(wanted.map(encodeUtf8));
      assert.deepEqual(
        values.map((value) => value && decodeUtf8(value)),
        wanted,
      );
      for (const reverse of [false, true]) {
        const { items, hasMore } = await writer.items.range(fullItemRange, {
          ...largestPageOptions,
          limit: 2_000,
          reverse,
        });
        const expected = (reverse ? names.toReversed() : names).slice(0, 2_000);
        assert.deepEqual([items.map(({ name }) => decodeUtf8(name)), hasMore], [expected, true]);
      }
    }),
  },
  {
    name: 'clear deletes at most the limit, only within its range, and reports whether the range is empty',
    run: withWriter(async (writer) => {
      await writer.putItems(...createItemsFromNames('a b c d e f'));
      const range = createItemRange('b', 'f');
      assert.equal(await writer.items.clear(range, 2), false);
      assert.equal((await writer.items.range(range, largestPageOptions)).items.length, 2);
      assert.deepEqual(
        [await writer.items.clear(range, 2), await writer.items.clear(range, 2)],
        [true, true],
      );
      assert.equal(await writer.formatItemPage(), 'a=1 f=1');
    }),
  },
];

/**
 * Returns the conformance suite for the `items` of a `StateStore`. It takes the same fixture as `stateIndexSuite`.
 * `make` must return a fixture with its own empty storage. Run {@link stateQueueSuite} too, which tests that items
 * are written atomically with the state.
 *
 * @example
 * const suite = stateItemsSuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('state items conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function stateItemsSuite(
  make: () => Promise<StateIndexFixture>,
): readonly Case<keyof StateIndexFeatures>[] {
  return createChangesSuite([...stateItemsCases, ...modelCases('items', () => new ItemsModel())], make);
}
