// The conformance suite for LogStorage. Crash recovery is tested if the fixture can simulate a crash.

import { strict as assert } from 'node:assert';

import type { FileSystem } from '../../runtime/file-system.ts';
import type { LogEntry, LogState, LogStorage } from '../../storage/log-storage.ts';
import { type Case, type Passage, rejection } from '../case.ts';
import { createCases, type CaseDefinition } from '../case-definition.ts';
import { decodeUtf8, encodeUtf8, StorageHarness } from './storage-harness.ts';

/** The optional features of a log storage or its fixture. */
export interface LogStorageFeatures {
  /** Appended data survives a restart. */
  readonly durable: boolean;
  /** The fixture can kill the storage's process or cut its machine's power. */
  readonly crashes: boolean;
  /** The fixture can make the next sync fail. */
  readonly failures: boolean;
}

export interface LogStorageFixture extends Passage {
  /** Creates a storage without starting it. Every call opens the same underlying data, as after a restart. */
  make(): LogStorage;
  /**
   * Returns the storage's file system, as another process on the machine sees it. Required for the `durable`
   * feature.
   */
  files?(): FileSystem;
  /**
   * Kills the process immediately. With `losesPower`, any part of the unsynced data may be lost too. Required
   * for the `crashes` feature.
   */
  crash?(options: { readonly losesPower: boolean }): void;
  /** Makes the next sync fail and lose its data. Required for the `failures` feature. */
  failSync?(): void;
  /** Releases the fixture's resources. It is called after all its storages have been stopped. */
  close(): Promise<void>;
}

const decodeEntryData = ({ data }: { readonly data: Uint8Array }): string => decodeUtf8(data);
const createEntry = (index: number, term: number, text = `${index}/${term}`): LogEntry => ({
  index,
  term,
  kind: index % 3,
  data: encodeUtf8(text),
});
/** Returns entries of one term for the indexes `from` to `to`, inclusive. */
const entries = (from: number, to: number, term: number): LogEntry[] =>
  Array.from({ length: to - from + 1 }, (_, i) => createEntry(from + i, term));
const emptyState: LogState = {
  hardState: { term: 0, vote: '', commit: 0 },
  snapshot: undefined,
  base: { index: 0, term: 0 },
  last: { index: 0, term: 0 },
};

type LogCase = CaseDefinition<LogStorageHarness, keyof LogStorageFeatures>;

class LogStorageHarness extends StorageHarness<LogStorage, LogStorageFixture> {
  /** Stops the storage gracefully and starts a new one on the same data. */
  async reopen(storage: LogStorage): Promise<LogStorage> {
    await this.settle(storage.stop());
    return this.start();
  }

  /** Crashes the storage and starts a new one on the same data. */
  async crash(losesPower: boolean): Promise<LogStorage> {
    this.fixture.crash?.({ losesPower });
    // Killed storages can't be stopped, so `close` must skip them.
    this.stores.length = 0;
    return this.start();
  }

  async read(
    storage: LogStorage,
    group: number,
    from: number,
    to: number,
    maxBytes = 1e9,
  ): Promise<string[]> {
    const read = await this.settle(storage.read(group, from, to, maxBytes));
    assert.deepEqual(
      read.map(({ index }) => index),
      read.map((_, i) => from + i),
    );
    return read.map(decodeEntryData);
  }
}

/** Returns the `run` of a case that begins with a started storage. */
function withStorage(
  run: (storage: LogStorage, harness: LogStorageHarness) => Promise<void>,
): LogCase['run'] {
  return async (harness) => run(await harness.start(), harness);
}

/** Writes test data to three Raft groups, which together use every field of the log state. */
async function fillGroups(harness: LogStorageHarness, storage: LogStorage): Promise<void> {
  const hardState = { term: 3, vote: 'node-ü', commit: 9 };
  await harness.settle(storage.append([{ group: 7, entries: entries(1, 10, 1) }]));
  await harness.settle(
    storage.append([
      { group: 7, truncateAfter: 8, entries: entries(9, 12, 3), hardState },
      { group: 0, hardState: { term: 1, vote: '', commit: 0 } },
      {
        group: 2 ** 32 - 1,
        snapshot: { index: 100, term: 2, data: encodeUtf8('mark') },
        resetTo: { index: 100, term: 2 },
      },
    ]),
  );
  await harness.settle(storage.append([{ group: 7, dropThrough: { index: 5, term: 1 } }]));
}

