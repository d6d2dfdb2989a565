// The conformance suite for StateStore. Multiple nodes and restarts are tested if the fixture supports them.

import { strict as assert } from 'node:assert';

import { eventHeadBytes, type Fence } from '../../storage/state-store.ts';
import { type Case, rejection } from '../case.ts';
import { createCases } from '../case-definition.ts';
import { encodeUtf8 } from './storage-harness.ts';
import {
  formatState,
  type StateStoreFeatures,
  type StateStoreFixture,
  StateStoreHarness,
  type StoreCase,
  withStore,
} from './state-store-harness.ts';

export type { StateStoreFeatures, StateStoreFixture } from './state-store-harness.ts';

const contentCases: readonly StoreCase[] = [
  {
    name: 'a key that was never written has no content and a fence of zeros',
    run: withStore(async (store, harness) => {
      assert.deepEqual(await harness.settle(store.load('k', 1)), {
        fence: { epoch: 0, version: 0 },
        value: undefined,
        events: [],
      });
    }),
  },
  {
    name: 'events are appended after the saved value, and the next save replaces both',
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      await harness.append(store, 'k', 'a', 1, 1);
      await harness.append(store, 'k', 'b', 1, 2);
      assert.equal(await harness.load(store, 'k', 1), '1/2 - a b');
      await harness.save(store, 'k', 'ab', 1, 3);
      await harness.append(store, 'k', 'c', 1, 4);
      assert.equal(await harness.load(store, 'k', 1), '1/4 ab c');
      await harness.delete(store, 'k', 1, 5);
      assert.equal(await harness.load(store, 'k', 1), '1/5 -');
      await harness.append(store, 'k', 'd', 1, 6);
      assert.equal(await harness.load(store, 'k', 1), '1/6 - d');
    }),
  },
  {
    name: 'a load with discardsDamaged leaves an intact state unchanged',
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      await harness.save(store, 'k', 'a', 1, 1);
      assert.equal(formatState(await harness.settle(store.load('k', 2, { discardsDamaged: true }))), '1/1 a');
    }),
  },
  {
    name: 'values and events can contain any bytes or be empty',
    run: withStore(async (store, harness) => {
      const all = new Uint8Array(256).map((_, at) => at);
      await harness.load(store, 'k', 1);
      await harness.settle(store.save('k', all, { epoch: 1, version: 1 }));
      await harness.settle(store.append('k', all, { epoch: 1, version: 2 }));
      const full = await harness.settle(store.load('k', 1));
      assert.deepEqual(
        [full.value, ...full.events].map((part) => [...(part ?? [])]),
        [[...all], [...all]],
      );
      await harness.save(store, 'k', '', 1, 3);
      await harness.append(store, 'k', '', 1, 4);
      const none = await harness.settle(store.load('k', 1));
      assert.deepEqual([none.value?.length, none.events.map(({ length }) => length)], [0, [0]]);
    }),
  },
  {
    name: 'any string is a valid key, and distinct strings are distinct keys',
    run: withStore(async (store, harness) => {
      const long = 'x'.repeat(100_000);
      const keys = [
        ...['', ' ', '/', 'a', 'a/', 'a/b', 'A', '.', '..', '\0', 'a\0', '\n', '__proto__', 'constructor'],
        ...['é', 'e\u0301', '\u{1f600}', '\ud83d', '\ude00', '\ud800', '\ufffd', '%2F', '1', '01'],
        ...[long, `${long}y`, `${long}z`],
      ];
      await harness.settle(Promise.all(keys.map((key) => store.load(key, 1))));
      const save = (key: string, at: number): Promise<void> =>
        store.save(key, encodeUtf8(`value ${at}`), { epoch: 1, version: 1 });
      await harness.settle(Promise.all(keys.map(save)));
      for (const [at, key] of keys.entries())
        assert.equal(await harness.load(store, key, 1), `1/1 value ${at}`);
    }),
  },
  {
    name: 'the store copies bytes, so the caller may modify a buffer after writing or loading it',
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      for (const [kind, version] of [
        ['save', 1],
        ['append', 2],
      ] as const) {
        const data = encodeUtf8('before');
        const written = store[kind]('k', data, { epoch: 1, version });
        data.fill(0);
        await harness.settle(written);
      }
      const { value, events } = await harness.settle(store.load('k', 1));
      for (const part of [value, ...events]) part?.fill(0);
      assert.equal(await harness.load(store, 'k', 1), '1/2 before before');
    }),
  },
];

