// Builds the index of a schema step ahead of that step, because the step itself would block the running nodes' writes
// while it reads a large table. The server continues a build after its client has given up, so each attempt to migrate
// waits only briefly, and a later one finds the index.

import { ActorError } from '@actor/core';

import type { Database, Session } from '../connection/database.ts';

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
    if ((await inspectIndex(session, name, table)) === 'ready') return;
    await asOnlyBuilder(session, name, async (isAlone) => {
      const status = await inspectIndex(session, name, table);
      if (status === 'ready') return;
      if (!isAlone || status === 'building') throw buildingError(createSql);
      const dropSql = `drop index concurrently if exists ${name}`;
      for (const text of status === 'invalid' ? [dropSql, createSql] : [createSql])
        await session.run({ text }, 'none').catch((cause: unknown) => {
          throw cause instanceof ActorError && mayBeBuilding(cause) ? buildingError(createSql, cause) : cause;
        });
    });
  } finally {
    session.close();
  }
}

/** A crash or a timeout of the server leaves an `invalid` index. */
async function inspectIndex(
  session: Session,
  name: string,
  table: string,
): Promise<'ready' | 'building' | 'invalid' | 'missing'> {
  const text = `select pg_relation_size($2::regclass) as bytes, (select indisvalid from pg_index where indexrelid = to_regclass($1)) as is_valid,
    exists (select from pg_stat_progress_create_index where relid = $2::regclass and datname = current_database()) as is_building`;
  const { rows } = await session.run({ text, values: [name, table] }, 'none');
  const [{ bytes, is_valid: isValid, is_building: isBuilding } = {}] = rows;
  if (isValid === true || (isValid === null && Number(bytes) <= smallTableMaxBytes)) return 'ready';
  if (isBuilding === true) return 'building';
  return isValid === false ? 'invalid' : 'missing';
}

/**
 * Lifts the session's statement timeout, and takes a lock, because two builds on one table deadlock. If the client gives
 * up, both last until the build ends. It skips a pooler, which shares its sessions with other clients.
 */
async function asOnlyBuilder(
  session: Session,
  name: string,
  build: (isAlone: boolean) => Promise<void>,
): Promise<void> {
  const lockSql = `hashtext('actor index build'), hashtext($1)`;
  const text = `select current_setting('statement_timeout') as timeout, pg_try_advisory_lock(${lockSql}) as is_locked where pg_backend_pid() = $2`;
  const [claim] = (await session.run({ text, values: [name], passesLoginPid: true }, 'none')).rows;
  if (claim?.['is_locked'] !== true) return build(claim === undefined);
  try {
    await session.run({ text: 'set statement_timeout = 0' }, 'none');
    await build(true);
  } finally {
    const restoreSql = `select pg_advisory_unlock(${lockSql}), set_config('statement_timeout', $2, false)`;
    if (!session.isLost) await session.run({ text: restoreSql, values: [name, claim['timeout']] }, 'none');
  }
}

/** Behind a pooler, another node may have just created the index, which is a duplicate_table. */
const mayBeBuilding = ({ code, details }: ActorError): boolean =>
  code === 'ACTOR_STORAGE_UNAVAILABLE' || details['sqlState'] === '42P07';

function buildingError(createSql: string, cause?: ActorError): ActorError {
  const message = `The schema can't be migrated until the server has built an index, which waits for all older transactions. pg_stat_progress_create_index shows the build, and a running node tries again. If the server cancels each build, for example because of a statement_timeout behind a pooler, run: ${createSql}`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, { cause, outcome: 'none' });
}
