// Tests segment rotation, deletion and cleaning. Crashes and lost writes are simulated by erasing the
// affected bytes.
import type { LogEntry, LogState } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';

import type { WriteAheadLog } from '../src/index.ts';
import { Machine, withHandles } from './machine.ts';

const headerBytes = 512;
/** The size of a seal frame with the next segment's id, plus its commit frame. */
const sealBytes = 96;

const entry = (index: number): LogEntry => ({
  index,
  term: 1,
  kind: 0,
  data: new Uint8Array(900).fill(index),
});
const voteBytes = 40 + 904;
const batchBytes = voteBytes + 40;
/** A 900-byte vote that starts with a byte order mark. */
const votedFor = `\uFEFF${'v'.repeat(897)}`;
const vote = (term: number) => ({ group: 1, hardState: { term, vote: votedFor, commit: 0 } });

async function read(machine: Machine, path: string): Promise<Buffer> {
  const file = await machine.settle(machine.tool.open(path, 'read'));
  const bytes = Buffer.alloc(await machine.settle(file.size()));
  await machine.settle(file.read(bytes, 0));
  return bytes;
}

async function overwrite(machine: Machine, path: string, bytes: Uint8Array, position: number): Promise<void> {
  const file = await machine.settle(machine.tool.open(path, 'write'));
  await machine.settle(file.write(bytes, position));
  await machine.settle(file.datasync());
}

/** Returns the end of the last frame. Frames are aligned to 8 bytes. */
const endOfWords = (bytes: Buffer): number =>
  Math.floor(bytes.findLastIndex((byte) => byte !== 0) / 8 + 1) * 8;

/** Erases everything in the segment except its header. */
const eraseBatches = (machine: Machine, path: string): Promise<void> =>
  overwrite(machine, path, new Uint8Array(16_384 - headerBytes), headerBytes);

/** Erases the seal at the end of a segment. */
async function unseal(machine: Machine, path: string): Promise<void> {
  const end = endOfWords(await read(machine, path));
  await overwrite(machine, path, new Uint8Array(sealBytes), end - sealBytes);
}

/**
 * Appends entries to group 2 until there are `count` segments. Returns the group's state before the last
 * append.
 */
async function fillSegments(machine: Machine, log: WriteAheadLog, count: number): Promise<LogState> {
  for (;;) {
    const state = log.state(2);
    await machine.settle(log.append([{ group: 2, entries: [entry(state.last.index + 1)] }]));
    if ((await machine.segments()).length >= count) return state;
  }
}

/**
 * Appends entries that are never dropped and are too large for segment cleaning, so that no segment is
 * deleted.
 */
const keepAll = (machine: Machine, log: WriteAheadLog): Promise<void> =>
  machine
    .settle(log.append([{ group: 2, entries: [1, 2, 3].map(entry) }]))
    .then(() => machine.settle(log.append([{ group: 2, entries: [4, 5, 6].map(entry) }])));

/**
 * Writes two segments, the second with one append. Group 1 has only a hard state and is never written again.
 */
async function twoSegments(machine: Machine): Promise<{ paths: readonly string[]; state: LogState }> {
  const log = await machine.open();
  await machine.settle(log.append([vote(7)]));
  const state = await fillSegments(machine, log, 2);
  await machine.settle(log.stop());
  return { paths: await machine.segments(), state };
}

