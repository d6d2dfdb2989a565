// The options of `postgres()`, with their defaults and validation.

import { databaseLimits, type OptionRule, optionRules as rules, OptionTable } from '@actor/core/plugin';

import type { Pool } from './connection/pool.ts';

export interface PostgresOptions<P extends Pool = Pool> {
  /**
   * The connection string, such as `postgres://user:password@host:5432/database`.
   * @defaultValue the standard environment variables: PGHOST, PGUSER, PGPASSWORD, PGDATABASE and so on
   */
  readonly connectionString?: string | undefined;
  /**
   * The application's own `pg` pool, used instead of a connection string. The application must close it after
   * the cluster has stopped. While a node runs, the pool gives the application all but two of its connections.
   */
  readonly pool?: P | undefined;
  /**
   * The maximum number of connections that a node opens, including one for `consensus` and the node's self-check.
   * The application's transactions get all but two.
   * @defaultValue 5
   */
  readonly connectionsMax?: number | undefined;
  /**
   * The name of the schema that contains the tables, at most 63 bytes. It is created at the first start.
   * @defaultValue 'actor'
   */
  readonly schema?: string | undefined;
  /**
   * The maximum size of an entity's state plus the events recorded since it was saved, in bytes. They count as JSON, in
   * which binary data counts its own length.
   * @defaultValue 16_777_216
   */
  readonly valueMaxBytes?: number | undefined;
  /**
   * Whether to retain the events that entities record, so that `entities.events()` can read them.
   * @defaultValue false, which deletes events once the state that includes them is saved
   */
  readonly keepEvents?: boolean | undefined;
  /**
   * How long the events and the id of a deleted entity are retained, in milliseconds, so that readers of
   * `entities.events()` can still receive them. It applies only with `keepEvents`. With 0, they are removed
   * together with the entity, and readers may miss them.
   * @defaultValue 604_800_000, seven days
   */
  readonly keepDeletedEventsMs?: number | undefined;
  /**
   * Whether `consensus` replaces a killed process in about a second, instead of waiting for its lease. If a running node
   * loses both its port and its database session, as when its sidecar proxy crashes, its entities can then run on two
   * nodes until its lease ends, although only the new owner's writes are stored. It has no effect behind a pooler, or for
   * a node that holds a lock.
   * @defaultValue false
   */
  readonly fastFailover?: boolean | undefined;
}

/**
 * The maximum length of a PostgreSQL identifier. The server truncates longer names, so two different long
 * names could refer to the same schema.
 */
const identifierMaxBytes = 63;

const schemaNameRule: OptionRule = (value, show) => {
  const issue = rules.text()(value, show);
  if (issue !== undefined) return issue;
  const name = String(value);
  if (name.includes('\0')) return 'must not contain the character U+0000';
  if (name.startsWith('pg_')) return 'must not start with "pg_", which PostgreSQL reserves';
  const { read } = new TextEncoder().encodeInto(name, new Uint8Array(identifierMaxBytes));
  if (read === name.length) return undefined;
  const truncated = JSON.stringify(name.slice(0, read));
  return `must have at most ${identifierMaxBytes} bytes in UTF-8, but has ${Buffer.byteLength(name)}. If you have used this name before, your data is in the schema ${truncated}`;
};

/**
 * Returns true if ignoring the field would leave the connection unencrypted, or connect to another database
 * than the one it names. The value decides, because an application's own `url` usually means something else.
 * A pool has its own settings.
 */
function isUnsafeToIgnore(name: string, options: Readonly<Record<string, unknown>>): boolean {
  const { pool, connectionString, [name]: value } = options;
  if (pool !== undefined) return false;
  if (asksForTls(name, value)) return !matches(/[?&]ssl(mode)?=/, connectionString);
  return connectionString === undefined && matches(/^postgres(ql)?:\/\//, value);
}

function asksForTls(name: string, value: unknown): boolean {
  // An object named `tls` usually holds the certificate of the application's own web server.
  if (/^tls$/i.test(name)) return value === true || value === 'true';
  return /^ssl(mode)?$/i.test(name) && Boolean(value) && !matches(/^(false|disable)$/, value);
}

const matches = (pattern: RegExp, value: unknown): boolean =>
  typeof value === 'string' && pattern.test(value);

const storeChange = { restart: 'the value is fixed when the stores are created' };

export const postgresOptions: OptionTable<PostgresOptions, 'connectionString' | 'pool'> = new OptionTable(
  {
    connectionString: {
      rule: rules.string,
      secret: true,
      change: {
        restart:
          'all nodes in a process may share the connections (to rotate a password, pass a pool whose password is a function)',
      },
    },
    pool: {
      rule: rules.has('connect'),
      secret: true,
      change: { restart: 'the pool is owned by the application' },
    },
    connectionsMax: {
      rule: rules.whole(1),
      default: 5,
      change: { restart: 'the limit is fixed when the pool is created' },
    },
    schema: {
      rule: schemaNameRule,
      default: 'actor',
      change: { never: "the cluster's data is stored in this schema" },
    },
    valueMaxBytes: {
      rule: rules.whole(1, 268_435_456),
      default: databaseLimits.valueMaxBytes,
      change: storeChange,
    },
    keepEvents: { rule: rules.flag, default: false, change: storeChange },
    keepDeletedEventsMs: {
      rule: rules.whole(0, 3_155_760_000_000),
      default: 604_800_000,
      change: storeChange,
    },
    fastFailover: {
      rule: rules.flag,
      default: false,
      change: { restart: 'the value is fixed when the consensus is created' },
    },
  },
  {
    isUnsafeToIgnore,
    together: ({ pool, connectionString }) => ({
      pool:
        pool !== undefined &&
        connectionString !== undefined &&
        'cannot be combined with connectionString; pass only one of the two',
    }),
  },
);
