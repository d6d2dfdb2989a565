// Checks that the responses of a counter agree with the one list of adds that it has stored.
import type { Violation } from './violation.ts';
import { checkWrites, type Write } from './writes.ts';

export interface CounterCall extends Write<number> {
  readonly name: 'add' | 'read';
  /** The highest count that any call had returned when this call started. */
  readonly knownCount: number;
}

export interface CounterHistory {
  readonly key: string;
  readonly calls: readonly CounterCall[];
  readonly stored: readonly number[];
  /** The adds that the counter had after it was deleted. */
  readonly afterDeletion: readonly number[];
}

export function checkCounter({ key, calls, stored, afterDeletion }: CounterHistory): Violation[] {
  const adds = calls.filter(({ name }) => name === 'add');
  const violations = checkWrites(key, adds, stored);
  const storedIds = new Set(stored);
  for (const { name, id, response, knownCount } of calls) {
    if (!response.isOk) continue;
    const count = response.value;
    const call = `${name} ${id} of ${key} returned ${count}`;
    if (count < knownCount + (name === 'add' ? 1 : 0))
      violations.push({ rule: 'stale', details: `${call} after an earlier call had returned ${knownCount}` });
    const isForked = name === 'add' ? storedIds.has(id) && stored[count - 1] !== id : count > stored.length;
    if (isForked) violations.push({ rule: 'forked', details: `${call}, which the stored adds contradict` });
  }
  // An add that timed out may still arrive after the deletion, so only the earlier adds count.
  if (afterDeletion.some((id) => storedIds.has(id)))
    violations.push({ rule: 'not-deleted', details: `${key} still has its adds after its deletion` });
  return violations;
}
