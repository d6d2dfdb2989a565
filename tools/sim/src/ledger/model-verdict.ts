// Checks a run against the paths that `model.ts` allows, and says for which errors it may be stuck.
import type { RunError } from '@actor/workflow';
import { deadlineReason, type End, type Finding, mayCancel, type RunRecord } from './ledger.ts';
import { type Completion, completionsOf, mayPredate } from './model.ts';
import { statementsOf } from './program.ts';
import { loopErrors, receiptOf } from './provider.ts';

/**
 * Returns what must get a run past this error, or undefined if the run must not be stuck with it.
 * - `retry`: a plain `retry()`, once the provider is repaired.
 * - `cancel`: a plain `cancel()`, because the function has a bug that no generated release fixes.
 * - `deploy`: no call at all, because the run resumes when the newest version is back.
 */
export function findRemedy(
  run: RunRecord,
  step: string | undefined,
  { code, message }: RunError,
): 'retry' | 'cancel' | 'deploy' | undefined {
  if (code === 'WORKFLOW_CHANGED') return run.hasMetOldCode === true ? 'deploy' : undefined;
  if (code === 'WORKFLOW_STUCK') return run.children.size > 0 && mayCancel(run, true) ? 'retry' : undefined;
  if (code === 'WORKFLOW_UNSAFE') return mayBeUnsafe(run) ? 'cancel' : undefined;
  if (message === loopErrors.bug) return completionsOf(run).has('bug') ? 'cancel' : undefined;
  for (const { id, name, failure, undo, hasSucceeded, hasCredits } of run.operations.values()) {
    const receipt = `<${receiptOf(run, id)}>`;
    // A step whose start was recorded just before a fault is undone, although the ledger never saw its name.
    const isUndoFailure = undo !== undefined && message.includes(`undo of ${receipt}`);
    // If a step and a call have the same name, the older one's undo has its kind as a suffix.
    if (isUndoFailure && (name === undefined || step?.replace(/ \((?:step|call)\)$/, '') === name))
      return 'retry';
    if (name !== step) continue;
    // A reliable ask doesn't repeat a call whose write has lost its response, so the step fails with that error.
    if (hasCredits === true && code === 'ACTOR_STORAGE_IO') return 'retry';
    if (failure === 'slow' && code === 'WORKFLOW_STEP_TIMEOUT') return 'retry';
    if (message.endsWith(receipt) && !isFinalFailure(run, id)) return 'retry';
    if (failure === 'unstorable' && hasSucceeded === true && !message.includes('<')) return 'cancel';
  }
  return undefined;
}

/** Returns true if the function awaits something outside `run`, or may wait for a message beside a lost branch. */
function mayBeUnsafe({ program }: RunRecord): boolean {
  const statements = statementsOf(program);
  const has = (kind: string): boolean => statements.some((one) => one.kind === kind);
  const racesBranch = statements.some(
    (one) => one.kind === 'receive' && ['race-call', 'race-all'].includes(one.form),
  );
  return has('await') || racesBranch || (has('race') && has('receive'));
}

const isFinalFailure = ({ operations }: RunRecord, id: string): boolean =>
  operations.get(id)?.lastCall?.outcome === 'final';

export function* modelFindings(run: RunRecord, end: End): Generator<Finding> {
  for (const { id, hasThrownEarly } of run.operations.values())
    if (hasThrownEarly === true)
      yield ['final', `The function received an error of ${id} that was not final.`];
  yield* versionFindings(run);
  const completions = completionsOf(run);
  const allowed = `the model allows only: ${[...completions].join(', ')}`;
  if (completions.size === 0) yield ['model', "No path through the function has exactly the run's effects."];
  else if (end === 'done' && !completions.has('normal')) yield ['model', `The run is done, but ${allowed}.`];
  else if (end === 'cancelled' && !isCancelledFromOutside(run) && !mayHaveMissedDeadline(run)) {
    const causes = [...completions].filter((one) => !['normal', 'pending', 'bug'].includes(one));
    if (causes.length === 0) yield ['model', `The run cancelled itself, but ${allowed}.`];
    for (const message of run.cancelledBy ?? [])
      if (!causes.some((cause) => isReportedAs(run, cause, message)))
        yield ['model', `A caller got the failure ${JSON.stringify(message)}, but ${allowed}.`];
  }
}

/** Returns false if a caller has seen that something else cancelled the run. */
const mayHaveMissedDeadline = ({ mayBeOverdue, cancelledBy }: RunRecord): boolean =>
  mayBeOverdue === true && [...(cancelledBy ?? [])].every((message) => message === deadlineReason);

const isCancelledFromOutside = ({ isCancelledByOperator, parent }: RunRecord): boolean =>
  isCancelledByOperator === true ||
  (parent !== undefined && (mayCancel(parent, true) || mayCancel(parent, false)));

/** Returns true if a run that this completion has cancelled may report a failure with this message. */
function isReportedAs(run: RunRecord, completion: Completion, message: string | undefined): boolean {
  if (completion === 'final') return message === loopErrors.final;
  if (completion !== 'cancellation') return message?.includes(`<${receiptOf(run, completion)}>`) === true;
  // A cancelled child passes on its own failure, if it has one.
  return message === undefined || run.children.size > 0;
}

function* versionFindings(run: RunRecord): Generator<Finding> {
  const changed = statementsOf(run.program).flatMap((one) =>
    one.kind === 'step' && one.change !== undefined ? one : [],
  );
  for (const { id, banks } of run.operations.values()) {
    const step = changed.find(({ line }) => `${id}.`.startsWith(`L${line}.`));
    if (step === undefined || banks === undefined) continue;
    if (banks.size > 1)
      yield ['version', `The attempts and the undo of ${id} did not all use the same version.`];
    else if (banks.has('old') && !mayPredate(run, step.changedIn))
      yield ['version', `${id} used the code of a version that the run never met.`];
  }
}
