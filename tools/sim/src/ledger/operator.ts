// Simulates the callers and the operator. They use the public API from a node that never fails, and record
// the replies in the ledger.
import type { Runtime } from '@actor/core';
import { errorHead, pause } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { RunError, RunHandle, RunStatus, StuckRun, Workflows } from '@actor/workflow';
import type { Features } from './features.ts';
import { checkHistory } from './history-check.ts';
import { type Messages, replyTo } from './interpreter.ts';
import {
  deadlineReason,
  hasReturned,
  type Ledger,
  mayCancel,
  mayHaveEnded,
  type Message,
  type RunRecord,
} from './ledger.ts';
import type { OutboxSender } from './outbox-sender.ts';
import type { Block } from './program.ts';
import type { RunAction } from './scenario.ts';
import { isFullStore, untilStored } from './store-outages.ts';
import { findRemedy } from './model-verdict.ts';
import { isUnfinished } from './verdict.ts';

export interface OperatorOptions {
  readonly ledger: Ledger;
  readonly runs: Workflows<Messages>;
  readonly outbox: OutboxSender | undefined;
  readonly runtime: Runtime;
  readonly random: RandomStream;
  readonly features: Features;
  readonly programOf: (root: string) => Block;
}

/** The final phase gives up on runs that have not ended after this time. */
export const finishMaxMs = 400_000;
const pollMs = 2_000;
/**
 * The maximum number of retries per run. Each retry gets past at least one failed step, and no program has
 * this many.
 */
const retriesMax = 20;
/** A history above 2 kB is written as events, and a smaller one as a whole. */
const paddedInputBytes = 3_000;
const noTimeout = { timeoutMs: Infinity };

export class Operator {
  readonly #options: OperatorOptions;
  readonly #ledger: Ledger;
  /** The calls that must return once their run has ended. */
  readonly #pending = new Set<{ readonly run: RunRecord; readonly call: string }>();
  /** The runs with a call of `history()` in flight. The replies of overlapping calls would have no order. */
  readonly #historyReads = new Set<RunRecord>();
  /** The retries and cancellations of each run in the final phase. */
  readonly #finalCalls = new Map<RunRecord, { retries: number; isCancelled: boolean }>();
  #isFinishing = false;

  constructor(options: OperatorOptions) {
    this.#options = options;
    this.#ledger = options.ledger;
  }

  act(action: RunAction): void {
    if (action.kind === 'start-all') return this.#startAll(action.root, action.count);
    if (action.kind === 'replace') return this.#replace(action.root);
    if (!('pick' in action)) return this.#start(action.root, action.kind);
    const known = [...this.#ledger.runs.values()].filter(
      ({ root, id, isReplacing }) => root === action.root && id !== undefined && isReplacing !== true,
    );
    const run = known[action.pick % known.length];
    if (run === undefined) return;
    if (action.kind === 'cancel') this.#cancel(run, action.undo);
    else if (action.kind === 'send')
      for (let sent = 0; sent < action.count; sent += 1) this.#send(run, action.name, action.replyBytes);
    else if (action.kind === 'retry') this.#retry(run);
    else if (action.kind === 'read-history') void this.#readHistory(run);
    else this.#delete(run);
  }

