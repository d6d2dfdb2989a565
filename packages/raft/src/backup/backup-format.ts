// The format of a backup: the magic bytes, a header in JSON, the snapshot of each group in the order of the
// header, and a checksum. The header and the parts of a snapshot each start with their length, as a 4-byte
// big-endian integer. A length of 0 ends a snapshot.

import { ActorError, type NodeId } from '@actor/core';
import { type FileHandle, withBackupChecksum } from '@actor/core/plugin';

/** One Raft group in a backup. */
export interface BackupGroup {
  /** The group number. Group 1 is the cluster's control group. */
  readonly number: number;
  readonly name: string;
  /** The index of the last log entry that the backup includes. */
  readonly index: number;
  readonly term: number;
}

/** The origin and the contents of a backup. */
export interface BackupDescription {
  readonly clusterName: string;
  /** The node that made the backup. */
  readonly nodeId: NodeId;
  /** The time of the backup, in milliseconds since 1970. */
  readonly createdMs: number;
  readonly groups: readonly BackupGroup[];
}

export interface BackupHeader extends BackupDescription {
  /** The member address of the node that made the backup. */
  readonly place: string;
  /** The cluster's bootstrap time, in the unit in which the cluster stores it. See bootstrap-time.ts. */
  readonly bootstrapTime: number;
}

const magic = 'actorbak';
const formatVersion = 1;
const lengthBytes = 4;
/** The size from which the parts of a snapshot are combined no further, so that the file has few writes. */
const partMinBytes = 65_536;

/** Encodes a backup. `snapshots` has one stream for each group of the header. */
export function encodeBackup(
  header: BackupHeader,
  snapshots: readonly AsyncIterable<Uint8Array>[],
): AsyncIterable<Uint8Array> {
  async function* encodeContent(): AsyncGenerator<Uint8Array> {
    const json = Buffer.from(JSON.stringify({ version: formatVersion, ...header }));
    yield Buffer.concat([Buffer.from(magic), withLength([json])]);
    for (const snapshot of snapshots) yield* encodeSnapshot(snapshot);
  }
  return withBackupChecksum(encodeContent());
}

async function* encodeSnapshot(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of snapshot) {
    // Copy the piece, because the state machine may reuse its buffer.
    pieces.push(Buffer.from(piece));
    bytes += piece.length;
    if (bytes < partMinBytes) continue;
    yield withLength(pieces);
    [pieces, bytes] = [[], 0];
  }
  if (bytes > 0) yield withLength(pieces);
  yield withLength([]);
}

function withLength(pieces: readonly Uint8Array[]): Uint8Array {
  const part = Buffer.concat([Buffer.alloc(lengthBytes), ...pieces]);
  part.writeUInt32BE(part.length - lengthBytes);
  return part;
}

/**
 * Checks that a file starts like a backup.
 * @throws {@link ActorError} ACTOR_STORAGE_FOREIGN if it doesn't.
 */
export async function requireBackupMagic(file: FileHandle, path: string): Promise<void> {
  const start = Buffer.alloc(magic.length);
  await file.read(start, 0);
  if (start.toString('latin1') === magic) return;
  const message = `${path} is not a Raft backup. Pass a file that the CLI command "backup" or cluster.backup() has written.`;
  throw new ActorError('ACTOR_STORAGE_FOREIGN', message, { details: { path } });
}

/** Reads a backup whose checksum has been verified. Call `readHeader`, and then `readSnapshot` for each group. */
export class BackupReader {
  readonly #file: FileHandle;
  #position = magic.length;

  constructor(file: FileHandle) {
    this.#file = file;
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_FOREIGN if a newer release has made the backup. */
  async readHeader(): Promise<BackupHeader> {
    const json = (await this.#readPart()).toString();
    const { version, ...header } = JSON.parse(json) as BackupHeader & { readonly version: number };
    if (version === formatVersion) return header;
    const message = `The backup has format version ${version}, which needs a newer release of @actor/raft.`;
    throw new ActorError('ACTOR_STORAGE_FOREIGN', message, { details: { version } });
  }

  async *readSnapshot(): AsyncGenerator<Uint8Array> {
    for (let part = await this.#readPart(); part.length > 0; part = await this.#readPart()) yield part;
  }

  async #readPart(): Promise<Buffer> {
    return this.#read((await this.#read(lengthBytes)).readUInt32BE());
  }

  async #read(length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length);
    if ((await this.#file.read(bytes, this.#position)) < length)
      throw new ActorError('ACTOR_STORAGE_CORRUPT', 'The backup ends in the middle of a snapshot.');
    this.#position += length;
    return bytes;
  }
}
