// Takes a deleted member out of its totals. The reports are stored by the write that deletes the member, and need
// nothing but its ledger, so a member that can't start or can't be measured is still deleted.

import type { ClusterManager, EntityDeletion } from '@actor/cluster';
import { message } from '@actor/core';
import { randomIdOn } from './hosting.ts';
import { measure } from './measurement.ts';
import { type Ledger, newLedger } from './member-ledger.ts';
import { LedgerUpdate } from './member-reports.ts';
import { Ledgers } from './total-reporter.ts';
import type { AnyTotal } from './total.ts';

export async function reportDeletion(
  total: AnyTotal,
  deletion: EntityDeletion,
  cluster: ClusterManager,
): Promise<void> {
  const { runtime } = cluster.system;
  const ledger: Ledger = (await deletion.getItem(Ledgers, total.name)) ?? newLedger(randomIdOn(cluster));
  let update = new LedgerUpdate(total, ledger, runtime.wallMs());
  try {
    // The ledger lacks the readings since the member's last report.
    update.reportDeletion(measure(total, deletion.readState()));
  } catch (error) {
    deletion.log.warn(
      { err: error, total: total.name, entity: deletion.id },
      'failed to measure a member that is being deleted, so its total keeps the amounts of its last report',
    );
    update = new LedgerUpdate(total, ledger, runtime.wallMs());
    update.reportDeletion(undefined);
  }
  for (const report of update.reports)
    deletion.send(total, report.share.group, message('reportShare', { member: deletion.id, ...report }));
}