  /**
   * Checks that the run has a valid reason to be stuck. Shortly afterwards the operator retries or cancels
   * the run, or leaves it for the final phase.
   */
  onStuck({ id, step, error }: StuckRun): void {
    const { ledger, runtime, features } = this.#options;
    const run = ledger.runWithId(id);
    if (run === undefined) return ledger.violate('progress', run, `${id} is stuck: ${error.message}`);
    ledger.note(run, `is stuck: ${error.message}`);
    const reason = findRemedy(run, step, error);
    ledger.count(`times a run waited for a ${reason}`);
    void this.#readHistory(run);
    if (reason === undefined)
      ledger.violate(
        'progress',
        run,
        `The run is stuck without a valid reason: ${error.code} ${error.message}`,
      );
    const random = this.#options.random.fork(`${run.path}/${run.executions.length}`);
    const [choice, repairs] = [random.next(), random.chance(0.7)];
    runtime.after(random.exponential(700), () => {
      if (this.#isFinishing) return;
      run.isRepaired ||= repairs;
      if (choice < 0.65 && features.has('retries')) this.#retry(run);
      else if (choice > 0.8 && features.has('cancels')) this.#cancel(run, true);
    });
  }

  /**
   * Runs the final phase: repairs the provider, retries stuck runs, cancels those that stay stuck, and waits
   * until no run can make progress.
   */
  async finish(): Promise<void> {
    const { ledger, runtime } = this.#options;
    this.#isFinishing = true;
    const isOver = (run: RunRecord): boolean => run.status !== undefined && !isUnfinished(run);
    let asked = 0;
    for (let endMs = ledger.nowMs + finishMaxMs; ledger.nowMs < endMs; await pause(runtime, pollMs)) {
      const before = ledger.story.length;
      const runs = [...ledger.runs.values()];
      for (const run of runs) run.isRepaired = true;
      // Nested loops can sleep for longer than the time limit, so the limit restarts whenever a function
      // requests a new step.
      const askedNow = runs.reduce((sum, { operations }) => sum + operations.size, 0);
      if (askedNow > asked) [asked, endMs] = [askedNow, ledger.nowMs + finishMaxMs];
      const open = runs.filter((run) => run.id !== undefined && !(isOver(run) && run.end !== undefined));
      await Promise.all(open.map((run) => this.#poll(run)));
      for (const run of open.filter(({ status }) => status?.state === 'stuck')) this.#resolveStuck(run);
      const isAwaited = [...this.#pending].some(({ run }) => this.#mustReply(run));
      if (open.every(isOver) && !isAwaited && ledger.story.length === before) return;
    }
    for (const { run, call } of this.#pending)
      if (this.#mustReply(run)) ledger.violate('progress', run, `${call} never returned.`);
  }

  /**
   * Returns true if all calls to the run must have returned. A child's function starts before its start is stored. If that
   * write fails and the parent is cancelled, the child never exists, and an ask waits for the next run with its id.
   */
  #mustReply(run: RunRecord): boolean {
    const { parent, isStartStored, end, openedMs } = run;
    const mayBeUnstarted = isStartStored !== true && end === undefined && !hasReturned(run);
    const isAbandoned = parent !== undefined && (mayCancel(parent, true) || mayCancel(parent, false));
    return (
      !isUnfinished(run) &&
      !(mayBeUnstarted && isAbandoned && this.#ledger.wasDisruptedSince(openedMs, 'store'))
    );
  }

  /** Checks that each run with `onEnd` has reported its end once. The verdict then checks the reported outcome. */
  async checkEndNotices(): Promise<void> {
    const { ledger, outbox } = this.#options;
    for (const run of ledger.runs.values()) {
      const ends = await outbox?.readEnds(run.path);
      if (ends === undefined) continue;
      if (ends.length !== (isUnfinished(run) ? 0 : 1))
        ledger.violate(
          'notice',
          run,
          `The run is ${run.status?.state}, and has sent ${ends.length} onEnd messages.`,
        );
      for (const end of ends) {
        ledger.count('end notices');
        this.#observe(run, end);
        if (end.state === 'done' && end.result !== run.result)
          ledger.violate('notice', run, `onEnd reported the result ${JSON.stringify(end.result)}.`);
      }
    }
  }

  /** Retries or cancels a stuck run in the final phase. It gets only the call that must help it. */
  #resolveStuck(run: RunRecord): void {
    const calls = this.#finalCalls.get(run) ?? { retries: 0, isCancelled: false };
    this.#finalCalls.set(run, calls);
    const { step, error } = run.status ?? {};
    const remedy = error && findRemedy(run, step, error);
    if (remedy === 'retry' && calls.retries < retriesMax) {
      calls.retries += 1;
      this.#retry(run);
    } else if (remedy === 'cancel' && !calls.isCancelled) {
      calls.isCancelled = true;
      this.#cancel(run, true);
    }
  }

  async #poll(run: RunRecord): Promise<void> {
    const status = await untilStored(this.#options, () => this.#handle(run).status({ timeoutMs: 60_000 }));
    const hasChanged = status.state !== run.status?.state;
    if (hasChanged) this.#ledger.note(run, `status() says ${status.state}`);
    run.status = status;
    this.#observe(run, status);
    if (hasChanged) await this.#readHistory(run);
  }

  async #readHistory(run: RunRecord): Promise<void> {
    if (this.#historyReads.has(run)) return;
    this.#historyReads.add(run);
    try {
      checkHistory(
        this.#ledger,
        run,
        await untilStored(this.#options, () => this.#handle(run).history(noTimeout)),
      );
    } catch (error) {
      this.#ledger.violate('progress', run, `history() failed: ${errorHead(error).message}`);
    }
    this.#historyReads.delete(run);
  }

  #start(root: string, how: 'start' | 'run'): void {
    const run = this.#ledger.open(root, root, this.#options.programOf(root));
    run.id = root;
    const { features, random } = this.#options;
    const mayPad = features.has('outages') || features.has('interceptors');
    run.isPadded = mayPad && random.fork(`padding/${root}`).chance(0.5);
    const input = run.isPadded ? root.padEnd(paddedInputBytes) : root;
    const outbox = how === 'start' ? this.#pickOutbox(root) : undefined;
    if (outbox !== undefined)
      return this.#call(run, 'the start through the outbox', async () => {
        const onEnd = features.has('end-notices') ? 'ended' : undefined;
        const failure = await outbox.send(root, { start: input, onEnd });
        if (failure !== undefined) throw new Error(failure);
        this.#ledger.count('starts through the outbox');
      });
    this.#call(run, `${how}()`, async (handle, isRepeat) => {
      if (isRepeat) this.#allowSecondRun(run);
      if (how === 'start') return handle.start(input, noTimeout).then(() => (run.isStartStored = true));
      try {
        this.#observe(run, { state: 'done', result: await handle.run(input, noTimeout) });
      } catch (error) {
        const { code } = errorHead(error);
        const { cause } = error as Error;
        if (code === 'WORKFLOW_CANCELLED')
          this.#observe(run, { state: 'cancelled', error: cause as RunError | undefined });
        else if (code !== 'WORKFLOW_STUCK' && !(code === 'WORKFLOW_DELETED' && run.mayBeErased === true))
          throw error;
      }
    });
  }

  /**
   * Starts a delayed run and replaces it. The replaced run's input is not in the ledger, so that run would be
   * reported as stuck if it ever started.
   */
  #replace(root: string): void {
    const run = this.#ledger.open(root, root, this.#options.programOf(root));
    this.#ledger.count('replacements');
    run.isReplacing = true;
    this.#call(run, 'start(replace)', async (handle) => {
      await untilStored(this.#options, () =>
        handle.start('replaced', { afterMs: finishMaxMs, ...noTimeout }),
      );
      const { started } = await untilStored(this.#options, (isRepeat) => {
        // A repeated call may replace the run that the failed one has started.
        run.isReused ||= isRepeat;
        return handle.start(root, { replace: true, ...noTimeout });
      });
      run.id = root;
      run.isReplacing = false;
      if (!started)
        this.#ledger.violate('progress', run, 'start(replace) reported that it did not start a run.');
    });
  }

  /**
   * Deletes a run that may have ended. If it is still undoing or storing its end, `delete()` must reject, or
   * the ledger will show the missing effects.
   */
  #delete(run: RunRecord): void {
    if (!hasReturned(run) && run.cancelledMs === undefined) return;
    run.mayBeErased = true;
    this.#call(run, 'delete()', async (handle) => {
      try {
        await handle.delete(noTimeout);
        this.#ledger.count('deletions');
      } catch (error) {
        if (errorHead(error).code !== 'WORKFLOW_ACTIVE') throw error;
      }
    });
  }

  /** Records that a start is repeated. It starts a second run if the first one is deleted before it arrives. */
  #allowSecondRun(run: RunRecord): void {
    const { features } = this.#options;
    run.isReused ||= features.has('short-keep') || features.has('deletes');
  }

  #mayBeDeleted(run: RunRecord): boolean {
    return run.mayBeErased === true || (this.#options.features.has('short-keep') && mayHaveEnded(run));
  }

  /**
   * Starts a batch. A second call with the same key must start nothing, unless one of the jobs may have been
   * deleted.
   */
  #startAll(root: string, count: number): void {
    const { ledger, runs, programOf } = this.#options;
    const isRepeat = ledger.runs.has(`${root}.0`);
    const jobs = Array.from({ length: count }, (_, at) =>
      ledger.open(`${root}.${at}`, root, programOf(root)),
    );
    const { features } = this.#options;
    const [first] = jobs;
    if (first === undefined || (isRepeat && jobs.some((job) => this.#mayBeDeleted(job)))) return;
    // job-producer.ts covers the calls that an outage fails.
    const mayEnqueue = features.has('enqueues') && !features.has('outages');
    if (mayEnqueue && root === 'jobs-2') return isRepeat ? undefined : this.#enqueue(jobs);
    ledger.count(isRepeat ? 'repeated batches' : 'batches');
    this.#call(first, 'startAll()', async (_, isRetry) => {
      if (isRetry) for (const job of jobs) this.#allowSecondRun(job);
      const paths = jobs.map(({ path }) => path);
      const ids = await runs.startAll(paths, { key: root, ...noTimeout });
      const mayBeNew = isRepeat && jobs.some((job) => this.#mayBeDeleted(job));
      for (const [at, job] of jobs.entries()) {
        job.isReused ||= mayBeNew;
        job.id ??= ids[at] ?? '';
        if (job.id !== ids[at]) ledger.violate('key', job, `The job has two ids: ${job.id} and ${ids[at]}.`);
      }
    });
  }

  /** Enqueues the jobs concurrently. */
  #enqueue(jobs: readonly RunRecord[]): void {
    const { ledger, runs } = this.#options;
    for (const job of jobs)
      this.#call(job, 'enqueue()', async () => {
        const id = await runs.enqueue(job.path, noTimeout);
        ledger.count('enqueued jobs');
        if ((job.id ??= id) !== id) ledger.violate('key', job, `The job has two ids: ${job.id} and ${id}.`);
      });
  }

  #cancel(run: RunRecord, undo: boolean): void {
    run.cancels.add(undo);
    run.isCancelledByOperator = true;
    this.#ledger.count(undo ? 'cancels' : 'cancels without undo');
    const mayQueue = undo && !this.#isFinishing && this.#options.features.has('outbox-cancels');
    const outbox = mayQueue ? this.#pickOutbox(`${run.path}/cancel`) : undefined;
    if (outbox !== undefined) return this.#cancelThrough(outbox, run);
    this.#call(run, `cancel(undo: ${undo})`, async (handle) => {
      const status = await handle.cancel('the operator said so', { undo, ...noTimeout });
      this.#ledger.note(run, `cancel() says ${status.state}`);
      this.#observe(run, status);
    });
  }

  #cancelThrough(outbox: OutboxSender, run: RunRecord): void {
    const { isStartStored = false } = run;
    this.#call(run, 'the cancellation through the outbox', async (handle) => {
      await outbox.send(handle.id, { cancel: 'the clerk said so' });
      this.#ledger.count('cancels through the outbox');
      const status = await untilStored(this.#options, () => handle.status(noTimeout));
      if (isStartStored && status.cancelled === undefined && !['new', 'done'].includes(status.state))
        this.#ledger.violate('cancel', run, `The run has consumed a cancellation, but is ${status.state}.`);
      this.#observe(run, status);
    });
  }

  #retry(run: RunRecord): void {
    this.#ledger.count('retries');
    const retry: RunRecord['retries'][number] = {};
    run.retries.push(retry);
    this.#call(run, 'retry()', async (handle) => {
      this.#observe(run, await handle.retry(noTimeout));
      retry.returnedMs = this.#ledger.nowMs;
    });
  }

  #send(run: RunRecord, name: Message['name'], replyBytes: number): void {
    // A message for a deleted run waits for the next run with that id.
    if (this.#mayBeDeleted(run)) return;
    const id = `${name}-${run.messages.length + 1}`;
    const message: Message = { id, name };
    run.messages.push(message);
    run.hasLargeReplies ||= replyBytes > 0;
    const sentMs = this.#ledger.nowMs;
    const outbox = name === 'note' ? this.#pickOutbox(`${run.path}/${id}`) : undefined;
    if (outbox !== undefined)
      return this.#call(run, `the sending of ${id} through the outbox`, async ({ id: runId }) => {
        const failure = await outbox.send(runId, { note: id });
        this.#ledger.count('messages through the outbox');
        if (failure === 'WORKFLOW_ENDED') return this.#ledger.note(run, `${id} is refused`);
        if (failure !== undefined) throw new Error(failure);
        // The message may have arrived after the deletion, and then waits for the next run.
        if (this.#mayBeDeleted(run)) return;
        message.sentMs = sentMs;
        message.acknowledgedMs = this.#ledger.nowMs;
      });
    this.#call(run, `the sending of ${id}`, async (handle) => {
      try {
        if (name === 'note') await handle.tell.note({ id }, noTimeout);
        else if ((await handle.ask.price({ id, replyBytes }, noTimeout)) !== replyTo(id, replyBytes))
          this.#ledger.violate('message', run, `${id} got the reply to another ask.`);
        message.acknowledgedMs = this.#ledger.nowMs;
      } catch (error) {
        // The message may have been stored or not, and a second call would have another key.
        if (isFullStore(this.#ledger, error)) return this.#ledger.note(run, `${id} finds the store full`);
        const { code } = errorHead(error);
        // A run stores only 150 kB of replies. A fault can lose the remaining ones, whose callers then get
        // WORKFLOW_DELETED.
        const isDropped =
          code === 'WORKFLOW_DELETED' &&
          run.hasLargeReplies === true &&
          this.#ledger.wasDisruptedSince(sentMs);
        if (code !== 'WORKFLOW_ENDED' && !isDropped) throw error;
        this.#ledger.note(run, `${id} is refused`);
      }
    });
  }

  /** Returns the outbox if the seed has one and chooses it for this start or message. */
  #pickOutbox(name: string): OutboxSender | undefined {
    const { outbox, random } = this.#options;
    return outbox !== undefined && random.fork(`outbox/${name}`).chance(0.7) ? outbox : undefined;
  }

  #observe(run: RunRecord, { state, result, cancelled, error }: Omit<RunStatus, 'sinceMs'>): void {
    if (cancelled === deadlineReason && run.mayBeOverdue !== true)
      this.#ledger.violate('deadline', run, 'The run was cancelled before its deadline.');
    if (cancelled !== undefined && state !== 'done') run.cancelledMs ??= this.#ledger.nowMs;
    if (state !== 'done' && state !== 'cancelled') return;
    if ((run.end ??= state) !== state)
      this.#ledger.violate('done', run, `The run was reported as ${run.end}, and later as ${state}.`);
    run.result ??= result;
    if (state === 'cancelled') (run.cancelledBy ??= new Set()).add(error?.message);
  }

  #call(
    run: RunRecord,
    call: string,
    send: (handle: RunHandle<Messages>, isRepeat: boolean) => Promise<unknown>,
  ): void {
    const [ledger, pending] = [this.#ledger, { run, call }];
    ledger.note(run, `${call} begins`);
    this.#pending.add(pending);
    void untilStored(this.#options, (isRepeat) => send(this.#handle(run), isRepeat))
      .then(
        () => ledger.note(run, `${call} returns`),
        (error: unknown) => ledger.violate('progress', run, `${call} failed: ${errorHead(error).message}`),
      )
      .finally(() => this.#pending.delete(pending));
  }

  #handle({ id, path }: RunRecord): RunHandle<Messages> {
    return this.#options.runs.get(id ?? path);
  }
}
