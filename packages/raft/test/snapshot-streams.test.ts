import { silentLogger } from '@actor/core';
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
    capture: () => ({ key, configuration: Uint8Array.of(1), view: { chunks: chunks(), release() {} } }),
  });

  const id = readHeader(await streams.serve({ kind: 'header', key }, 'b'), key)?.id ?? '';
  await simulation.settle(streams.serve({ kind: 'chunk', key, id, chunk: 7 }, 'b'));

  expect(Math.max(...bytesByTurn)).toBe(1_048_576);
});
