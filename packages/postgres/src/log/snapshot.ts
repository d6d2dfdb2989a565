// Stores snapshots in chunks of one row each, so that statements stay small and other work can run in
// between.

import { Buffer } from 'node:buffer';

import { type ActorError, isActorError } from '@actor/core';

import type { ClusterStore } from './cluster-tables.ts';
import { unconfirmedError } from './request-errors.ts';

const chunkMaxBytes = 1_048_576;

/** Writes a snapshot and returns its size in bytes. */
export async function writeSnapshot(
  tables: ClusterStore['logs'],
  log: string,
  id: string,
  state: AsyncIterable<Uint8Array>,
): Promise<number> {
  let [chunk, bytes] = [0, 0];
  let parts: Uint8Array[] = [];
  let size = 0;
  const flush = async (): Promise<void> => {
    await tables.saveChunk(log, id, chunk, Buffer.concat(parts));
    chunk += 1;
    [parts, size] = [[], 0];
  };
  for await (const piece of state) {
    bytes += piece.length;
    for (let at = 0; at < piece.length; at += chunkMaxBytes) {
      const part = piece.subarray(at, at + chunkMaxBytes);
      if (size + part.length > chunkMaxBytes) await flush();
      // Copy the chunk, because the state machine may reuse its buffer.
      parts.push(Uint8Array.from(part));
      size += part.length;
    }
  }
  await flush();
  // An empty last chunk distinguishes a complete snapshot from one that is partial or was deleted during a
  // read.
  await tables.saveChunk(log, id, chunk, new Uint8Array(0));
  return bytes;
}

export interface SnapshotReader {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The error that ended the read early, if any. */
  error: ActorError | undefined;
}

export function readSnapshot(tables: ClusterStore['logs'], log: string, id: string): SnapshotReader {
  const reading: SnapshotReader = { chunks: chunks(), error: undefined };
  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      for (let chunk = 0; ; chunk += 1) {
        const data = await tables.loadChunk(log, id, chunk);
        if (data === undefined)
          throw unconfirmedError('The snapshot was replaced by a newer one while it was being read', 'none');
        if (data.length === 0) return;
        yield data;
      }
    } catch (error) {
      reading.error = isActorError(error)
        ? error
        : unconfirmedError('Failed to read the snapshot', 'none', error);
      throw error;
    }
  }
  return reading;
}
