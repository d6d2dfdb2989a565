// Serializes records for a snapshot or a backup. This is a stored format, with sizes in bytes and big-endian numbers:
//
//   format 1 | { key length 2 | record length 4 | key | record } | six zeros

import { storageCorrupt, storageForeign } from '@actor/core/plugin';

import type { KeyRange, RecordReader } from '../record-file.ts';
import { readRequiredRecordData } from '../record.ts';
import { keyAfter } from '../state-keys.ts';
import type { RecordChange } from './committed-records.ts';

const format = 1;
const headerBytes = 6;
const chunkBytes = 262_144;
/** Counting this much for each record also bounds the number of records in a chunk or a batch. */
const recordOverheadBytes = 128;

/**
 * @param open - returns the records, and throws if they can't be read any more
 * @param checkCount - gets the number of records before the stream is marked as complete, and may throw
 */
export function* encodeRecords(
  open: () => Pick<RecordReader, 'range'>,
  { from, before }: KeyRange,
  checkCount?: (count: number) => void,
): Iterable<Uint8Array> {
  let count = 0;
  yield Buffer.of(format);
  for (let start: Buffer | undefined = from; start !== undefined;) {
    const parts: Buffer[] = [];
    const records = open().range({ from: start, before });
    let bytes = 0;
    start = undefined;
    for (const { key, value } of records) {
      const header = Buffer.allocUnsafe(headerBytes);
      header.writeUInt32BE(value.length, header.writeUInt16BE(key.length));
      parts.push(header, key, value);
      count += 1;
      bytes += key.length + value.length + recordOverheadBytes;
      if (bytes < chunkBytes) continue;
      start = keyAfter(key);
      break;
    }
    yield Buffer.concat(parts);
  }
  checkCount?.(count);
  yield Buffer.alloc(headerBytes);
}

/**
 * Decodes a stream whose chunks may be split anywhere, into batches of about `batchBytes`.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the stream is incomplete or a checksum doesn't match.
 */
export async function* decodeRecords(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  batchBytes: number,
): AsyncIterable<readonly RecordChange[]> {
  let [parts, bufferedBytes, wantedBytes] = [[] as Uint8Array[], 0, 1];
  let [batch, bytes] = [[] as RecordChange[], 0];
  let [hasStarted, hasEnded] = [false, false];
  for await (const chunk of chunks) {
    parts.push(chunk);
    bufferedBytes += chunk.length;
    if (bufferedBytes < wantedBytes) continue;
    let rest = Buffer.concat(parts);
    if (!hasStarted && rest[0] !== format) throw storageForeign('its snapshot has an unknown format');
    if (!hasStarted) [rest, hasStarted] = [rest.subarray(1), true];
    for (; rest.length >= (wantedBytes = frameBytesOf(rest)); rest = rest.subarray(wantedBytes)) {
      if (hasEnded) throw storageCorrupt('a snapshot continues after its end');
      const key = rest.subarray(headerBytes, headerBytes + rest.readUInt16BE());
      const record = rest.subarray(headerBytes + key.length, wantedBytes);
      hasEnded = key.length === 0;
      if (hasEnded) continue;
      readRequiredRecordData(key, record, 'a record of a snapshot');
      batch.push({ key, record });
      bytes += wantedBytes + recordOverheadBytes;
      if (bytes < batchBytes) continue;
      yield batch;
      [batch, bytes] = [[], 0];
    }
    [parts, bufferedBytes] = [[rest], rest.length];
  }
  if (!hasEnded || bufferedBytes > 0) throw storageCorrupt('a snapshot is cut off');
  yield batch;
}

const frameBytesOf = (bytes: Buffer): number =>
  headerBytes + (bytes.length < headerBytes ? 0 : bytes.readUInt16BE() + bytes.readUInt32BE(2));
