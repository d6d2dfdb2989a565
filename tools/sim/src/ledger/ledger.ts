// The ledger records what the outside world has seen of each run. The generated functions, their step bodies
// and the operator write to it. Nothing in it is derived from the entries of the engine's history, so it is
// independent of what the engine believes.
//
// An operation is one business effect, such as "the charge in the second iteration of the loop". It is
// identified by its statement and iteration (`L3.1`) rather than by its step name, so it keeps its identity
// if the engine miscounts names or a release changes them.
import type { RunHistory, RunStatus } from '@actor/workflow';
import type { Block, Failure, MessageName, Release } from './program.ts';

/** The invariants that a run can violate. tools/sim/README.md describes each one. */
export type Rule =
  | 'key'
  | 'repeat'
  | 'result'
  | 'undo'
  | 'calls'
  | 'cancel'
  | 'done'
  | 'final'
  | 'model'
  | 'version'
  | 'history'
  | 'message'
  | 'limit'
  | 'deadline'
  | 'notice'
  | 'job'
  | 'order'
  | 'bystander'
  | 'progress'
  | 'replicas'
  | 'upgrade'
  | 'process';

export type Finding = readonly [Rule, string];
export type End = 'done' | 'cancelled';

export interface Violation {
  readonly rule: Rule;
  readonly run: RunRecord | undefined;
  readonly text: string;
}

/** A step calls the new bank if `run.version` has selected its changed code. */
export type Bank = 'old' | 'new';

export interface Operation {
  readonly id: string;
  readonly hasUndo: boolean;
  readonly failure: Failure | undefined;
  /** The time at which the workflow function first requested the operation. */
  readonly askedMs: number;
  /** The idempotency key of the operation's first call, or undefined if its body was never called. */
  key?: string;
  undoKey?: string;
  hasSucceeded?: boolean;
  /** The name of the step whose body was last called. */
  name?: string;
  /** The provider's latest call. Its `outcome` is unset while it runs, and if it fails in a way that is not final. */
  lastCall?: { readonly atMs: number; outcome?: 'result' | 'final' };
  /** True if the function has received an error of the operation that was not final. */
  hasThrownEarly?: boolean;
  /** The banks that the step and its undo have called. */
  banks?: Set<Bank>;
  /** The version that has changed the step, if the changed code has run. */
  neededVersion?: number;
  /**
   * True once a step that was requested after this operation's result has started, which proves that the
   * result is stored.
   */
  isRecorded?: boolean;
  undo?: 'started' | 'finished';
  /** The time at which the undo of a call to an entity last started. */
  undoStartedMs?: number;
  /** True once a later round has started, after which a cancellation no longer has to undo the operation. */
  isFinal?: boolean;
  /** The rate that the run had read when the teller handled its call. */
  rate?: number | undefined;
  /** The items that the purse has paid for the operation: see purse.ts. */
  paid?: Set<string>;
  /** True once the step's body has called the purse. */
  hasCredits?: boolean;
  hasTipFailed?: boolean;
  /** True once the undo has requested its shares. */
  hasShares?: boolean;
  /** True once the undo has acted on the refusal of its bonus. */
  hasFallenBack?: boolean;
  /** True once the undo has failed after that. */
  hasUndoFailed?: boolean;
}

/** One call of the workflow function: the first one, or a replay. The engine may run several replays at once. */
export interface Execution {
  readonly release: Release;
  /** The ids of the operations and children that the function has requested. */
  readonly asked: Set<string>;
  /** The operations whose results the function has received, in that order. */
  readonly results: string[];
  /** The ids of the messages that the function has received. */
  readonly messages: string[];
  /** The operations whose tips the function has requested before it ended. */
  tips?: readonly string[] | undefined;
  /** The waits that ended without a message. */
  readonly emptyWaits: { readonly id: string; readonly names: readonly MessageName[] }[];
  /** The function's return value. */
  result?: string;
}

export interface Message {
  readonly id: string;
  readonly name: MessageName;
  acknowledgedMs?: number;
  /** Set for a message through the outbox, which was stored at some point between this time and its acknowledgement. */
  sentMs?: number;
}

export interface RunRecord {
  /** The run's name in the ledger, such as `order-1`, or `order-1/L4.0` for a child. */
  readonly path: string;
  readonly root: string;
  readonly program: Block;
  readonly parent: RunRecord | undefined;
  readonly children: Map<string, RunRecord>;
  readonly operations: Map<string, Operation>;
  readonly executions: Execution[];
  readonly messages: Message[];
  /** The time at which the function first requested each wait. */
  readonly waits: Map<string, number>;
  /**
   * The cancellations requested for this run itself rather than for an ancestor: true with undo, false
   * without.
   */
  readonly cancels: Set<boolean>;
  /** The releases that may have stored the run's start. */
  readonly startReleases: Set<Release>;
  /** True once the run's start is certainly stored. */
  isStartStored?: boolean;
  /** A time before the run's start. */
  readonly openedMs: number;
  /** True once the run's deadline may have passed. */
  mayBeOverdue?: boolean;
  /** The time by which the run's deadline has certainly passed. */
  overdueMs?: number;
  /** True once an entity has received the run's `onEnd` message. */
  hasReportedEnd?: boolean;
  /** The latest reply of `history()`. */
  history?: RunHistory;
  isCancelledByOperator?: boolean;
  /** The message of the failure that each caller got with the cancelled run, or undefined for no failure. */
  cancelledBy?: Set<string | undefined>;
  /** The run's id in the engine, once it is known. */
  id?: string;
  /** The time at which the engine confirmed the cancellation. */
  cancelledMs?: number;
  /** The final state that a caller has observed. */
  end?: End;
  /** The result that a caller or the parent has received. */
  result?: unknown;
  /** The latest status that the operator polled in the final phase. */
  status?: RunStatus;
  /** The operator's calls of `retry()`. */
  readonly retries: { returnedMs?: number }[];
  /** True if the run's input is so large that its history is stored as events. */
  isPadded?: boolean;
  /** True until `start(replace)` returns. Until then, a call may still reach the replaced run. */
  isReplacing?: boolean;
  /** True once the operator has called `delete()`. */
  mayBeErased?: boolean;
  hasLargeReplies?: boolean;
  /** True if the function ran on an older version than the newest one deployed so far. */
  hasMetOldCode?: boolean;
  /** True once the provider's outages have ended for this run. */
  isRepaired?: boolean;
  /** True once the engine has logged unread messages of this run. */
  hasLoggedMessages?: boolean;
  /**
   * True if the id may have been free when the caller reused it. A second run is then legitimate, so nothing
   * is checked.
   */
  isReused?: boolean;
}