const fenceCases: readonly StoreCase[] = [
  {
    name: "save, append and delete accept only the current owner's next version",
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      await harness.save(store, 'k', 'one', 1, 1);
      await harness.load(store, 'k', 3);
      await harness.save(store, 'k', 'two', 3, 2);
      const epochs = [0, 1, 2, 3, 4, Number.NaN, Infinity];
      const versions = [-1, 0, 1, 2, 3, 4, 2.5, Number.NaN, Infinity];
      for (const fence of epochs.flatMap((epoch) => versions.map((version): Fence => ({ epoch, version })))) {
        if (fence.epoch === 3 && fence.version === 3) continue;
        await harness.assertRejects(store.save('k', encodeUtf8('x'), fence));
        await harness.assertRejects(store.append('k', encodeUtf8('x'), fence));
        await harness.assertRejects(store.delete('k', fence));
      }
      assert.equal(await harness.load(store, 'k', 3), '3/2 two');
      await harness.append(store, 'k', 'three', 3, 3);
      assert.equal(await harness.load(store, 'k', 3), '3/3 two three');
    }),
  },
  {
    name: 'a write to a key that has not been loaded is rejected',
    run: withStore(async (store, harness) => {
      await harness.assertRejects(store.save('k', encodeUtf8('x'), { epoch: 1, version: 1 }));
      assert.equal(await harness.load(store, 'k', 1), '0/0 -');
    }),
  },
  {
    name: 'after a new owner has loaded a key, the old owner can neither write nor load it, even if it is empty',
    run: withStore(async (store, harness) => {
      for (const written of [0, 1]) {
        const key = `written ${written}`;
        await harness.load(store, key, 5);
        if (written > 0) await harness.save(store, key, 'old', 5, 1);
        const found = await harness.load(store, key, 7);
        await harness.assertRejects(store.save(key, encodeUtf8('late'), { epoch: 5, version: written + 1 }));
        await harness.assertRejects(
          store.append(key, encodeUtf8('late'), { epoch: 5, version: written + 1 }),
        );
        await harness.assertRejects(store.delete(key, { epoch: 5, version: written + 1 }));
        for (const epoch of [5, 6]) {
          const error = await harness.assertRejects(store.load(key, epoch));
          assert.equal(error.details['epoch'], 7);
        }
        assert.equal(await harness.load(store, key, 7), found);
        await harness.save(store, key, 'new', 7, written + 1);
        assert.equal(await harness.load(store, key, 7), `7/${written + 1} new`);
      }
    }),
  },
  {
    name: 'when several owners load a key concurrently, only the one with the highest epoch can write',
    run: withStore(async (store, harness) => {
      const loads = [2, 4, 1, 3].map((epoch) => store.load('k', epoch));
      await harness.settle(Promise.allSettled(loads));
      for (const epoch of [1, 2, 3])
        await harness.assertRejects(store.save('k', encodeUtf8('x'), { epoch, version: 1 }));
      await harness.save(store, 'k', 'four', 4, 1);
    }),
  },
  {
    name: 'a deleted key rejects older fences and continues its version count',
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      await harness.save(store, 'k', 'one', 1, 1);
      await harness.load(store, 'k', 2);
      await harness.delete(store, 'k', 2, 2);
      for (const version of [1, 2, 3]) {
        await harness.assertRejects(store.save('k', encodeUtf8('x'), { epoch: 1, version }));
        if (version < 3) await harness.assertRejects(store.save('k', encodeUtf8('x'), { epoch: 2, version }));
      }
      await harness.assertRejects(store.load('k', 1));
      assert.equal(await harness.load(store, 'k', 2), '2/2 -');
      await harness.save(store, 'k', 'three', 2, 3);
    }),
  },
  {
    name: 'the last write can be repeated, even by a replaced owner, but a different write with its fence is rejected',
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      const repeat = async (write: () => Promise<void>, found: string): Promise<void> => {
        for (let time = 1; time <= 3; time += 1) await harness.settle(write());
        assert.equal(await harness.load(store, 'k', 1), found);
      };
      await repeat(() => store.save('k', encodeUtf8('a'), { epoch: 1, version: 1 }), '1/1 a');
      await repeat(() => store.append('k', encodeUtf8('b'), { epoch: 1, version: 2 }), '1/2 a b');
      await harness.assertRejects(store.append('k', encodeUtf8('c'), { epoch: 1, version: 2 }));
      await harness.assertRejects(store.save('k', encodeUtf8('a'), { epoch: 1, version: 2 }));
      await harness.assertRejects(store.delete('k', { epoch: 1, version: 2 }));
      await harness.load(store, 'k', 2);
      await harness.append(store, 'k', 'b', 1, 2);
      assert.equal(await harness.load(store, 'k', 2), '1/2 a b');
      await harness.delete(store, 'k', 2, 3);
      await harness.delete(store, 'k', 2, 3);
      assert.equal(await harness.load(store, 'k', 2), '2/3 -');
    }),
  },
  {
    name: 'exactly one of several different writes with the same fence succeeds',
    run: withStore(async (store, harness) => {
      await harness.load(store, 'k', 1);
      for (let version = 1; version <= 5; version += 1) {
        const writes = Array.from({ length: 10 }, (_, i) =>
          store.save('k', encodeUtf8(`${version}-${i}`), { epoch: 1, version }),
        );
        const outcomes = await harness.settle(Promise.allSettled(writes));
        const taken = outcomes.flatMap(({ status }, i) => (status === 'fulfilled' ? [i] : []));
        assert.equal(taken.length, 1);
        assert.equal(await harness.load(store, 'k', 1), `1/${version} ${version}-${taken[0]}`);
      }
    }),
  },
  {
    name: 'many keys can be written concurrently, each with its own fence',
    run: withStore(async (store, harness) => {
      const write = async (at: number): Promise<void> => {
        const key = `key ${at}`;
        await store.load(key, at + 1);
        await store.save(key, encodeUtf8(`${at}`), { epoch: at + 1, version: 1 });
        await store.append(key, encodeUtf8('more'), { epoch: at + 1, version: 2 });
      };
      const all = Array.from({ length: 200 }, (_, at) => at);
      await harness.settle(Promise.all(all.map(write)));
      for (const at of all)
        assert.equal(await harness.load(store, `key ${at}`, 1_000), `${at + 1}/2 ${at} more`);
    }),
  },
];

