// Keeps a total exact when an import replaces a member, and warns if the stored data is not enough for that.
//
// An export without a ledger is older than all of the stored ledger's shares. So the member gets that ledger as it was
// at its start. Its next report then replaces the first share, and a recount removes the others.

import type { EntityRestore } from '@actor/cluster';
import { judgeShare, type Ledger, newLedger, sharesOf } from './member-ledger.ts';
import { Ledgers } from './total-reporter.ts';
import { type AnyTotal, keepMsOf } from './total.ts';

export async function restoreLedger(total: AnyTotal, restore: EntityRestore): Promise<void> {
  const { exported, stored } = await restore.getItem(Ledgers, total.name);
  if (exported === undefined && stored !== undefined)
    restore.putItem(Ledgers, total.name, newLedger(stored.id));
  if (Object.keys(total.options.cumulative ?? {}).length === 0) return;
  const warn = (what: string): void =>
    restore.warn(
      `The total "${total.name}" ${what}. Unless you have restored its groups from the same export, check their cumulative values after the recount.`,
    );
  if (exported === undefined && stored === undefined)
    warn('may count a restored member twice, because neither its export nor the store has its shares');
  else if (exported === undefined)
    warn(
      'counts a restored member twice if it was moved or deleted between the export and its first recount',
    );
  else if (restore.ageMs > keepMsOf(total) && !areAllListed(exported, stored))
    warn('may count a restored member twice, because the export is older than keepMs');
  else if (stored?.id === exported.id && stored.settledMove > exported.moves)
    warn(
      "can't take back all that a restored member has added since the export, because it has left too many groups",
    );
}

/** A group forgets a share only after its ledger has stopped listing it. */
const areAllListed = (exported: Ledger, stored: Ledger | undefined): boolean =>
  sharesOf(exported).every((share) => judgeShare(stored, share) === 'listed');
