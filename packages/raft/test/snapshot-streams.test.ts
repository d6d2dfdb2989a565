import { silentLogger } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { readHeader } from '../src/snapshot/snapshot-file.ts';
import { SnapshotStreams } from '../src/snapshot/snapshot-streams.ts';

test('a leader reads 1 MiB of a view in each turn of its event loop, however long the turns are', async () => {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('leader');
  const [key, chunkBytes] = [{ group: 1, index: 5, term: 1 }, 262_144];
  const bytesByTurn = [0];
  const countTurns = (): void => runtime.macrotask(() => (bytesByTurn.push(0), countTurns()));
  countTurns();
  async function* chunks() {
    for (;;) {
      bytesByTurn.push((bytesByTurn.pop() ?? 0) + 65_536);
      yield await Promise.resolve(new Uint8Array(65_536));
    }
  }
  const streams = new SnapshotStreams({
    runtime,
    logger: silentLogger,
    chunkBytes,
    writtenBytes: () => 0,
    capture: () => ({ key, configuration: Uint8Array.of(1), view: { chunks: chunks(), release() {} } }),
  });

  const id = readHeader(await streams.serve({ kind: 'header', key }, 'b'), key)?.id ?? '';
  await simulation.settle(streams.serve({ kind: 'chunk', key, id, chunk: 7 }, 'b'));

  expect(Math.max(...bytesByTurn)).toBe(1_048_576);
});

const mebibyte = 1_048_576;

/** Sends 64 MiB, each of which takes the leader 20 ms, while calls take the share `load` of its time. */
async function sendUnder({ load = 0, writtenMiBPerSecond = 0 }) {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('leader');
  const [key, chunkBytes, sizeMiB] = [{ group: 1, index: 5, term: 1 }, 262_144, 64];
  const startMs = runtime.monotonicMs();
  const elapsedMs = () => runtime.monotonicMs() - startMs;
  let handledMs = 0;
  const handleCalls = (): void => {
    const dueMs = load * elapsedMs() - handledMs;
    handledMs += dueMs;
    runtime.work(dueMs);
    runtime.after(1, handleCalls);
  };
  handleCalls();
  async function* chunks() {
    for (;;) {
      runtime.work(5);
      await pause(runtime, 0);
      yield new Uint8Array(chunkBytes);
    }
  }
  const streams = new SnapshotStreams({
    runtime,
    logger: silentLogger,
    chunkBytes,
    writtenBytes: () => (writtenMiBPerSecond * mebibyte * elapsedMs()) / 1_000,
    capture: () => ({ key, configuration: Uint8Array.of(1), view: { chunks: chunks(), release() {} } }),
  });
  const id = readHeader(await streams.serve({ kind: 'header', key }, 'b'), key)?.id ?? '';
  for (let chunk = 0; chunk < (sizeMiB * mebibyte) / chunkBytes; chunk += 1)
    await simulation.settle(streams.serve({ kind: 'chunk', key, id, chunk }, 'b'));
  return { busyShare: runtime.busyMs() / elapsedMs(), miBPerSecond: (1_000 * sizeMiB) / elapsedMs() };
}

test('a stream leaves a half-busy leader a quarter of its time', async () => {
  expect((await sendUnder({ load: 0.5 })).busyShare).toBeLessThan(0.75);
});

test('an idle leader spends most of its time on a stream', async () => {
  expect((await sendUnder({})).busyShare).toBeGreaterThan(0.6);
});

test('a leader without spare time still sends about 8 MiB a second', async () => {
  expect((await sendUnder({ load: 0.75 })).miBPerSecond).toBeCloseTo(8, 0);
});

test('a leader without spare time sends about four times as much as it writes', async () => {
  expect((await sendUnder({ load: 0.7, writtenMiBPerSecond: 3 })).miBPerSecond).toBeCloseTo(12, 0);
});
