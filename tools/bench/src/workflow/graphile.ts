// Graphile Worker, tuned for throughput: it fetches jobs into a local queue, and
// deletes completed jobs in batches.
import { Logger, makeWorkerUtils, run } from 'graphile-worker';
import type { Database } from '../postgres/database.ts';
import { concurrency, connectionsMax, type JobOptions, type Jobs } from './contender.ts';

const identifier = 'count';

export async function graphileJobs(database: Database, { work }: JobOptions): Promise<Jobs> {
  const runner = await run({
    taskList: { [identifier]: (payload) => work((payload as { number: number }).number) },
    parsedCronItems: [],
    noHandleSignals: true,
    logger: new Logger(() => (level, message) => void (String(level) === 'error' && console.error(message))),
    preset: {
      worker: {
        connectionString: database.connectionString,
        // One connection is reserved for notifications.
        maxPoolSize: connectionsMax + 1,
        concurrentJobs: concurrency,
        localQueue: { size: 500 },
        completeJobBatchDelay: 0,
        failJobBatchDelay: 0,
      },
    },
  });
  const utils = await makeWorkerUtils({ connectionString: database.connectionString });
  const areDeleted = (): Promise<boolean> => database.isEmpty('graphile_worker._private_jobs');
  return {
    enqueue: ([first = 0, ...more]) =>
      more.length === 0
        ? runner.addJob(identifier, { number: first })
        : utils.addJobs([first, ...more].map((number) => ({ identifier, payload: { number } }))),
    areDone: areDeleted,
    areDeleted,
    async stop() {
      await utils.release();
      await runner.stop();
    },
  };
}
