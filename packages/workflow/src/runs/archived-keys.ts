// Remembers the chosen keys that no longer fit into a run's history. They become deduplication keys of the run's entity,
// which retains them like any other. The write that drops a key from the history also stores it there.

import { type OwnWritesContext, shortHash } from '@actor/core/internal';
import type { CallIdentity } from '../handle/messages.ts';
import { findReceipt, type History } from '../history/history.ts';
import { makeRoomFor, type Receipt } from '../history/receipts.ts';

type EntityKeys = Pick<
  OwnWritesContext<never, unknown, unknown>,
  'addDeduplicationKey' | 'findDeduplicationKey'
>;

/** A key belongs to one run, so a later run with the same id may use it again. This is a stored format. */
const toEntityKey = ({ first, round }: History, { name, key }: Receipt): string =>
  `workflow-send ${shortHash(JSON.stringify([(first ?? round)?.token, name, key]))}`;

/** Makes room for a receipt. Returns true if that has changed the history, so that the next write must be a snapshot. */
export function archiveOldKeys(entity: EntityKeys, history: History, next: Receipt): boolean {
  // Before the start, the limit of the inbox leaves room for every key.
  const evicted = history.round === undefined ? [] : makeRoomFor(history, next);
  // Only a generated key has an expiry time, unless a gateway's client has sent it.
  for (const receipt of evicted)
    if (receipt.untilMs === undefined || receipt.digest !== undefined)
      entity.addDeduplicationKey(toEntityKey(history, receipt), true);
  return evicted.length > 0;
}

/** Returns false if the message's key can't be archived, and otherwise looks it up. */
export function isKeyArchived(
  entity: EntityKeys,
  history: History,
  call: Receipt & CallIdentity,
): false | Promise<boolean> {
  return (
    history.evictedReceiptMs !== undefined &&
    (call.retryMs === undefined || call.digest !== undefined) &&
    findReceipt(history, call.name, call.key) === undefined &&
    entity.findDeduplicationKey(toEntityKey(history, call))
  );
}
