// The conformance suite for a state store's `snapshot`, and for `otherKinds` of its index.

import { strict as assert } from 'node:assert';

import type { RowOptions } from '../../storage/state-index.ts';
import type { StateSnapshot, StateStore } from '../../storage/state-store.ts';
import { type Case, rejection } from '../case.ts';
import { decodeUtf8, encodeUtf8 } from './storage-harness.ts';
import {
  type ChangesCase,
  type ChangeWriter,
  createChangesSuite,
  fullItemRange,
  itemChange,
  largestPageOptions,
  newMessage,
  withWriter,
} from './state-changes-harness.ts';
import {
  createReminderRecord,
  type StateIndexFeatures,
  type StateIndexFixture,
} from './state-index-harness.ts';

type Reads = Omit<StateSnapshot, 'store' | 'release' | 'read'> & Pick<StateStore, 'read'>;

async function openSnapshot(fixture: StateIndexFixture, store: StateStore): Promise<StateSnapshot> {
  assert.ok(store.snapshot !== undefined, 'the store must have a snapshot method');
  const snapshot = await fixture.settle(store.snapshot());
  assert.ok(snapshot?.store === store, 'the snapshot must name its store');
  return snapshot;
}

const save = (writer: ChangeWriter, key: string, value: string, options?: RowOptions): Promise<unknown> =>
  writer.write(key, (fence) => writer.store.save(key, encodeUtf8(value), fence, options));

/** Calls each read method, of a snapshot or of its store. */
const startReads = (reads: Reads): readonly Promise<unknown>[] =>
  [
    ...['k/1', 'k/2', 'k/3', 'k/4'].map(async (key) => {
      const { value, events, times } = await reads.read(key);
      return [value && decodeUtf8(value), events.map(decodeUtf8), times?.wake?.dueMs];
    }),
    reads.index?.keys('k', { limit: 100 }),
    reads.index?.due({ kind: 'k', shards: [0], untilMs: 1_000, limit: 100 }),
    reads.index?.tombstones?.('k', undefined).then(({ keys }) => keys),
    reads.index?.otherKinds?.(['k']),
    reads.queue?.read('k/1', largestPageOptions),
    reads.queue?.heads('', 100),
    reads.items?.range(fullItemRange, largestPageOptions),
    reads.eventsOf?.('k/2', 0),
  ].filter((read) => read !== undefined);

const stateSnapshotCases: readonly ChangesCase[] = [
  {
    name: 'each snapshot shows the moment at which it was opened, while the store accepts writes',
    run: withWriter(async (writer, harness) => {
      const { store } = writer;
      const readAll = (reads: Reads): Promise<unknown> => harness.settle(Promise.all(startReads(reads)));
      await writer.commit('k/1', { items: [itemChange('a', '1'), itemChange('b', '1')] });
      await writer.commit('k/2', { send: [newMessage('first')] }, 'append');
      await save(writer, 'k/3', '3', { times: createReminderRecord(1, 10) });
      const [first, before] = [await openSnapshot(harness.fixture, store), await readAll(store)];

      const consume = [await writer.requireQueuedMessage('first')];
      await writer.commit('k/1', {
        consume,
        items: [itemChange('a', '2'), itemChange('b'), itemChange('c', '1')],
      });
      await writer.commit('k/2', { send: [newMessage('second', { receiver: 'k/2' })] }, 'append');
      await save(writer, 'k/3', '"deleted"', { row: 'unlisted', times: { revision: 2 } });
      await save(writer, 'k/4', '4', { times: createReminderRecord(1, 20) });
      await save(writer, 'other/1', '1');
      const [second, after] = [await openSnapshot(harness.fixture, store), await readAll(store)];
      await writer.write('k/2', (fence) => store.delete('k/2', fence));

      assert.notDeepEqual(after, before);
      assert.deepEqual(await readAll(first), before);
      await harness.settle(first.release());
      assert.deepEqual(await readAll(second), after);
    }),
  },
  {
    name: 'a snapshot includes the writes that another node has acknowledged',
    requires: 'cluster',
    run: async (harness) => {
      const [writer, reader] = [await harness.startStoreWithWriter(), await harness.startStoreWithWriter()];
      await save(writer, 'k/1', '1');
      const snapshot = await openSnapshot(harness.fixture, reader.store);
      assert.deepEqual((await harness.settle(snapshot.read('k/1'))).fence, { epoch: 1, version: 1 });
    },
  },
  {
    name: 'reads reject after the release, which frees the snapshot, and after a stop, which no snapshot delays',
    run: async (harness) => {
      const { fixture } = harness;
      const { store } = await harness.startStoreWithWriter();
      const assertClosed = (snapshot: StateSnapshot): Promise<unknown> =>
        fixture.settle(Promise.all(startReads(snapshot).map((read) => rejection(read, 'the read'))));
      for (let count = 0; count < 12; count += 1) {
        const snapshot = await openSnapshot(fixture, store);
        await fixture.settle(Promise.all([snapshot.release(), snapshot.release()]));
        await assertClosed(snapshot);
      }
      const abandoned = await openSnapshot(fixture, store);
      await fixture.settle(store.stop());
      await assertClosed(abandoned);
      await fixture.settle(abandoned.release());
    },
  },
  {
    name: 'otherKinds names or counts the entity types that have states, except the known ones',
    run: withWriter(async (writer, harness) => {
      for (const key of ['k/1', 'x/1', 'x/2', 'y/1', 'z:no-entity']) await save(writer, key, '1');
      await save(writer, 'deleted/1', '1', { row: 'unlisted' });
      const found = writer.store.index?.otherKinds?.(['k', 'absent']);
      assert.ok(found !== undefined, 'the index must have otherKinds');
      const { kinds, statesOfUnnamedKinds } = await harness.settle(found);
      assert.deepEqual(
        [kinds.toSorted(), statesOfUnnamedKinds],
        kinds.length > 0 ? [['x', 'y'], 0] : [[], 3],
      );
    }),
  },
];

/**
 * Returns the conformance suite for the `snapshot` of a `StateStore` that also has `index`, `queue` and `items`. It
 * takes the same fixture as `stateIndexSuite`. The store must be able to hold two snapshots.
 *
 * @example
 * const suite = stateSnapshotSuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('state snapshot conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 * @experimental
 */
export function stateSnapshotSuite(
  make: () => Promise<StateIndexFixture>,
): readonly Case<keyof StateIndexFeatures>[] {
  return createChangesSuite(stateSnapshotCases, make);
}
