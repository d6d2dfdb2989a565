// Decides what happens next in one round of a run: which entry the function gets, which steps begin, and what the run does when nothing
// more can happen now. It has no clock and runs no step. What it decides are changes of the history, and nobody acts on one before it is kept.

import { errorHead } from '@actor/core/plugin';
import type { HistoryEntry } from '../status.ts';
import { WorkflowError } from '../workflow-error.ts';
import type { Workflow } from '../workflow.ts';
import { backOffMs } from './back-off.ts';
import {
  type Change,
  endOfChild,
  type History,
  idOf,
  receiptOf,
  type Round,
  type Summary,
  type Wait,
} from './history.ts';
import { type Named, Replay, type Step, type Work } from './replay.ts';
import { Script, type Stage } from './script.ts';
import { type Kept, runError } from './values.ts';
import { pauseOf, summaryOfWaits } from './waits.ts';

export interface CourseOptions {
  readonly workflow: Workflow;
  readonly id: string;
  readonly round: Round;
  /** Each change is applied to it at once. */
  readonly history: History;
  readonly stage: Stage;
  readonly change: (change: Change) => void;
  /** The function has done something, so there may be more to decide. */
  readonly changed: () => void;
}

/** A step, or the undoing of one, that a node has to run. */
export interface Task extends Named {
  readonly id: string;
  readonly work: Work;
}

export type Outcome = ({ readonly value: unknown } | { readonly error: unknown }) & {
  readonly tookMs: number;
};

/** Why a run is stuck. */
export interface Fault extends Pick<Summary, 'step' | 'retryFrom' | 'needsVersion'> {
  readonly error: unknown;
}

const roundMaxBytes = 500_000;

export class Course {
  /** Once it is set, nothing begins. The run is stuck when the steps under way have ended. */
  fault: Fault | undefined;
  readonly #options: CourseOptions;
  readonly #replay: Replay;
  readonly #originOf: (error: unknown) => number | undefined;
  /** By id: those that the node has been given, until their outcome is an entry. */
  readonly #tasks = new Map<string, Task>();
  readonly #outcomes: HistoryEntry[] = [];
  readonly #invited = new Set<string>();
  #result: { readonly value: Kept } | undefined;

