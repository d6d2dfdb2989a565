// The cases of `stateQueueSuite` about the rule that messages and items are committed if and only if their write is.

import { strict as assert } from 'node:assert';

import type { Fence } from '../../storage/state-store.ts';
import type { WriteChanges } from '../../storage/write-changes.ts';
import { rejection } from '../case.ts';
import { assertRejected, encodeUtf8 } from './storage-harness.ts';
import {
  fullItemRange,
  type ChangesCase,
  createWriteChanges,
  type ChangeWriter,
  itemChange,
  largestPageOptions,
  newMessage,
  withWriter,
} from './state-changes-harness.ts';
import { createTestRow, createReminderRecord } from './state-index-harness.ts';

const [contentsBeforeCommit, contentsAfterCommit] = ['in |  | a=1 b=1', ' | out | b=2 c=2'];

/**
 * Stores a message and two items, and returns changes of every kind for `k/1` that turn
 * `contentsBeforeCommit` into `contentsAfterCommit`.
 */
async function seedStoreAndBuildChanges(writer: ChangeWriter): Promise<WriteChanges> {
  await writer.commit('k/sender', {
    send: [newMessage('in')],
    items: [itemChange('a', '1'), itemChange('b', '1')],
  });
  const { sequence, id } = await writer.requireQueuedMessage('in');
  return {
    send: [newMessage('out', { sender: 'k/1', receiver: 'k/2' })],
    consume: [{ sequence, id }],
    items: [itemChange('a'), itemChange('b', '2'), itemChange('c', '2')],
  };
}

const formatQueuesAndItems = async (writer: ChangeWriter): Promise<string> =>
  [
    await writer.formatQueuedMessageIds('k/1'),
    await writer.formatQueuedMessageIds('k/2'),
    await writer.formatItemPage(),
  ].join(' | ');

const atomicityCasesFor = (method: 'save' | 'append'): readonly ChangesCase[] => [
  {
    name: `${method} commits the state, the messages and the items together`,
    run: withWriter(async (writer, harness) => {
      const fence = await writer.commit('k/1', await seedStoreAndBuildChanges(writer), method);
      assert.equal(await formatQueuesAndItems(writer), contentsAfterCommit);
      const state = await harness.settle(writer.store.load('k/1', 2));
      const written = method === 'save' ? state.value : state.events[0];
      assert.deepEqual([state.fence, [...(written ?? [])]], [fence, [...encodeUtf8(JSON.stringify(fence))]]);
    }),
  },
  {
    name: `${method} applies no changes if it is fenced off or has the wrong version`,
    run: withWriter(async (writer, harness) => {
      const changes = await seedStoreAndBuildChanges(writer);
      const write = (fence: Fence): Promise<void> =>
        harness.settle(writer.store[method]('k/1', encodeUtf8('1'), fence, { changes }));
      await assertRejected(write({ epoch: 1, version: 1 }));
      await writer.commit('k/1', {});
      await assertRejected(write({ epoch: 1, version: 3 }));
      await assertRejected(write({ epoch: 1, version: 1 }));
      await harness.createWriter(writer.store, 2).load('k/1');
      await assertRejected(write({ epoch: 1, version: 2 }));
      assert.equal(await formatQueuesAndItems(writer), contentsBeforeCommit);
    }),
  },
  {
    name: `${method} applies no changes if the state is too large`,
    run: withWriter(async (writer) => {
      const [{ store }, changes] = [writer, await seedStoreAndBuildChanges(writer)];
      const value = new Uint8Array(store.valueMaxBytes + 1);
      const write = writer.write('k/1', (fence) => store[method]('k/1', value, fence, { changes }));
      await assertRejected(write, 'ACTOR_STORAGE_FULL');
      assert.deepEqual(
        [await formatQueuesAndItems(writer), await writer.load('k/1')],
        [contentsBeforeCommit, 0],
      );
    }),
  },
  {
    name: `a repeated ${method} resolves and doesn't apply its changes again`,
    run: withWriter(async (writer, harness) => {
      const changes = await seedStoreAndBuildChanges(writer);
      const write = (fence: Fence): Promise<void> =>
        writer.store[method]('k/1', encodeUtf8('1'), fence, { changes });
      const fence = await writer.write('k/1', write);
      await harness.settle(write(fence));
      assert.equal(await formatQueuesAndItems(writer), contentsAfterCommit);
      await writer.commit('k/2', {
        consume: await writer.readQueuedMessages('k/2'),
        items: [itemChange('a', '3')],
      });
      await writer.items.clear({ from: encodeUtf8('b'), to: encodeUtf8('d') }, 10);
      await harness.settle(write(fence));
      assert.equal(await formatQueuesAndItems(writer), ' |  | a=3');
    }),
  },
];

