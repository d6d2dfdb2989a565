// Fuzzes a Raft log segment. The log is opened, read and appended to, and must be intact when it is reopened.
import { silentLogger, systemRuntime } from '@actor/core';
import { type LogWrite } from '@actor/core/plugin';
import { checksum } from '../../../../packages/raft/src/storage/wal/checksum.ts';
import {
  chainChecksum,
  frameType,
  headerBytes,
  paddedFrameBytes,
  viewOf,
} from '../../../../packages/raft/src/storage/wal/frame.ts';
import { fileHeaderBytes } from '../../../../packages/raft/src/storage/wal/file-header.ts';
import { fileStorage, type WriteAheadLog } from '../../../../packages/raft/src/storage/wal/wal.ts';
import { memoryFileSystem, type Files } from '../memory-disk.ts';
import { assertThat } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const [dir, segmentBytes] = ['log', 16_384];
/** The log id that the `randomBytes` stub below produces. */
const salt = 0x07070707;
const group = 1;

function openLog(files: Files): WriteAheadLog {
  const runtime = { ...systemRuntime(), randomBytes: (length: number) => new Uint8Array(length).fill(7) };
  const context = { runtime, files: memoryFileSystem(files), logger: silentLogger, clusterName: 'shop' };
  return fileStorage({ dir, segmentBytes })(context);
}

async function writeLog(...appends: readonly LogWrite[]): Promise<Files> {
  const files: Files = new Map();
  const log = openLog(files);
  await log.start();
  for (const write of appends) await log.append([write]);
  await log.stop();
  return files;
}

const entries = (from: number, to: number, bytes = 5) =>
  Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term: 1,
    kind: 0,
    data: Buffer.alloc(bytes, 'value'),
  }));
const snapshot = { index: 4, term: 1, data: Buffer.from('members') };
const logs = [
  await writeLog({ group, entries: entries(1, 3), hardState: { term: 1, vote: 'a', commit: 2 } }),
  await writeLog(
    { group, entries: entries(1, 6) },
    { group: 2, entries: entries(1, 1, 300) },
    { group, snapshot, dropThrough: { index: 4, term: 1 } },
    { group, entries: entries(7, 8) },
  ),
];
const [first = new Map<string, Buffer>()] = logs;
const segment = [...first.keys()].find((path) => path.endsWith('.wal')) ?? '';

/** Returns the segment's content without its trailing zeros. */
function usedBytes(files: Files): Uint8Array {
  const content = files.get(segment) ?? Buffer.alloc(0);
  return content.subarray(0, content.findLastIndex((byte) => byte !== 0) + 1);
}

/** Fixes the checksums of the file header and of every frame. */
function seal(input: Uint8Array): Uint8Array {
  const content = Buffer.alloc(segmentBytes);
  content.set(input);
  const view = viewOf(content);
  view.setInt32(12, checksum(view, 16, fileHeaderBytes, checksum(view, 0, 12, 0)), true);
  let chain = salt;
  for (let at = fileHeaderBytes; at + headerBytes <= segmentBytes;) {
    const type = view.getUint8(at + 12);
    const end = at + paddedFrameBytes(view.getUint32(at + 8, true));
    if (type === 0 || type > frameType.commit || end > segmentBytes) break;
    const isCommit = type === frameType.commit;
    view.setInt32(at + 4, isCommit ? chain : checksum(view, at + headerBytes, end, salt), true);
    view.setInt32(at, checksum(view, at + 4, at + headerBytes, salt), true);
    chain = isCommit ? salt : chainChecksum(view, at, chain);
    at = end;
  }
  return content;
}

export const segments: FuzzTarget = {
  seeds: logs.map(usedBytes),
  seal,
  read: async (input) => {
    const files = new Map(first);
    const content = Buffer.alloc(Math.max(segmentBytes, input.length));
    content.set(input);
    files.set(segment, content);
    const log = openLog(files);
    await log.start();
    let next: number;
    try {
      const { base, last } = log.state(group);
      next = last.index + 1;
      if (last.index > base.index)
        await log.read(group, Math.max(base.index + 1, last.index - 9), last.index, 1_000);
      await log.append([{ group, entries: entries(next, next) }]);
    } finally {
      await log.stop();
    }
    const reopened = openLog(files);
    await reopened.start();
    assertThat(
      reopened.damage().length === 0,
      `The log is corrupt after an append: ${reopened.damage()[0]?.why}`,
    );
    assertThat(
      reopened.state(group).last.index === next,
      'The last appended entry is missing after reopening the log.',
    );
    await reopened.stop();
  },
};
