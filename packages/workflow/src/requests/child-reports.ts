// Handles the reports with which children announce their end, and updates the parent's list of detached
// children (see history/detached-children.ts).
//
// A child that is done but has unfinished descendants says so in its report. If the parent can still be
// cancelled, it replies true. The child then stays stored, so that a cancellation can find the descendants
// through it, and repeats its report until they have ended or the parent no longer replies true.

import { type DetachedChild, isDetachedChild } from '../history/detached-children.ts';
import { findChildOutcome, hasEnded } from '../history/history.ts';
import type { SendRequest } from '../handle/messages.ts';
import { addDetachedChildren } from '../runs/children.ts';
import { handleSendRequest } from './requests.ts';
import type { Runner } from '../runs/runner.ts';

/** Handles a child's report. Returns true if the child must stay stored and report again. */
export async function handleChildReport(runner: Runner, request: SendRequest): Promise<true | undefined> {
  const { history } = runner.journal;
  const { key, withDescendants } = request;
  const { summary, round, isUntold } = history;
  const isRepeated = findChildOutcome(history, key) !== undefined;
  // A run that has ended still passes a cancellation on while it has a notification to send.
  const mayCancel = !hasEnded(summary) || isUntold === true;
  if (mayCancel && isDetachedChild(history, key)) {
    if (withDescendants === undefined) runner.removeDetachedChild(key);
  } else if (mayCancel && withDescendants !== undefined) {
    const isAwaited = !isRepeated && summary.state !== 'done' && key.startsWith(`${round?.token}-`);
    const child: DetachedChild = { workflow: withDescendants.workflow, id: withDescendants.id, key };
    if (isAwaited) addDetachedChildren(runner, [child]);
  }
  const isNeeded = mayCancel && isDetachedChild(history, key);
  await (isRepeated ? runner.flush({ isShared: true }) : handleSendRequest(runner, request));
  return isNeeded || undefined;
}
