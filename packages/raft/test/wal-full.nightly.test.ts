// Tests the WAL when the disk runs out of space at any point: in a write, in a sync, or while it creates or
// renames the next segment.
import { isActorError } from '@actor/core';
import { type LogEntry } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';

import type { WriteAheadLog } from '../src/index.ts';
import { type FileSystemWrapper, Machine, withHandles } from './machine.ts';

const entry = (index: number): LogEntry => ({
  index,
  term: 1,
  kind: 1,
  data: new Uint8Array(1_000).fill(index),
});
const noSpace = (): Error => Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });

/**
 * Makes the nth file system call fail with ENOSPC. If that call is a write, the given fraction of it is
 * stored first.
 */
class NoSpaceInjector {
  readonly #call: number;
  readonly #share: number;
  #calls = 0;

  constructor(call: number, share: number) {
    this.#call = call;
    this.#share = share;
  }

  /** Whether the failing call was reached. */
  get wasTriggered(): boolean {
    return this.#calls >= this.#call;
  }

  readonly around: FileSystemWrapper = (files) => {
    const counted = withHandles((file) => ({
      write: async (bytes, position) => {
        if (this.#isFull()) {
          await file.write(bytes.subarray(0, bytes.length * this.#share), position);
          throw noSpace();
        }
        return file.write(bytes, position);
      },
      datasync: () => (this.#isFull() ? Promise.reject(noSpace()) : file.datasync()),
    }))(files);
    return {
      ...counted,
      rename: (from, to) => (this.#isFull() ? Promise.reject(noSpace()) : files.rename(from, to)),
      syncDirectory: (path) => (this.#isFull() ? Promise.reject(noSpace()) : files.syncDirectory(path)),
    };
  };

  #isFull(): boolean {
    this.#calls += 1;
    return this.#calls === this.#call;
  }
}

/** Appends entries one at a time, retrying each until it is accepted. Returns the number of rejections. */
async function append(log: WriteAheadLog, count: number): Promise<number> {
  let refusals = 0;
  while (log.state(1).last.index < count) {
    const { last } = log.state(1);
    const drop = last.index > 5 ? { dropThrough: { index: last.index - 5, term: 1 } } : {};
    await log.append([{ group: 1, ...drop, entries: [entry(last.index + 1)] }]).catch((error: unknown) => {
      if (!isActorError(error, 'ACTOR_STORAGE_FULL')) throw error;
      refusals += 1;
    });
  }
  return refusals;
}

/** Opens a new log with the injected failure. Returns undefined if the failure hit the start. */
async function open(machine: Machine, injector: NoSpaceInjector): Promise<WriteAheadLog | undefined> {
  await machine.settle((await machine.open()).stop());
  const log = machine.make('test', injector.around);
  const refused = (error: unknown): false => {
    expect(error).toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
    return false;
  };
  const isOpen = await machine.settle(log.start().then(() => true, refused));
  return isOpen ? log : undefined;
}

describe.each([0, 0.5, 1])(
  'when the disk fills up (ENOSPC) partway through a file system call (fraction written: %d)',
  (share) => {
    test('the WAL rejects at most one append and continues without loss or damage', async () => {
      const refusals = new Set<number>();
      for (let call = 1, wasTriggered = true; wasTriggered; call += 1) {
        const machine = new Machine(call);
        const injector = new NoSpaceInjector(call, share);
        const log = await open(machine, injector);
        if (log !== undefined) refusals.add(await machine.settle(append(log, 80)));
        wasTriggered = injector.wasTriggered;
        // Segments whose first deletion failed must be deleted eventually too.
        expect((await machine.segments()).length, `call ${call}`).toBeLessThanOrEqual(3);
        machine.losePower();
        const next = await machine.open();
        expect(next.damage(), `call ${call}`).toEqual([]);
        expect(next.state(1).last.index, `call ${call}`).toBe(log === undefined ? 0 : 80);
      }
      expect(refusals).toEqual(new Set([0, 1]));
    });

    test('a rejected append does not reappear after a power failure', async () => {
      for (let call = 1, wasTriggered = true; wasTriggered; call += 1) {
        const machine = new Machine(call);
        const injector = new NoSpaceInjector(call, share);
        const log = await open(machine, injector);
        let index = 0;
        for (let isAccepted = log !== undefined; isAccepted && index < 40;) {
          const taken = log?.append([{ group: 1, entries: [entry(index + 1)] }]).then(
            () => true,
            () => false,
          );
          isAccepted = await machine.settle(taken ?? Promise.resolve(false));
          if (isAccepted) index += 1;
        }
        wasTriggered = injector.wasTriggered;
        machine.losePower();
        const next = await machine.open();
        expect(next.damage(), `call ${call}`).toEqual([]);
        expect(next.state(1).last.index, `call ${call}`).toBe(index);
      }
    });

    test('a WAL whose creation failed is created on the next start', async () => {
      for (let call = 1, wasTriggered = true; wasTriggered; call += 1) {
        const machine = new Machine(call);
        const injector = new NoSpaceInjector(call, share);
        const log = machine.make('test', injector.around);
        const start = await machine.settle(
          log.start().then(
            () => 'made',
            (error: unknown) => error,
          ),
        );
        wasTriggered = injector.wasTriggered;
        if (wasTriggered) expect(start, `call ${call}`).toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
        if (start !== 'made') await machine.settle(log.start());
        await machine.settle(append(log, 1));
        machine.losePower();
        const next = await machine.open();
        expect(next.damage(), `call ${call}`).toEqual([]);
        expect(next.state(1).last.index, `call ${call}`).toBe(1);
      }
    });
  },
);
