// Tests how the WAL detects and handles disk faults.
import { isActorError } from '@actor/core';
import { type LogEntry, type LogStorage } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';

import { fileStorage } from '../src/index.ts';
import { dir, Machine } from './machine.ts';

const entry = (index: number, size = 20): LogEntry => {
  const data = new Uint8Array(size).map((_, at) => index * 7 + at * 13 + 1);
  return { index, term: 1, kind: 1, data };
};
const errorCodeOf = async (promise: Promise<unknown>): Promise<string> => {
  try {
    await promise;
    return 'none';
  } catch (error) {
    return isActorError(error) ? error.code : String(error);
  }
};

/** Writes a log with this many entries, one per batch, and closes it cleanly. */
async function writeLog(machine: Machine, entries: number, size?: number): Promise<void> {
  const log = await machine.open();
  for (let index = 1; index <= entries; index += 1) {
    await machine.settle(log.append([{ group: 1, entries: [entry(index, size)] }]));
  }
  await machine.settle(log.stop());
}

async function readFileContent(machine: Machine, path: string): Promise<Buffer> {
  const file = await machine.settle(machine.tool.open(path, 'read'));
  const bytes = Buffer.alloc(await machine.settle(file.size()));
  await machine.settle(file.read(bytes, 0));
  return bytes;
}

async function onlySegment(machine: Machine): Promise<string> {
  const [path, ...others] = await machine.segments();
  expect(others).toEqual([]);
  return path ?? '';
}

const endOfData = (bytes: Buffer): number => bytes.findLastIndex((byte) => byte !== 0) + 1;

async function expectAppendsRejected(machine: Machine, log: LogStorage): Promise<void> {
  const next = log.state(1).last.index + 1;
  const append = log.append([{ group: 1, entries: [entry(next)] }]);
  expect(await machine.settle(errorCodeOf(append))).toBe('ACTOR_STORAGE_CORRUPT');
}

describe('a damaged WAL', () => {
  test('the WAL reports the index and term of a corrupt entry, and keeps the other entries readable', async () => {
    const machine = new Machine();
    await writeLog(machine, 5);
    const path = await onlySegment(machine);
    const at = (await readFileContent(machine, path)).indexOf(Buffer.from(entry(3).data));
    machine.disk.faults.rot(path, at);
    const log = await machine.open();
    expect(log.damage()).toEqual([{ group: 1, index: 3, term: 1, why: expect.any(String) }]);
    const read = (from: number, to: number) => machine.settle(errorCodeOf(log.read(1, from, to, 1_000)));
    expect([await read(1, 2), await read(3, 3), await read(4, 5)]).toEqual([
      ...['none', 'ACTOR_STORAGE_CORRUPT', 'none'],
    ]);
    await expectAppendsRejected(machine, log);
  });

  test('opening a damaged WAL does not modify its file', async () => {
    const machine = new Machine();
    await writeLog(machine, 5);
    const path = await onlySegment(machine);
    machine.disk.faults.rot(path, 600);
    const before = await readFileContent(machine, path);
    const log = await machine.open();
    expect(log.damage()).not.toEqual([]);
    await machine.settle(log.stop());
    expect(await readFileContent(machine, path)).toEqual(before);
  });

  test('the WAL detects an entry that is corrupted while the log is open', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await machine.settle(log.append([{ group: 1, entries: [entry(1), entry(2)] }]));
    const path = await onlySegment(machine);
    machine.disk.faults.rot(path, (await readFileContent(machine, path)).indexOf(Buffer.from(entry(2).data)));
    expect(await machine.settle(errorCodeOf(log.read(1, 1, 2, 1_000)))).toBe('ACTOR_STORAGE_CORRUPT');
    expect(log.damage()).toEqual([{ group: 1, index: 2, term: 1, why: expect.any(String) }]);
    await expectAppendsRejected(machine, log);
  });

  test.each([
    ['a truncated segment', (m: Machine, path: string) => m.disk.faults.cut(path, 700)],
    ['a segment truncated in its unused part', (m: Machine, path: string) => m.disk.faults.cut(path, 16_000)],
    ['a segment truncated in its header', (m: Machine, path: string) => m.disk.faults.cut(path, 100)],
    ['an empty segment file', (m: Machine, path: string) => m.disk.faults.cut(path, 0)],
    ['a missing segment', (m: Machine, path: string) => m.disk.faults.lose(path)],
    ['a missing identity file', (m: Machine) => m.disk.faults.lose(`${dir}/identity`)],
    ['an empty identity file', (m: Machine) => m.disk.faults.cut(`${dir}/identity`, 0)],
  ])('the WAL detects %s', async (_what, damage) => {
    const machine = new Machine();
    await writeLog(machine, 5);
    damage(machine, await onlySegment(machine));
    const log = machine.make();
    const start = await machine.settle(errorCodeOf(log.start()));
    if (start === 'none') {
      expect(log.damage()).not.toEqual([]);
      await expectAppendsRejected(machine, log);
    } else {
      expect(start).toBe('ACTOR_STORAGE_CORRUPT');
    }
  });

  test('the WAL detects the loss of any one of several segments', async () => {
    const count = await writeManySegments(new Machine());
    expect(count).toBeGreaterThan(3);
    for (let lost = 0; lost < count; lost += 1) {
      const machine = new Machine();
      await writeManySegments(machine);
      machine.disk.faults.lose((await machine.segments())[lost] ?? '');
      const log = await machine.open();
      expect(log.damage(), `file ${lost}`).not.toEqual([]);
      await expectAppendsRejected(machine, log);
    }
  });

  test('the WAL detects a misdirected write', async () => {
    for (const to of [512, 800, 2_048, 9_000]) {
      const machine = new Machine();
      const log = await machine.open();
      for (let index = 1; index <= 5; index += 1)
        await machine.settle(log.append([{ group: 1, entries: [entry(index)] }]));
      machine.disk.faults.misdirect(await onlySegment(machine), to);
      await machine.settle(log.append([{ group: 1, entries: [entry(6)] }]));
      machine.losePower();
      const next = await machine.open();
      expect(next.damage(), `to ${to}`).not.toEqual([]);
    }
  });
});