export type JobForm = 'batched' | 'unbatched';

/** A job of job-workflows.ts. */
export interface QueuedJob {
  /** The job's name, which is also its input and its result. */
  readonly name: string;
  readonly form: JobForm;
  /** Only a `quick` job stays in its batch. A `limited` one is never batched. */
  readonly shape: 'quick' | 'large' | 'flaky' | 'two-steps' | 'limited';
  readonly stepMs: number;
  /** The ids under which the job has run, and the keys of its first step. */
  readonly ids: Set<string>;
  readonly keys: Set<string>;
  startedMs?: number;
  hasReturned?: boolean;
}

/** The prefix of a violation's line in the event log (`story`). */
export const violationMark = '!!!';

/** The reason with which the engine cancels a run at its deadline. */
export const deadlineReason = 'its deadline has passed';

/** What is disrupted: a node is down, a store fails writes, or the consensus is down. */
type Cause = 'consensus' | 'node' | 'store';

export class Ledger {
  /** True once a worker has run the packages of an earlier release. */
  hasReleasedWorker = false;
  readonly runs: Map<string, RunRecord> = new Map();
  readonly jobs: Map<string, QueuedJob> = new Map();
  readonly violations: Violation[] = [];
  /** Counters of events, by name. */
  readonly counts: Record<string, number> = {};
  /** The event log. Lines without a root describe the nodes. */
  readonly story: { readonly root: string | undefined; readonly line: string }[] = [];
  newestVersion = 1;
  readonly #clock: () => number;
  /** The release of each worker. */
  readonly #releases = new Map<string, Release>();
  readonly #disruptions: { readonly cause: Cause; untilMs: number }[] = [];

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  get nowMs(): number {
    return this.#clock();
  }

  /** Returns the record of the run, and creates it on the first call. */
  open(path: string, root: string, program: Block, parent?: RunRecord): RunRecord {
    const run: RunRecord = this.runs.get(path) ?? {
      path,
      root,
      program,
      parent,
      openedMs: this.nowMs,
      children: new Map(),
      operations: new Map(),
      executions: [],
      messages: [],
      retries: [],
      waits: new Map(),
      cancels: new Set(),
      startReleases: new Set(this.#releases.values()),
    };
    this.runs.set(path, run);
    return run;
  }

  recordRelease(node: string, release: Release): void {
    this.#releases.set(node, release);
    for (const run of this.runs.values()) if (run.isStartStored !== true) run.startReleases.add(release);
  }

  findOperation({
    path,
    id,
  }: {
    readonly path: string;
    readonly id: string;
  }): readonly [RunRecord, Operation] {
    const run = this.runs.get(path);
    const operation = run?.operations.get(id);
    if (run === undefined || operation === undefined) throw new Error(`The ledger has no ${path}/${id}.`);
    return [run, operation];
  }

  runWithId(id: unknown): RunRecord | undefined {
    return [...this.runs.values()].find((run) => run.id !== undefined && run.id === id);
  }

  note(run: RunRecord | undefined, text: string): void {
    const line = `${this.nowMs.toFixed(1).padStart(9)}  ${run === undefined ? '' : `${run.path}: `}${text}`;
    this.story.push({ root: run?.root, line });
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  violate(rule: Rule, run: RunRecord | undefined, text: string): void {
    if (run !== undefined && withAncestors(run).some(({ isReused }) => isReused)) return;
    if (this.violations.some((one) => one.run === run && one.text === text)) return;
    this.violations.push({ rule, run, text });
    this.note(run, `${violationMark} ${text}`);
  }

  /** Records that a node is down or a write has failed, until the returned function is called. */
  disrupt(cause: Cause): () => void {
    const disruption = { cause, untilMs: Infinity };
    this.#disruptions.push(disruption);
    return () => void (disruption.untilMs = this.nowMs);
  }

  wasDisruptedSince(ms: number, by?: Cause): boolean {
    return this.#disruptions.some(({ cause, untilMs }) => untilMs >= ms && cause === (by ?? cause));
  }
}

/** Returns the run followed by its ancestors. */
export const withAncestors = (run: RunRecord): readonly RunRecord[] =>
  run.parent === undefined ? [run] : [run, ...withAncestors(run.parent)];

export const hasReturned = ({ executions }: RunRecord): boolean =>
  executions.some(({ result }) => result !== undefined);

/** Returns true if the run or an ancestor may have been cancelled with the given `undo` setting. */
export const mayCancel = (run: RunRecord, undo: boolean): boolean =>
  withAncestors(run).some(({ cancels }) => cancels.has(undo));

/** Returns true if the run may have ended, and so may have been deleted. */
export const mayHaveEnded = (run: RunRecord): boolean =>
  hasReturned(run) || mayCancel(run, true) || mayCancel(run, false);
