// Checks the schema and applies its missing migration steps. Nothing in this package runs on a schema that lacks a step.
// Each step commits together with its record, so the next start continues after a crash.

import { ActorError, isActorError, type Logger, type Runtime } from '@actor/core';

import { isLockTimeout, isReadOnly, isStatementTimeout } from '../connection/database-error.ts';
import { Database, type RunStatement } from '../connection/database.ts';
import { buildIndex } from './index-builds.ts';
import { migrationSteps, quoteIdentifier } from './schema.ts';

/** The advisory lock that serializes concurrent migrations. The value is arbitrary but must never change. */
const migrationLockId = 4_927_301_846;
/**
 * How long a migration step may wait for a table lock. It is short because all other statements on that table
 * queue behind the waiting step.
 */
const lockTimeoutMs = 1_000;
/** How long a step may take, including its wait for another node's migration. */
const stepTimeoutMs = 10_000;
/**
 * The delay before a step that has timed out is tried again. An attempt blocks the running nodes' statements, and the
 * plugins of a starting node retry every second.
 */
const retryDelayMs = 10_000;
/** The database encodings that can store any string. SQL_ASCII stores bytes unchanged. */
const supportedEncodings = new Set<unknown>(['UTF8', 'SQL_ASCII']);

/** One number for each applied step: the oldest schema version that is still compatible after that step. */
type AppliedSteps = readonly number[];

/** Opens one schema for all plugins of a `Postgres` instance, which share each attempt to migrate it. */
export class SchemaMigrator {
  readonly #schema: string;
  #migration: Promise<void> | undefined;
  #lastTimeout: { readonly error: unknown; readonly retryAtMs: number } | undefined;

  constructor(schema: string) {
    this.#schema = schema;
  }

