// The simulated payment provider that steps and undos call. It records each call in the ledger, checks the
// invariants that a single call can violate, and fails as the program specifies. A call takes effect
// immediately, so a step that later fails or is interrupted has still happened.
import type { SimulatedRuntime } from '@actor/core/testkit';
import { pause } from '@actor/core/plugin';
import type { StepContext, UndoContext } from '@actor/workflow';
import type { Engine } from './engine.ts';
import {
  type Bank,
  hasReturned,
  type Ledger,
  withAncestors,
  mayCancel,
  type Operation,
  type RunRecord,
} from './ledger.ts';
import { limit, retriesOf, slowTimeoutMs, type Step } from './program.ts';

/** Part of the message of every error that the simulation causes on purpose. */
export const injected = '[injected]';

/** The messages of the errors that a loop throws after it has collected those of its iterations. */
export const loopErrors: Readonly<Record<'bug' | 'final', string>> = {
  bug: `${injected} some iterations failed`,
  final: `${injected} the loop gives up`,
};

/** Without faults, a cancellation reaches all descendants within this time. */
const stopTreeMs = 1_000;
/** Without faults, a step's body is called within this time after the engine has decided to start it. */
const startWriteMs = 200;
/** A cluster may need this long after a disruption until all runs have owners again. */
export const recoveryMs = 15_000;

export interface Call {
  readonly run: RunRecord;
  readonly operation: Operation;
  readonly runtime: SimulatedRuntime;
  readonly engine: Engine;
  /** The version of the code that makes the call. */
  readonly version: number;
  readonly bank?: Bank;
}

/** Returns the result of an operation, which is unique among all operations. */
export const receiptOf = ({ path }: RunRecord, id: string): string => `${path}/${id}`;

/** The code of the error that the `retry.when` of a step doesn't retry. */
export const declinedCode = 'declined';

function createError({ core, workflow }: Engine, { finality }: Step, message: string): Error {
  if (finality === 'error') return new workflow.FinalError(message);
  if (finality === 'refusal') return new core.ActorError('ACTOR_REFUSED', message);
  return Object.assign(new Error(message), finality === 'when' && { code: declinedCode });
}

