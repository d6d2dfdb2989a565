// Applies the same random appends, some of them invalid, to three log storages. All must return the same
// results and hold the same data, also after a restart.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { isActorError, silentLogger, systemRuntime } from '@actor/core';
import { type LogStorage, type LogWrite, systemFiles } from '@actor/core/plugin';
import { LogModel, RandomStream } from '@actor/core/testkit';
import { fileStorage, memoryStorage } from '@actor/raft';
import { expect, test } from 'vitest';

import { lmdbStorage } from '../src/index.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const runs = Number(process.env['RUNS'] ?? 3);
const appends = 300;

/** Returns the write with one of its indexes changed, which may make it invalid. */
function distort(write: LogWrite, random: RandomStream): LogWrite {
  const off = random.below(5) - 2;
  const { entries = [], dropThrough } = write;
  if (dropThrough !== undefined && random.chance(0.5))
    return { ...write, dropThrough: { ...dropThrough, index: dropThrough.index + off } };
  if (random.chance(0.3)) return { ...write, truncateAfter: random.below(40) };
  return { ...write, entries: entries.map((entry) => ({ ...entry, index: entry.index + off })) };
}

const outcome = (append: Promise<void>): Promise<string> =>
  append.then(
    () => 'taken',
    (error: unknown) => (isActorError(error) ? error.code : String(error)),
  );

test.each(Array.from({ length: runs }, (_, at) => firstSeed + at))(
  'the LMDB, file and memory storages return the same results and hold the same data, seed %i',
  async (seed) => {
    const random = new RandomStream(`differential/${seed}`);
    const root = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
    const context = {
      runtime: systemRuntime(),
      files: systemFiles(),
      logger: silentLogger,
      clusterName: 'test',
    };
    const makers: readonly (() => LogStorage)[] = [
      () => lmdbStorage({ dir: `${root}/lmdb` })(context),
      () => fileStorage({ dir: `${root}/files`, segmentBytes: 65_536 })(context),
    ];
    const memory = memoryStorage()();
    let durable = makers.map((make) => make());
    await Promise.all([memory, ...durable].map((storage) => storage.start()));

    let content = new LogModel();
    const answers = new Map<string, number>();
    for (let step = 1; step <= appends; step += 1) {
      const fitting = content.randomWrite(random, step);
      const write = random.chance(0.2) ? distort(fitting, random) : fitting;
      const [answer = '', ...others] = await Promise.all(
        [memory, ...durable].map((storage) => outcome(storage.append([write]))),
      );
      expect(others, `append ${step}`).toEqual([answer, answer]);
      answers.set(answer, (answers.get(answer) ?? 0) + 1);
      if (answer === 'taken') content = content.after([write]);
      if (random.chance(0.03)) {
        await Promise.all(durable.map((storage) => storage.stop()));
        durable = makers.map((make) => make());
        await Promise.all(durable.map((storage) => storage.start()));
      }
      if (step % 20 !== 0) continue;
      for (const storage of [memory, ...durable])
        expect((await LogModel.of(storage)).fingerprint, `after append ${step}`).toBe(content.fingerprint);
    }
    expect([...answers.keys()].toSorted()).toEqual(['ACTOR_ASSERTION', 'taken']);
    await Promise.all([memory, ...durable].map((storage) => storage.stop()));
    await rm(root, { recursive: true });
  },
);
