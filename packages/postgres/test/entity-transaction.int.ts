import type { StoreTransactionRunner } from '@actor/core';

import type { Connection, Postgres } from '../src/index.ts';

/**
 * Does what the write of a handler that has called `db.onCommit` does, without a cluster: it runs `statements` and
 * then `save` in one transaction.
 */
export async function commitWith(
  db: Postgres,
  save: (transaction: unknown) => Promise<unknown>,
  statements: (tx: Connection) => Promise<unknown> = async () => {},
): Promise<void> {
  let committed: Promise<unknown> | undefined;
  const joinCommit = <C>(run: StoreTransactionRunner<C>, body: (connection: C) => unknown): void => {
    committed = run(async (connection, transaction) => {
      await body(connection);
      await save(transaction);
    });
  };
  db.onCommit({ joinCommit }, statements);
  await committed;
}
