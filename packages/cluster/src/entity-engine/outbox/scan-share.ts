// Maps the positions in a store's queue to the parts that a node scans. All nodes must divide a queue in
// the same way, or a deploy would leave parts unscanned.

import type { QueueHeadsOptions } from '@actor/core/plugin';

/** The parts of a queue that this node scans. The queue is divided into `count` equal parts. */
export interface ScanShare {
  readonly count: number;
  readonly isMine: (part: number) => boolean;
}

const positionPrefixRange = 2 ** 32;
/**
 * The maximum number of ranges in a scan, each of which costs the store a lookup. Only a type with over 2,000 shards
 * can exceed it.
 */
const rangesMax = 1_000;

export const scanPartOfPosition = (position: string, { count }: ScanShare): number =>
  Math.floor((Number.parseInt(position.slice(0, 8) || '0', 16) * count) / positionPrefixRange);

const startOfPart = (part: number, { count }: ScanShare): string =>
  Math.ceil((part * positionPrefixRange) / count)
    .toString(16)
    .padStart(8, '0');

/** Returns the cursor from which to continue after a position, or undefined if this node scans no later part. */
export function nextCursorInScanShare(position: string, share: ScanShare): string | undefined {
  const current = scanPartOfPosition(position, share);
  for (let part = current; part < share.count; part += 1)
    if (share.isMine(part)) return part === current ? position : startOfPart(part, share);
  return undefined;
}

/** Returns the positions of this node's parts. Adjacent parts form one range. Too many ranges give undefined. */
export function rangesOfScanShare(share: ScanShare): QueueHeadsOptions['ranges'] {
  const ranges = [];
  for (let part = 0; part < share.count; part += 1) {
    if (!share.isMine(part)) continue;
    const from = startOfPart(part, share);
    while (part < share.count && share.isMine(part)) part += 1;
    ranges.push({ from, to: part < share.count ? startOfPart(part, share) : undefined });
  }
  return ranges.length > rangesMax ? undefined : ranges;
}
