// Reports the calls that the branches of an ended workflow function make once their detached calls have
// outcomes.
//
// The function stays in memory until then. If the run was reloaded meanwhile, the function is replayed. That
// is impossible after `run.again` or a deletion, which clear the history, or if the code no longer matches
// it.

import { dryRun } from '../replay/dry-run.ts';
import { EndedFunction } from '../replay/ended-function.ts';
import { copyHistory, withFirstRoundFields, type WorkflowRunRound } from '../history/history.ts';
import { buildIdempotencyKey } from '../history/keys.ts';
import type { DetachedCall } from '../history/records.ts';
import type { Scheduler } from '../replay/scheduler.ts';
import { continueDetachedCalls, updateDetachedCalls } from './detached-call-updates.ts';
import type { LoadedRun } from './journal.ts';
import type { Pages } from './pages.ts';

interface BranchingRun extends LoadedRun {
  readonly pages: Pages;
}

/** How long the replay waits for a function that awaits an ordinary promise. */
const replayWaitMaxMs = 5_000;

export class LateBranches {
  /** True while the function of a done run is being replayed. */
  isReplaying = false;
  readonly #run: BranchingRun;
  readonly #onChange: () => void;
  /**
   * The ended functions. The list is bounded, because each awaits a detached call, and those have a size
   * limit.
   */
  #functions: readonly EndedFunction[] = [];
  /** The latest round whose function has ended or was replayed in this activation. */
  #knownToken: string | undefined;
  /**
   * The calls that got an outcome before the replay had finished, by id. The run doesn't wait for the replay.
   */
  #earlyOutcomes: Map<string, DetachedCall> | undefined;

  /** @param changed - Called when the replay has finished. */
  constructor(run: BranchingRun, changed: () => void) {
    this.#run = run;
    this.#onChange = changed;
  }

  get awaitsOutcome(): boolean {
    return this.#functions.length > 0;
  }

  /** Takes over the unfinished calls of a round that is ending. */
  detachCalls(scheduler: Scheduler, nowMs: number): void {
    const { update, ended } = scheduler.detachCalls(nowMs);
    this.#knownToken = this.#run.journal.history.round?.token;
    if (ended !== undefined) this.#functions = [...this.#functions, ended];
    updateDetachedCalls(this.#run, update);
  }

  /** Passes one outcome to its branch, whose microtasks must then run. Returns false if there is none. */
  deliverOutcome(nowMs: number): boolean {
    const { detachedCalls = [] } = this.#run.journal.history;
    if (detachedCalls.length === 0 && this.#earlyOutcomes === undefined) return false;
    const answered = detachedCalls.filter(({ outcome }) => outcome !== undefined);
    this.#replayIfNeeded(answered);
    if (this.isReplaying) for (const call of answered) (this.#earlyOutcomes ??= new Map()).set(call.id, call);
    const calls = [...(this.#earlyOutcomes?.values() ?? []), ...answered];
    if (calls.some((call) => this.#functions.some((one) => one.deliver(call, nowMs)))) return true;
    if (!this.isReplaying) this.#earlyOutcomes = undefined;
    return false;
  }

  /**
   * Advances the detached calls, reports those that the branches have made since, and releases the functions
   * that can get no further outcome. Call it after `deliverOutcome` has returned false.
   */
  continueCalls(nowMs: number): void {
    continueDetachedCalls(this.#run, nowMs);
    if (!this.awaitsOutcome) return;
    const { detachedCalls: calls = [] } = this.#run.journal.history;
    const dropped = this.#functions.flatMap((one) => one.takeDroppedCalls());
    if (dropped.length > 0) updateDetachedCalls(this.#run, { calls, failures: [], dropped });
    this.#functions = this.#functions.filter((one) => calls.some((call) => one.awaits(call)));
  }

  #replayIfNeeded(answered: readonly DetachedCall[]): void {
    const { journal, host } = this.#run;
    const { round, summary } = journal.history;
    if (round === undefined || round.token === this.#knownToken || summary.state !== 'done') return;
    if (!host.node.gate.isOpen || !answered.some(({ id }) => id.startsWith(round.token))) return;
    this.#knownToken = round.token;
    this.isReplaying = true;
    void this.#replay(round).finally(() => {
      this.isReplaying = false;
      this.#onChange();
    });
  }

  async #replay(round: WorkflowRunRound): Promise<void> {
    const { id, journal, pages, host } = this.#run;
    const { workflow, bounds, node } = host;
    await pages.load();
    const history = copyHistory(journal.history);
    if (!pages.isLoaded || pages.error !== undefined || history.round?.token !== round.token) return;
    const options = { workflow, id, history, node, bounds, lateMs: replayWaitMaxMs };
    const replay = await dryRun({ ...options, round: withFirstRoundFields(round, history) });
    if (replay.isCatchingUp || replay.end?.is !== 'returned') return;
    const ended = new EndedFunction(replay, node.values, (step) =>
      buildIdempotencyKey(round.token, step, history.entries),
    );
    this.#functions = [...this.#functions, ended];
  }
}
