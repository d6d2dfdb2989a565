// Many runs in one entity, so that short jobs share their writes. The life that has started a batch gives each run its first try. A run that
// needs more is handed over to an entity of its own. A later life only hands over: it can't know which runs have left already.

import { pause } from '@actor/core/plugin';
import { type BatchStart, type Change, historyOf, type Round, type Seated } from '../history/history.ts';
import { bytesOf, type Kept } from '../history/values.ts';
import type { SeatRequest } from '../messages.ts';
import { repeat } from '../repeat.ts';
import type { Pass } from '../runs/gate.ts';
import type { RunContext } from '../runs/journal.ts';
import { statusOf } from '../runs/run-status.ts';
import type { Runner } from '../runs/runner.ts';
import { sendMs } from '../runs/site.ts';
import type { RunStatus } from '../status.ts';
import { WorkflowError } from '../workflow-error.ts';
import { FirstTry } from './first-try.ts';
import { idAt } from './ids.ts';

/** A run leaves whose own result and that of its step are longer together, also when it is done. */
const shortMaxBytes = 1_000;
/** Until then the batch keeps those too, as far as all of its results fit into this. */
const roomBytes = 200_000;
/** After so long the next run waits for a timer. Then I/O has its turn, and the node looks whether it still owns the batch. */
const sliceMs = 10;
const againMs = 5_000;

export class Batch {
  readonly #runner: Runner;
  readonly #ctx: RunContext;
  readonly #start: BatchStart;
  readonly #tries = new Map<number, FirstTry>();
  /** The runs that are on their way out, each with its place in the queue. One that leaves that is handed over at once. */
  readonly #leaving = new Map<number, Pass>();
  /** The runs that have neither ended nor left. */
  readonly #open: Set<number>;
  readonly #life = new AbortController();
  #turn: Pass | undefined;
  #next = 0;
  #sliceEndMs = 0;