async function writeManySegments(machine: Machine): Promise<number> {
  await writeLog(machine, 60, 1_000);
  return (await machine.segments()).length;
}

describe('a torn batch', () => {
  test('a batch torn by a power failure is erased on the next start', async () => {
    let dropped = 0;
    for (let seed = 1; seed <= 40; seed += 1) {
      const machine = new Machine(seed);
      await writeLog(machine, 1);
      const path = await onlySegment(machine);
      const before = await readFileContent(machine, path);
      const log = await machine.open();
      const lost = [2, 3, 4].map((index) => entry(index, 900));
      log.append([{ group: 1, entries: lost }]).catch(() => {});
      await machine.simulation.advance(0.1);
      machine.losePower(0.7);
      const next = await machine.open();
      expect(next.damage()).toEqual([]);
      await machine.settle(next.stop());
      if (next.state(1).last.index === 4) continue;
      expect(next.state(1).last.index).toBe(1);
      expect((await readFileContent(machine, path)).equals(before)).toBe(true);
      dropped += 1;
    }
    expect(dropped).toBeGreaterThan(20);
  });
});

describe('single-byte corruption of a small WAL', () => {
  const flips = [0x01, 0x80, 0xff];

  test('flipping any byte is either reported as damage or has no effect', async () => {
    const machine = new Machine();
    const log = await machine.open();
    const data = new Uint8Array(1_200);
    // The last batch contains whole sectors of zeros, which must not be mistaken for unwritten sectors.
    const zeros = { ...entry(3), data };
    await machine.settle(log.append([{ group: 1, entries: [entry(1), { ...entry(2), data }] }]));
    await machine.settle(log.append([{ group: 1, hardState: { term: 2, vote: 'me', commit: 2 } }]));
    await machine.settle(log.append([{ group: 1, truncateAfter: 1, entries: [entry(2), zeros] }]));
    await machine.settle(log.stop());
    const state = log.state(1);
    const path = await onlySegment(machine);
    const end = endOfData(await readFileContent(machine, path));
    for (let at = 0; at < end + 64; at += 1) {
      machine.disk.faults.rot(path, at, flips[at % flips.length]);
      const next = await machine.open();
      if (next.damage().length === 0) {
        expect(next.state(1), `byte ${at}`).toEqual(state);
        const entries = await machine.settle(next.read(1, 1, 3, 10_000));
        expect(entries, `byte ${at}`).toEqual([entry(1), entry(2), zeros]);
        expect(at, 'only unwritten space may be repaired').toBeGreaterThanOrEqual(end);
        await machine.settle(next.stop());
        continue;
      }
      await expectAppendsRejected(machine, next);
      await machine.settle(next.stop());
      // Flip the byte back. This restores the log, because a damaged log is never modified.
      machine.disk.faults.rot(path, at, flips[at % flips.length]);
    }
  });

  test('the WAL detects a corrupt byte in the last eight bytes of a batch that crosses a sector boundary', async () => {
    const machine = new Machine();
    // The batch spans the bytes from 512 to 1,032.
    await writeLog(machine, 1, 440);
    const path = await onlySegment(machine);
    const bytes = await readFileContent(machine, path);
    for (let at = 1_024; at < 1_032; at += 1) {
      const toZero = bytes[at] ?? 0;
      machine.disk.faults.rot(path, at, toZero === 0 ? 1 : toZero);
      const log = await machine.open();
      expect(log.damage(), `byte ${at}`).not.toEqual([]);
      await machine.settle(log.stop());
      machine.disk.faults.rot(path, at, toZero === 0 ? 1 : toZero);
    }
  });

  test('flipping any byte of the identity file makes the start fail', async () => {
    const machine = new Machine();
    await writeLog(machine, 1);
    for (let at = 0; at < 512; at += 1) {
      machine.disk.faults.rot(`${dir}/identity`, at);
      const start = await machine.settle(errorCodeOf(machine.make().start()));
      expect(['ACTOR_STORAGE_CORRUPT', 'ACTOR_STORAGE_FOREIGN'], `byte ${at}`).toContain(start);
      machine.disk.faults.rot(`${dir}/identity`, at);
    }
  });
});