  /** The function begins to run. */
  constructor(options: CourseOptions) {
    const { history, workflow, change, changed } = options;
    this.#options = options;
    this.#replay = new Replay(history, workflow.version, changed);
    this.#originOf = Script.begin({
      replay: this.#replay,
      endOf: (key) => endOfChild(history, key),
      answer: (receipt) => {
        if (receiptOf(history, receipt.name, receipt.key)?.answer !== undefined) return;
        change({ is: 'answer', receipt });
        changed();
      },
      ...options,
    });
  }

  /** The entry that the function has yet to ask for; undefined when it has got them all. */
  get lateAt(): number | undefined {
    return this.#replay.isBehind && this.fault === undefined ? this.#replay.cursor : undefined;
  }

  /** The input of the next round, once the function has asked for one. */
  get again(): { readonly input: Kept } | undefined {
    const { end, isBehind } = this.#replay;
    return end?.is === 'again' && !isBehind && !this.#isCancelled && !this.#startsChild ? end : undefined;
  }

  /** The name of a step that is under way. */
  get running(): string | undefined {
    return this.#tasks.values().next().value?.name;
  }

  /** Makes one move, after which the function needs its turn. False when there is none to make. */
  advance(nowMs: number): boolean {
    const replay = this.#replay;
    if (replay.isBehind) {
      if (this.fault === undefined && replay.play()) return true;
      if (replay.end !== undefined) this.giveUp();
      return false;
    }
    if (this.#judgeEnd()) return true;
    return this.takeOutcome() || (this.#goesOn && this.#enter(this.#nextEntry(nowMs)));
  }

  /** Gives the function the outcome of a step that has finished. False when there is none. */
  takeOutcome(): boolean {
    return this.#enter(this.#outcomes.shift());
  }

  /** The function stays behind its history: it is not late, but changed. */
  giveUp(): void {
    const { history, workflow } = this.#options;
    const written = Math.max(...history.entries.map(({ version = 1 }) => version));
    this.fault ??= {
      ...this.#replay.mismatch(),
      needsVersion: written > workflow.version ? written : undefined,
    };
  }

  /** Its limit has a place for the step with that turn. */
  invite(turn: string): void {
    this.#invited.add(turn);
  }

  /** What can begin now. Each ends with one call of `finished` or `released`. */
  begin(nowMs: number): readonly Task[] {
    const { waits } = this.#options.history;
    const tasks = this.#wanted().filter(({ id, work }) => {
      const { dueMs = nowMs, limit, turn = '' } = waits[id] ?? {};
      const isQueued = limit !== undefined && limit === work.limit?.name && !this.#invited.delete(turn);
      return dueMs <= nowMs && !isQueued;
    });
    for (const task of tasks) this.#tasks.set(task.id, task);
    return tasks;
  }

  /** Whether a task that has not begun is still to begin. */
  wants({ kind }: Named): boolean {
    if (this.fault !== undefined) return false;
    if (kind === 'child') return this.#replay.end?.is !== 'threw' && !this.#isCancelled;
    return kind === 'undo' || this.#goesOn;
  }

  /** It has not run. With a reason, it waits for that before it begins again. */
  released({ id }: Task, why?: Omit<Wait, 'tries' | 'error'>): void {
    const { history, change } = this.#options;
    const { tries = 0, error } = history.waits[id] ?? {};
    if (why !== undefined) change({ is: 'wait', step: id, wait: { tries, error, ...why } });
    this.#tasks.delete(id);
  }

  /** @returns in how many milliseconds it is tried again; undefined when this was its last try */
  finished(task: Task, outcome: Outcome, nowMs: number, chance: number): number | undefined {
    const { history, change, stage } = this.#options;
    const { id, kind, name, nth, work } = task;
    const tries = (history.waits[id]?.tries ?? 0) + 1;
    const { tookMs } = outcome;
    const end = (is: 'done' | 'failed', value: Kept): undefined =>
      void this.#outcomes.push({
        kind,
        name,
        nth,
        is,
        atMs: nowMs,
        value,
        tookMs,
        tries: tries > 1 ? tries : undefined,
      });
    const fail = (error: unknown): undefined =>
      end('failed', this.#isFull ? JSON.stringify(runError(error, 200)) : stage.values.writeError(error));
    if ('error' in outcome) {
      const { error } = outcome;
      const isMoot = kind !== 'undo' && this.#isCancelled;
      const ms = isMoot ? undefined : backOffMs(work.retry, { error, tries, chance });
      if (ms === undefined) return fail(error);
      change({ is: 'wait', step: id, wait: { tries, error: runError(error, 200), ...pauseOf(ms, nowMs) } });
      this.#tasks.delete(id);
      return ms;
    }
    try {
      if (this.#isFull && outcome.value !== undefined) throw tooLarge();
      return end('done', stage.values.write(outcome.value, `The result of "${name}"`));
    } catch (error) {
      // It has happened, and another try would give the same.
      return fail(error);
    }
  }

  /** What the run does, when `advance` has no move. */
  summary(nowMs: number): Summary {
    const { fault } = this;
    if (this.#result !== undefined && !this.#isCancelled)
      return { state: 'done', result: this.#result.value };
    const isBusy = this.#tasks.size > 0;
    if (fault !== undefined)
      return isBusy ? { state: 'running' } : { ...fault, state: 'stuck', error: runError(fault.error) };
    if (this.#replay.isBehind) return { state: 'running' };
    const wanted = this.#wanted();
    if (this.#isCancelled && !isBusy && wanted.length === 0) return { state: 'cancelled' };
    const waiting = this.#goesOn ? [...this.#replay.open.values()].filter(({ wish }) => !wish.work) : [];
    return summaryOfWaits({ isBusy, wanted, waiting, waits: this.#options.history.waits }, nowMs);
  }

  get #isCancelled(): boolean {
    return this.#options.history.cancellation !== undefined;
  }

  get #isFull(): boolean {
    return this.#options.history.bytes > roundMaxBytes;
  }

  /** The function still gets what it asks for. */
  get #goesOn(): boolean {
    return this.fault === undefined && this.#replay.end === undefined && !this.#isCancelled;
  }

  /** The end of the function waits for that: a child goes on without its parent. */
  get #startsChild(): boolean {
    return [...this.#replay.open.values()].some(({ kind }) => kind === 'child');
  }

  #enter(entry: HistoryEntry | undefined): boolean {
    if (entry === undefined) return false;
    const { workflow, change } = this.#options;
    const version = workflow.version === 1 ? undefined : workflow.version;
    this.#tasks.delete(idOf(entry));
    change({ is: 'entry', entry: entry.version === version ? entry : { ...entry, version } });
    return this.#replay.play();
  }

  /** True when that was a move. */
  #judgeEnd(): boolean {
    const { history, stage, change } = this.#options;
    const { end, open, askedAt } = this.#replay;
    if (this.#isCancelled) this.#judgeUndoing();
    if (this.#isCancelled || this.fault !== undefined || this.#result !== undefined) return false;
    try {
      if (end?.is === 'threw') throw end.error;
      if (end?.is === 'returned' && !this.#startsChild)
        this.#result = { value: stage.values.write(end.value, 'The result of the run') };
      else if (end === undefined && open.size > 0 && this.#isFull) throw tooLarge();
    } catch (error) {
      const { code, message } = errorHead(error);
      if (code === 'WORKFLOW_CANCELLED') change({ is: 'cancel', why: message.slice(0, 1_000) });
      else {
        const retryFrom = Math.min(this.#originOf(error) ?? Infinity, askedAt);
        const failed = history.entries.find(({ is }, at) => at >= retryFrom && is === 'failed');
        this.fault = {
          error,
          retryFrom,
          step: history.entries[this.#originOf(error) ?? -1]?.name ?? failed?.name,
        };
      }
      return this.#isCancelled;
    }
    return false;
  }

  #judgeUndoing(): void {
    const { history, stage } = this.#options;
    const last = history.entries.at(-1);
    if (last?.kind !== 'undo' || last.is !== 'failed') return;
    const retryFrom = history.entries.length - 1;
    this.fault ??= { error: stage.values.readError(last.value), step: last.name, retryFrom };
  }

  /** A kept entry, else the end of a wait, the earliest first, else the beginning of one. */
  #nextEntry(nowMs: number): HistoryEntry | undefined {
    const { spares, inbox } = this.#options.history;
    const { open } = this.#replay;
    const spare = spares.find((one) => open.has(idOf(one)) && !this.#tasks.has(idOf(one)));
    if (spare !== undefined) {
      this.fault = mixUp(this.#options.history, spare);
      return this.fault === undefined ? spare : undefined;
    }
    let next:
      | { readonly step: Step; readonly rank: number; readonly rest: Partial<HistoryEntry> }
      | undefined;
    for (const step of open.values()) {
      const { work, takes, dueMs: dueFrom } = step.wish;
      if (work !== undefined) continue;
      const dueMs = step.began?.dueMs ?? Infinity;
      const message = takes && inbox.find(({ name, key, atMs }) => atMs <= dueMs && takes(name, key));
      const rank = message?.atMs ?? (dueMs <= nowMs ? dueMs : Infinity);
      if (
        rank === Infinity ? step.began !== undefined || next !== undefined : rank >= (next?.rank ?? Infinity)
      )
        continue;
      if (rank === Infinity) next = { step, rank, rest: { is: 'began', dueMs: dueFrom?.(nowMs) } };
      else
        next = {
          step,
          rank,
          rest: { value: message?.value, message: message && { name: message.name, key: message.key } },
        };
    }
    if (next === undefined) return undefined;
    const { kind, name, nth } = next.step;
    return { kind, name, ...(nth && { nth }), is: 'done', atMs: nowMs, ...next.rest };
  }

  /** The work that the run needs, and that the node has not been given. */
  #wanted(): readonly Task[] {
    if (this.#replay.isBehind || this.fault !== undefined) return [];
    if (this.#isCancelled) return this.#tasks.size > 0 ? [] : this.#nextUndoing();
    const tasks: Task[] = [];
    for (const step of this.#replay.open.values()) {
      const { id, kind, name, nth, wish } = step;
      if (wish.work && !this.#tasks.has(id) && this.wants(step))
        tasks.push({ id, kind, name, nth, work: wish.work(step) });
    }
    return tasks;
  }

  /** The newest step first. One without an outcome may have happened. */
  #nextUndoing(): readonly Task[] {
    const { undoable, open } = this.#replay;
    const { entries, spares } = this.#options.history;
    const unfinished = [...open.values()]
      .filter(({ wish }) => wish.undo !== undefined)
      .map((step) => ({ step, result: spares.find((spare) => idOf(spare) === step.id)?.value }));
    const undone = new Set(entries.filter(({ kind }) => kind === 'undo').map(idOf));
    const next = [...undoable, ...unfinished].findLast(({ step }) => !undone.has(idOf(undoingOf(step))));
    const work = next?.step.wish.undo?.(next.step, next.result);
    if (next === undefined || work === undefined) return [];
    const named = undoingOf(next.step);
    return [{ ...named, id: idOf(named), work }];
  }
}

const undoingOf = ({ kind, name, nth }: Named): Named => ({
  ...{ kind: 'undo', nth },
  name: kind === 'child' ? `child ${name}` : name,
});

/** A retried step leads to steps that it had skipped. In a loop they have the numbers, and so the results and keys, of a later turn. */
function mixUp({ spares, retried = [] }: History, spare: HistoryEntry): Fault | undefined {
  const before = spares.slice(0, spares.indexOf(spare));
  const later = before.find(({ name, nth }) => nth !== undefined && retried.includes(name));
  if (later === undefined) return undefined;
  const why = `After the retry of "${later.name}", "${spare.name}" would get the result of a later turn of its loop. Give each turn's steps names of their own.`;
  return { step: spare.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
}

const tooLarge = (): WorkflowError =>
  new WorkflowError(
    'WORKFLOW_TOO_LARGE',
    `The history of a round has at most ${roundMaxBytes} bytes. Keep smaller results, begin a new round with run.again(), or use children.`,
  );
