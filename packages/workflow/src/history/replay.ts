// The function of a run, and how far it has come in its history. It gets the entries one at a time and in their order, each when it has
// asked for that step. A new entry reaches it in the same way as a kept one, so a replay takes the turns that the first life took.

import { messageOf } from '@actor/core/plugin';
import type { Limit, RetryOptions, StepContext } from '../run.ts';
import type { ChildAddress, HistoryEntry, StepKind } from '../status.ts';
import { WorkflowError } from '../workflow-error.ts';
import { awaitWorkflowFunction } from './awaiters.ts';
import { type Bounds, pageableBytes, sizeOf } from './bounds.ts';
import type { History } from './history.ts';
import { isMarker } from './keys.ts';
import type { MessagePromise } from './message-promise.ts';
import { describe, hasEffect, idOf, type Named, namedBy } from './step-id.ts';
import type { Kept } from './values.ts';

/** What a node has to do for a step. */
export interface Work {
  readonly key: string;
  readonly body: (context: StepContext) => unknown;
  readonly retry: RetryOptions | undefined;
  readonly timeoutMs: number;
  readonly limit: Limit | undefined;
  readonly priority: number;
  /** It only waits for another run. */
  readonly isOwn?: boolean | undefined;
}

/** What the function asks for: work, or a wait. */
export interface Wish {
  readonly kind: StepKind;
  readonly name: string;
  readonly work?: ((step: Named) => Work) | undefined;
  /** @param result - undefined where the step may have happened, or not */
  readonly undo?: ((step: Named, result: Kept) => Work) | undefined;
  /** When a wait that begins now is over. */
  readonly dueMs?: ((nowMs: number) => number) | undefined;
  /** Whether a message ends the wait. */
  readonly takes?: ((name: string, key: string) => boolean) | undefined;
  /** The messages that an `until` waits for. */
  readonly names?: readonly string[] | undefined;
  readonly child?: ChildAddress | undefined;
}

export type Replayed = Pick<
  History,
  'entries' | 'spares' | 'waits' | 'cancellation' | 'untracked' | 'retried'
>;

export interface Step extends Named {
  readonly id: string;
  readonly wish: Wish;
  readonly settle: (entry: HistoryEntry, at: number) => void;
  /** How many entries the function had received when it asked for this step. */
  readonly askedAt: number;
  /** The version of the history at that point. */
  readonly version: number;
  /** The step whose outcome the function had received last at that time. */
  readonly cause: Step | undefined;
  began?: HistoryEntry | undefined;
  /** The index of the entry with its outcome. */
  settledAt?: number | undefined;
  /** The call stack with which the function asked for it. Only recorded after a retry. */
  calledFrom?: readonly NodeJS.CallSite[] | undefined;
  /** What an `until` has returned to the function. */
  promise?: MessagePromise | undefined;
  /** It belongs to a branch that the function has stopped awaiting. */
  isDetached?: boolean | undefined;
}

/** How the function has ended. */
export type End =
  | { readonly is: 'returned'; readonly value: unknown }
  | { readonly is: 'threw'; readonly error: unknown }
  | { readonly is: 'again'; readonly input: Kept };

export class Replay {
  /** What the function has asked for and not got, in that order. */
  readonly open: Map<string, Step> = new Map();
  /** Everything that the function has asked for, by id. */
  readonly steps: Map<string, Step> = new Map();
  end: End | undefined;
  /** How many entries it has got. */
  cursor = 0;
  /** How many it had got when it last asked for something. */
  askedAt = 0;
  readonly #history: Replayed;
  readonly #version: number;
  readonly #changed: () => void;
  readonly #uses = new Map<string, number>();
  /** The ids of started steps that the function has yet to ask for. */
  readonly #expected = new Set<string>();
  readonly #bounds: Bounds;
  #steps = 0;
  /** The size of the entries that the function has received, and the part of it that can't move to a page. */
  #bytes = 0;
  #inlineBytes = 0;
  #lastSettled: Step | undefined;
  /** The version after the last entry must not change while the function is there. */
  #latest: { readonly at: number; readonly version: number } | undefined;