  /** Begins when its start is kept. */
  constructor(runner: Runner, ctx: RunContext, start: BatchStart) {
    const isFirstLife = runner.journal.kept.summary.state === 'new';
    this.#runner = runner;
    this.#ctx = ctx;
    this.#start = start;
    this.#open = new Set([...start.inputs.keys()].filter((at) => isOpen(this.#seated(at))));
    if (this.#open.size > 0) runner.host.batches.add(this);
    runner.onEnd = (error) => this.#end(error);
    ctx.stopping.addEventListener('abort', () => this.#stop());
    const begin = (): void => {
      this.#beginSlice();
      if (isFirstLife && !start.isDelayed) return this.#tryNext();
      // A step of theirs may have ended the first life.
      for (const at of this.#open) this.#handOver(at, isFirstLife ? [] : [{ is: 'life' }]);
    };
    // Steps are no part of the ask that has started the batch: they may ask whoever has sent that.
    runner.kept().then(
      () => runner.host.site.afterFunctions(begin),
      () => {},
    );
  }

  /** The status of a run that has not left. One that is to leave does so as soon as its step has ended. */
  seat({ at, leaves = false, cancels }: SeatRequest): RunStatus | undefined {
    const seated = this.#seated(at);
    if (seated === 'left') return undefined;
    const attempt = this.#tries.get(at);
    if (cancels !== undefined) attempt?.abort(new WorkflowError('WORKFLOW_CANCELLED', cancels));
    if (leaves && attempt !== undefined) attempt.withdraw();
    else if (leaves) {
      this.#handOver(at);
      this.#leaving.get(at)?.leave();
    }
    const { host, nowMs } = this.#runner;
    const history = historyOf(this.#roundOf(at), seated ?? [], nowMs);
    return statusOf(history, host.site.values, attempt?.running);
  }

  #seated(at: number): Seated {
    const seated = this.#runner.journal.history.seats?.[at];
    return seated === undefined ? 'left' : seated;
  }

  #roundOf(at: number): Round {
    const { token, inputs, beganMs, trace } = this.#start;
    return {
      number: 1,
      token: `${token}.${at}`,
      input: inputs[at] || undefined,
      beganMs,
      ...(trace && { trace }),
    };
  }

  /** After its first run, whose priority is taken for that of the batch, it waits for its turn. */
  #goOn(priority: number): void {
    if (this.#turn !== undefined || this.#isStopping) return this.#tryNext();
    const { entered } = (this.#turn = this.#runner.host.turns.enter(priority));
    if (entered === undefined) this.#tryNext();
    else void entered.then(() => this.#tryNext());
  }

  #beginSlice(): void {
    this.#sliceEndMs = this.#runner.host.site.runtime.monotonicMs() + sliceMs;
  }

  get #isStopping(): boolean {
    return this.#ctx.stopping.aborted || this.#life.signal.aborted;
  }

  /** One run at a time waits for a place among the steps of the node. */
  #tryNext(): void {
    const ctx = this.#ctx;
    const { runtime } = this.#runner.host.site;
    const isUntried = (at: number): boolean => this.#seated(at) === null && !this.#leaving.has(at);
    while (this.#next < this.#start.inputs.length && !isUntried(this.#next)) this.#next += 1;
    if (this.#isStopping || this.#next === this.#start.inputs.length) return this.#turn?.leave();
    if (runtime.monotonicMs() <= this.#sliceEndMs) return ctx.work(this.#try(this.#next++));
    ctx.after(0, () => {
      this.#beginSlice();
      this.#tryNext();
    });
  }

  async #try(at: number): Promise<void> {
    const { host, log, id: batch } = this.#runner;
    let hasBegun = false;
    const began = (priority: number): void => {
      hasBegun = true;
      this.#goOn(priority);
    };
    const attempt = new FirstTry({ host, log, id: idAt({ batch, at }), round: this.#roundOf(at), began });
    this.#tries.set(at, attempt);
    const changes = await attempt.run();
    this.#tries.delete(at);
    if (this.#life.signal.aborted) return;
    const bytes = resultBytes(changes);
    const isShort = bytes <= shortMaxBytes;
    const isKept = isShort || this.#hasRoom(bytes);
    if (isKept && changes.length > 0) this.#keep(at, changes);
    if (!isShort || this.#open.has(at) || attempt.isWithdrawn) this.#handOver(at, isKept ? [] : changes);
    if (attempt.isWithdrawn) this.#leaving.get(at)?.leave();
    if (!hasBegun) this.#goOn(0);
  }

  #hasRoom(bytes: number): boolean {
    const { seats = [] } = this.#runner.journal.history;
    return seats.reduce((sum, seated) => sum + resultBytes(seated), bytes) <= roomBytes;
  }

  #keep(at: number, seated: Seated): void {
    const runner = this.#runner;
    runner.take({ is: 'seat', at, seated });
    if (isOpen(seated) || !this.#open.delete(at) || this.#open.size > 0) return;
    runner.summarize({ ...runner.journal.history.summary, state: 'done' });
    runner.host.batches.delete(this);
  }

  /** @param unkept - what the batch has not kept of the run */
  #handOver(at: number, unkept: readonly Change[] = []): void {
    const seated = this.#seated(at);
    if (seated === 'left' || this.#leaving.has(at)) return;
    // The next life can hand over the rest, but not the outcome of a step.
    const signal = unkept.some(({ is }) => is !== 'life') ? this.#life.signal : this.#ctx.stopping;
    if (!signal.aborted) this.#ctx.work(this.#send(at, [...unkept, ...(seated ?? [])], signal));
  }

  async #send(at: number, changes: readonly Change[], signal: AbortSignal): Promise<void> {
    const { host, log, id: batch } = this.#runner;
    const { site, exit, workflow } = host;
    const [id, request] = [
      idAt({ batch, at }),
      { round: this.#roundOf(at), isDelayed: this.#start.isDelayed, changes },
    ];
    while (!signal.aborted) {
      const pass = exit.enter();
      this.#leaving.set(at, pass);
      try {
        await pass.entered;
        const { ask } = site.ref(workflow.protocol.name, id);
        const adopt = (): Promise<void> =>
          repeat(site.runtime, { timeoutMs: sendMs, signal }, (terms) =>
            ask['workflow-adopt'](request, terms),
          );
        // Outside of the handler: the entity of the run may be waiting for that, and this ask would count as a cycle.
        await new Promise((resolve) => site.afterFunctions(() => resolve(adopt())));
        this.#leaving.delete(at);
        return this.#keep(at, 'left');
      } catch (error) {
        if (!signal.aborted)
          log.warn({ err: error, run: id }, 'a run can’t leave its batch, and tries again');
      } finally {
        pass.leave();
      }
      await pause(site.runtime, againMs, signal);
    }
  }

  /** The entity is to move. Steps under way may end, and nothing waits for its turn any more. */
  #stop(): void {
    this.#turn?.leave();
    for (const attempt of this.#tries.values()) attempt.withdraw();
    for (const pass of this.#leaving.values()) pass.leave();
  }

  #end(reason: unknown): void {
    this.#life.abort(reason);
    this.#turn?.leave();
    this.#runner.host.batches.delete(this);
    for (const attempt of this.#tries.values()) attempt.drop(reason);
  }
}

/** The only summary in a seat is the end of its run. */
const isOpen = (seated: Seated): boolean => seated !== 'left' && seated?.at(-1)?.is !== 'summary';

const resultBytes = (seated: Seated): number =>
  seated === null || seated === 'left'
    ? 0
    : seated.reduce((sum, change) => sum + bytesOf(resultIn(change)), 0);

const resultIn = (change: Change): Kept =>
  change.is === 'entry' ? change.entry.value : change.is === 'summary' ? change.summary.result : undefined;
