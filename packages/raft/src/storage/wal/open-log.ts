// Opens a WAL directory. It takes the lock, then either creates a new log or reads the existing one and
// repairs the effects of a crash. A damaged log is never modified.

import type { Runtime } from '@actor/core';
import {
  type DirectoryLock,
  type FileSystem,
  storageCorrupt,
  storageForeign,
  syncAncestors,
} from '@actor/core/plugin';

import { type LogIdentity, identityFile, readIdentity, writeIdentity } from './identity.ts';
import { type LogEnd, WalScanner } from './recovery.ts';
import {
  firstFrameOffset,
  createSpareFile,
  activateSpareFile,
  randomHexId,
  parseSegmentFile,
  readSegmentHeader,
  type Segment,
  type SegmentDirectory,
} from './segment.ts';

export interface OpenLogOptions {
  readonly files: FileSystem;
  readonly runtime: Runtime;
  readonly dir: string;
  readonly clusterName: string;
  readonly segmentBytes: number;
}

export interface OpenLog {
  readonly lock: DirectoryLock;
  readonly location: SegmentDirectory;
  readonly salt: number;
  /** The segments, oldest first. */
  readonly segments: Segment[];
  readonly recovery: WalScanner;
}

export const snapshotsDirectory = 'snapshots';

const isTempFile = (name: string): boolean => name.endsWith('.tmp');
const isSegment = (name: string): boolean => parseSegmentFile(name) !== undefined;

/** Returns whether a file name belongs to the WAL. Other files are never touched. */
const isWalFile = (name: string): boolean =>
  isTempFile(name) || isSegment(name) || name.startsWith('lock-') || name === identityFile;

export async function openLog(location: OpenLogOptions): Promise<OpenLog> {
  const { files, dir, clusterName } = location;
  await files.makeDirectory(dir);
  const lock = await files.lock(dir);
  const segments: Segment[] = [];
  try {
    const { storeId } = (await readIdentity(files, dir, clusterName)) ?? (await createLog(location));
    // Create the snapshots directory only after the identity file has been written. A crash then never leaves
    // snapshots without an identity file. If a later start finds that combination, it can safely reject the
    // directory.
    await files.makeDirectory(`${dir}/${snapshotsDirectory}`);
    await files.syncDirectory(dir);
    // Earlier releases let every user read these files.
    for (const name of await files.list(dir))
      if (isSegment(name) || name === identityFile) await files.makePrivate?.(`${dir}/${name}`);
    const directory = { files, dir, storeId };
    const salt = Number.parseInt(storeId.slice(0, 8), 16) | 0;
    const recovery = new WalScanner(storeId, salt);
    const orphanedFiles = await readSegments(directory, recovery, segments);
    recovery.finish();
    if (recovery.damage.length === 0 && recovery.end !== undefined)
      await repairTail(directory, recovery.end, orphanedFiles);
    return { lock, location: directory, salt, segments, recovery };
  } catch (error) {
    // Ignore cleanup errors, so that the original error is reported.
    for (const { file } of segments) await file.close().catch(() => {});
    await lock.release().catch(() => {});
    throw error;
  }
}

async function createLog(location: OpenLogOptions): Promise<LogIdentity> {
  const { files, dir, runtime, segmentBytes, clusterName } = location;
  const names = await files.list(dir);
  for (const name of names) {
    // A new volume has `lost+found` at its root.
    if (!isWalFile(name) && name !== snapshotsDirectory && name !== 'lost+found')
      throw storageForeign(`it contains ${JSON.stringify(name)} but no Raft log`);
  }
  for (const name of names) {
    if (name === snapshotsDirectory || (isSegment(name) && !(await isUnusedSegment(files, `${dir}/${name}`))))
      throw storageCorrupt('its identity file is missing');
  }
  // Delete the leftovers of an earlier attempt to create the log.
  for (const name of names) if (isTempFile(name) || isSegment(name)) await files.unlink(`${dir}/${name}`);
  await syncAncestors(files, dir);
  const identity = { storeId: randomHexId(runtime, 16), clusterName };
  const spare = await createSpareFile(location, randomHexId(runtime, 8), segmentBytes);
  try {
    await activateSpareFile({ files, dir, storeId: identity.storeId }, spare, 1);
  } finally {
    await spare.file.close();
  }
  await writeIdentity(files, dir, identity);
  return identity;
}

/** Reads all segments into `recovery`, and returns the names of the files that the log doesn't refer to. */
async function readSegments(
  { files, dir }: SegmentDirectory,
  recovery: WalScanner,
  segments: Segment[],
): Promise<readonly string[]> {
  const orphanedFiles: string[] = [];
  let bytes = Buffer.alloc(0);
  for (const name of await files.list(dir)) {
    const parsed = parseSegmentFile(name);
    if (isTempFile(name)) orphanedFiles.push(name);
    if (parsed === undefined) continue;
    const path = `${dir}/${name}`;
    const file = await files.open(path, 'durable');
    const sizeBytes = await file.size();
    const segment = { ...parsed, path, sizeBytes, file };
    segments.push(segment);
    // Segments normally have the same size, so one buffer is reused for all of them.
    if (bytes.length !== sizeBytes) bytes = Buffer.alloc(sizeBytes);
    await file.read(bytes, 0);
    if (recovery.add(segment, bytes)) continue;
    segments.pop();
    await file.close();
    orphanedFiles.push(name);
  }
  return orphanedFiles;
}

/**
 * Repairs the end of the log after a crash: erases a partially written batch, deletes orphaned files, and
 * writes the last complete batch again. That batch may exist only in the page cache, because the kernel
 * doesn't retry a write after a failed sync.
 */
async function repairTail(
  { files, dir }: SegmentDirectory,
  end: LogEnd,
  orphanedFiles: readonly string[],
): Promise<void> {
  const { file } = end.segment;
  if (end.tornEnd > end.position) await file.write(new Uint8Array(end.tornEnd - end.position), end.position);
  if (end.lastBatch !== undefined) await file.write(end.lastBatch.bytes, end.lastBatch.position);
  for (const name of orphanedFiles) await files.unlink(`${dir}/${name}`);
  await files.syncDirectory(dir);
}

/** Returns whether a segment is complete and has no frames, as an interrupted `createLog` leaves it. */
async function isUnusedSegment(files: FileSystem, path: string): Promise<boolean> {
  const file = await files.open(path, 'read');
  try {
    const bytes = Buffer.alloc(2 * firstFrameOffset);
    await file.read(bytes, 0);
    const isComplete = readSegmentHeader(bytes)?.sizeBytes === (await file.size());
    return isComplete && bytes.subarray(firstFrameOffset).every((byte) => byte === 0);
  } finally {
    await file.close();
  }
}
