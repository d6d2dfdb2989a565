// The types and helpers shared by all benchmarks. A workload runs in rounds, in the process of one contender.

/** The results of one round, keyed by measure. */
export type Sample = Readonly<Record<string, number>>;

/** Runs for about `roundMs`, and returns the results. */
export type Round = (roundMs: number) => Promise<Sample>;

/** The operations of a warm-up. It was cut short if it completed fewer than it wanted. */
export type WarmUp = Readonly<Record<'completed' | 'wanted', number>>;

/** The time after which a warm-up is cut short. Only a very busy machine needs that long. */
export const warmUpMaxMs = 600_000;

/** A contender that is ready to run one workload. */
export interface PreparedWorkload {
  readonly round: Round;
  /** The result of a warm-up that was part of the setup. */
  readonly warmUp?: WarmUp;
  stop(): Promise<void>;
}

/**
 * The contender and workload that a process runs. With `all` shapes it uses eight message kinds, otherwise
 * one.
 */
export interface Assignment {
  readonly contender: string;
  readonly shapes: 'one' | 'all';
  readonly workload: string;
  /** The duration of any warm-up that is needed in addition to the first round. */
  readonly warmUpMs: number;
}

/** The environment variable that makes contender processes report rates per second of CPU time. */
export const cpuTimeVariable = 'BENCH_PROCESSOR_TIME';

/** Repeats `step` for `roundMs`, and returns the completions per second. */
export async function repeat(roundMs: number, step: () => Promise<number>): Promise<{ perSecond: number }> {
  const start = performance.now();
  const used = process.env[cpuTimeVariable] === undefined ? undefined : process.cpuUsage();
  let completed = 0;
  let elapsedMs = 0;
  do {
    completed += await step();
    elapsedMs = performance.now() - start;
  } while (elapsedMs < roundMs);
  if (used === undefined) return { perSecond: (completed / elapsedMs) * 1_000 };
  const { user, system } = process.cpuUsage(used);
  return { perSecond: (completed / (user + system)) * 1e6 };
}

export function quantile(sorted: ArrayLike<number>, share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

/** A set of callers, each of which calls again as soon as it gets a reply. */
export interface CallerLoad<Answer> {
  readonly callers: number;
  /** Makes one call. Calls are numbered from 1. */
  readonly call: (number: number) => Promise<Answer>;
  readonly isCorrect: (answer: Answer, number: number) => boolean;
}

/** Runs the callers for `roundMs`, and returns their throughput and latency. */
export async function measureCalls<Answer>(
  { callers, call, isCorrect }: CallerLoad<Answer>,
  roundMs: number,
): Promise<Sample> {
  const latencies: number[] = [];
  let calls = 0;
  const start = performance.now();
  const caller = async (): Promise<void> => {
    let now = performance.now();
    while (now - start < roundMs) {
      const number = ++calls;
      const answer = await call(number);
      if (!isCorrect(answer, number))
        throw new Error(`Call ${number} returned the wrong result: ${String(answer)}.`);
      const then = now;
      now = performance.now();
      latencies.push(now - then);
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  const elapsedMs = performance.now() - start;
  const sorted = Float64Array.from(latencies).sort();
  return {
    perSecond: (latencies.length / elapsedMs) * 1_000,
    p50Ms: quantile(sorted, 0.5),
    p99Ms: quantile(sorted, 0.99),
  };
}

/** Runs `work` for each index below `count`, `atOnce` at a time. */
export async function inParallel(
  count: number,
  work: (at: number) => Promise<unknown>,
  atOnce = 1_000,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: Math.min(count, atOnce) }, worker));
}