export const atomicityCases: readonly ChangesCase[] = [
  ...atomicityCasesFor('save'),
  ...atomicityCasesFor('append'),
  {
    name: "the changes don't count towards the size of the state",
    run: withWriter(async (writer) => {
      const [{ store }, changes] = [writer, await seedStoreAndBuildChanges(writer)];
      const value = new Uint8Array(store.valueMaxBytes);
      await writer.write('k/1', (fence) => store.save('k/1', value, fence, { changes }));
      assert.equal(await formatQueuesAndItems(writer), contentsAfterCommit);
    }),
  },
  {
    name: 'a write commits its changes together with its index row and reminder times, if the store has an index',
    run: withWriter(async (writer, harness) => {
      const { store } = writer;
      if (store.index === undefined) return;
      const options = {
        changes: await seedStoreAndBuildChanges(writer),
        row: createTestRow('a'),
        times: createReminderRecord(3, 10),
      };
      const save = (fence: Fence): Promise<void> => store.save('k/1', encodeUtf8('1'), fence, options);
      await writer.load('k/1');
      await harness.settle(store.index.putTimes('k/1', createReminderRecord(1, 10), 1));
      await assertRejected(writer.write('k/1', save));
      assert.equal(await formatQueuesAndItems(writer), contentsBeforeCommit);
      options.times = createReminderRecord(2, 10);
      await writer.write('k/1', save);
      const { row, times } = await harness.settle(store.load('k/1', 1));
      assert.deepEqual(
        [await formatQueuesAndItems(writer), row?.fields['at'], times?.revision],
        [contentsAfterCommit, 'a', 2],
      );
    }),
  },
  {
    name: 'deleting the state of a sender or a receiver affects neither messages nor items',
    run: withWriter(async (writer) => {
      await seedStoreAndBuildChanges(writer);
      await writer.commit('k/1', {});
      for (const key of ['k/sender', 'k/1'])
        await writer.write(key, (fence) => writer.store.delete(key, fence));
      assert.equal(await formatQueuesAndItems(writer), contentsBeforeCommit);
    }),
  },
  {
    name: 'a full store applies no changes of a write that it rejects, and still accepts update and clear',
    requires: 'bounded',
    run: withWriter(async (writer, harness) => {
      const [{ store }, changes] = [writer, await seedStoreAndBuildChanges(writer)];
      const { totalMaxBytes = 0 } = harness.fixture;
      const value = new Uint8Array(Math.min(store.valueMaxBytes, Math.floor(totalMaxBytes / 10)));
      const fill = async (): Promise<void> => {
        for (let at = 0; at * value.length <= totalMaxBytes; at += 1)
          await writer.write(`k/fill-${at}`, (fence) => store.save(`k/fill-${at}`, value, fence));
      };
      await writer.load('k/1');
      await assertRejected(fill(), 'ACTOR_STORAGE_FULL');
      const items = [...changes.items, { name: encodeUtf8('d'), value: new Uint8Array(1_000) }];
      const write = writer.write('k/1', (fence) =>
        store.save('k/1', value, fence, { changes: { ...changes, items } }),
      );
      await assertRejected(write, 'ACTOR_STORAGE_FULL');
      assert.equal(await formatQueuesAndItems(writer), contentsBeforeCommit);
      const message = newMessage('large', {
        receiver: 'k/2',
        content: encodeUtf8(`"${'x'.repeat(value.length)}"`),
      });
      const { sequence, id } = await writer.requireQueuedMessage('in');
      await writer.queue.update('k/1', [{ sequence, id, kind: 'replace', message }]);
      assert.equal(await writer.items.clear(fullItemRange, 10), true);
      assert.equal(await formatQueuesAndItems(writer), ' | large | ');
    }),
  },
  {
    name: 'the changes of a transaction are applied only when it commits',
    requires: 'transactions',
    run: withWriter(async (writer, harness) => {
      const { transact } = harness.fixture;
      const saveWithin = writer.store.saveWithin?.bind(writer.store);
      assert.ok(transact && saveWithin, 'the store must implement saveWithin, and the fixture transact');
      const changes = await seedStoreAndBuildChanges(writer);
      const save = (end: () => Promise<void>): Promise<unknown> =>
        writer.write('k/1', (fence) =>
          transact((within) => saveWithin(within, 'k/1', encodeUtf8('1'), fence, { changes }).then(end)),
        );
      const reason = new RangeError('rolled back');
      const failed = save(() => Promise.reject(reason));
      assert.equal(await rejection(failed, 'the transaction'), reason);
      assert.equal(await formatQueuesAndItems(writer), contentsBeforeCommit);
      await save(async () =>
        assert.equal(
          await writer.store.queue?.read('k/2', largestPageOptions).then(({ length }) => length),
          0,
        ),
      );
      assert.equal(await formatQueuesAndItems(writer), contentsAfterCommit);
    }),
  },
  {
    name: 'a store with data in an older format accepts messages and items once it has started',
    requires: 'earlier',
    run: async (harness) => {
      const { fixture } = harness;
      assert.ok(fixture.writeAsEarlier !== undefined, 'the fixture must implement writeAsEarlier');
      await fixture.settle(fixture.writeAsEarlier('k/old', encodeUtf8('value')));
      const writer = await harness.startStoreWithWriter(2);
      assert.deepEqual([await formatQueuesAndItems(writer), await writer.load('k/old')], [' |  | ', 1]);
      await writer.commit(
        'k/old',
        createWriteChanges({ send: [newMessage('in')], items: [itemChange('a', '1')] }),
      );
      assert.equal(await formatQueuesAndItems(writer), 'in |  | a=1');
    },
  },
];
