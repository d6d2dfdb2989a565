// One segment file of the write-ahead log. The file is filled with zeros to its full size before it gets its
// final name. Appends therefore never allocate disk space, which keeps syncs fast, and any other file size
// indicates damage.

import type { Runtime } from '@actor/core';
import type { FileHandle, FileSystem } from '@actor/core/plugin';

import { fileHeaderBytes, decodeFileHeader, encodeFileHeader } from './file-header.ts';

const magic = 'actorseg';
/**
 * The size of each write that fills a segment with zeros. It is large, because each write waits for a turn of
 * the event loop, and the log of a node that has just restarted may wait for all of them.
 */
const zeroFillChunkBytes = 16 * 1_048_576;
const fileNamePattern = /^(?<first>[0-9a-f]{14})-(?<id>[0-9a-f]{16})\.wal$/;

/** The offset of the first frame in a segment. */
export const firstFrameOffset: number = fileHeaderBytes;

export interface SegmentName {
  /** The sequence number of the segment's first batch. */
  readonly firstSequence: number;
  readonly id: string;
}

export interface SegmentHeader {
  readonly storeId: string;
  readonly sizeBytes: number;
}

export interface Segment extends SegmentName {
  readonly path: string;
  readonly sizeBytes: number;
  readonly file: FileHandle;
}

const segmentFileName = ({ firstSequence, id }: SegmentName): string =>
  `${firstSequence.toString(16).padStart(14, '0')}-${id}.wal`;

export function parseSegmentFile(name: string): SegmentName | undefined {
  const found = fileNamePattern.exec(name)?.groups;
  if (found === undefined) return undefined;
  return { firstSequence: Number.parseInt(found['first'] ?? '', 16), id: found['id'] ?? '' };
}

export function readSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
  const body = decodeFileHeader(magic, bytes);
  if (typeof body === 'string') return undefined;
  return {
    storeId: body.toString('hex', 0, 16),
    sizeBytes: Number(body.readBigUInt64LE(16)),
  };
}

function segmentHeader({ storeId, sizeBytes }: SegmentHeader): Buffer {
  const body = Buffer.alloc(24);
  body.write(storeId, 0, 'hex');
  body.writeBigUInt64LE(BigInt(sizeBytes), 16);
  return encodeFileHeader(magic, body);
}

/** A preallocated file of zeros that is not part of the log yet. */
export interface SpareFile {
  readonly id: string;
  path: string;
  readonly sizeBytes: number;
  readonly file: FileHandle;
}

export interface SegmentDirectory {
  readonly files: FileSystem;
  readonly dir: string;
  readonly storeId: string;
}

/** Preallocates a file for a future segment. If that fails, the partial file is deleted. */
export async function createSpareFile(
  { files, dir }: Pick<SegmentDirectory, 'files' | 'dir'>,
  id: string,
  sizeBytes: number,
): Promise<SpareFile> {
  const path = `${dir}/${id}.tmp`;
  const filled = await files.open(path, 'create');
  try {
    const zeros = new Uint8Array(Math.min(zeroFillChunkBytes, sizeBytes));
    for (let at = 0; at < sizeBytes; at += zeros.length) {
      await filled.write(zeros.subarray(0, Math.min(zeros.length, sizeBytes - at)), at);
    }
    await filled.datasync();
    return { id, path, sizeBytes, file: await files.open(path, 'durable') };
  } catch (error) {
    await files.unlink(path).catch(() => {});
    throw error;
  } finally {
    await filled.close();
  }
}

/**
 * Turns a preallocated file into a segment by durably writing its header and renaming it. After a failure it
 * can be retried, also with another sequence number.
 */
export async function activateSpareFile(
  { files, dir, storeId }: SegmentDirectory,
  spare: SpareFile,
  firstSequence: number,
): Promise<Segment> {
  const { id, sizeBytes, file } = spare;
  const path = `${dir}/${segmentFileName({ firstSequence, id })}`;
  await file.write(segmentHeader({ storeId, sizeBytes }), 0);
  if (spare.path !== path) await files.rename(spare.path, path);
  spare.path = path;
  await files.syncDirectory(dir);
  return { firstSequence, id, path, sizeBytes, file };
}

export const randomHexId = (runtime: Runtime, bytes: number): string =>
  Buffer.from(runtime.randomBytes(bytes)).toString('hex');
