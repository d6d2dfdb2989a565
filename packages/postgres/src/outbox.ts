// Queues messages for entities inside the application's own SQL transaction. It uses only the application's
// connection, so it works in a process that is not a cluster member, and while no node runs.

import { Buffer } from 'node:buffer';

import {
  ActorError,
  type Arguments,
  type AskSpec,
  type Headers,
  type Logger,
  type Messages,
  type Protocol,
  type RunTags,
  type TellSpec,
} from '@actor/core';
import {
  createTransactionOutbox,
  optionRules as rules,
  OptionTable,
  systemCode,
  taggedJsonSize,
} from '@actor/core/plugin';

import { rejectCancelledWait } from './connection/cancelled-wait.ts';
import type { Pool, Row } from './connection/pool.ts';
import { checkOutIdleConnection } from './connection/transaction-status.ts';
import { quoteIdentifier } from './schema/schema.ts';
import { receiverHash } from './store/message-columns.ts';

/** A database client that can run a statement with parameters, such as a `pg` client. */
export interface Queryable {
  query(text: string, values: unknown[]): Promise<{ readonly rows: readonly object[] }>;
}

/** The options of `Postgres.outbox`. */
export interface SqlOutboxOptions {
  /**
   * The name of the receiver's cluster. It is required if several clusters have used the schema.
   * @defaultValue the only cluster of the schema
   */
  readonly clusterName?: string | undefined;
  /**
   * The headers of each message, such as a trace context.
   * @defaultValue none
   */
  readonly headers?: Headers | undefined;
}

/** A function that queues a message with the payload type `P`. A `void` payload may be omitted. */
export type Enqueue<P> = (
  ...payload: [P] extends [void] ? [payload?: undefined] : undefined extends P ? [payload?: P] : [payload: P]
) => Promise<void>;

/** Queues messages for one entity or workflow run in a SQL transaction. `Postgres.outbox` returns it. */
export type SqlOutbox<M extends Messages> = {
  /** The methods that enqueue a message, one for each tell of the protocol. */
  readonly tell: {
    readonly [K in keyof M as M[K] extends TellSpec<unknown> ? K : never]: M[K] extends TellSpec<
      infer P,
      unknown,
      unknown
    >
      ? Enqueue<P>
      : never;
  };
} & (M extends { readonly run: AskSpec<infer Input, unknown, unknown, unknown, unknown> }
  ? {
      /** Starts the workflow run with this input. */
      readonly start: (...args: Arguments<Input, RunTags>) => Promise<void>;
    }
  : unknown);

interface OutboxTarget {
  readonly client: Queryable;
  readonly logger: Logger | undefined;
  readonly schema: string;
  readonly contentMaxBytes: number;
}

/** The sender of all messages from SQL transactions. This is a stored value. */
const sqlTransactionSenderKey = '$sql';
/** The cluster's limit for an entity id. */
const idMaxBytes = 1_024;
/** The SQLSTATEs for a missing schema and a missing table. */
const missingTableSqlStates = new Set<unknown>(['3F000', '42P01']);

const isEntityId = (id: unknown): boolean =>
  typeof id === 'string' && id.isWellFormed() && Buffer.byteLength(id) <= idMaxBytes;

// A Map or a fetch `Headers` object has no own fields, so it would be treated as empty.
const isHeaders = (headers: unknown): boolean =>
  typeof headers === 'object' &&
  headers !== null &&
  !(Symbol.iterator in headers) &&
  Object.values(headers).every((value) => typeof value === 'string');

const argumentRules = new OptionTable<{ client: Queryable; protocol: Protocol; id: string }>({
  client: { rule: rules.has('query'), required: true, secret: true },
  protocol: {
    rule: rules.that((given) => (given as Partial<Protocol> | null)?.methods instanceof Map, 'a protocol'),
    required: true,
  },
  id: {
    rule: rules.that(isEntityId, `a well-formed Unicode string of at most ${idMaxBytes} bytes in UTF-8`),
    required: true,
  },
});

const outboxOptions = new OptionTable<SqlOutboxOptions, 'clusterName' | 'headers'>({
  clusterName: { rule: rules.text() },
  headers: { rule: rules.that(isHeaders, 'a plain object with string values'), secret: true },
});

export function sqlOutbox<M extends Messages>(
  target: OutboxTarget,
  protocol: Protocol<M>,
  id: string,
  options: SqlOutboxOptions | undefined,
): SqlOutbox<M> {
  argumentRules.check({ client: target.client, protocol, id });
  const { clusterName, headers } = outboxOptions.read(options);
  return createTransactionOutbox(protocol, headers, (content, name) => {
    assertFits(content, name, target.contentMaxBytes);
    return insertMessage(target, clusterName, `${protocol.name}/${id}`, Buffer.from(content));
  }) as SqlOutbox<M>;
}

