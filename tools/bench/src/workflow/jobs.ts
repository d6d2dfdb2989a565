// Runs jobs in bursts, and checks that each job runs exactly once. A burst lasts from the first enqueue until
// the last job's completion is persisted. The costs of a round also include the deletion of its jobs.
import { pollUntil } from '../poll.ts';
import { inParallel, type PreparedWorkload, quantile, repeat } from '../workload.ts';
import type { Jobs, JobOptions } from './contender.ts';
import { type DatabaseServer, startCostMeter } from './costs.ts';

export interface JobLoad extends Omit<JobOptions, 'work'> {
  readonly senders: number;
  /** The number of jobs that a sender enqueues with one call. */
  readonly each: number;
  readonly burstJobs: number;
}

/** Tracks each job from its enqueue until it runs. */
class JobLog {
  sent = 0;
  /** The number of executions of jobs that had already run, or were never enqueued. */
  surplus = 0;
  readonly latenciesMs: number[] = [];
  readonly #enqueuedMs = new Map<number, number>();

  get haveAllRun(): boolean {
    return this.#enqueuedMs.size === 0;
  }

  /** Returns the number of a new job. */
  add(): number {
    this.#enqueuedMs.set(this.sent, performance.now());
    return this.sent++;
  }

  recordRun(number: number): void {
    const enqueuedMs = this.#enqueuedMs.get(number);
    if (enqueuedMs === undefined) this.surplus += 1;
    else this.latenciesMs.push(performance.now() - enqueuedMs);
    this.#enqueuedMs.delete(number);
  }
}

export async function jobBenchmark(
  server: DatabaseServer,
  start: (options: JobOptions) => Promise<Jobs>,
  { senders, each, burstJobs, ...options }: JobLoad,
): Promise<PreparedWorkload> {
  const log = new JobLog();
  const jobs = await start({ ...options, work: (number) => log.recordRun(number) });
  const burst = async (): Promise<number> => {
    const end = log.sent + burstJobs;
    await inParallel(senders, async () => {
      while (log.sent < end) await jobs.enqueue(Array.from({ length: each }, () => log.add()));
    });
    await pollUntil('the jobs to finish', async () => log.haveAllRun && (await jobs.areDone()));
    return burstJobs;
  };
  return {
    async round(roundMs) {
      const costsPer = await startCostMeter(server);
      const startMs = performance.now();
      const { perSecond } = await repeat(roundMs, burst);
      if (jobs.startDeletion !== undefined && (await jobs.areDeleted()))
        throw new Error('No finished job was found, so the deletion cannot be measured.');
      await jobs.startDeletion?.(performance.now() - startMs);
      await pollUntil('the jobs to be deleted', () => jobs.areDeleted());
      const costs = await costsPer(log.latenciesMs.length);
      const sorted = Float64Array.from(log.latenciesMs.splice(0)).sort();
      if (log.surplus > 0) throw new Error(`${log.surplus} of ${log.sent} jobs ran more than once.`);
      return {
        perSecond,
        operations: sorted.length,
        p50Ms: quantile(sorted, 0.5),
        p99Ms: quantile(sorted, 0.99),
        ...costs,
      };
    },
    async stop() {
      await jobs.stop();
      await server.stop();
    },
  };
}
