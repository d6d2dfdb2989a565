// Checks that no step runs twice unless its node has crashed, stopped or lost the run.
//
// A step that has finished may run again only if another node has loaded its run. One that is still running is also
// aborted when the lease ends. A reload is no excuse, because a needless reload is what repeats a step.
import type { StateStore } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { StepContext } from '@actor/workflow';
import type { Engine } from './engine.ts';
import type { Ledger, RunRecord } from './ledger.ts';

/** One process of a worker node. */
export interface Worker {
  readonly runtime: SimulatedRuntime;
  readonly engine: Engine;
  isStopping?: boolean;
  /** The time at which one of its writes last failed. */
  failedWriteMs?: number;
}

/** One call of the body of a step or an undo. */
export interface Attempt {
  /** Tells the step from all others, whatever its name and key. */
  readonly step: string;
  readonly worker: Worker;
  /** The name of the workflow's protocol and the run's id, joined by a slash. */
  readonly storeKey: string;
  readonly context: Pick<StepContext, 'attempt' | 'signal'>;
  /** The generated run, if the step belongs to one. */
  readonly run?: RunRecord;
  /** True if the body leaves calls behind. The attempt fails if one does, which a fault can cause without the body's knowledge. */
  readonly hasCalls?: boolean;
}

export type Ending = 'succeeded' | 'failed';

interface Started {
  readonly worker: Worker;
  readonly number: number;
  readonly atMs: number;
  /** The epochs in which the worker has loaded the run and its batch, by key. */
  readonly epochs: readonly (readonly [string, number])[];
  /** It is unset while the body runs. An aborted body has no result that the run must keep. */
  ending?: Ending | 'aborted';
  /** True if the body has ended before its signal aborted, and has left no call behind. */
  hasFinished?: boolean;
}

export class RepeatCheck {
  readonly #ledger: Ledger;
  readonly #owners = new Map<string, { readonly worker: Worker; readonly epoch: number }>();
  /** The time at which each key last changed its worker. */
  readonly #takeoversMs = new Map<string, number>();
  readonly #lastAttempts = new Map<string, Started>();
  /** The attempts whose bodies are running, with the keys of their runs. */
  readonly #running = new Map<Started, string>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /**
   * Records which worker loads each key of the store, and in which epoch. Call it only with a consensus. Without one,
   * every load has a new epoch, and the only worker can't lose a run.
   */
  observe(store: StateStore, worker: Worker): StateStore {
    const load = store.load.bind(store);
    store.load = (key, epoch, options) => {
      const owner = this.#owners.get(key);
      if (epoch >= (owner?.epoch ?? 0)) {
        if (owner?.worker !== worker) this.#takeoversMs.set(key, this.#ledger.nowMs);
        this.#owners.set(key, { worker, epoch });
      }
      return load(key, epoch, options);
    };
    return store;
  }

  isStepRunning(storeKey: string): boolean {
    return [...this.#running].some(([{ worker }, key]) => key === storeKey && !worker.runtime.isDead);
  }

  /** Checks a call of a body, and returns the function that records how the body has ended. */
  start(attempt: Attempt): (ending: Ending) => void {
    const { step, worker, storeKey, context, run } = attempt;
    const ledger = this.#ledger;
    const last = this.#lastAttempts.get(step);
    const reason = last && this.#findReason(last, attempt);
    if (reason !== undefined) {
      ledger.note(run, `${step} may run again, because ${reason}`);
      ledger.count(`steps that ran again because ${reason}`);
    } else if (last !== undefined)
      ledger.violate(
        'repeat',
        run,
        `${step} ran again, although ${last.worker.runtime.node} has neither crashed, stopped nor lost the run.`,
      );
    const batchKey = storeKey.replace(/(?<=\/batch-\d+)\/\d+$/, '');
    const epochs = [storeKey, batchKey].flatMap((key) => {
      const owner = this.#owners.get(key);
      return owner?.worker === worker ? [[key, owner.epoch] as const] : [];
    });
    const started: Started = { worker, number: context.attempt, atMs: ledger.nowMs, epochs };
    this.#lastAttempts.set(step, started);
    this.#running.set(started, storeKey);
    return (ending) => {
      if (!this.#running.delete(started)) return;
      started.ending = ending === 'succeeded' && context.signal.aborted ? 'aborted' : ending;
      started.hasFinished = !context.signal.aborted && attempt.hasCalls !== true;
      if (
        started.hasFinished &&
        ledger.wasDisruptedSince(ledger.nowMs, 'consensus') &&
        ledger.nowMs < (worker.failedWriteMs ?? 0)
      )
        ledger.count('steps that finished during a blackout');
      if (started.ending === 'succeeded' && hasMetFailedWrite(started))
        ledger.count('steps during which a write of their node failed');
    };
  }

  /** Returns why the step may run again, or undefined if it must not. */
  #findReason(last: Started, { context, run, hasCalls = false }: Attempt): string | undefined {
    const { worker, epochs } = last;
    const mayHaveFailed =
      hasCalls && last.ending === 'succeeded' && this.#ledger.wasDisruptedSince(last.atMs);
    const ending = mayHaveFailed ? 'failed' : last.ending;
    if (ending === 'failed' && context.attempt > last.number) return 'an attempt had failed';
    if (worker.isStopping === true) return 'their node had stopped';
    if (worker.runtime.isDead) return 'their node had crashed';
    if (ending !== 'succeeded' && run !== undefined && wasRetriedSince(run, last.atMs))
      return 'the operator had retried the run';
    if (epochs.some(([key]) => (this.#takeoversMs.get(key) ?? 0) > last.atMs))
      return 'another node had taken the run over';
    const hasLostLease =
      this.#ledger.wasDisruptedSince(last.atMs, 'consensus') ||
      epochs.some(([key, epoch]) => this.#owners.get(key)?.epoch !== epoch);
    if (hasLostLease && last.hasFinished !== true) return 'the lease had ended while they were running';
    return undefined;
  }
}

const hasMetFailedWrite = ({ worker, atMs }: Started): boolean => (worker.failedWriteMs ?? -Infinity) >= atMs;

/** A retry of a run also resumes its children. */
const wasRetriedSince = ({ retries, parent }: RunRecord, ms: number): boolean =>
  retries.some(({ returnedMs = Infinity }) => returnedMs >= ms) ||
  (parent !== undefined && wasRetriedSince(parent, ms));
