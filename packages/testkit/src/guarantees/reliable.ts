// Checks reliable tells: every acknowledged reliable tell was processed, and no actor's state has applied the
// same message twice. Reminders are checked in the same way: once a reminder is due, its message must have
// been processed.

import type { History } from '../history.ts';
import type { Violation } from './violation.ts';

/**
 * Returns a violation for each reliable tell that was applied twice, or acknowledged but lost.
 *
 * @example
 * expect(checkReliable(result.history)).toEqual([]);
 */
export function checkReliable(history: History): readonly Violation[] {
  const descriptions = new Map<number, string>();
  const acknowledged = new Map<number, string>();
  const processed = new Set<number>();
  const duplicates = new Map<string, string>();
  for (const event of history) {
    if (event.kind === 'entrusted')
      descriptions.set(event.id, `${event.id} from ${event.sender} to ${event.receiver}`);
    if (event.kind === 'settled' && event.how === 'value') {
      const message = descriptions.get(event.id);
      if (message !== undefined) acknowledged.set(event.id, message);
    }
    if (event.kind === 'reminds') for (const id of event.ids) processed.add(id);
    if (event.kind !== 'holds') continue;
    const { state, ids, atMs } = event;
    const held = new Set<number>();
    for (const id of ids) {
      const what = `${state} ${id}`;
      if (held.has(id) && !duplicates.has(what))
        duplicates.set(
          what,
          `${state} has processed ${descriptions.get(id) ?? id} twice, as seen at ${atMs} ms.`,
        );
      held.add(id);
      processed.add(id);
    }
  }
  const unprocessed = [...acknowledged].filter(([id]) => !processed.has(id));
  return [
    ...duplicates.values(),
    ...unprocessed.map(([, message]) => `The reliable tell ${message} was acknowledged but never processed.`),
  ].map((text) => ({ promise: 'G3', text }));
}
