// Checks each run at the end of the simulation. It must have ended, and its ledger must match its final state.
import { hasReturned, type Ledger, mayCancel, mayHaveEnded } from './ledger.ts';
import type { End, Finding, RunRecord } from './ledger.ts';
import { purseFindings } from './purse.ts';
import { modelFindings } from './model-verdict.ts';

export const isUnfinished = ({ status }: RunRecord): boolean =>
  status !== undefined && !['new', 'done', 'cancelled'].includes(status.state);

export function checkRun(ledger: Ledger, run: RunRecord): void {
  // The function may have asked for a child that never started.
  if (run.parent !== undefined && run.executions.length === 0) return;
  if (isUnfinished(run))
    return ledger.violate('progress', run, `The run never ended: ${JSON.stringify(run.status)}`);
  if (!mayHaveEnded(run) && run.end === undefined)
    return ledger.violate('progress', run, 'The run disappeared although its function never returned.');
  const [end = 'done'] = [...validEnds(ledger, run), ...possibleEnds(run)];
  ledger.count(`runs ${end}`);
  if (run.cancelledBy?.has(undefined) === false) ledger.count('runs cancelled by a final failure');
  for (const [rule, text] of findings(ledger, run, end)) ledger.violate(rule, run, text);
  const seen = new Set(run.executions.flatMap(({ messages }) => messages));
  for (const { id, acknowledgedMs } of run.messages) {
    if (acknowledgedMs === undefined) continue;
    if (seen.has(id)) ledger.count('messages consumed');
    else ledger.count('messages left over');
  }
}

/**
 * Returns the final states that the run may have had. A run can be deleted before any caller has seen its
 * end, and its ledger must then match one of these states.
 */
function possibleEnds(run: RunRecord): readonly End[] {
  if (run.end !== undefined) return [run.end];
  if (!hasReturned(run) || run.cancelledMs !== undefined) return ['cancelled'];
  return mayCancel(run, true) || mayCancel(run, false) ? ['done', 'cancelled'] : ['done'];
}

const validEnds = (ledger: Ledger, run: RunRecord): readonly End[] =>
  possibleEnds(run).filter((end) => findings(ledger, run, end).length === 0);

const findings = (ledger: Ledger, run: RunRecord, end: End): readonly Finding[] => [
  ...(end === 'done' ? doneFindings(run) : cancelledFindings(run)),
  ...modelFindings(run, end),
  ...messageFindings(ledger, run, end),
  ...purseFindings(run, end),
];

const lastReturned = ({ executions }: RunRecord): RunRecord['executions'][number] | undefined =>
  executions.findLast(({ result }) => result !== undefined);

function* doneFindings(run: RunRecord): Generator<Finding> {
  const last = lastReturned(run);
  if (last === undefined) return yield ['done', 'The run is done, but its function never returned.'];
  if (run.cancelledMs !== undefined)
    yield ['cancel', 'The run is done, although its cancellation was confirmed.'];
  if (run.result !== undefined && run.result !== last.result)
    yield [
      'done',
      `The caller got ${JSON.stringify(run.result)}, but the function returned "${last.result}".`,
    ];
  for (const { id, key, undo, hasSucceeded } of run.operations.values()) {
    const hasHappened = key !== undefined || (run.children.get(id)?.executions.length ?? 0) > 0;
    if (hasHappened && !last.asked.has(id))
      yield ['done', `The run is done, but ${id} took effect on a path that the function later abandoned.`];
    if (last.results.includes(id) && hasSucceeded !== true)
      yield ['done', `The run is done, but ${id} never succeeded.`];
    if (undo !== undefined) yield ['done', `The run is done, but ${id} was undone.`];
  }
}

function* cancelledFindings(run: RunRecord): Generator<Finding> {
  if (!mayCancel(run, true) && !mayCancel(run, false))
    yield ['cancel', 'The run is cancelled, but no cancellation was requested.'];
  if (mayCancel(run, false)) return;
  for (const { id, key, undo, hasUndo, isFinal = false } of run.operations.values()) {
    if (hasUndo && !isFinal && key !== undefined && undo !== 'finished')
      yield ['undo', `The run is cancelled, but ${id} may have taken effect and was not undone.`];
    const child = run.children.get(id);
    if (child === undefined || child.executions.length === 0) continue;
    if (isUnfinished(child)) yield ['undo', `The run is cancelled, but its child ${id} has not ended.`];
    else if (undo === 'finished' && !possibleEnds(child).includes('done'))
      yield ['undo', `The run undid its child ${id}, which was never done.`];
    else if (undo !== 'finished' && !wasRolledBack(child))
      yield ['undo', `The run is cancelled, but its child ${id} was not undone.`];
  }
}

/**
 * Returns true if the child was cancelled and undone. A child that is known to be cancelled is checked
 * separately.
 */
function wasRolledBack(child: RunRecord): boolean {
  const ends = possibleEnds(child);
  return ends.includes('cancelled') && (ends.length === 1 || [...cancelledFindings(child)].length === 0);
}

function* messageFindings(ledger: Ledger, run: RunRecord, end: End): Generator<Finding> {
  const last = lastReturned(run);
  const executions = end === 'done' && last !== undefined ? [last] : run.executions;
  const seen = new Set(executions.flatMap(({ messages }) => messages));
  const left = run.messages.filter(({ id, acknowledgedMs }) => acknowledgedMs !== undefined && !seen.has(id));
  for (const { id, name, acknowledgedMs = Infinity, sentMs } of left) {
    const missed = last?.emptyWaits.find(
      (wait) => wait.names.includes(name) && acknowledgedMs < (run.waits.get(wait.id) ?? 0),
    );
    if (missed !== undefined && end === 'done')
      yield ['message', `${missed.id} received nothing, although ${id} was waiting.`];
    // A crash can lose the log line, and a short `keepMs` can delete the status.
    const isDeleted = run.status?.state === 'new';
    const isLogged = run.hasLoggedMessages === true || ledger.wasDisruptedSince(sentMs ?? acknowledgedMs);
    if (!isDeleted && !isInStatus(run, id))
      yield ['message', `${id} was acknowledged and never consumed, but the status doesn't list it.`];
    else if (!isLogged)
      yield ['message', `${id} was acknowledged and never consumed, but that was not logged.`];
  }
}

/** Returns true if the run's status lists the message, whose payload contains its id. */
const isInStatus = ({ status }: RunRecord, id: string): boolean =>
  JSON.stringify(status ?? {}).includes(JSON.stringify(id));
