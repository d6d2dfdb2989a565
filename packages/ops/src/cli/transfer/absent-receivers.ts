// Finds the receivers of a file's messages that have no `entity` record in it, with bounded memory.

import type { FileRecord } from '@actor/core/internal';

const receiversPerRoundMax = 100_000;
const receiversPerListMax = 1_000;

/** Yields lists of `type/id`. Each round reads the file twice. */
export async function* findAbsentReceivers(
  records: () => AsyncIterable<FileRecord>,
): AsyncIterable<readonly string[]> {
  for (let [after, isLastRound] = [0, false]; !isLastRound;) {
    const receivers = new Set<string>();
    for await (const { receiver, number } of records()) {
      if (receiver === undefined || number <= after) continue;
      after = number;
      if (receivers.add(receiver).size === receiversPerRoundMax) break;
    }
    isLastRound = receivers.size < receiversPerRoundMax;
    for await (const { record, type, id } of records())
      if (record === 'entity') receivers.delete(`${type}/${id}`);
    for (const left = [...receivers]; left.length > 0;) yield left.splice(0, receiversPerListMax);
  }
}