  /**
   * Applies the missing steps, and sets `database.serverDefaults`. If no step is missing, this only reads.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a newer release has made the schema incompatible, or any
   * error of `Database`. If a privilege, a lock or the disk prevents a step, the message names the remedy.
   */
  async open(database: Database, runtime: Runtime, logger: Logger): Promise<void> {
    const applied = await inspectSchema(database, this.#schema, logger);
    if (isComplete(applied, this.#schema)) return;
    if (this.#lastTimeout !== undefined && runtime.monotonicMs() < this.#lastTimeout.retryAtMs)
      throw this.#lastTimeout.error;
    this.#migration ??= this.#migrate(database, runtime, logger, applied).finally(() => {
      this.#migration = undefined;
    });
    await this.#migration;
  }

  async #migrate(
    { pool, serverDefaults }: Database,
    runtime: Runtime,
    logger: Logger,
    found: AppliedSteps,
  ): Promise<void> {
    const schema = this.#schema;
    const database = new Database({ pool, runtime, logger, timeoutMs: stepTimeoutMs });
    database.serverDefaults = serverDefaults;
    for (let applied = found; !isComplete(applied, schema);) {
      try {
        const count = applied.length;
        const { index } = migrationSteps[count] ?? {};
        if (index !== undefined) await buildIndex(database, quoteIdentifier(schema), index);
        applied = await database.transaction('migrating the schema', (run) =>
          applyNextSteps(run, schema, count),
        );
      } catch (cause) {
        const error = withRemedy(cause, schema, applied.length);
        if (isLockTimeout(cause) || isStatementTimeout(cause))
          this.#lastTimeout = { error, retryAtMs: runtime.monotonicMs() + retryDelayMs };
        throw error;
      }
      logger.info({ schema, version: applied.length }, 'migrated the PostgreSQL schema');
    }
  }
}

/** Checks the settings of the database, and returns the applied steps. */
async function inspectSchema(database: Database, schema: string, logger: Logger): Promise<AppliedSteps> {
  const found = await database.query('checking the schema', {
    text: `select to_regclass($1)::text as steps, current_setting('server_encoding') as encoding,
      current_setting('default_transaction_isolation') as isolation,
      current_setting('client_min_messages') = 'error' and current_setting('synchronous_standby_names') <> '' as hides,
      current_user::text = $2 and current_schema()::text <> $2 and current_setting('search_path') like '%$user%' as shadows`,
    values: [`${quoteIdentifier(schema)}.schema_step`, schema],
  });
  const [{ steps: table, encoding, isolation, hides, shadows } = {}] = found.rows;
  if (hides === true) database.serverDefaults = 'hidden-warnings';
  else if (isolation !== 'read committed') database.serverDefaults = 'other-isolation';
  const isNew = table === null;
  if (!supportedEncodings.has(encoding)) {
    if (isNew) throw wrongEncodingError(encoding);
    logger.warn({ encoding }, 'the database encoding is not UTF8, so some characters cannot be stored');
  }
  if (isNew && shadows === true) {
    const message =
      "the new schema has the name of the database role, so PostgreSQL will create the application's tables in it and hide older tables with the same names; qualify their names, as in public.invoice";
    logger.warn({ schema }, message);
  }
  return isNew ? [] : readAppliedSteps((text) => database.query('reading the schema version', text), schema);
}

/** Applies nothing if another node has added to the `count` steps, because the next step's index may not be built yet. */
async function applyNextSteps(run: RunStatement, schema: string, count: number): Promise<AppliedSteps> {
  await run({ text: 'select pg_advisory_xact_lock($1)', values: [migrationLockId] });
  // Check first, because `create schema if not exists` requires the CREATE privilege even if the schema exists.
  const name = quoteIdentifier(schema);
  const { rows } = await run({ text: 'select to_regnamespace($1)::text as name', values: [name] });
  if (rows[0]?.['name'] === null) await run({ text: `create schema ${name}` });
  // `create table if not exists` requires it too. That keeps a role which can't finish the migration from starting it.
  await run({
    text: `set local search_path to ${name}; set local lock_timeout = ${lockTimeoutMs};
      create table if not exists schema_step (version bigint primary key, since bigint not null, made_at timestamptz not null default now())`,
  });
  const applied = await readAppliedSteps(run, schema);
  if (applied.length !== count) return applied;
  // A new schema gets all steps at once. A live one gets one step per transaction, so that one step's locks are not
  // held while the next step waits.
  const missing = migrationSteps.slice(applied.length, applied.length === 0 ? undefined : applied.length + 1);
  const texts = missing.map(
    ({ since, text }, at) =>
      `${text}; insert into schema_step (version, since) values (${applied.length + at + 1}, ${since})`,
  );
  if (texts.length > 0) await run({ text: texts.join(';') });
  return [...applied, ...missing.map(({ since }) => since)];
}

async function readAppliedSteps(run: RunStatement, schema: string): Promise<AppliedSteps> {
  const { rows } = await run({
    text: `select since from ${quoteIdentifier(schema)}.schema_step order by version`,
  });
  return rows.map(({ since }) => Number(since));
}

/**
 * Returns whether the schema has all steps of this release.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a later step is incompatible with this release.
 */
function isComplete(applied: AppliedSteps, schema: string): boolean {
  const since = Math.max(0, ...applied);
  if (since <= migrationSteps.length) return applied.length >= migrationSteps.length;
  const message = `schema: a newer version of @actor/postgres has migrated the schema "${schema}", and this version cannot use it. Upgrade @actor/postgres.`;
  throw new ActorError('ACTOR_CONFIG_INVALID', message, {
    details: { path: 'schema', schema, since, known: migrationSteps.length },
  });
}

function wrongEncodingError(encoding: unknown): ActorError {
  const message = `connectionString: the database has the encoding ${String(encoding)}, which cannot store most characters. Create a database with: encoding 'UTF8' template template0`;
  return new ActorError('ACTOR_CONFIG_INVALID', message, { details: { path: 'connectionString', encoding } });
}

/** Adds the remedy to the error of a step. Any other error, such as a lost connection, is returned unchanged. */
function withRemedy(error: unknown, schema: string, version: number): unknown {
  if (!isActorError(error)) return error;
  const remedy = remedyFor(error);
  if (remedy === undefined) return error;
  const state =
    version === 0
      ? `This database has no tables in the schema "${schema}". If it is the right database, they must be created.`
      : `The schema "${schema}" has version ${version}, and this release needs version ${migrationSteps.length}.`;
  const { code, cause, outcome, details } = error;
  return new ActorError(code, `${error.message}. ${state} ${remedy}`, { cause, outcome, details });
}

function remedyFor(error: ActorError): string | undefined {
  if (error.details['sqlState'] === '42501')
    return "Start one node with the role that owns the schema or may create it, and then grant this node's role access to the new tables.";
  if (isReadOnly(error)) return 'Start a node on the primary server, with a role that is not read-only.';
  if (error.code === 'ACTOR_STORAGE_FULL') return 'Free space on the server, and start the node again.';
  const retry = `A running node tries again every ${retryDelayMs / 1_000} s.`;
  if (isLockTimeout(error))
    return `Another session locks one of its tables, as pg_dump and long transactions do. Wait for that session or end it. ${retry}`;
  return isStatementTimeout(error)
    ? `The next step, or another node's migration, has taken too long. ${retry}`
    : undefined;
}
