import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { readRequest } from '../src/snapshot/snapshot-file.ts';
import { SnapshotStreams } from '../src/snapshot/snapshot-streams.ts';
import { pieces, snapshotKey, SnapshotNode, state } from './snapshot-node.ts';

/** Downloads a stream, and returns whether it arrived unchanged. */
async function arrivesWhole(bytes: number): Promise<boolean> {
  const [node, key, data] = [
    new SnapshotNode(new Simulation(), 'follower'),
    snapshotKey(7),
    state('a', bytes),
  ];
  await node.start();
  const view = { chunks: pieces(data, 5_000), release() {} };
  const streams = new SnapshotStreams({
    runtime: node.runtime,
    logger: silentLogger,
    chunkBytes: 20_000,
    writtenBytes: () => 0,
    capture: () => ({ key, configuration: Uint8Array.of(1), view }),
  });
  const fetch = async (request: Uint8Array): Promise<Uint8Array> =>
    streams.serve(readRequest(request), node.name);
  await node.settle(node.transfer.download(key, fetch));
  return data.equals(await node.read(key));
}

// A chunk has a checksum of 4 bytes, and the first slices have 8,192 bytes.
test.each([0, 8_187, 8_188, 8_189, 20_000, 90_000])(
  'a stream of %i bytes arrives in slices',
  async (bytes) => {
    expect(await arrivesWhole(bytes)).toBe(true);
  },
);
