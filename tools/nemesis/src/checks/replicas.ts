// Checks that the replicas of the store are equal.
import type { ReplicaReport } from '../messages.ts';
import type { Violation } from './violation.ts';

/** @param reports - each node's report, with the hashes of one index */
export function checkReplicas(reports: ReadonlyMap<string, ReplicaReport>): Violation[] {
  const hashes = new Set([...reports.values()].map(({ digest }) => digest?.hash));
  return hashes.size > 1
    ? [{ rule: 'unequal-replicas', details: JSON.stringify(Object.fromEntries(reports)) }]
    : [];
}
