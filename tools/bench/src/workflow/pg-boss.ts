// pg-boss, tuned for throughput: workers fetch and complete jobs in batches, and fetch again immediately
// after a full batch. The sender wakes them in-process, which avoids polling delays and database
// notifications.
import { PgBoss } from 'pg-boss';
import type { Database } from '../postgres/database.ts';
import { atOnce, concurrency, connectionsMax, type Jobs, type JobOptions } from './contender.ts';

const queue = 'count';

export async function bossJobs(database: Database, { isLimited, work }: JobOptions): Promise<Jobs> {
  const boss = new PgBoss({ connectionString: database.connectionString, max: connectionsMax });
  boss.on('error', (error) => console.error(error));
  await boss.start();
  await boss.createQueue(queue);
  // In pg-boss, only a group can have a cluster-wide limit.
  const batches = isLimited ? { batchSize: atOnce, groupConcurrency: atOnce } : { batchSize: concurrency };
  const worker = await boss.work<{ number: number }>(
    queue,
    { ...batches, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 },
    (jobs) => Promise.resolve(jobs.forEach(({ data }) => work(data.number))),
  );
  const options = isLimited ? { group: { id: 'all' } } : {};
  const stored = `pgboss.job where name = '${queue}'`;
  return {
    async enqueue(numbers) {
      const jobs = numbers.map((number) => ({ data: { number }, ...options }));
      await (jobs.length === 1 ? boss.send(queue, jobs[0]?.data, options) : boss.insert(queue, jobs));
      boss.notifyWorker(worker);
    },
    areDone: () => database.isEmpty(`${stored} and state = 'active'`),
    // The periodic maintenance of pg-boss also deletes finished jobs in bulk.
    startDeletion: () => boss.deleteStoredJobs(queue),
    areDeleted: () => database.isEmpty(stored),
    stop: () => boss.stop({ graceful: false }),
  };
}