/** The cases for optional methods. They pass for a store that doesn't implement the method. */
const optionalMethodCases: readonly StoreCase[] = [
  {
    name: 'read returns the same state as load, without taking ownership',
    run: withStore(async (store, harness) => {
      const read = async (key: string): Promise<string> => formatState(await harness.settle(store.read(key)));
      assert.equal(await read('k'), '0/0 -');
      await harness.assertRejects(store.save('k', encodeUtf8('x'), { epoch: 1, version: 1 }));
      await harness.load(store, 'k', 3);
      await harness.save(store, 'k', 'value', 3, 1);
      await harness.append(store, 'k', 'event', 3, 2);
      assert.equal(await read('k'), '3/2 value event');
      await harness.append(store, 'k', 'more', 3, 3);
      assert.equal(await read('k'), '3/3 value event more');
      await harness.load(store, 'k', 5);
      assert.equal(await read('k'), '3/3 value event more');
      await harness.delete(store, 'k', 5, 4);
      assert.equal(await read('k'), '5/4 -');
    }),
  },
];

const sizeLimitCases: readonly StoreCase[] = [
  {
    name: 'a value of valueMaxBytes is accepted, and a larger one is rejected with ACTOR_STORAGE_FULL',
    run: withStore(async (store, harness) => {
      const { valueMaxBytes } = store;
      await harness.load(store, 'k', 1);
      await harness.settle(store.save('k', new Uint8Array(valueMaxBytes).fill(7), { epoch: 1, version: 1 }));
      const larger = store.save('k', new Uint8Array(valueMaxBytes + 1), { epoch: 1, version: 2 });
      const error = await harness.assertFails(larger, 'ACTOR_STORAGE_FULL', 'a value that is too large');
      assert.deepEqual([error.outcome, error.details['limitBytes']], ['none', valueMaxBytes]);
      const { fence, value } = await harness.settle(store.load('k', 1));
      assert.deepEqual([fence.version, value?.length, value?.at(-1)], [1, valueMaxBytes, 7]);
    }),
  },
  {
    name: "a value and its events share one size limit, and the next save frees the events' space",
    run: withStore(async (store, harness) => {
      const event = new Uint8Array(Math.floor(store.valueMaxBytes / 4) - eventHeadBytes);
      await harness.load(store, 'k', 1);
      for (let version = 1; version <= 4; version += 1)
        await harness.settle(store.append('k', event, { epoch: 1, version }));
      await harness.assertRejects(store.append('k', event, { epoch: 1, version: 5 }), 'ACTOR_STORAGE_FULL');
      await harness.save(store, 'k', 'all of it', 1, 5);
      await harness.settle(store.append('k', event, { epoch: 1, version: 6 }));
    }),
  },
  {
    name: 'deleting a key frees its space, however many keys are created and deleted',
    requires: 'bounded',
    run: withStore(async (store, harness) => {
      const { totalMaxBytes = 0 } = harness.fixture;
      const part = new Uint8Array(Math.min(store.valueMaxBytes, Math.floor(totalMaxBytes / 10)));
      for (let number = 0; number < 50; number += 1) {
        await harness.settle(store.load(`k${number}`, 1));
        await harness.settle(store.save(`k${number}`, part, { epoch: 1, version: 1 }));
        await harness.delete(store, `k${number}`, 1, 2);
      }
      assert.equal(await harness.load(store, 'k0', 2), '1/2 -');
    }),
  },
  {
    name: 'a full store rejects writes that grow it until space is freed',
    requires: 'bounded',
    run: withStore(async (store, harness) => {
      const { totalMaxBytes = 0 } = harness.fixture;
      const part = new Uint8Array(Math.min(store.valueMaxBytes, Math.floor(totalMaxBytes / 10)));
      let storedCount = 0;
      const save = async (): Promise<void> => {
        await store.load(`k${storedCount}`, 1);
        await store.save(`k${storedCount}`, part, { epoch: 1, version: 1 });
        storedCount += 1;
      };
      const fill = async (): Promise<never> => {
        for (;;) await save();
      };
      await harness.assertRejects(fill(), 'ACTOR_STORAGE_FULL');
      assert.ok(
        storedCount * part.length <= totalMaxBytes && storedCount >= 5,
        `the store accepted ${storedCount} values before it was full`,
      );
      await harness.save(store, 'k0', 'small', 1, 2);
      await harness.settle(save());
      await harness.assertRejects(save(), 'ACTOR_STORAGE_FULL');
      await harness.delete(store, 'k1', 1, 2);
      await harness.settle(save());
    }),
  },
];

