// Checks that every ask settles exactly once and by its deadline, and that it gets a reply only if an actor
// received it. A stream has no deadline, but must not hang.

import type { History, ProcessId, Recorded } from '../history.ts';
import type { Violation } from './violation.ts';

/** The tolerance for timer delays and for the event loop turn in which a promise settles. */
const deadlineToleranceMs = 5;

const callNames = { asked: 'Ask', opened: 'Stream' };

/**
 * Returns a violation for each ask or stream that settled late, twice or never.
 *
 * @example
 * expect(checkSettles(result.history)).toEqual([]);
 */
export function checkSettles(history: History): readonly Violation[] {
  const violations: Violation[] = [];
  const addViolation = (text: string): void => void violations.push({ promise: 'G5', text });
  const waiting = new Map<number, Recorded & { readonly kind: 'asked' | 'opened'; isSettled: boolean }>();
  const received = new Set<number>();
  const crashed = new Set<ProcessId>();
  const leaving = new Set<ProcessId>();
  for (const event of history) {
    if (event.kind === 'process-crashed') crashed.add(event.process);
    if (event.kind === 'process-leaving') leaving.add(event.process);
    // The delivery of a reliable tell or a resumed stream is not recorded under the id of the call. Count
    // these calls as received, because other checks verify their delivery.
    const isCheckedElsewhere =
      event.kind === 'entrusted' || (event.kind === 'opened' && event.isFollowed === true);
    if (event.kind === 'received' || isCheckedElsewhere) received.add(event.id);
    if (event.kind === 'asked' || event.kind === 'opened')
      waiting.set(event.id, { ...event, isSettled: false });
    if (event.kind !== 'settled') continue;
    const ask = waiting.get(event.id);
    if (ask === undefined) continue;
    const lateMs = ask.kind === 'asked' ? event.clockMs - ask.deadlineMs - event.heldMs : 0;
    if (ask.isSettled) addViolation(`${callNames[ask.kind]} ${event.id} settled twice.`);
    if (lateMs > deadlineToleranceMs)
      addViolation(`Ask ${event.id} of ${ask.process} settled ${lateMs.toFixed(1)} ms after its deadline.`);
    if (event.how === 'value' && !received.has(event.id)) {
      addViolation(`${callNames[ask.kind]} ${event.id} got a reply, but was never received.`);
    }
    // A stream that is reopened after each failure may end early only if its consumer cancels it.
    if (ask.kind === 'opened' && ask.isFollowed && event.how === 'error' && !leaving.has(ask.process))
      addViolation(
        `Stream ${event.id} of ${ask.process} should have resumed, but failed with ${event.code}.`,
      );
    ask.isSettled = true;
  }
  for (const [id, { process, kind, isSettled }] of waiting) {
    if (!isSettled && !crashed.has(process))
      addViolation(`${callNames[kind]} ${id} of ${process} never settled.`);
  }
  return violations;
}
