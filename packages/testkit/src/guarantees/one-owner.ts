// Checks that an entity has one owner at a time. No process may run an entity under another process's
// ownership epoch, or after a later epoch has started. Locks are checked in the same way, with their fencing
// token as the epoch. A node that the cluster evicts must have no lease time left. Without consensus there
// are no epochs and an entity may be active twice, so nothing is checked.

import { type History, processOf, type Recorded } from '../history.ts';
import type { Violation } from './violation.ts';

/**
 * Returns a violation for each time that an entity or a lock had two owners.
 *
 * @example
 * expect(checkOneOwner(result.history)).toEqual([]);
 */
export function checkOneOwner(history: History): readonly Violation[] {
  const violations: Violation[] = [];
  const latest = new Map<string, Recorded & { readonly kind: 'acted' }>();
  for (const event of history) {
    if (event.kind === 'evicted' && event.leaseLeftMs > 0) {
      const text = `${event.process} was evicted at ${event.atMs} ms, ${Math.ceil(event.leaseLeftMs)} ms before its lease expired.`;
      violations.push({ promise: 'G4', text });
    }
    if (event.kind !== 'acted' || event.epoch === undefined) continue;
    const { entity, epoch, life, atMs } = event;
    const last = latest.get(entity);
    const isSame = last?.epoch === epoch && processOf(last.life) === processOf(life);
    if (last?.epoch === undefined || epoch > last.epoch || isSame) {
      latest.set(entity, event);
      continue;
    }
    const text = `${life} acted in epoch ${epoch} at ${atMs} ms, after ${last.life} acted in epoch ${last.epoch}.`;
    violations.push({ promise: 'G4', text });
  }
  return violations;
}
