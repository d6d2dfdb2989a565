// The entry point of a contender's process in the workflow benchmark. Each contender gets its own database
// server, so that the server's CPU time and log belong to that contender alone.
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { Database } from '../postgres/database.ts';
import { measureCalls, type PreparedWorkload } from '../workload.ts';
import { type Jobs, type JobOptions, type Runs, senders, stepsOfRun } from './contender.ts';
import { startCostMeter } from './costs.ts';
import { jobBenchmark, type JobLoad } from './jobs.ts';

// A process loads only its own contender.
const runsOf: Readonly<Record<string, (connectionString: string) => Promise<Runs>>> = {
  ours: async (connectionString) => (await import('./ours.ts')).ourRuns(connectionString),
  dbos: async (connectionString) => (await import('./dbos.ts')).dbosRuns(connectionString),
};
const jobsOf: Readonly<Record<string, (database: Database, options: JobOptions) => Promise<Jobs>>> = {
  ours: async (database, options) => (await import('./ours.ts')).ourJobs(database, options),
  boss: async (database, options) => (await import('./pg-boss.ts')).bossJobs(database, options),
  graphile: async (database, options) => (await import('./graphile.ts')).graphileJobs(database, options),
};

const callersOf: Readonly<Record<string, number>> = { stepsOne: 1, stepsFifty: 50 };
const jobLoads: Readonly<Record<string, JobLoad>> = {
  jobsSingly: { senders, each: 1, burstJobs: 1_000, isLimited: false },
  jobsEnqueued: { senders, each: 1, burstJobs: 1_000, isLimited: false, hasOwnId: false },
  jobsOneSender: { senders: 1, each: 1, burstJobs: 200, isLimited: false },
  jobsLimited: { senders, each: 1, burstJobs: 1_000, isLimited: true },
  jobsInBulk: { senders: 1, each: 1_000, burstJobs: 1_000, isLimited: false },
};

async function prepareSteps(contender: string, dir: string, callers: number): Promise<PreparedWorkload> {
  const start = runsOf[contender];
  if (start === undefined) throw new Error(`The contender "${contender}" has no workflows.`);
  const database = await Database.start(dir);
  const runs = await start(database.connectionString);
  return {
    async round(roundMs) {
      const costsPer = await startCostMeter(database);
      let steps = 0;
      const isCorrect = (count: number, from: number): boolean => {
        steps += stepsOfRun;
        return count === from + stepsOfRun;
      };
      const { perSecond = 0 } = await measureCalls(
        { callers, call: (from) => runs.run(from), isCorrect },
        roundMs,
      );
      return { perSecond: perSecond * stepsOfRun, operations: steps, ...(await costsPer(steps)) };
    },
    async stop() {
      await runs.stop();
      await database.stop();
    },
  };
}

async function prepareJobs(contender: string, dir: string, load: JobLoad): Promise<PreparedWorkload> {
  if (contender === 'bullmq') {
    const [{ RedisServer }, { bullJobs }] = await Promise.all([import('./redis.ts'), import('./bullmq.ts')]);
    const redis = await RedisServer.start(dir);
    return jobBenchmark(redis, (options) => bullJobs(redis, options), load);
  }
  const start = jobsOf[contender];
  if (start === undefined) throw new Error(`The contender "${contender}" has no jobs.`);
  const database = await Database.start(dir);
  return jobBenchmark(database, (options) => start(database, options), load);
}

serveBenchmark(({ contender, workload }) => {
  const [callers, load] = [callersOf[workload], jobLoads[workload]];
  if (callers !== undefined) return withDataDir((dir) => prepareSteps(contender, dir, callers));
  if (load !== undefined) return withDataDir((dir) => prepareJobs(contender, dir, load));
  throw new Error(`Unknown workload "${workload}".`);
});
