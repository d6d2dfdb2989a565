// Checks what counters, transfers and sales have in common: a write is stored as often as its response says.
import type { Response } from '../messages.ts';
import type { Violation } from './violation.ts';

export interface Write<T> {
  readonly id: number;
  readonly response: Response<T>;
}

export function countById(ids: readonly number[]): ReadonlyMap<number, number> {
  const counts = new Map<number, number>();
  for (const id of ids) counts.set(id, (counts.get(id) ?? 0) + 1);
  return counts;
}

/** @param stored - the ids that the entity `key` holds at the end */
export function checkWrites(
  key: string,
  writes: readonly Write<unknown>[],
  stored: readonly number[],
): Violation[] {
  const violations: Violation[] = [];
  const counts = countById(stored);
  for (const { id, response } of writes) {
    const count = counts.get(id) ?? 0;
    if (response.isOk && count === 0)
      violations.push({ rule: 'lost', details: `${key} lacks the acknowledged write ${id}` });
    if (count > 1) violations.push({ rule: 'repeated', details: `${key} has write ${id} ${count} times` });
    if (!response.isOk && response.outcome === 'none' && count > 0)
      violations.push({
        rule: 'refused-but-applied',
        details: `${key} has write ${id}, which failed with ${response.code} and the outcome none`,
      });
  }
  return violations;
}
