// Skips the time in which the application has nothing to do. It simulates a moment, and if that was silent, sets all clocks
// forward to just before the next due work. The nodes' monotonic clocks don't jump, so their heartbeats cost nothing.

import { ActorError, type Timer } from '@actor/core';
import { type DueWork, type DueWorkSource, type TimerClock, timeSkippings } from '@actor/core/internal';
import type { SimulatedRuntime, Simulation } from '@actor/core/testkit';

/** A moment without a handled message counts as silent. It exceeds the delays with which a node combines writes. */
const momentMs = 300;
/** How long before the due time a jump ends, so that the owner can load the work. */
const leadMs = 100;
/** How long work that is overdue or running delays a jump. After that, it counts as blocked. */
const patienceMs = 60_000;
/** The end of a skip is simulated, so that the periodic scans remove what has expired. */
const tailMs = 15_000;
/** A macrotask takes less than this. */
const turnMaxMs = 0.005;
const turnsMax = 10_000;

export interface SkipRequest {
  readonly ms: number;
  readonly eventsMax: number;
  /** Ends the skip early. If `ms` is infinite, the skip also ends once nothing has been due for a minute. */
  readonly until?: Promise<unknown> | undefined;
}

export class SkipBudgetError extends ActorError {
  constructor(eventsMax: number, nowMs: number, work: string | undefined) {
    // oxlint-disable-next-line no-restricted-globals -- it formats a given time, and reads no clock
    const at = new Date(nowMs).toISOString();
    super(
      'ACTOR_ASSERTION',
      `The skip has simulated ${eventsMax} events (eventsMax), and has only reached ${at}${work === undefined ? '' : `, with ${work} due next`}. Skip less, set standalone: true, or raise eventsMax.`,
    );
  }
}

interface Node {
  readonly handledCount: number;
  /** Undefined while the node restarts, and so can't list its work. */
  readonly serving: object | undefined;
}

type TimerKind = 'timer' | 'timeout' | 'poll';

interface PendingTimer {
  readonly runtime: SimulatedRuntime;
  readonly kind: TimerKind;
  /** The time on the process's clock that includes skipped time. */
  readonly dueMs: number;
  readonly restart: () => void;
}

/** `key` stays the same for as long as the same work is pending. */
interface Work {
  readonly key: unknown;
  readonly name: string;
  readonly inMs: number;
  readonly isInProgress: boolean;
  readonly kind: DueWork['kind'];
}

/** Remembers the polls and passivations that were pending when other work ended. Later ones have nothing new to find. */
class PassiveStops {
  #polls = '';
  /** The latest due time, by the name of a source's work or by timer. */
  #untilMs: Map<unknown, number> | undefined;

  /** Returns the next work at which a skip must stop. Call it only while no work is in progress. */
  findNext(all: readonly Work[], nowMs: number): Work | undefined {
    const idOf = ({ key, name }: Work): unknown => (typeof key === 'string' ? name : key);
    const ids = all.flatMap(({ key, name, kind }) =>
      kind === 'poll' && typeof key === 'string' ? name : [],
    );
    const polls = ids.toSorted().join();
    // A poll that has ended has found something, and that counts as work.
    if (this.#untilMs === undefined || polls !== this.#polls) {
      const passive = all.filter(({ kind }) => kind !== undefined).sort((a, b) => a.inMs - b.inMs);
      this.#untilMs = new Map(passive.map((one) => [idOf(one), nowMs + one.inMs + leadMs]));
      this.#polls = polls;
    }
    let next: Work | undefined;
    for (const one of all) {
      const isStop = one.kind === undefined || nowMs + one.inMs <= (this.#untilMs.get(idOf(one)) ?? 0);
      if (isStop && one.inMs > 0 && one.inMs < (next?.inMs ?? Infinity)) next = one;
    }
    if (next !== undefined && next.kind === undefined) this.#untilMs = undefined;
    return next;
  }
}

/** Has an entry for each `TestCluster` handle. It is for `steppedTest` and the library's own tests. */
export const skipperByTest: WeakMap<object, TimeSkipper> = new WeakMap();

export class TimeSkipper {
  readonly #simulation: Simulation;
  readonly #listNodes: () => readonly Node[];
  readonly #sourcesByProcess = new Map<SimulatedRuntime, Set<DueWorkSource>>();
  readonly #timers = new Set<PendingTimer>();
  readonly #test: SimulatedRuntime;
  /** The clock of the test's own waits. */
  readonly clock: TimerClock;
  #skippedMs = 0;
  #instant: Promise<void> | undefined;
  /** How far the wall clocks have been set forward. */
  wallOffsetMs = 0;