const lifecycleCases: readonly StoreCase[] = [
  {
    name: 'calls reject before start and after stop, and stop can be called twice',
    run: async (harness) => {
      const store = harness.make();
      const fence = { epoch: 1, version: 1 };
      const calls = [
        () => store.load('k', 1),
        () => store.save('k', encodeUtf8('x'), fence),
        () => store.append('k', encodeUtf8('x'), fence),
        () => store.delete('k', fence),
        () => store.read('k'),
      ];
      for (const call of calls) await harness.assertRejects(call(), 'ACTOR_NODE_NOT_STARTED');
      await harness.settle(store.start());
      await harness.load(store, 'k', 1);
      const save = store.save('k', encodeUtf8('x'), fence);
      await harness.settle(save);
      await harness.settle(Promise.all([store.stop(), store.stop()]));
      for (const call of [...calls, () => store.start()])
        await harness.assertRejects(call(), 'ACTOR_NODE_STOPPED');
    },
  },
  {
    name: 'start and load reject with the reason of an aborted signal',
    run: async (harness) => {
      const reason = new RangeError('the test aborted this call');
      const signal = AbortSignal.abort(reason);
      const store = harness.make();
      assert.equal(await harness.settle(rejection(store.start({ signal }), 'start')), reason);
      await harness.settle(store.start());
      assert.equal(await harness.settle(rejection(store.load('k', 1, { signal }), 'the load')), reason);
    },
  },
  {
    name: 'a restarted store has all its states and fences, and accepts further writes',
    requires: 'durable',
    run: async (harness) => {
      const first = await harness.start();
      for (const key of ['kept', 'deleted']) {
        await harness.load(first, key, 3);
        await harness.save(first, key, 'value', 3, 1);
        await harness.append(first, key, 'event', 3, 2);
      }
      await harness.delete(first, 'deleted', 3, 3);
      await harness.settle(first.stop());
      const second = await harness.start();
      await harness.assertRejects(second.load('kept', 2));
      assert.equal(await harness.load(second, 'kept', 3), '3/2 value event');
      assert.match(await harness.load(second, 'deleted', 4), / -$/);
      await harness.append(second, 'kept', 'more', 3, 3);
      await harness.settle(second.stop());
      assert.equal(await harness.load(await harness.start(), 'kept', 4), '3/3 value event more');
    },
  },
  {
    name: 'a store with an identity has the same one on every node, and after writes',
    requires: 'cluster',
    run: async (harness) => {
      const first = await harness.start();
      if (first.identify === undefined) return;
      const { id, description, history, instance } = await harness.settle(first.identify());
      assert.match(id, /^.{1,200}$/);
      assert.match(description, /./);
      await harness.load(first, 'k', 1);
      await harness.save(first, 'k', 'value', 1, 1);
      for (const store of [first, await harness.start()]) {
        const later = await harness.settle(Promise.resolve(store.identify?.()));
        assert.deepEqual([later?.id, later?.history, later?.instance], [id, history, instance]);
      }
    },
  },
  {
    name: 'concurrent pings pass beside other calls, and leave the owner of a key unchanged',
    requires: 'cluster',
    run: async (harness) => {
      const [store, other] = [await harness.start(), await harness.start()];
      if (store.ping === undefined) return;
      await harness.load(store, 'k', 1);
      const saving = store.save('k', encodeUtf8('value'), { epoch: 1, version: 1 });
      const pings = Array.from({ length: 32 }, async (_, at) => (at % 2 === 0 ? store : other).ping?.());
      await harness.settle(Promise.all([saving, ...pings]));
      await harness.append(store, 'k', 'event', 1, 2);
      assert.equal(await harness.load(other, 'k', 2), '1/2 value event');
    },
  },
  {
    name: 'a new owner on another node sees the earlier writes, and the old owner is rejected on every node',
    requires: 'cluster',
    run: async (harness) => {
      const stores = [await harness.start(), await harness.start(), await harness.start()];
      for (const [at, store] of stores.entries()) {
        const epoch = at + 1;
        assert.equal(await harness.load(store, 'k', epoch), at === 0 ? '0/0 -' : `${at}/${at} ${at}`);
        await harness.save(store, 'k', `${epoch}`, epoch, epoch);
        for (const other of stores)
          if (at > 0)
            await harness.assertRejects(
              other.save('k', encodeUtf8('late'), { epoch: at, version: epoch + 1 }),
            );
      }
    },
  },
];

/**
 * Returns the conformance suite for `StateStore`. `make` must return a fixture with its own empty storage.
 *
 * @example
 * const suite = stateStoreSuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('state store conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function stateStoreSuite(
  make: () => Promise<StateStoreFixture>,
): readonly Case<keyof StateStoreFeatures>[] {
  const definitions = [
    ...contentCases,
    ...fenceCases,
    ...optionalMethodCases,
    ...sizeLimitCases,
    ...lifecycleCases,
  ];
  return createCases(definitions, async () => new StateStoreHarness(await make()));
}
