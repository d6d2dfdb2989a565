// Keeps the views of one actor up to date while they are in use. A view is computed again only after something that it
// reads may have changed: the stored state at each write, and data in memory whenever the actor's code runs.

import { toBase64 } from '../values/base64.ts';
import type { ProtocolCounts } from '../kernel/counts.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { CommittedState, Tenure } from '../kernel/tenure.ts';
import type { Timer } from '../runtime/runtime.ts';
import type { FrozenState, ViewFunction } from './view-function.ts';
import { PatchSource } from '../values/patch-source.ts';
import type { ViewFrame } from '../contract/view-frame.ts';
import { fromWire } from '../values/wire-value.ts';

/** The state that the store has acknowledged. */
export type ViewedState = CommittedState | (CommittedState & FrozenState);

/** The actor whose views are computed. */
export interface ViewedActor {
  readonly kernel: Kernel;
  readonly tenure: Tenure | undefined;
  readonly counts: ProtocolCounts;
  /** Undefined if the actor has no store, or its cluster is too old. */
  readonly committed: ViewedState | undefined;
  /** Returns the actor's data in memory. It is called only while the actor is running. */
  readonly memory: () => { readonly state: unknown; readonly local: unknown } | undefined;
  /** Returns true while a handler is awaiting something. */
  readonly isHandling: () => boolean;
  /** Resolves with true when the write in flight is stored, or with false if it may not be. Undefined if there is none. */
  readonly whenWritten: () => Promise<boolean> | undefined;
  /** Called once for each error of a view, however many callers receive it. */
  readonly onFailure: (error: unknown, view: string) => void;
}

/** Identifies one series of values. */
export interface ViewQuery {
  readonly view: ViewFunction;
  /** The parameters, in the form that `toWire` returns. */
  readonly params: unknown;
  readonly subject: string | undefined;
}

interface Entry {
  readonly key: string;
  readonly query: ViewQuery;
  readonly series: ViewSeries;
  /** The counts of writes and of changes in memory at the last evaluation. The latter is set only if the view read memory. */
  writeCount: number;
  touchCount: number | undefined;
}

/** The shortest pause between two updates of an actor's views, unless a reader waits. */
const updatePauseMs = 50;
/** How often the views of a busy actor look for changes that were made through a reference to its data, and not `ctx`. */
const busyPollMs = 500;

const keyOf = ({ view, params, subject }: ViewQuery): string =>
  JSON.stringify([view.method.name, params, subject]);

export class ViewValues {
  readonly #actor: ViewedActor;
  readonly #committed: ViewedState | undefined;
  readonly #entries = new Map<string, Entry>();
  #writeCount = 0;
  #touchCount = 0;
  #workCount = 0;
  /** True if a view in use may have read data in memory. */
  #readsMemory = false;
  #isEvaluating = false;
  #timer: Timer | undefined;
  #pollTimer: Timer | undefined;
  #updatedAtMs = -Infinity;

  constructor(actor: ViewedActor) {
    this.#actor = actor;
    this.#committed = actor.committed;
  }

