// Two outboxes written by hand with `pg`. After each debit, a relay in the same process reads the outbox and applies
// its rows concurrently, each in its own transaction. Neither keeps a sender's messages in order.
import type pg from 'pg';
import type { Bank, BankOptions, Transfer } from './contender.ts';
import { balancesSql, inTransaction, openTables } from './tables.ts';

interface Message {
  readonly id: number;
  readonly receiver: number;
  readonly sum: number;
}

export interface Statements {
  debit(pool: pg.Pool, transfer: Transfer): Promise<unknown>;
  readonly read: pg.QueryConfig;
  credit(pool: pg.Pool, message: Message): Promise<unknown>;
}

const pageRows = 100;
const readSql = `select id, receiver, sum from outbox order by id limit ${pageRows}`;

/** Explicit transactions, and an inbox that detects a repeated message. */
export const ordinary: Statements = {
  debit: (pool, { id, from, to, sum }) =>
    inTransaction(pool, async (client) => {
      await client.query('update account set balance = balance - $2 where id = $1', [from, sum]);
      await client.query('insert into outbox values ($1, $2, $3)', [id, to, sum]);
    }),
  read: { text: readSql },
  credit: (pool, { id, receiver, sum }) =>
    inTransaction(pool, async (client) => {
      const { rowCount } = await client.query('insert into inbox values ($1) on conflict do nothing', [id]);
      if (rowCount === 1)
        await client.query('update account set balance = balance + $2 where id = $1', [receiver, sum]);
      await client.query('delete from outbox where id = $1', [id]);
    }),
};

/** One prepared statement per transaction. Only the statement that deletes a message applies it. */
export const prepared: Statements = {
  debit: (pool, { id, from, to, sum }) =>
    pool.query({
      name: 'debit',
      text: `with debited as (update account set balance = balance - $4::integer where id = $2) insert into outbox values ($1, $3, $4)`,
      values: [id, from, to, sum],
    }),
  read: { name: 'read', text: readSql },
  credit: (pool, { id }) =>
    pool.query({
      name: 'credit',
      text: `with taken as (delete from outbox where id = $1 returning receiver, sum)
        update account set balance = balance + sum from taken where id = receiver`,
      values: [id],
    }),
};

export async function handWrittenBank(
  statements: Statements,
  { connectionString, onCredited }: BankOptions,
): Promise<Bank> {
  // A plan that was made for an empty outbox would scan all of its dead rows later.
  const pool = await openTables({ connectionString, options: '-c enable_seqscan=off' });
  let mayHaveMessages = false;
  let relaying: Promise<void> | undefined;
  async function relay(): Promise<void> {
    while (mayHaveMessages) {
      mayHaveMessages = false;
      const { rows } = await pool.query<Message>(statements.read);
      mayHaveMessages ||= rows.length === pageRows;
      await Promise.all(rows.map((row) => statements.credit(pool, row).then(() => onCredited(row.id))));
    }
    relaying = undefined;
  }
  return {
    async transfer(transfer) {
      await statements.debit(pool, transfer);
      mayHaveMessages = true;
      relaying ??= relay();
    },
    balancesSql,
    async stop() {
      await relaying;
      await pool.end();
    },
  };
}
