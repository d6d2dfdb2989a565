// BullMQ, with one worker that deletes each job as it completes.
import { Queue, Worker } from 'bullmq';
import { atOnce, concurrency, type JobOptions, type Jobs } from './contender.ts';
import type { RedisServer } from './redis.ts';

const name = 'count';

export async function bullJobs(redis: RedisServer, { isLimited, work }: JobOptions): Promise<Jobs> {
  const connection = { path: redis.socketPath, maxRetriesPerRequest: null };
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  if (isLimited) await queue.setGlobalConcurrency(atOnce);
  const worker = new Worker<{ number: number }>(name, ({ data }) => Promise.resolve(work(data.number)), {
    connection,
    concurrency,
  });
  worker.on('error', (error) => console.error(error));
  await worker.waitUntilReady();
  return {
    enqueue: ([first = 0, ...more]) =>
      more.length === 0
        ? queue.add(name, { number: first })
        : queue.addBulk([first, ...more].map((number) => ({ name, data: { number } }))),
    areDone: async () => (await queue.getActiveCount()) === 0,
    areDeleted: async () =>
      (await queue.getJobCountByTypes('waiting', 'active', 'completed', 'failed')) === 0,
    async stop() {
      await worker.close();
      await queue.close();
    },
  };
}