describe('disk failures', () => {
  test('a failed sync rejects the pending appends and all later ones with ACTOR_STORAGE_IO', async () => {
    const machine = new Machine();
    const log = await machine.open();
    machine.disk.faults.failSyncs();
    const appends = [1, 2].map((index) => errorCodeOf(log.append([{ group: 1, entries: [entry(index)] }])));
    expect(await machine.settle(Promise.all(appends))).toEqual(['ACTOR_STORAGE_IO', 'ACTOR_STORAGE_IO']);
    expect(log.state(1).last.index).toBe(0);
    const third = log.append([{ group: 1, entries: [entry(1)] }]);
    expect(await machine.settle(errorCodeOf(third))).toBe('ACTOR_STORAGE_IO');
  });

  test('a full disk rejects appends before they are written, and accepts them once there is space', async () => {
    const machine = new Machine();
    const log = await machine.open();
    machine.disk.faults.setFull(true);
    let index = 0;
    let refusal = 'none';
    while (refusal === 'none') {
      refusal = await machine.settle(
        errorCodeOf(log.append([{ group: 1, entries: [entry(index + 1, 1_000)] }])),
      );
      if (refusal === 'none') index += 1;
    }
    expect(refusal).toBe('ACTOR_STORAGE_FULL');
    expect(index).toBeGreaterThan(10);
    expect(log.state(1).last.index).toBe(index);
    machine.disk.faults.setFull(false);
    await machine.settle(log.append([{ group: 1, entries: [entry(index + 1, 1_000)] }]));
    machine.losePower();
    const next = await machine.open();
    expect(next.damage()).toEqual([]);
    expect(next.state(1).last.index).toBe(index + 1);
  });

  test('appends that arrive while the disk stalls share one sync', async () => {
    const machine = new Machine();
    const log = await machine.open();
    machine.disk.faults.stall(2_000);
    const start = machine.simulation.nowMs;
    const first = log.append([{ group: 1, entries: [entry(1)] }]);
    await machine.simulation.advance(100);
    const others = Array.from({ length: 50 }, (_, i) => log.append([{ group: 1, entries: [entry(i + 2)] }]));
    await machine.settle(first);
    const waited = machine.simulation.nowMs - start;
    expect(waited).toBeGreaterThan(2_000);
    await machine.settle(Promise.all(others));
    expect(machine.simulation.nowMs - start - waited).toBeLessThan(50);
  });
});