async function assertGroupsFilled(harness: LogStorageHarness, storage: LogStorage): Promise<void> {
  assert.deepEqual(storage.damage(), []);
  assert.deepEqual(storage.groups(), [0, 7, 2 ** 32 - 1]);
  assert.deepEqual(storage.state(7), {
    hardState: { term: 3, vote: 'node-ü', commit: 9 },
    snapshot: undefined,
    base: { index: 5, term: 1 },
    last: { index: 12, term: 3 },
  });
  const others = ['6/1', '7/1', '8/1', '9/3', '10/3', '11/3', '12/3'];
  assert.deepEqual(await harness.read(storage, 7, 6, 12), others);
  assert.deepEqual(
    [4, 5, 6, 9, 12, 13].map((index) => storage.term(7, index)),
    [undefined, 1, 1, 3, 3, undefined],
  );
  assert.deepEqual(storage.state(0), { ...emptyState, hardState: { term: 1, vote: '', commit: 0 } });
  const mark = storage.state(2 ** 32 - 1);
  assert.equal(mark.snapshot === undefined ? undefined : decodeEntryData(mark.snapshot), 'mark');
  assert.deepEqual([mark.base, mark.last], Array(2).fill({ index: 100, term: 2 }));
}

/** Writes an unrelated file into the storage's directory, and syncs the file and the directory. */
async function writeUnrelatedFile(harness: LogStorageHarness, { directory }: LogStorage): Promise<void> {
  const files = requireFileSystem(harness);
  const file = await harness.settle(files.open(`${directory}/large`, 'create'));
  await harness.settle(file.write(encodeUtf8('large'), 0));
  await harness.settle(file.datasync());
  await harness.settle(file.close());
  await harness.settle(files.syncDirectory(directory ?? ''));
}

async function checkUnrelatedFile(harness: LogStorageHarness, { directory }: LogStorage): Promise<void> {
  const file = await harness.settle(requireFileSystem(harness).open(`${directory}/large`, 'read'));
  const data = new Uint8Array(5);
  await harness.settle(file.read(data, 0));
  await harness.settle(file.close());
  assert.equal(decodeEntryData({ data }), 'large');
}

function requireFileSystem({ fixture }: LogStorageHarness): FileSystem {
  assert.ok(fixture.files !== undefined, 'the fixture of a durable storage must implement files()');
  return fixture.files();
}

