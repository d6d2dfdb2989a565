// Builds the index of a schema step ahead of that step, because the step itself would block the running nodes' writes
// while it reads a large table. The server continues a build after its client has given up, so each attempt to migrate
// waits only briefly, and a later one finds the index.

import { ActorError } from '@actor/core';

import type { Database } from '../connection/database.ts';

/** An index on a table that grows with the application's data. */
export interface LargeIndex {
  readonly name: string;
  readonly table: string;
  /** The SQL after the table's name. */
  readonly definition: string;
}

/** A step reads a smaller table in a few milliseconds. A concurrent build would also wait for unrelated transactions. */
const smallTableMaxBytes = 8 * 2 ** 20;

export const createIndexSql = ({ name, table, definition }: LargeIndex): string =>
  `create index if not exists ${name} on ${table} ${definition};`;

/**
 * Resolves when the index's step can run without a long lock.
 * @throws {@link ActorError} ACTOR_STORAGE_UNAVAILABLE while the server is building the index, or any error of `Database`.
 */
export async function buildIndex(database: Database, quotedSchema: string, index: LargeIndex): Promise<void> {
  const [name, table] = [`${quotedSchema}.${index.name}`, `${quotedSchema}.${index.table}`];
  const createSql = `create index concurrently ${index.name} on ${table} ${index.definition}`;
  // These statements can't run in a transaction, which `Database.query` may start.
  const session = await database.openSession('building an index');
  try {
    const found = await session.run(
      {
        text: `select pg_relation_size($2::regclass) as bytes, (select indisvalid from pg_index where indexrelid = to_regclass($1)) as is_valid,
          exists (select from pg_stat_progress_create_index where relid = $2::regclass and datname = current_database()) as is_building`,
        values: [name, table],
      },
      'none',
    );
    const [{ bytes, is_valid: isValid, is_building: isBuilding } = {}] = found.rows;
    if (isValid === true || (isValid === null && Number(bytes) <= smallTableMaxBytes)) return;
    if (isBuilding === true) throw buildingError(createSql);
    // A crash or a timeout of the server leaves an invalid index.
    if (isValid === false) await session.run({ text: `drop index concurrently if exists ${name}` }, 'none');
    await session.run({ text: createSql }, 'none').catch((cause: unknown) => {
      const isSlow = cause instanceof ActorError && cause.code === 'ACTOR_STORAGE_UNAVAILABLE';
      throw isSlow ? buildingError(createSql, cause) : cause;
    });
  } finally {
    session.close();
  }
}

function buildingError(createSql: string, cause?: ActorError): ActorError {
  const message = `The schema can't be migrated until the server has built an index, which waits for all older transactions. pg_stat_progress_create_index shows the build, and a running node tries again. If the server cancels each build, for example because of a statement_timeout, run: ${createSql}`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, { cause, outcome: 'none' });
}
