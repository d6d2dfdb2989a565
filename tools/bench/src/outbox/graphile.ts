// Graphile Worker as an outbox: one prepared statement stores the debit and adds a job, and the job's handler stores the
// credit and an inbox row in another. It is tuned as in the benchmark of jobs.
import { Logger, run } from 'graphile-worker';
import { concurrency } from '../workflow/contender.ts';
import { type Bank, type BankOptions, connectionsMax, type Transfer } from './contender.ts';
import { balancesSql, openTables } from './tables.ts';

const debitSql = `with debited as (update account set balance = balance - $2 where id = $1)
  select from graphile_worker.add_job('credit', $3)`;
const creditSql = `with fresh as (insert into inbox values ($1) on conflict do nothing returning id)
  update account set balance = balance + $3 from fresh where account.id = $2`;

export async function graphileBank({ connectionString, onCredited }: BankOptions): Promise<Bank> {
  // One connection is reserved for notifications.
  const pool = await openTables({ connectionString, max: connectionsMax + 1 });
  const runner = await run({
    pgPool: pool,
    taskList: {
      async credit(payload) {
        const { id, to, sum } = payload as Transfer;
        await pool.query({ name: 'credit', text: creditSql, values: [id, to, sum] });
        onCredited(id);
      },
    },
    parsedCronItems: [],
    noHandleSignals: true,
    logger: new Logger(() => (level, message) => void (String(level) === 'error' && console.error(message))),
    preset: {
      worker: {
        concurrentJobs: concurrency,
        localQueue: { size: 500 },
        completeJobBatchDelay: 0,
        failJobBatchDelay: 0,
      },
    },
  });
  return {
    transfer: ({ id, from, to, sum }) =>
      pool.query({ name: 'debit', text: debitSql, values: [from, sum, JSON.stringify({ id, to, sum })] }),
    balancesSql,
    async stop() {
      await runner.stop();
      await pool.end();
    },
  };
}
