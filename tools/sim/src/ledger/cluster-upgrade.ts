// Calls `cluster.upgrade()` in a seed with a release. The call must fail while a node runs the release, and succeed otherwise.
import type { ClusterManager } from '@actor/cluster';
import { isActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { Ledger } from './ledger.ts';

/** A node that has just crashed stays registered until its lease has expired, which fails the first attempts. */
const attemptsMax = 60;

export async function expectRefusal(cluster: ClusterManager, ledger: Ledger): Promise<void> {
  try {
    await cluster.upgrade();
    ledger.violate('upgrade', undefined, 'upgrade() succeeded while a node ran the release.');
  } catch (error) {
    if (!isActorError(error)) throw error;
    ledger.note(undefined, `upgrade() fails: ${error.message}`);
    if (error.code === 'ACTOR_PROTOCOL_MISMATCH') ledger.count('upgrades that the release has blocked');
  }
}

/** Resolves with true if the cluster is upgraded. */
export async function expectUpgrade(
  cluster: ClusterManager,
  ledger: Ledger,
  backOff: () => Promise<void>,
): Promise<boolean> {
  let failure = '';
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    try {
      await cluster.upgrade();
      ledger.note(undefined, 'the cluster is upgraded');
      ledger.count('upgrades');
      return true;
    } catch (error) {
      failure = messageOf(error);
      ledger.note(undefined, `upgrade() fails: ${failure}`);
      await backOff();
    }
  }
  ledger.violate('upgrade', undefined, `upgrade() still fails: ${failure}`);
  return false;
}
