// Starts, continues and erases the undo of a bulk call. The undo is a run of its own, called a pass, which works off the
// undo log. A pass that was cancelled is replaced, so one log never has two at once.

import type { FindableEntities } from '@actor/cluster';
import { ActorError, live, type Protocol } from '@actor/core';
import { type RunHandle, type WaitOptions, WorkflowError, type Workflows } from '@actor/workflow';
import type { BulkProgress, WaveMessages } from './bulk-plan.ts';
import type { Owner } from './owner.ts';
import { forEachFound, oneCallOf } from './pages.ts';
import type { UndoLogFields, UndoLogMessages } from './undo-log.ts';

/** The result of this step is the id of the run's undo log. */
export const undoLogStep = 'undo log';

const ignoring = (code: string) => (error: unknown) => {
  if (!(error instanceof WorkflowError && error.code === code)) throw error;
};

export const cannotUndoError = (id: string, name: string, why: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', `The run "${id}" of "${name}" can't be undone: ${why}.`);

async function undoIdOf(
  run: RunHandle<WaveMessages>,
  wait: WaitOptions | undefined,
): Promise<string | undefined> {
  const step = (await run.history(wait)).entries.find((one) => one.name === undoLogStep && one.is === 'done');
  return step?.value === undefined ? undefined : (JSON.parse(step.value) as string);
}

type Logs = FindableEntities<Protocol<UndoLogMessages>, UndoLogFields>;

export class UndoPasses {
  readonly #name: string;
  readonly #runs: Workflows<WaveMessages>;
  readonly #logs: Logs;

  constructor(name: string, runs: Workflows<WaveMessages>, logs: Logs) {
    this.#name = name;
    this.#runs = runs;
    this.#logs = logs;
  }

  /** Starts the pass unless it exists, and resolves with its result. */
  async join(runId: string, undoId: string, wait: WaitOptions): Promise<BulkProgress> {
    const pass = this.#passOf(runId, undoId);
    if ((await pass.status(wait)).state !== 'new') return pass.result(wait);
    const job = await live(this.#logs.get(undoId)).job().get(oneCallOf(wait));
    const options = { ...wait, subject: job?.plan.startedBy, label: job?.plan.label };
    const run = () => pass.run({ undoPass: { undoId } }, options);
    const progress = await run().catch(ignoring('WORKFLOW_DELETED'));
    if (progress !== undefined) return progress;
    // An expired pass still holds the id.
    await pass.delete(wait).catch(ignoring('WORKFLOW_ACTIVE'));
    return run();
  }

  /** Resolves with undefined if the run has called no entity. */
  async undo(id: string, wait: WaitOptions): Promise<BulkProgress | undefined> {
    const reject = (why: string) => cannotUndoError(id, this.#name, why);
    const run = this.#runs.get(id);
    if ((await run.cancel('undone', wait)).state === 'new') {
      const [undoId] = await this.#findUnfinished(id, wait);
      if (undoId === undefined) throw reject('it has not started, or is older than keepMs');
      await this.#unblock(id, undoId, wait);
      return this.join(id, undoId, wait);
    }
    const knownId = await undoIdOf(run, wait);
    const wasBlocked = knownId !== undefined && (await this.#unblock(id, knownId, wait));
    // A cancelled run waits for its pass, and becomes stuck with it.
    if ((await run.status(wait)).state === 'stuck') await run.retry(wait);
    await run.result(wait).catch(ignoring('WORKFLOW_CANCELLED'));
    const { state, progress } = await run.status(wait);
    const undoId = knownId ?? (await undoIdOf(run, wait));
    if (undoId === undefined && progress === undefined) return undefined;
    if (undoId === undefined) throw reject('it has started without the undo option');
    const lacksPass =
      state === 'cancelled' && !wasBlocked && (await this.#passOf(id, undoId).status(wait)).state === 'new';
    if (lacksPass && !(await this.#findUnfinished(id, wait)).includes(undoId))
      throw reject('it was cancelled with undo: false');
    return this.join(id, undoId, wait);
  }

  async erase(where: Owner, wait: WaitOptions | undefined): Promise<void> {
    const call = oneCallOf(wait);
    const remove = (run: RunHandle<WaveMessages>) => run.delete({ ...wait, cancel: true });
    const findRuns = (after: string | undefined) => this.#runs.find({ where, after }, call);
    // Parents go first, because cancelling one needs its children and its log, and starts its pass.
    await forEachFound(findRuns, async ({ id }) => {
      const run = this.#runs.get(id);
      const undoId = await undoIdOf(run, wait);
      if (undoId === undefined) return;
      await remove(run);
      await remove(this.#passOf(id, undoId));
      await this.#logs.delete(undoId, call);
    });
    await forEachFound(findRuns, ({ id }) => remove(this.#runs.get(id)));
    await forEachFound(
      (after) => this.#logs.find({ where, after }, call),
      ({ id }) => this.#logs.delete(id, call),
    );
  }

  #passOf(runId: string, undoId: string): RunHandle<WaveMessages> {
    return this.#runs.get(`${Array.from(runId).slice(0, 40).join('')}/undo-${undoId}`);
  }

  /** Deletes a cancelled pass, or retries a stuck one. Resolves with false if the pass is neither. */
  async #unblock(runId: string, undoId: string, wait: WaitOptions): Promise<boolean> {
    const pass = this.#passOf(runId, undoId);
    const { state, cancelled } = await pass.status(wait);
    if (state === 'stuck') await pass.retry(wait);
    if (cancelled === undefined) return state === 'stuck';
    if (state !== 'cancelled') await pass.result(wait).catch(ignoring('WORKFLOW_CANCELLED'));
    // A concurrent call may have started the next pass.
    await pass.delete(wait).catch(ignoring('WORKFLOW_ACTIVE'));
    return true;
  }

  /** Returns the ids of the run's logs that a pass has started to work off. */
  async #findUnfinished(runId: string, wait: WaitOptions): Promise<string[]> {
    return (await this.#logs.find({ where: { undoing: runId } }, oneCallOf(wait))).items.map(({ id }) => id);
  }
}