function assertFits(content: Uint8Array, name: string, maxBytes: number): void {
  const bytes = taggedJsonSize(content);
  if (bytes <= maxBytes) return;
  const message = `The message "${name}" has ${bytes} bytes, but a queued message may have at most ${maxBytes}. Send less, or raise valueMaxBytes.`;
  throw new ActorError('ACTOR_STORAGE_FULL', message, {
    details: { bytes, limitBytes: maxBytes, isValueTooLarge: true },
    outcome: 'none',
  });
}

/** Inserts a message if exactly one cluster matches and that cluster is enabled, and throws otherwise. */
async function insertMessage(
  target: OutboxTarget,
  clusterName: string | undefined,
  receiver: string,
  content: Buffer,
): Promise<void> {
  const { schema } = target;
  const name = quoteIdentifier(schema);
  const text = `
    with clusters as (
      select cluster, is_enabled from ${name}.entity_cluster left join ${name}.queue_cluster using (cluster)
      where cluster = coalesce($1::text, cluster) limit 2
    ), inserted as (
      insert into ${name}.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
      select cluster, $2::bytea, replace(gen_random_uuid()::text, '-', ''), $3::bytea, $4::bytea,
        floor(extract(epoch from clock_timestamp()) * 1000), $5::bytea
      from clusters where is_enabled and (select count(*) from clusters) = 1
    )
    select cluster, is_enabled from clusters`;
  const names = [receiverHash(receiver), Buffer.from(receiver), Buffer.from(sqlTransactionSenderKey)];
  let clusters: readonly Row[];
  try {
    clusters = await runStatement(target, text, [clusterName ?? null, ...names, content]);
  } catch (cause) {
    // Other errors stay as the driver threw them, so that the application's own retry logic recognizes them.
    if (!missingTableSqlStates.has(systemCode(cause))) throw cause;
    const message = `schema: the schema "${schema}" has no message queue. Check the schema and the database, and start one node of this release with db.state to create the tables.`;
    throw new ActorError('ACTOR_CONFIG_INVALID', message, {
      cause,
      details: { path: 'schema' },
      outcome: 'none',
    });
  }
  if (clusters.length !== 1) throw unknownClusterError(schema, clusterName, clusters.length);
  // An ORM may convert the names of columns to camel case.
  if ((clusters[0]?.['is_enabled'] ?? clusters[0]?.['isEnabled']) !== true) {
    const message = `The cluster's data in the schema "${schema}" has a format without a message queue. Start one node of this release with db.state, which converts it.`;
    throw new ActorError('ACTOR_PROTOCOL_MISMATCH', message, { outcome: 'none' });
  }
}

/**
 * Returns whether a client is a `pg.Pool` of any version, with the original `query` method. An application's own
 * method may choose a transaction on purpose, so it is never bypassed.
 */
function isPool(client: Queryable): client is Queryable & Pool {
  for (let type = Reflect.getPrototypeOf(client); type !== null; type = Reflect.getPrototypeOf(type))
    if (Object.hasOwn(type, 'totalCount'))
      return 'connect' in type && Reflect.get(type, 'query') === Reflect.get(client, 'query');
  return false;
}

/** Runs a statement in the client's transaction. On a pool, the statement is committed on its own. */
async function runStatement(
  { client, logger }: OutboxTarget,
  text: string,
  values: unknown[],
): Promise<readonly Row[]> {
  if (!isPool(client)) return (await client.query(text, values)).rows as readonly Row[];
  // The pool's own timeouts apply, as they do to the application's other statements.
  const connection = await checkOutIdleConnection(client, { logger, withTimeout: (response) => response });
  try {
    const { rows } = await rejectCancelledWait(connection, () => connection.query(text, values));
    connection.release();
    return rows;
  } catch (error) {
    connection.release(error as Error);
    throw error;
  }
}

function unknownClusterError(schema: string, clusterName: string | undefined, matches: number): ActorError {
  const cluster = clusterName === undefined ? 'no cluster' : `no cluster named "${clusterName}"`;
  const why =
    matches === 0
      ? `${cluster} has used the schema "${schema}". Start one of its nodes with db.state first.`
      : `several clusters have used the schema "${schema}". Pass the name of the receiver's cluster.`;
  return new ActorError('ACTOR_CONFIG_INVALID', `clusterName: ${why}`, {
    details: { path: 'clusterName' },
    outcome: 'none',
  });
}
