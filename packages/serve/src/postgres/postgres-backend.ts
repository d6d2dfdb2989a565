// The backend that stores states in PostgreSQL. All processes that use the same database form one cluster.

import { hostname } from 'node:os';
import { messageOf, optionRules as rules, optionsError, OptionTable } from '@actor/core/plugin';
import {
  type ConnectionOf,
  createPool,
  type Postgres,
  postgres,
  type PostgresOptions,
} from '@actor/postgres';
import type pg from 'pg';
import type { Backend, NodeConfig } from '../backend.ts';
import { exitWithError } from '../exit.ts';
import { readNodeAddress, readTransport, usesCertificates } from '../node-network.ts';
import { optionsExcept } from '../overrides.ts';
import { isDevelopment, isSet, readSetting } from '../settings.ts';
import { requireUnusedIdentity } from './identity-check.ts';

/** The options of {@link postgresBackend}. */
export interface PostgresBackendOptions {
  /**
   * The application's own pool, instead of `DATABASE_URL` and `connectionsMax`. The backend doesn't end it.
   * @defaultValue a pool for `DATABASE_URL`, with timeouts for connections and statements
   */
  readonly pool?: pg.Pool | undefined;
  /** The size of the pool, of which the application's SQL gets all but two. PostgreSQL allows 100 connections by default, which is enough for 15 nodes and a deploy. */
  readonly connectionsMax?: number | undefined;
  /** The other options of `postgres()`, such as `schema` and `keepEvents`. */
  readonly postgres?: Omit<PostgresOptions, 'connectionString' | 'connectionsMax' | 'pool'> | undefined;
  /**
   * The discovery plugin.
   * @defaultValue a table in the database
   */
  readonly discovery?: NodeConfig['discovery'] | undefined;
  /**
   * The transport plugin.
   * @defaultValue TCP, with `CLUSTER_SECRET` or the certificate files
   */
  readonly transport?: NodeConfig['transport'] | undefined;
}

const postgresBackendOptions: OptionTable<
  PostgresBackendOptions,
  'pool' | 'postgres' | 'discovery' | 'transport'
> = new OptionTable(
  {
    pool: { rule: rules.has('connect'), secret: true },
    connectionsMax: { rule: rules.whole(1), default: 5 },
    postgres: { rule: optionsExcept('connectionString', 'connectionsMax', 'pool'), secret: true },
    discovery: { rule: rules.callable },
    transport: { rule: rules.callable },
  },
  { isUnsafeToIgnore: () => true },
);

/** A backend whose database the application can use too. */
export interface PostgresBackend extends Backend {
  /** The plugins and the transaction helpers, such as `onCommit`. */
  readonly db: Postgres<ConnectionOf<pg.Pool>>;
  /** The pool, for the application's own queries. Its type needs `@types/pg`. */
  readonly pool: pg.Pool;
}

/**
 * Returns the backend that stores states in the database at `DATABASE_URL`. Its pool ends after the node has stopped.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option.
 *
 * @example
 * const backend = postgresBackend();
 * await backend.pool.query('create table if not exists public.invoice (order_id text)');
 * await serve(app, { name: 'shop', backend, deps: { db: backend.db } });
 */
export function postgresBackend(options: PostgresBackendOptions = {}): PostgresBackend {
  const { connectionsMax, discovery } = postgresBackendOptions.read(options);
  const ownsPool = options.pool === undefined;
  if (!ownsPool && options.connectionsMax !== undefined)
    throw optionsError([{ path: 'connectionsMax', message: "can't be combined with pool" }]);
  const pool = options.pool ?? readPool(connectionsMax);
  const db = postgres({ ...options.postgres, pool });
  const { host, port } = readNodeAddress();
  const nodeName = readNodeName(host, port);
  const { transport, followCertificates } = readTransport(options.transport);
  return {
    db,
    pool,
    config: {
      nodeName,
      host,
      port,
      transport,
      discovery: discovery ?? db.discovery,
      consensus: db.consensus,
    },
    store: db.state,
    // The node leaves, because the next process may have another address, and so another name.
    shutdown: { leave: true, afterStop: ownsPool ? () => pool.end() : undefined },
    async beforeStart(cluster, config) {
      const schema = options.postgres?.schema ?? 'actor';
      await requireUnusedIdentity({ pool, schema, runtime: cluster.system.runtime }, config);
      await followCertificates?.(cluster, config);
    },
  };
}

/** Without `NODE_NAME`, the address names the node, so that all replicas can have the same settings. */
function readNodeName(host: string, port: number): string {
  if (usesCertificates()) return readSetting('NODE_NAME', Boolean, "the node's name in its certificate");
  if (host === '0.0.0.0' || host === '::')
    exitWithError('NODE_HOST is invalid. Set it to the address of this machine.');
  // An address that was only detected may be the same in containers on different machines.
  const parts = isSet('NODE_HOST') || isDevelopment() ? [host, port] : [hostname(), host, port];
  return readSetting('NODE_NAME', Boolean, 'a unique name', parts.join('-').replaceAll(/[^\w.-]/g, '_'));
}

function readPool(max: number): pg.Pool {
  const connectionString = readSetting(
    'DATABASE_URL',
    (text) => /^postgres(ql)?:\/\//.test(text),
    'a postgres:// URL, or to just postgres:// to use PGHOST and the other PG* variables',
  );
  const timeouts = { connectTimeoutMs: 5_000, statementTimeoutMs: 7_000, responseTimeoutMs: 10_000 };
  try {
    return createPool({ connectionString, max, ...timeouts }) as pg.Pool;
  } catch (error) {
    return exitWithError(messageOf(error).replace('connectionString', 'DATABASE_URL'));
  }
}
