// Converts a cluster's data to the current format when its store starts. It adds the entities that were stored before
// the index tables existed to those tables (the backfill), and then sets the cluster's flags.
//
// Each statement commits on its own and can be repeated, and the flags come last. Any number of nodes can therefore
// convert at once, and the next start continues after a crash.

import { ActorError, type Logger, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';

import { isLockTimeout } from '../connection/database-error.ts';
import type { Database } from '../connection/database.ts';
import { quoteIdentifier } from '../schema/schema.ts';

export interface ConversionOptions {
  readonly database: Pick<Database, 'query'>;
  readonly schema: string;
  readonly clusterName: string;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** The number of entities per page of the backfill. Saves of these entities wait while the page is processed. */
const pageRows = 2_000;
const pageDelayMs = 20;
/** The delay after a page has met a locked row. It is long, because each attempt delays the saves of the other rows. */
const lockedPageDelayMs = 1_000;
/** The time without progress after which the backfill fails. It exceeds the timeout of another node's page. */
const stallTimeoutMs = 10_000;
const progressLogIntervalMs = 10_000;
/** The number of other applications in the database that the log names when it reports a new store. */
const loggedNeighboursMax = 50;

/**
 * Converts the cluster's data. If it is converted already, this takes one read and no lock.
 * @throws {@link ActorError} ACTOR_STORAGE_UNAVAILABLE if a lock blocks the backfill; any error of `Database`; or the
 * signal's reason.
 */
export async function convertStore(options: ConversionOptions, signal: AbortSignal): Promise<void> {
  if (await isConverted(options)) return;
  await backfill(options, signal);
  await setFlags(options);
}

async function isConverted({ database, schema, clusterName }: ConversionOptions): Promise<boolean> {
  const name = quoteIdentifier(schema);
  const { rows } = await database.query('checking the format of the store', {
    text: `select from ${name}.entity_cluster join ${name}.queue_cluster using (cluster)
      where cluster = $1 and is_upgraded and is_enabled and rejects_earlier
        and not exists (select from ${name}.entity_listing where after is not null)`,
    values: [clusterName],
  });
  return rows.length > 0;
}

/** Runs the backfill of the whole schema to its end. The nodes share one cursor, and take turns with the pages. */
async function backfill(options: ConversionOptions, signal: AbortSignal): Promise<void> {
  const { schema, runtime, logger } = options;
  let cursor = '';
  let advancedAtMs = runtime.monotonicMs();
  let loggedAtMs: number | undefined;
  for (;;) {
    const page = await backfillPage(options);
    if (page === 'done') break;
    const nowMs = runtime.monotonicMs();
    if (page !== 'locked' && page.cursor !== cursor) [cursor, advancedAtMs] = [page.cursor, nowMs];
    if (nowMs - advancedAtMs >= stallTimeoutMs) throw stalledError(schema, percentOf(cursor));
    if (loggedAtMs === undefined || nowMs - loggedAtMs >= progressLogIntervalMs) {
      loggedAtMs = nowMs;
      const message = 'indexing existing entities in PostgreSQL; the store starts when that is done';
      logger.info({ schema, percent: percentOf(cursor) }, message);
    }
    await pause(runtime, page === 'locked' ? lockedPageDelayMs : pageDelayMs, signal);
    signal.throwIfAborted();
  }
  if (loggedAtMs !== undefined) logger.info({ schema }, 'finished indexing existing entities in PostgreSQL');
}

/** Backfills one page, unless another node is doing so. The cursor is the last backfilled id, in hexadecimal. */
async function backfillPage({
  database,
  schema,
}: ConversionOptions): Promise<{ readonly cursor: string } | 'locked' | 'done'> {
  try {
    const { rows } = await database.query('indexing existing entities', {
      text: `select encode(${quoteIdentifier(schema)}.list_earlier(${pageRows}), 'hex') as cursor`,
    });
    const cursor = rows[0]?.['cursor'];
    return typeof cursor === 'string' ? { cursor } : 'done';
  } catch (error) {
    if (isLockTimeout(error)) return 'locked';
    throw error;
  }
}

/** Ids are hashes, so the first byte of the cursor measures the progress. */
const percentOf = (cursor: string): number => Math.floor(Number(`0x0${cursor.slice(0, 2)}`) / 2.56);

function stalledError(schema: string, percent: number): ActorError {
  const message = `The store can't start, because another transaction has blocked the indexing of the entities in the schema "${schema}" for ${stallTimeoutMs / 1_000} s (${percent}% done). End the transaction that locks rows of its table entity or entity_listing, which pg_stat_activity shows. The next attempt continues from there.`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, { outcome: 'none', details: { schema } });
}

/**
 * Records that the cluster may store reminders, messages and items, and makes the database reject the loads of nodes
 * that know none of these. `db.outbox` and the nodes of the previous release read the flags. Other clusters in the
 * schema keep theirs.
 */
async function setFlags({ database, schema, clusterName, logger }: ConversionOptions): Promise<void> {
  const name = quoteIdentifier(schema);
  // The subqueries see the tables as they were before the statement. This role may have no access to the tables of
  // other schemas, so only their names are read.
  const { rows } = await database.query('recording the format of the store', {
    text: `with upgraded as (
        insert into ${name}.entity_cluster values ($1, true) on conflict (cluster) do update set is_upgraded = true returning cluster
      ), enabled as (
        insert into ${name}.queue_cluster select cluster, true, true from upgraded
        on conflict (cluster) do update set is_enabled = true, rejects_earlier = true
      )
      select array_to_string(array(
        select 'the cluster "' || cluster || '"' from ${name}.entity_cluster
        union all select 'the schema "' || schemaname || '"' from pg_tables where tablename = 'schema_step' and schemaname <> $2
        order by 1 limit ${loggedNeighboursMax}
      ), ', ') as others where not exists (select from ${name}.entity_cluster where cluster = $1)`,
    values: [clusterName, schema],
  });
  if (rows[0] === undefined) return;
  // A renamed application can't be told from a new one, but its operator will recognize the old name.
  const others = rows[0]['others'] === '' ? '' : `; the database also has ${String(rows[0]['others'])}`;
  logger.info({ schema }, `created a new, empty store for the cluster "${clusterName}"${others}`);
}
