// Checks that the replicas of the store are equal, and that the log has no patch while a release may return.
import type { ReplicaReport } from '../messages.ts';
import type { Violation } from './violation.ts';

/** @param reports - each node's report, with the hashes of one index */
export function checkReplicas(
  reports: ReadonlyMap<string, ReplicaReport>,
  mayHavePatches: boolean,
): Violation[] {
  const violations: Violation[] = [];
  const details = JSON.stringify(Object.fromEntries(reports));
  const all = [...reports.values()];
  if (new Set(all.map(({ digest }) => digest?.hash)).size > 1)
    violations.push({ rule: 'unequal-replicas', details });
  if (!mayHavePatches && all.some(({ patchCount }) => patchCount > 0))
    violations.push({ rule: 'early-patch', details });
  return violations;
}