  constructor(simulation: Simulation, test: SimulatedRuntime, listNodes: () => readonly Node[]) {
    this.#simulation = simulation;
    this.#test = test;
    this.#listNodes = listNodes;
    this.#sourcesByProcess.set(test, new Set());
    this.clock = this.#createClock(test, 'timer', simulation);
  }

  /** Includes a new process, whose wall clock must already be ahead by `wallOffsetMs`. */
  add(runtime: SimulatedRuntime): void {
    const sources = new Set<DueWorkSource>();
    this.#sourcesByProcess.set(runtime, sources);
    timeSkippings.set(runtime, {
      applicationClock: this.#createClock(runtime, 'timer'),
      timeoutClock: this.#createClock(runtime, 'timeout'),
      pollClock: this.#createClock(runtime, 'poll'),
      sources,
    });
  }

  /** Resolves when `ms` have passed. The work that is due at that very time may still be in progress. */
  async skip({ ms, eventsMax, until }: SkipRequest): Promise<void> {
    const simulation = this.#simulation;
    const lastEvent = simulation.events + eventsMax;
    const endMs = this.clock.monotonicMs() + ms;
    const leftMs = (): number => endMs - this.clock.monotonicMs();
    let [isOver, wake] = [false, (): void => {}];
    const end = (): void => ((isOver = true), wake());
    until?.then(end, end);
    // This timer also stops a concurrent skip.
    const timer = ms < Infinity ? this.clock.after(ms, end) : undefined;
    const waitFor = <T>(maxMs: number, result?: Promise<T>): Promise<T | void> =>
      new Promise((resolve) => {
        const limit = simulation.after(maxMs, resolve);
        wake = () => (limit.cancel(), resolve());
        void result?.then((value) => (limit.cancel(), resolve(value)));
      });
    let seenMsByKey = new Map<unknown, number>();
    let [progressMs, next] = [simulation.nowMs, undefined as Work | undefined];
    const stops = new PassiveStops();
    try {
      while (!isOver) {
        if (simulation.events > lastEvent)
          throw new SkipBudgetError(eventsMax, this.#test.wallMs(), next?.name);
        const [messageCount, skippedMs] = [this.#countMessages(), this.#skippedMs];
        // Messages that lead to no other work for long are the library's periodic checks.
        const isSilent = (): boolean =>
          this.#countMessages() === messageCount || simulation.nowMs - progressMs > patienceMs;
        await waitFor(momentMs);
        if (isOver || leftMs() <= tailMs || !isSilent()) continue;
        if (this.#listNodes().some(({ serving }) => serving === undefined)) continue;
        const polled = await waitFor(patienceMs, this.#pollSources());
        if (isOver || !polled || !isSilent() || skippedMs !== this.#skippedMs) continue;
        const all = [...polled(), ...this.#listTimers()];
        const { nowMs } = simulation;
        seenMsByKey = new Map(
          all.flatMap(({ key, isInProgress }) =>
            isInProgress ? [[key, seenMsByKey.get(key) ?? nowMs]] : [],
          ),
        );
        for (const { key, kind } of all)
          if (kind === undefined) progressMs = Math.max(progressMs, seenMsByKey.get(key) ?? 0);
        if ([...seenMsByKey.values()].some((seenMs) => nowMs - seenMs < patienceMs)) continue;
        next = stops.findNext(all, this.clock.monotonicMs());
        const jumpMs = Math.floor(Math.min((next?.inMs ?? Infinity) - leadMs, leftMs() - tailMs));
        if (jumpMs < Infinity) progressMs = nowMs;
        if (nowMs - progressMs > patienceMs) return;
        if (jumpMs > 0 && jumpMs < Infinity) this.#jump(jumpMs);
      }
    } finally {
      timer?.cancel();
    }
  }

  /** Simulates moments until one is silent, for at most `tailMs`. */
  async finishWork(): Promise<void> {
    for (
      let waitedMs = 0, count = -1;
      waitedMs < tailMs && count !== this.#countMessages();
      waitedMs += momentMs
    ) {
      count = this.#countMessages();
      await new Promise<void>((resolve) => this.clock.after(momentMs, resolve));
    }
  }

  /** Resolves when nothing more can happen without a timer. */
  finishInstant(): Promise<void> {
    const simulation = this.#simulation;
    const finish = async (): Promise<void> => {
      // The end of each turn is an event too.
      for (let turns = 0, events = -Infinity; turns < turnsMax && simulation.events > events + 1; turns++) {
        events = simulation.events;
        await new Promise<void>((resolve) => simulation.after(turnMaxMs, resolve));
      }
      this.#instant = undefined;
    };
    return (this.#instant ??= finish());
  }

  /** Sets only the wall clocks forward, so that the reminders in between are late. The nodes keep their leases. */
  moveWallClocks(ms: number): void {
    this.wallOffsetMs += ms;
    for (const [runtime] of this.#listProcesses()) runtime.skip(ms);
  }

  #countMessages(): number {
    return this.#listNodes().reduce((sum, node) => sum + node.handledCount, 0);
  }

  #jump(ms: number): void {
    this.#skippedMs += ms;
    this.moveWallClocks(ms);
    for (const timer of this.#timers) timer.restart();
    for (const [runtime, sources] of this.#listProcesses())
      runtime.macrotask(() => {
        for (const source of sources) source.onSkipped?.(ms);
      });
  }

  #listProcesses(): readonly (readonly [SimulatedRuntime, Set<DueWorkSource>])[] {
    for (const runtime of this.#sourcesByProcess.keys())
      if (runtime.isDead) this.#sourcesByProcess.delete(runtime);
    return [...this.#sourcesByProcess];
  }

  /** Resolves with a function that lists the sources' work, because time passes while they read their stores. */
  async #pollSources(): Promise<() => readonly Work[]> {
    const failure: readonly DueWork[] = [{ name: 'the work in a store that fails', dueMs: 0 }];
    const lists = await Promise.all(
      this.#listProcesses().flatMap(([runtime, sources]) =>
        Array.from(sources, async (source) => ({
          runtime,
          list: await Promise.resolve(source.listDueWork()).catch(() => failure),
        })),
      ),
    );
    return () =>
      lists.flatMap(({ runtime, list }) =>
        list.map(({ name, dueMs, kind }) => {
          const inMs = dueMs - runtime.wallMs();
          return { key: `${name} ${dueMs}`, name, inMs, isInProgress: inMs <= 0, kind };
        }),
      );
  }

  #listTimers(): readonly Work[] {
    for (const timer of this.#timers) if (timer.runtime.isDead) this.#timers.delete(timer);
    return Array.from(this.#timers, (key) => {
      const { kind, runtime, dueMs } = key;
      const inMs = Math.max(Number.MIN_VALUE, dueMs - runtime.monotonicMs() - this.#skippedMs);
      const work = { key, name: `a ${kind}`, inMs, isInProgress: kind === 'timeout' };
      return { ...work, kind: kind === 'poll' ? kind : undefined };
    });
  }

  #createClock(
    runtime: SimulatedRuntime,
    kind: TimerKind,
    base: Pick<TimerClock, 'after'> = runtime,
  ): TimerClock {
    const monotonicMs = (): number => runtime.monotonicMs() + this.#skippedMs;
    const after = (ms: number, body: () => void): Timer => {
      const fire = (): void => (this.#timers.delete(pending), body());
      let timer = base.after(ms, fire);
      const restart = (): void => {
        timer.cancel();
        timer = base.after(Math.max(0, pending.dueMs - monotonicMs()), fire);
      };
      const pending: PendingTimer = { runtime, kind, dueMs: monotonicMs() + ms, restart };
      this.#timers.add(pending);
      return { cancel: () => (this.#timers.delete(pending), timer.cancel()) };
    };
    return { monotonicMs, after };
  }
}
