// Logs the calls of an undo that don't match its successful attempt.

import type { Logger } from '@actor/core';
import type { CallRecord } from '../history/records.ts';
import type { UndoAttempt } from '../replay/undo-attempt.ts';

const namesMax = 20;

/** @param records - The stored calls of all attempts of the undo. */
export function reportEndOfUndo(
  { log }: { readonly log: Logger },
  step: string,
  attempt: UndoAttempt,
  records: readonly CallRecord[] = [],
): void {
  const names = attempt.findUnrepeatedCalls(records);
  if (names.length > 0)
    log.error(
      { step, calls: names.slice(0, namesMax), count: names.length },
      'a retried undo returned without repeating a call that an earlier attempt had made; that call took effect, so check whether the step was compensated twice',
    );
  void attempt
    .nextChange()
    .then(() => log.warn({ step }, 'an undo made a call after it had returned; the call was not sent'));
}