describe('segment rotation', () => {
  test('the WAL keeps the state of all groups if power fails before the first write to a new segment', async () => {
    const machine = new Machine();
    const { paths, state } = await twoSegments(machine);
    await eraseBatches(machine, paths[1] ?? '');
    const log = await machine.open();
    expect(log.damage()).toEqual([]);
    expect(log.state(2)).toEqual(state);
    await fillSegments(machine, log, 3);
    // After this, only the new segments contain the state of group 1.
    await machine.settle(log.append([{ group: 2, dropThrough: log.state(2).last }]));
    await machine.settle(log.stop());
    expect(await machine.segments()).not.toContain(paths[0]);
    const next = await machine.open();
    expect(next.damage()).toEqual([]);
    expect(next.state(1).hardState).toEqual(vote(7).hardState);
  });

  test('if power fails during segment rotation, the WAL continues in the old segment and deletes the empty new one', async () => {
    const machine = new Machine();
    const { paths, state } = await twoSegments(machine);
    await eraseBatches(machine, paths[1] ?? '');
    await unseal(machine, paths[0] ?? '');
    const log = await machine.open();
    expect(log.damage()).toEqual([]);
    expect(log.state(2)).toEqual(state);
    expect(await machine.segments()).toEqual([paths[0]]);
    await fillSegments(machine, log, 3);
    await machine.settle(log.stop());
    expect((await machine.open()).damage()).toEqual([]);
  });

  test('the WAL reports damage if a segment was never closed although the next segment contains data', async () => {
    const machine = new Machine();
    const { paths } = await twoSegments(machine);
    await unseal(machine, paths[0] ?? '');
    const log = await machine.open();
    expect(log.damage()).not.toEqual([]);
    expect(await machine.segments()).toEqual(paths);
  });
});

test('a power failure while many segments are being deleted leaves no gap between segments', async () => {
  const counts = new Set<number>();
  for (let seed = 1; seed <= 15; seed += 1) {
    const machine = new Machine(seed);
    const log = await machine.open();
    await fillSegments(machine, log, 5);
    await machine.settle(log.append([{ group: 2, dropThrough: log.state(2).last }]));
    await machine.simulation.advance(seed / 2.5);
    machine.losePower();
    expect((await machine.open()).damage(), `seed ${seed}`).toEqual([]);
    counts.add((await machine.segments()).length);
  }
  // Make sure that some power failures hit the middle of the deletions.
  expect(counts.size).toBeGreaterThan(2);
});

test('a stopped WAL deletes no more segments, because another process may own the directory', async () => {
  const machine = new Machine();
  const log = await machine.open();
  await fillSegments(machine, log, 5);
  await machine.settle(log.append([{ group: 2, dropThrough: log.state(2).last }]));
  await machine.settle(log.stop());
  const left = await machine.segments();
  await machine.simulation.advance(100);
  expect(await machine.segments()).toEqual(left);
  expect(left).toHaveLength(1);
});

describe('segment cleaning for a quiet group', () => {
  /** Returns a summary of the size and fill byte of each entry in group 1. */
  const read = async (log: WriteAheadLog, from = 1): Promise<string> => {
    const entries = await log.read(1, from, 3, 10_000);
    return entries.map(({ data }) => `${data.length} x ${new Set(data).values().next().value}`).join();
  };
  const all = '900 x 1,900 x 2,900 x 3';

  /** Fills the log with entries of another group, which retains only its last entry. */
  async function fill(log: WriteAheadLog, appends: number): Promise<void> {
    for (let n = 0; n < appends; n += 1) {
      const { last } = log.state(2);
      await log.append([{ group: 2, dropThrough: last, entries: [entry(last.index + 1)] }]);
    }
  }

  async function open(seed?: number): Promise<{ machine: Machine; log: WriteAheadLog }> {
    const machine = new Machine(seed);
    const log = await machine.open();
    await machine.settle(log.append([{ group: 1, entries: [1, 2, 3].map(entry) }]));
    return { machine, log };
  }

  test('a rarely written group does not prevent old segments from being deleted', async () => {
    const { machine, log } = await open();
    for (let round = 0; round < 10; round += 1) {
      await machine.settle(fill(log, 20));
      expect((await machine.segments()).length).toBeLessThanOrEqual(3);
    }
    await machine.settle(log.append([{ group: 1, dropThrough: { index: 1, term: 1 } }]));
    await machine.settle(fill(log, 100));
    await machine.settle(log.stop());
    const next = await machine.open();
    expect(next.damage()).toEqual([]);
    expect(await machine.settle(read(next, 2))).toBe('900 x 2,900 x 3');
  });

  test('a read succeeds while segment cleaning moves its entries to another segment', async () => {
    const machine = new Machine();
    let delay: Promise<void> | undefined;
    const slow = withHandles((file) => ({
      read: async (into, position) => {
        const isDelayed = delay;
        delay = undefined;
        await isDelayed;
        return file.read(into, position);
      },
    }));
    const log = await machine.open(slow);
    await machine.settle(log.append([{ group: 1, entries: [1, 2, 3].map(entry) }]));
    const [first] = await machine.segments();
    let resumeRead = (): void => {};
    delay = new Promise((resolve) => (resumeRead = resolve));
    const reading = read(log);
    await machine.settle(fill(log, 60));
    expect(await machine.segments()).not.toContain(first);
    resumeRead();
    expect(await machine.settle(reading)).toBe(all);
  });

  test('a rarely written group keeps all its entries when power fails at any point while they are copied out of old segments', async () => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const { machine, log } = await open(seed);
      await machine.settle(fill(log, 20));
      void fill(log, 100);
      await machine.simulation.advance(seed);
      machine.losePower();
      const next = await machine.open();
      expect(next.damage(), `seed ${seed}`).toEqual([]);
      expect(await machine.settle(read(next))).toBe(all);
    }
  });
});