  /** Notes that the committed state has changed. A copy that only single reads have used lasts until then. */
  noteCommit(): void {
    this.#writeCount += 1;
    if (this.#entries.size === 0) this.#committed?.release();
    this.#scheduleUpdate();
  }

  /** Notes that the actor's code has run, and may have changed its state or `local`. */
  touch(): void {
    if (!this.#readsMemory || this.#isEvaluating) return;
    this.#touchCount += 1;
    this.#scheduleUpdate();
  }

  /** Follows the changes that background work makes. The result settles with the work. */
  followWork(work: PromiseLike<unknown>): Promise<unknown> {
    this.#workCount += 1;
    this.touch();
    return Promise.resolve(work).finally(() => {
      this.#workCount -= 1;
      this.touch();
    });
  }

  /** Returns the series of a view with its current value, and a function to call once when it is no longer needed. */
  acquire(query: ViewQuery): { readonly series: ViewSeries; readonly release: () => void } {
    const key = keyOf(query);
    const entry = this.#entries.get(key) ?? this.#add(key, query);
    const { series } = entry;
    series.users += 1;
    this.#update(entry);
    const release = (): void => {
      series.users -= 1;
      if (series.users === 0) this.#remove(entry);
    };
    return { series, release };
  }

  /** Returns the series of a view with its current value, or undefined if the view is not in use. */
  find(query: ViewQuery): ViewSeries | undefined {
    const entry = this.#entries.get(keyOf(query));
    if (entry !== undefined) this.#update(entry);
    return entry?.series.failure === undefined ? entry?.series : undefined;
  }

  #add(key: string, query: ViewQuery): Entry {
    const series = new ViewSeries(toBase64(this.#actor.kernel.runtime.randomBytes(9)));
    const entry = { key, query, series, writeCount: -1, touchCount: undefined };
    this.#entries.set(key, entry);
    return entry;
  }

  #remove(entry: Entry): void {
    if (this.#entries.get(entry.key) !== entry) return;
    this.#entries.delete(entry.key);
    if (this.#entries.size > 0) return;
    this.#timer?.cancel();
    this.#pollTimer?.cancel();
    this.#timer = this.#pollTimer = undefined;
    this.#readsMemory = false;
  }

  #scheduleUpdate(): void {
    if (this.#timer !== undefined || this.#entries.size === 0) return;
    const { runtime } = this.#actor.kernel;
    this.#timer = runtime.after(Math.max(0, this.#updatedAtMs + updatePauseMs - runtime.monotonicMs()), () =>
      this.#updateInTurns([...this.#entries.values()].filter((entry) => this.#isOutdated(entry))),
    );
  }

  /** The poll causes an evaluation, which schedules the next poll. */
  #schedulePoll(): void {
    this.#pollTimer ??= this.#actor.kernel.runtime.after(busyPollMs, () => {
      this.#pollTimer = undefined;
      if (this.#workCount > 0 || this.#actor.isHandling()) this.touch();
    });
  }

  /** Updates one view for each turn of the dispatcher, so that thousands of views don't block the event loop. */
  #updateInTurns(entries: Entry[]): void {
    const { runtime, dispatcher } = this.#actor.kernel;
    const timer = this.#timer;
    const changeCount = this.#writeCount + this.#touchCount;
    let next = 0;
    const updater = {
      run: (): number => {
        if (this.#timer !== timer) return 1;
        const entry = entries[next++];
        if (entry !== undefined && this.#entries.get(entry.key) === entry) this.#update(entry);
        dispatcher.endItem(true);
        if (next < entries.length) dispatcher.schedule(updater);
        else {
          this.#timer = undefined;
          this.#updatedAtMs = runtime.monotonicMs();
          if (this.#writeCount + this.#touchCount !== changeCount) this.#scheduleUpdate();
        }
        return 1;
      },
    };
    dispatcher.schedule(updater);
  }

  #isOutdated({ writeCount, touchCount }: Entry): boolean {
    return writeCount !== this.#writeCount || (touchCount !== undefined && touchCount !== this.#touchCount);
  }

  #update(entry: Entry): void {
    if (!this.#isOutdated(entry)) return;
    const { kernel, counts, onFailure } = this.#actor;
    entry.writeCount = this.#writeCount;
    entry.touchCount = undefined;
    counts.viewEvaluationCount += 1;
    this.#isEvaluating = true;
    try {
      entry.series.publish(kernel.runIsolated(() => this.#evaluate(entry)));
    } catch (error) {
      this.#remove(entry);
      entry.series.fail(error);
      onFailure(error, entry.query.view.method.name);
    } finally {
      this.#isEvaluating = false;
    }
  }

  #evaluate(entry: Entry): unknown {
    const { tenure, memory } = this.#actor;
    const readMemory = (): ReturnType<typeof memory> => {
      this.#readsMemory = true;
      entry.touchCount = this.#touchCount;
      this.#schedulePoll();
      return memory();
    };
    const { view, params, subject } = entry.query;
    return view.evaluate({
      state: this.#committed === undefined ? readMemory()?.state : this.#committed.read(),
      frozen: this.#committed !== undefined && 'thaw' in this.#committed ? this.#committed : undefined,
      local: () => readMemory()?.local,
      entityId: tenure?.entityId,
      subject,
      params,
    });
  }
}

/**
 * The successive values of one view with given parameters. All streams of that view share one series, so each value
 * is computed, validated and compared once.
 */
class ViewSeries {
  readonly life: string;
  /** The number of values so far. */
  seq = 0;
  /** The number of streams and reads that use this series. */
  users = 0;
  failure: { readonly error: unknown } | undefined;
  readonly #source = new PatchSource();
  readonly #waiters = new Set<() => void>();

  constructor(life: string) {
    this.life = life;
  }

  /** Adds a value in the form that `toWire` returns, unless it equals the last one. */
  publish(value: unknown): void {
    if (this.#source.replace(value).length === 0) return;
    this.seq += 1;
    this.#wakeAll();
  }

  fail(error: unknown): void {
    this.failure = { error };
    this.#wakeAll();
  }

  /** Returns the frame that leads from `base` to the newest value. @throws the error of a series that has failed. */
  frameFrom(base: unknown): ViewFrame {
    if (this.failure !== undefined) throw this.failure.error;
    return { life: this.life, seq: this.seq, patch: this.#source.patchTextFrom(base) };
  }

  /**
   * Yields the newest value whenever there is one that the reader lacks, until the signal aborts. A slow reader skips
   * values, so nothing is buffered for it.
   */
  async *read(format: 'frames' | 'values', signal: AbortSignal): AsyncGenerator<unknown> {
    let wake: (() => void) | undefined;
    const onAbort = (): void => wake?.();
    signal.addEventListener('abort', onAbort, { once: true });
    let seq = 0;
    let base: unknown;
    while (!signal.aborted) {
      if (this.failure !== undefined) throw this.failure.error;
      if (seq === this.seq) {
        await new Promise<void>((resolve) => this.#waiters.add((wake = resolve)));
        if (wake !== undefined) this.#waiters.delete(wake);
        continue;
      }
      const item = format === 'frames' ? this.frameFrom(base) : fromWire(this.#source.value);
      seq = this.seq;
      base = this.#source.value;
      yield item;
    }
  }

  #wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }
}