describe('the WAL directory', () => {
  test('a read-only directory fails the start with the system error as its cause', async () => {
    const machine = new Machine();
    await writeLog(machine, 1);
    machine.disk.faults.setReadOnly(true);
    const start = machine.settle(machine.make().start());
    await expect(start).rejects.toMatchObject({ code: 'ACTOR_STORAGE_IO', cause: { code: 'EROFS' } });
    machine.disk.faults.setReadOnly(false);
    const log = await machine.open();
    expect(log.state(1).last.index).toBe(1);
  });

  test("a directory with another cluster's log or with unrelated files is rejected and left unchanged", async () => {
    const machine = new Machine();
    await writeLog(machine, 1);
    expect(await machine.settle(errorCodeOf(machine.make('another').start()))).toBe('ACTOR_STORAGE_FOREIGN');
    const { tool } = machine;
    await machine.settle(tool.unlink(`${dir}/identity`));
    for (const path of await machine.segments()) await machine.settle(tool.unlink(path));
    const file = await machine.settle(tool.open(`${dir}/photos.zip`, 'create'));
    await machine.settle(file.close());
    expect(await machine.settle(errorCodeOf(machine.make().start()))).toBe('ACTOR_STORAGE_FOREIGN');
    expect(await machine.settle(tool.list(dir))).toEqual(['photos.zip', 'snapshots']);
  });

  test.each([0, 512])('a copy that ended after %i bytes of its first segment is rejected', async (bytes) => {
    const machine = new Machine();
    await writeLog(machine, 1);
    const { tool, disk } = machine;
    disk.faults.cut(await onlySegment(machine), bytes);
    disk.faults.lose(`${dir}/identity`);
    await machine.settle(tool.rename(`${dir}/snapshots`, 'elsewhere'));
    expect(await machine.settle(errorCodeOf(machine.make().start()))).toBe('ACTOR_STORAGE_CORRUPT');
  });

  test('a new volume that holds only lost+found is accepted', async () => {
    const machine = new Machine();
    await machine.settle(machine.tool.makeDirectory(`${dir}/lost+found`));
    await writeLog(machine, 1);
    expect((await machine.open()).state(1).last.index).toBe(1);
  });

  test('a locked directory is rejected until the process that holds it exits', async () => {
    const machine = new Machine();
    await machine.open();
    expect(await machine.settle(errorCodeOf(machine.make().start()))).toBe('ACTOR_STORAGE_LOCKED');
    machine.kill();
    expect(await machine.settle(errorCodeOf(machine.make().start()))).toBe('none');
  });
});

test('a WAL that has lost its directory lock rejects further appends', async () => {
  const machine = new Machine();
  let isLost = false;
  const log = await machine.open((files) => ({
    ...files,
    lock: async (path) => {
      const lock = await files.lock(path);
      return {
        release: () => lock.release(),
        get isLost() {
          return isLost;
        },
      };
    },
  }));
  await machine.settle(log.append([{ group: 1, entries: [entry(1)] }]));
  isLost = true;
  expect(await machine.settle(errorCodeOf(log.append([{ group: 1, entries: [entry(2)] }])))).toBe(
    'ACTOR_STORAGE_LOCKED',
  );
  expect(log.state(1).last.index).toBe(1);
});

describe('WAL limits', () => {
  test('the WAL rejects an oversized append, and groups beyond groupsMax', async () => {
    const machine = new Machine(1, { groupsMax: 2 });
    const log = await machine.open();
    const large = log.append([{ group: 1, entries: [entry(1, 5_000)] }]);
    expect(await machine.settle(errorCodeOf(large))).toBe('ACTOR_FRAME_TOO_LARGE');
    const groups = log.append([1, 2, 3].map((group) => ({ group, entries: [entry(1)] })));
    expect(await machine.settle(errorCodeOf(groups))).toBe('ACTOR_STORAGE_FULL');
  });

  test('the WAL rejects appends while 64 MiB are pending', async () => {
    const machine = new Machine(1, { segmentBytes: 100_000_000 });
    const log = await machine.open();
    const data = new Uint8Array(23_000_000);
    const appends = Array.from({ length: 5 }, (_, i) =>
      errorCodeOf(log.append([{ group: 1, entries: [{ ...entry(i + 1), data }] }])),
    );
    const codes = await machine.settle(Promise.all(appends));
    expect(codes.slice(0, 2)).toEqual(['none', 'none']);
    expect(codes.slice(2)).not.toContain('none');
    expect(log.state(1).last.index).toBe(2);
  });

  test.each([
    [{ dir: '' }, 'dir'],
    [{ dir: 'd', segmentBytes: 100 }, 'segmentBytes'],
    [{ dir: 'd', groupsMax: 1.5 }, 'groupsMax'],
  ])('fileStorage() throws for the invalid options %j', (options, path) => {
    expect(() => fileStorage(options)).toThrow(
      expect.objectContaining({ details: expect.objectContaining({ path }) }),
    );
  });
});