test('a missing segment is reported as damage even if later segments supersede its content', async () => {
  const machine = new Machine();
  const log = await machine.open();
  await keepAll(machine, log);
  for (let term = 1; (await machine.segments()).length < 3; term += 1)
    await machine.settle(log.append([vote(term)]));
  await machine.settle(log.stop());
  machine.disk.faults.lose((await machine.segments())[1] ?? '');
  expect((await machine.open()).damage()).not.toEqual([]);
});

test('a missing batch is reported as damage if a later batch exists', async () => {
  const machine = new Machine();
  const log = await machine.open();
  for (let term = 1; term <= 3; term += 1) await machine.settle(log.append([vote(term)]));
  await machine.settle(log.stop());
  const [path = ''] = await machine.segments();
  await overwrite(machine, path, new Uint8Array(batchBytes), headerBytes + batchBytes);
  expect((await machine.open()).damage()).not.toEqual([]);
});

describe('valid data in the wrong position', () => {
  test('a batch from another segment is reported as damage, whether or not it is the last', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await keepAll(machine, log);
    for (let term = 1; (await machine.segments()).length < 4; term += 1)
      await machine.settle(log.append([vote(term)]));
    await machine.settle(log.stop());
    const [, second = '', third = '', fourth = ''] = await machine.segments();
    const [older, newer] = [await read(machine, second), await read(machine, third)];
    machine.disk.faults.lose(fourth);
    const end = endOfWords(newer) - sealBytes;
    for (let position = end - batchBytes; position > headerBytes + batchBytes; position -= batchBytes) {
      for (const isLast of [false, true]) {
        const bytes = Buffer.from(newer).fill(0, isLast ? position : end);
        older.copy(bytes, position, position, position + batchBytes);
        await overwrite(machine, third, bytes, 0);
        const next = await machine.open();
        expect(next.damage(), `at ${position}`).not.toEqual([]);
        await machine.settle(next.stop());
      }
    }
  });

  test('a frame from another batch is reported as damage', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await machine.settle(log.append([vote(1)]));
    await machine.settle(log.append([vote(2)]));
    await machine.settle(log.stop());
    const [path = ''] = await machine.segments();
    const older = (await read(machine, path)).subarray(headerBytes, headerBytes + voteBytes);
    await overwrite(machine, path, older, headerBytes + batchBytes);
    expect((await machine.open()).damage()).not.toEqual([]);
  });

  test('a segment renamed to a later sequence number is reported as damage', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await machine.settle(log.append([vote(1)]));
    await machine.settle(log.stop());
    const [path = ''] = await machine.segments();
    await machine.settle(machine.tool.rename(path, path.replace('00000001-', '00000009-')));
    expect((await machine.open()).damage()).not.toEqual([]);
  });
});

test('a large segment is created with few writes, because each waits for the event loop of a busy node', async () => {
  let writes = 0;
  const counted = withHandles((file) => ({
    write(bytes, position) {
      writes += 1;
      return file.write(bytes, position);
    },
  }));
  await new Machine(1, { segmentBytes: 16 * 1_048_576 }).open(counted);
  expect(writes).toBeLessThan(8);
});
