// The checkpoint that a state machine with its own storage commits with its state. It consists of the length of
// a JSON header (4 bytes, big-endian), that header, and the driver's state as at the start of a snapshot.
import { ActorError } from '@actor/core';
import { storageCorrupt } from '@actor/core/plugin';
import { restore } from '../core/confchange.ts';
import type { SnapshotMark } from '../core/entry.ts';

export interface Checkpoint {
  readonly clusterId: string;
  readonly group: number;
  /** The last entry that the stored state includes. */
  readonly mark: SnapshotMark;
  readonly driverState: Uint8Array;
}

const formatVersion = 1;
const lengthBytes = 4;

export function encodeCheckpoint({ driverState, ...header }: Checkpoint): Uint8Array {
  const json = Buffer.from(JSON.stringify({ version: formatVersion, ...header }));
  const bytes = Buffer.concat([Buffer.alloc(lengthBytes), json, driverState]);
  bytes.writeUInt32BE(json.length);
  return bytes;
}

/** @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, or ACTOR_STORAGE_FOREIGN if a newer release wrote it. */
export function decodeCheckpoint(stored: Uint8Array): Checkpoint {
  const bytes = Buffer.from(stored);
  let version: unknown;
  try {
    const end = lengthBytes + bytes.readUInt32BE();
    const header = JSON.parse(bytes.toString('utf8', lengthBytes, end)) as Checkpoint & { version: unknown };
    ({ version } = header);
    if (version === formatVersion) {
      const mark = { ...header.mark, configuration: restore(header.mark.configuration) };
      return { clusterId: header.clusterId, group: header.group, mark, driverState: bytes.subarray(end) };
    }
  } catch {
    version = undefined;
  }
  if (typeof version !== 'number') throw storageCorrupt("the state machine's checkpoint can't be decoded");
  const message = `The state machine's checkpoint has format version ${version}, which needs a newer release of @actor/raft.`;
  throw new ActorError('ACTOR_STORAGE_FOREIGN', message, { details: { version } });
}