const logStorageCases: readonly LogCase[] = [
  {
    name: 'a new log storage has no groups and reports a zero state for any group',
    run: withStorage(async (storage) => {
      assert.deepEqual(storage.groups(), []);
      assert.deepEqual(storage.damage(), []);
      assert.deepEqual(storage.state(1), emptyState);
      assert.equal(storage.term(1, 0), 0);
      assert.equal(storage.term(1, 1), undefined);
    }),
  },
  {
    name: 'a log storage has a directory if and only if it is durable',
    run: async (harness) => {
      const { durable, directory } = await harness.start();
      assert.equal(directory !== undefined, durable);
    },
  },
  {
    name: 'data appended to several groups is read back unchanged',
    run: withStorage(async (storage, harness) => {
      await fillGroups(harness, storage);
      await assertGroupsFilled(harness, storage);
    }),
  },
  {
    name: 'entries keep their kind and their data, for any length and content',
    run: withStorage(async (storage, harness) => {
      const sizes = [0, 1, 7, 8, 9, 511, 512, 513, 2_000];
      const written = sizes.flatMap((size, i) => [
        { index: 2 * i + 1, term: 1, kind: 255, data: new Uint8Array(size) },
        { index: 2 * i + 2, term: 1, kind: 0, data: new Uint8Array(size).map((_, at) => at * 31 + i) },
      ]);
      for (const one of written) await harness.settle(storage.append([{ group: 1, entries: [one] }]));
      const read = await harness.settle(storage.read(1, 1, written.length, 1e9));
      assert.deepEqual(
        read.map((one) => ({ ...one, data: [...one.data] })),
        written.map((one) => ({ ...one, data: [...one.data] })),
      );
    }),
  },
  {
    name: 'a log storage accepts an append of up to appendMaxBytes',
    run: withStorage(async (storage, harness) => {
      const bytesPerPart = 96;
      // Cap the size at 100 kB, so that the case stays fast for a storage with a very high limit or none.
      const limitBytes = Math.min(storage.appendMaxBytes, 100_000);
      const dataBytes = 100;
      const count = Math.floor((limitBytes - 2 * bytesPerPart) / (dataBytes + bytesPerPart));
      const large = entries(1, count, 1).map((small) => ({ ...small, data: new Uint8Array(dataBytes) }));
      const hardState = { term: 1, vote: 'x'.repeat(16), commit: 0 };
      await harness.settle(storage.append([{ group: 1, entries: large, hardState }]));
      assert.equal(storage.state(1).last.index, count);
    }),
  },
  {
    name: 'a read returns at least one entry, and then as many as fit in maxBytes',
    run: withStorage(async (storage, harness) => {
      const tens = Array.from({ length: 5 }, (_, i) => createEntry(i + 1, 1, '0123456789'));
      await harness.settle(storage.append([{ group: 1, entries: tens }]));
      for (const [maxBytes, count] of [
        [0, 1],
        [19, 1],
        [20, 2],
        [49, 4],
        [50, 5],
      ] as const)
        assert.equal((await harness.read(storage, 1, 1, 5, maxBytes)).length, count, `${maxBytes} bytes`);
      assert.equal((await harness.read(storage, 1, 2, 3)).length, 2);
    }),
  },
  {
    name: "a read outside the log's range is rejected",
    run: withStorage(async (storage, harness) => {
      await harness.settle(storage.append([{ group: 1, entries: entries(1, 4, 1) }]));
      await harness.settle(storage.append([{ group: 1, dropThrough: { index: 2, term: 1 } }]));
      for (const [from, to] of [
        [0, 3],
        [2, 3],
        [3, 5],
        [4, 3],
      ] as const)
        await harness.assertFails(storage.read(1, from, to, 100), 'ACTOR_ASSERTION');
      await harness.assertFails(storage.read(2, 1, 1, 100), 'ACTOR_ASSERTION');
    }),
  },
  {
    name: 'an invalid write rejects its whole append',
    run: withStorage(async (storage, harness) => {
      await harness.settle(storage.append([{ group: 1, entries: entries(1, 4, 1) }]));
      const good = { group: 2, entries: entries(1, 1, 1) };
      for (const bad of [
        { group: 1, entries: entries(6, 6, 1) },
        { group: 1, entries: entries(4, 4, 1) },
        { group: 1, truncateAfter: 5 },
        { group: 1, truncateAfter: -1 },
        { group: 1, dropThrough: { index: 5, term: 1 } },
        { group: 2 ** 32, entries: entries(1, 1, 1) },
        { group: 1, entries: [{ ...createEntry(5, 1), kind: 256 }] },
        { group: 1, hardState: { term: -1, vote: '', commit: 0 } },
      ])
        await harness.assertFails(storage.append([good, bad]), 'ACTOR_ASSERTION');
      assert.deepEqual(storage.groups(), [1]);
      await harness.settle(storage.append([{ group: 1, entries: entries(5, 5, 1) }]));
      assert.deepEqual(storage.state(1).last, { index: 5, term: 1 });
    }),
  },
  {
    name: 'concurrent appends build on each other and become durable in order',
    run: withStorage(async (storage, harness) => {
      const done: number[] = [];
      const appends = Array.from({ length: 20 }, (_, i) =>
        storage
          .append([{ group: i % 2, entries: [createEntry(Math.floor(i / 2) + 1, 1)] }])
          .then(() => done.push(i)),
      );
      await harness.settle(Promise.all(appends));
      assert.deepEqual(
        done,
        appends.map((_, i) => i),
      );
      assert.deepEqual([storage.state(0).last.index, storage.state(1).last.index], [10, 10]);
    }),
  },
  {
    name: "the caller may reuse an entry's buffer as soon as append returns",
    run: withStorage(async (storage, harness) => {
      const data = encodeUtf8('before');
      const append = storage.append([{ group: 1, entries: [{ index: 1, term: 1, kind: 0, data }] }]);
      data.fill(0);
      await harness.settle(append);
      assert.deepEqual(await harness.read(storage, 1, 1, 1), ['before']);
    }),
  },
  {
    name: "the caller may reuse a snapshot's buffer as soon as append returns",
    run: withStorage(async (storage, harness) => {
      // Unlike a plain Uint8Array, a Buffer shares its memory with its `slice()`.
      const data = Buffer.from('before');
      const snapshot = { index: 1, term: 1, data };
      const append = storage.append([{ group: 1, snapshot, resetTo: { index: 1, term: 1 } }]);
      data.fill(0);
      await harness.settle(append);
      const stored = storage.state(1).snapshot;
      assert.equal(stored && decodeEntryData(stored), 'before');
    }),
  },
  {
    name: 'installing a snapshot from another member empties the log, and appends continue after it',
    run: withStorage(async (storage, harness) => {
      await harness.settle(storage.append([{ group: 1, entries: entries(1, 5, 1) }]));
      const snapshot = { index: 50, term: 4, data: encodeUtf8('s') };
      await harness.settle(
        storage.append([
          { group: 1, snapshot, resetTo: { index: 50, term: 4 }, entries: entries(51, 52, 4) },
        ]),
      );
      assert.deepEqual(storage.state(1).base, { index: 50, term: 4 });
      assert.deepEqual(storage.state(1).last, { index: 52, term: 4 });
      assert.deepEqual(await harness.read(storage, 1, 51, 52), ['51/4', '52/4']);
    }),
  },
  {
    name: 'calls reject before start and after stop, and stop can be called twice',
    run: async (harness) => {
      const storage = harness.make();
      await harness.assertFails(storage.append([]), 'ACTOR_NODE_NOT_STARTED', 'an append before start');
      await harness.settle(storage.start());
      const append = storage.append([{ group: 1, entries: entries(1, 1, 1) }]);
      await harness.settle(Promise.all([storage.stop(), storage.stop()]));
      await harness.settle(append);
      for (const call of [() => storage.append([]), () => storage.read(1, 1, 1, 1), () => storage.start()]) {
        await harness.assertFails(call(), 'ACTOR_NODE_STOPPED', 'a call after stop');
      }
    },
  },
  {
    name: 'start rejects with the reason of an aborted signal',
    run: async (harness) => {
      const reason = new RangeError('the test aborted this call');
      const start = harness.make().start({ signal: AbortSignal.abort(reason) });
      assert.equal(await harness.settle(rejection(start, 'start')), reason);
    },
  },
  {
    name: 'a restarted log storage has all its data and accepts further appends',
    requires: 'durable',
    run: async (harness) => {
      const first = await harness.start();
      assert.equal(first.durable, true);
      await fillGroups(harness, first);
      const second = await harness.reopen(first);
      await assertGroupsFilled(harness, second);
      await harness.settle(second.append([{ group: 7, entries: entries(13, 13, 3) }]));
      const third = await harness.reopen(second);
      assert.deepEqual(await harness.read(third, 7, 12, 13), ['12/3', '13/3']);
    },
  },
  {
    name: 'a second storage on the same data fails with ACTOR_STORAGE_LOCKED until the first has stopped',
    requires: 'durable',
    run: async (harness) => {
      const first = await harness.start();
      const second = harness.make();
      await harness.assertFails(second.start(), 'ACTOR_STORAGE_LOCKED', 'the second start');
      await harness.settle(first.append([{ group: 1, entries: entries(1, 1, 1) }]));
      await harness.settle(first.stop());
      await harness.settle(second.start());
      assert.deepEqual(await harness.read(second, 1, 1, 1), ['1/1']);
    },
  },
  {
    name: 'a log that is repeatedly compacted stays intact across restarts',
    requires: 'durable',
    run: async (harness) => {
      let storage = await harness.start();
      const idle = { group: 2, entries: entries(1, 3, 1), hardState: { term: 1, vote: 'v', commit: 1 } };
      await harness.settle(storage.append([{ ...idle }]));
      for (let at = 0; at < 2_000; at += 10) {
        const more = Array.from({ length: 10 }, (_, i) => createEntry(at + i + 1, 1, 'x'.repeat(200)));
        await harness.settle(storage.append([{ group: 1, entries: more }]));
        if (at >= 100)
          await harness.settle(storage.append([{ group: 1, dropThrough: { index: at - 50, term: 1 } }]));
        if (at % 500 === 490) storage = await harness.reopen(storage);
      }
      assert.deepEqual(storage.damage(), []);
      assert.deepEqual(storage.state(1).last, { index: 2_000, term: 1 });
      assert.equal((await harness.read(storage, 1, 1_941, 2_000)).length, 60);
      assert.deepEqual(await harness.read(storage, 2, 1, 3), ['1/1', '2/1', '3/1']);
      assert.deepEqual(storage.state(2).hardState, idle.hardState);
    },
  },
  {
    name: "other files in the storage's directory survive appends and restarts",
    requires: 'durable',
    run: async (harness) => {
      const first = await harness.start();
      await writeUnrelatedFile(harness, first);
      await fillGroups(harness, first);
      await checkUnrelatedFile(harness, await harness.reopen(first));
    },
  },
  ...[false, true].map((losesPower): LogCase => ({
    name: `acknowledged appends survive ${losesPower ? 'a power loss' : 'a process crash'}`,
    requires: 'crashes',
    run: async (harness) => {
      const first = await harness.start();
      await writeUnrelatedFile(harness, first);
      await fillGroups(harness, first);
      // This append is in flight during the crash, so it must be either fully present or fully absent.
      const lost = first.append([{ group: 7, entries: entries(13, 40, 4), hardState: emptyState.hardState }]);
      lost.catch(() => {});
      await harness.fixture.pass(0.1);
      const second = await harness.crash(losesPower);
      assert.deepEqual(second.damage(), []);
      await checkUnrelatedFile(harness, second);
      if (second.state(7).last.index === 12) await assertGroupsFilled(harness, second);
      else assert.deepEqual(second.state(7).hardState, emptyState.hardState);
      await harness.settle(second.append([{ group: 7, truncateAfter: 12, entries: entries(13, 13, 5) }]));
      const third = await harness.crash(losesPower);
      assert.deepEqual(await harness.read(third, 7, 12, 13), ['12/3', '13/5']);
    },
  })),
  {
    name: 'after a failed sync, appends are rejected, and a restart recovers the acknowledged data',
    requires: 'failures',
    run: async (harness) => {
      const first = await harness.start();
      await fillGroups(harness, first);
      harness.fixture.failSync?.();
      await harness.assertFails(
        first.append([{ group: 7, entries: entries(13, 13, 3) }]),
        'ACTOR_STORAGE_IO',
      );
      await harness.assertFails(
        first.append([{ group: 7, entries: entries(13, 13, 3) }]),
        'ACTOR_STORAGE_IO',
      );
      await assertGroupsFilled(harness, first);
      const second = await harness.reopen(first);
      const { index } = second.state(7).last;
      assert.ok(index === 12 || index === 13, `the log ends at ${index}`);
      // After the failed sync, recovery may have read entries that existed only in the page cache. Cut the
      // power to check that recovery made them durable.
      const third = await harness.crash(true);
      assert.equal(third.state(7).last.index, index);
      assert.deepEqual(third.damage(), []);
    },
  },
];

/**
 * Returns the conformance suite for `LogStorage`. `make` must return a fixture with its own empty storage.
 *
 * An append of the suite has at most 3,000 bytes, except in the case that tests `appendMaxBytes`, where it
 * has up to 100 kB. All groups together hold at most 200 kB at a time. To make a storage roll over its
 * segment files many times, give them a size of 16 to 64 KiB.
 *
 * @example
 * const suite = logStorageSuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('log storage conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function logStorageSuite(
  make: () => Promise<LogStorageFixture>,
): readonly Case<keyof LogStorageFeatures>[] {
  return createCases(logStorageCases, async () => new LogStorageHarness(await make()));
}