  /** @param changed - called when the function has asked for something, or has ended */
  constructor(history: Replayed, version: number, bounds: Bounds, changed: () => void) {
    this.#bounds = bounds;
    this.#history = history;
    this.#version = version;
    this.#changed = changed;
    for (const [id, { start, tries }] of Object.entries(history.waits)) {
      const isOnPath =
        start === undefined
          ? tries > 0 && history.retried === undefined
          : (start.askedAt ?? Infinity) <= history.entries.length;
      if (isOnPath && hasEffect(namedBy(id))) this.#expected.add(id);
    }
  }

  /** True until the function has received all entries and asked for all started steps. Nothing new starts before that. */
  get isBehind(): boolean {
    return this.cursor < this.#history.entries.length || this.#expected.size > 0;
  }

  /** The step whose outcome the function has received last, if it has asked for nothing since. */
  get unanswered(): Step | undefined {
    const { settledAt = -1 } = this.#lastSettled ?? {};
    return settledAt >= this.askedAt ? this.#lastSettled : undefined;
  }

  /** True while the function awaits something other than `run`. */
  get isIdle(): boolean {
    return this.end === undefined && this.open.size === 0;
  }

  /** The version of the code that first got past this point, by recording an entry or starting a step. */
  get version(): number {
    const { entries } = this.#history;
    let at = this.cursor;
    while (isMarker(entries[at])) at += 1;
    if (at < entries.length) return entries[at]?.version ?? 1;
    while (isMarker(entries[at - 1])) at -= 1;
    if (this.#latest?.at !== at) this.#latest = { at, version: this.#startedVersion(at) ?? this.#version };
    return this.#latest.version;
  }

  /** True if the version at this point comes from the history, and not from the current code. */
  get isVersionRecorded(): boolean {
    const { entries } = this.#history;
    return (
      this.cursor < entries.length ||
      this.#startedVersion(entries.findLastIndex((one) => !isMarker(one)) + 1) !== undefined
    );
  }

  /** How close the round is to the nearest of its bounds at this point of the function, from 0 to 1. */
  get usage(): number {
    const { historyMaxSteps, historyMaxBytes, inlineMaxBytes } = this.#bounds;
    const shares = [
      this.#steps / historyMaxSteps,
      this.#bytes / historyMaxBytes,
      this.#inlineBytes / inlineMaxBytes,
    ];
    return Math.min(1, Math.max(...shares));
  }

  /** The highest version that has recorded anything. */
  get recordedVersion(): number {
    const { entries, waits } = this.#history;
    const records = [
      ...entries.filter((one) => !isMarker(one)),
      ...Object.values(waits).map((one) => one.start),
    ];
    return records.reduce((max, one) => Math.max(max, one?.version ?? 1), 1);
  }

  /** When the last entry that it has got was written. */
  get lastMs(): number | undefined {
    return this.#history.entries[this.cursor - 1]?.atMs;
  }

  begin(body: () => unknown): void {
    awaitWorkflowFunction(body).then(
      (value) => this.finish({ is: 'returned', value }),
      (error: unknown) => this.finish({ is: 'threw', error }),
    );
  }

  /** Tells the engine that the function has subscribed to a promise, and returns the position at which it did. */
  subscribed(): number {
    this.#changed();
    return this.cursor;
  }

  finish(end: End): void {
    this.end ??= end;
    this.#changed();
  }

  /** Undefined when the round has too many steps: the function has ended then, whatever it catches. */
  ask(wish: Wish, settle: Step['settle']): Step | undefined {
    const { kind, name } = wish;
    const stepsMax = this.#bounds.historyMaxSteps;
    // Senders decide how many messages there are, so only the size of the history limits those.
    if (kind !== 'result' && kind !== 'until' && (this.#steps += 1) > stepsMax && !this.isBehind) {
      const why = `A round has at most ${stepsMax} steps, and "${name}" is one more. Begin a new round with run.again(), use children, or raise historyMaxSteps.`;
      this.finish({ is: 'threw', error: new WorkflowError('WORKFLOW_TOO_LARGE', why) });
      return undefined;
    }
    const uses = (this.#uses.get(`${kind} ${name}`) ?? 0) + 1;
    this.#uses.set(`${kind} ${name}`, uses);
    const nth = uses === 1 ? undefined : uses;
    const id = idOf({ kind, name, nth });
    const step = {
      id,
      kind,
      name,
      nth,
      wish,
      settle,
      askedAt: this.cursor,
      version: this.version,
      cause: this.#lastSettled,
    };
    this.open.set(id, step);
    this.steps.set(id, step);
    this.#expected.delete(id);
    this.askedAt = this.cursor;
    this.#changed();
    return step;
  }

  /** Gives the function the next entry. False when there is none, or it has not asked for that step. */
  play(): boolean {
    const { entries, cancellation } = this.#history;
    const at = this.cursor;
    const entry = entries[at];
    if (entry === undefined) return false;
    const step = entry.kind === 'until' ? this.#waitFor(entry) : this.open.get(idOf(entry));
    if (step === undefined && entry.kind !== 'undo' && !isMarker(entry)) return false;
    this.cursor += 1;
    if (step === undefined) return true;
    const bytes = sizeOf(entry);
    this.#bytes += bytes;
    this.#inlineBytes += bytes - pageableBytes(entry);
    if (entry.is === 'began') step.began = entry;
    else {
      this.open.delete(step.id);
      step.settledAt = at;
      this.#lastSettled = step;
      if (at < (cancellation?.after ?? Infinity)) step.settle(entry, at);
    }
    return true;
  }

  /** Why a function that stays behind doesn't fit its history. */
  mismatch(): { readonly step: string; readonly error: WorkflowError } {
    const { end, open, cursor } = this;
    const [started = ''] = this.#expected;
    const kept = this.#history.entries[cursor] ?? namedBy(started);
    const asked = [...open.values()].slice(-3).map(describe).join(' and ');
    const ends = end?.is === 'threw' ? `throws "${messageOf(end.error)}"` : 'ends';
    const does = asked !== '' ? `asks for ${asked}` : end === undefined ? 'asks for nothing' : ends;
    const why = `The history has ${describe(kept)} next, but the code ${does}. Keep the old steps for runs that have passed them: see run.version.`;
    return { step: kept.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
  }

  /** Steps that may have run keep the version under which they started, also those that a retry has set aside. */
  #startedVersion(at: number): number | undefined {
    const { waits, spares, untracked } = this.#history;
    let setAside = spares[0] && (spares[0].version ?? 1);
    // After an await outside of steps, a replay may ask for a started step at a later position than the first execution did.
    let expected: number | undefined;
    for (const [id, { start }] of Object.entries(waits)) {
      if (start === undefined || id.startsWith('undo ')) continue;
      if (start.askedAt === undefined) setAside ??= start.version;
      else if (start.askedAt >= at) return start.version;
      else if (this.#expected.has(id)) expected ??= start.version;
    }
    return expected ?? setAside ?? (at === 0 ? untracked?.batchVersion : undefined);
  }

  /** Finds the `until` of an entry. The code may have added, removed or reordered names in its list since the entry was recorded. */
  #waitFor(entry: HistoryEntry): Step | undefined {
    const id = idOf(entry);
    const exact = this.open.get(id);
    if (exact !== undefined && idOf(exact.began ?? exact) === id) return exact;
    const waits = [...this.open.values()].filter(({ kind }) => kind === 'until');
    const recorded = entry.name.split(' or ');
    // A long list was cut off, so its last name may be incomplete.
    if (entry.name.length === 200) recorded.pop();
    const fits = ({ began, wish: { names = [] } }: Step): boolean =>
      began === undefined &&
      (recorded.every((name) => names.includes(name)) || names.every((name) => recorded.includes(name))) &&
      (entry.message === undefined || names.includes(entry.message.name));
    return (
      waits.find(({ began }) => began !== undefined && idOf(began) === id) ??
      waits.find((step) => step.nth === entry.nth && fits(step)) ??
      waits.find(fits)
    );
  }
}