export class Provider {
  readonly #ledger: Ledger;
  /** The receipt of the operation that has used each key. */
  readonly #keys = new Map<string, string>();
  /** The calls under the limit whose bodies are still running. */
  readonly #limited = new Set<Call>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  async perform(call: Call, step: Step, { key, attempt, signal }: StepContext): Promise<unknown> {
    const { run, operation, runtime } = call;
    const { id, failure } = operation;
    const ledger = this.#ledger;
    ledger.note(run, `${id} is called on ${runtime.node}, attempt ${attempt}, key ${key}`);
    ledger.count(operation.key === undefined ? 'effects' : 'repeated calls');
    if (operation.key === undefined) this.#checkNotCancelled(run, id);
    if (
      ledger.nowMs > (run.overdueMs ?? Infinity) + startWriteMs &&
      !ledger.wasDisruptedSince(ledger.nowMs - startWriteMs)
    )
      ledger.violate('deadline', run, `${id} was called after the deadline.`);
    if (operation.isRecorded === true)
      ledger.violate('key', run, `${id} ran again after its result was stored.`);
    if (operation.undo !== undefined) ledger.violate('undo', run, `${id} ran after its undo.`);
    operation.key = this.#checkKey(run, id, operation.key, key);
    this.#checkVersion(call);
    if (call.bank === 'new') operation.neededVersion = step.changedIn;
    const thisCall = this.#recordCall(call);
    const isDown = run.isRepaired !== true;
    const own = { ...call };
    if (step.isLimited) this.#enterLimit(own);
    try {
      if (failure === 'slow' && isDown) await pause(runtime, 4 * slowTimeoutMs);
      else if (failure !== 'slow' && step.ms > 0) await pause(runtime, step.ms, signal);
    } finally {
      this.#limited.delete(own);
    }
    const message = `${injected} ${failure} of <${receiptOf(run, id)}>`;
    if (failure === 'foreign-cancel' && isDown)
      throw new call.engine.workflow.WorkflowError('WORKFLOW_CANCELLED', message);
    if (
      failure === 'declined' ||
      (failure === 'outage' && isDown) ||
      (failure === 'flaky' && attempt === 1)
    ) {
      const isFinal = step.finality === 'exhausted' ? attempt > retriesOf(step) : step.finality !== undefined;
      if (isFinal) thisCall.outcome = 'final';
      throw createError(call.engine, step, message);
    }
    operation.hasSucceeded = true;
    // A slow call has timed out, even if the provider has been repaired since.
    if (failure !== 'unstorable' && !(failure === 'slow' && isDown)) thisCall.outcome = 'result';
    return failure === 'unstorable' ? { refund: () => {} } : receiptOf(run, id);
  }

  async undo(call: Call, step: Step, result: unknown, context: UndoContext): Promise<void> {
    const { run, operation, runtime } = call;
    const { id, key } = operation;
    const ledger = this.#ledger;
    this.startUndo(call, context);
    if (call.bank !== undefined) operation.banks?.add(call.bank);
    // After a crash between the start record and the call, the engine can't know whether the step started.
    if (key === undefined && !ledger.wasDisruptedSince(operation.askedMs - recoveryMs))
      ledger.violate('undo', run, `${id} was undone, but never started.`);
    if (key !== undefined && key !== context.key)
      ledger.violate('key', run, `The undo of ${id} got the key ${context.key} instead of ${key}.`);
    if (result === undefined ? operation.isRecorded === true : result !== receiptOf(run, id))
      ledger.violate('result', run, `The undo of ${id} got the result ${JSON.stringify(result)}.`);
    if (step.undo !== undefined && step.undo.ms > 0) await pause(runtime, step.undo.ms, context.signal);
    if (step.undo?.hasOutage === true && run.isRepaired !== true)
      throw new Error(`${injected} outage of the undo of <${receiptOf(run, id)}>`);
    operation.undo = 'finished';
  }

  /** Records a call to the undo of a step or a child. */
  startUndo(call: Call, { undoKey }: UndoContext): void {
    const { run, operation } = call;
    const ledger = this.#ledger;
    const { id } = operation;
    ledger.note(run, `the undo of ${id} is called`);
    if (operation.undo === undefined) ledger.count('undos');
    operation.undo ??= 'started';
    if (run.hasReportedEnd === true)
      ledger.violate('notice', run, `${id} was undone after the end was reported.`);
    this.#checkVersion(call);
    operation.undoKey = this.#checkKey(run, `The undo of ${id}`, operation.undoKey, undoKey);
    if (!mayCancel(run, true))
      ledger.violate('cancel', run, `${id} was undone, but the run was not cancelled with undo.`);
  }

  /** Records a call of a step. A run may repeat a step that has an outcome only if a fault has lost it. */
  #recordCall({ run, operation, bank }: Call): NonNullable<Operation['lastCall']> {
    const ledger = this.#ledger;
    const { id, lastCall } = operation;
    if (lastCall?.outcome !== undefined && !ledger.wasDisruptedSince(lastCall.atMs - recoveryMs))
      ledger.violate('final', run, `${id} ran again although it had an outcome.`);
    run.isStartStored = true;
    if (bank !== undefined) (operation.banks ??= new Set()).add(bank);
    return (operation.lastCall = { atMs: ledger.nowMs });
  }

  /**
   * Checks that an operation always uses the same key and that no other operation uses it. Returns the
   * operation's first key.
   */
  #checkKey(run: RunRecord, id: string, first: string | undefined, key: string): string {
    const [ledger, receipt] = [this.#ledger, receiptOf(run, id)];
    if (first !== undefined && first !== key) ledger.violate('key', run, `${id} ran under two keys.`);
    const owner = this.#keys.get(key) ?? receipt;
    if (owner !== receipt) ledger.violate('key', run, `${id} got the key of ${owner}.`);
    this.#keys.set(key, owner);
    return first ?? key;
  }

  /** Checks that code neither continues nor undoes a round that has run a step of a newer version. */
  #checkVersion({ run, version }: Call): void {
    for (const { id, neededVersion = 1, isFinal } of run.operations.values())
      if (neededVersion > version && isFinal !== true)
        this.#ledger.violate(
          'version',
          run,
          `Version ${version} went on after ${id} of version ${neededVersion}.`,
        );
  }

  #checkNotCancelled(run: RunRecord, id: string): void {
    const ledger = this.#ledger;
    for (const above of withAncestors(run)) {
      const { cancelledMs = Infinity, operations, path } = above;
      const isLate = ledger.nowMs > cancelledMs + (above === run ? 0 : stopTreeMs);
      if (isLate && (above === run || !ledger.wasDisruptedSince(cancelledMs - recoveryMs)))
        ledger.violate('cancel', run, `${id} started after the cancellation of ${path}.`);
      else if ([...operations.values()].some(({ undo }) => undo !== undefined))
        ledger.violate('cancel', run, `${id} started after ${path} had begun to undo.`);
      // A child outlives a parent that has returned. The model does not check how soon the cancellation of a
      // higher ancestor stops it.
      if (above.parent !== undefined && hasReturned(above.parent)) return;
    }
  }

  #enterLimit(call: Call): void {
    const running = [...this.#limited.add(call)].filter(({ runtime }) => !runtime.isDead);
    this.#ledger.count('limited calls');
    if (running.length <= limit.atOnce) return;
    const names = running.map(({ run, operation }) => receiptOf(run, operation.id)).join(', ');
    this.#ledger.violate('limit', call.run, `${names} ran concurrently under a limit of ${limit.atOnce}.`);
  }
}
