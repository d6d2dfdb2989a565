// Detects that this node's disk has stalled while a quorum goes on without it. The measure is how long an entry
// stays unwritten here after it was committed, so a disk doesn't count as stalled if all are equally slow, or if it
// is the only one. A stall ends only after a series of quick probes, because an idle disk would look healthy.
import { type Backoff, backoffMs, type ConsensusContext, withJitter } from '@actor/core/plugin';
import type { HostedGroup } from './hosted-group.ts';

export interface StallDetectorOptions {
  readonly context: Pick<ConsensusContext, 'runtime' | 'onStallChanged'>;
  readonly groups: ReadonlyMap<number, HostedGroup>;
  readonly electionTicks: number;
  /** Writes to the log, and resolves once the write is durable. */
  readonly write: () => Promise<void>;
}

/** The number of election timeouts for which a committed entry may stay unwritten. */
const lagMaxTimeouts = 2;
/** How long all probes must be quick before a stall ends. It doubles for a disk that stalls again. */
const recoveryBackoff: Backoff = { minMs: 10_000, maxMs: 600_000 };
/** How often a lasting stall is reported again. Jitter keeps two stalled nodes from acting at the same time. */
const reportIntervalMs = 10_000;

export class StallDetector {
  readonly #options: StallDetectorOptions;
  /** The committed indexes that are not durable yet, by group, each with the tick at which it became known. */
  readonly #unwritten = new Map<number, { readonly index: number; readonly tick: number }[]>();
  /** Durations are counted in ticks, which leave out a pause of the process. */
  #nowTicks = 0;
  #isStalled = false;
  #recentStalls = 0;
  #recoveryAtMs = -Infinity;
  #nextReportMs = -Infinity;
  #probeStartTick = 0;
  #isProbing = false;

  constructor(options: StallDetectorOptions) {
    this.#options = options;
  }

  tick(ticks: number): void {
    const { groups, electionTicks } = this.#options;
    this.#nowTicks += ticks;
    let lagTicks = 0;
    for (const hosted of groups.values()) lagTicks = Math.max(lagTicks, this.#measureLagTicks(hosted));
    if (lagTicks >= lagMaxTimeouts * electionTicks) this.#onLagging();
    else if (this.#isStalled && this.#nowTicks - this.#probeStartTick >= electionTicks) this.#checkRecovery();
  }

  #measureLagTicks({ group: { number, core } }: HostedGroup): number {
    const index = core.knownCommitIndex;
    if (index <= core.durableIndex) {
      this.#unwritten.delete(number);
      return 0;
    }
    const marks = (this.#unwritten.get(number) ?? []).filter((mark) => mark.index > core.durableIndex);
    if (marks.length < lagMaxTimeouts * this.#options.electionTicks)
      marks.push({ index, tick: this.#nowTicks });
    this.#unwritten.set(number, marks);
    return this.#nowTicks - (marks[0]?.tick ?? this.#nowTicks);
  }

  #onLagging(): void {
    const { groups, context } = this.#options;
    // An idle group would keep this leader until its next write, which would then block all reads.
    for (const { group } of groups.values()) {
      const { successor } = group;
      if (successor !== undefined) group.core.transfer(successor);
    }
    if (!this.#isStalled) {
      const isRecent = context.runtime.monotonicMs() - this.#recoveryAtMs < recoveryBackoff.maxMs;
      this.#recentStalls = isRecent ? this.#recentStalls + 1 : 1;
    }
    if (!this.#isStalled || context.runtime.monotonicMs() >= this.#nextReportMs) this.#setStalled(true);
    this.#postponeRecovery();
  }

  #checkRecovery(): void {
    if (this.#isProbing) this.#postponeRecovery();
    else if (this.#options.context.runtime.monotonicMs() >= this.#recoveryAtMs) this.#setStalled(false);
    else void this.#probe();
  }

  /** Writes to the disk, and then waits until the replicas have caught up with their leaders. */
  async #probe(): Promise<void> {
    const { groups, write } = this.#options;
    this.#isProbing = true;
    this.#probeStartTick = this.#nowTicks;
    await write();
    const led = [...groups.values()].filter(({ leaderTracker }) => leaderTracker.hasLeader);
    await Promise.allSettled(led.map(({ client }) => client.catchUp({})));
    this.#isProbing = false;
  }

  #postponeRecovery(): void {
    this.#recoveryAtMs =
      this.#options.context.runtime.monotonicMs() + backoffMs(recoveryBackoff, this.#recentStalls);
  }

  #setStalled(isStalled: boolean): void {
    const { runtime, onStallChanged } = this.#options.context;
    this.#isStalled = isStalled;
    this.#nextReportMs = runtime.monotonicMs() + withJitter(reportIntervalMs, runtime.random());
    // The listener stops entities, which must not run inside a tick.
    runtime.microtask(() => onStallChanged?.(isStalled));
  }
}
