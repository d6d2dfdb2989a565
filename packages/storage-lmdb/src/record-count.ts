// Compares the records that a scan of a whole file finds with the number that LMDB stores with each commit. Only this
// detects damage to a page's own structure, which can hide records and leave their neighbors intact.

import { storageCorrupt } from '@actor/core/plugin';

import { withIntactKeys } from './checked-scan.ts';
import type { RecordReader } from './record-file.ts';

const afterAllKeys = Buffer.of(255, 255);
const partBytes = 1_048_576;
/** Counting this much for each record also bounds the number of records in a part. */
const recordOverheadBytes = 512;

export function assertRecordCount(foundCount: number, storedCount: number): void {
  if (foundCount !== storedCount)
    throw storageCorrupt(`a scan found ${foundCount} records, but the file should have ${storedCount}`);
}

/** Implements `StateIndex.verify` for one commit. The cursor has the count so far and the next key. */
export function verifyPart(
  file: Pick<RecordReader, 'range'>,
  storedCount: number,
  cursor = '0:00',
): string | undefined {
  const [countText, keyHex = ''] = cursor.split(':');
  const rest = file.range({ from: Buffer.from(keyHex, 'hex'), before: afterAllKeys });
  let [count, bytes] = [Number(countText), 0];
  for (const { key, value } of withIntactKeys(rest)) {
    if (bytes >= partBytes) return `${count}:${key.toString('hex')}`;
    count += 1;
    bytes += value.length + recordOverheadBytes;
  }
  assertRecordCount(count, storedCount);
  return undefined;
}
