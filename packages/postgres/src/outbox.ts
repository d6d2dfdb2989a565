// Queues messages for entities inside the application's own SQL transaction. It uses only the application's
// connection, so it works in a process that is not a cluster member, and while no node runs.

import { Buffer } from 'node:buffer';

import {
  ActorError,
  type Arguments,
  type AskSpec,
  type CanRefuse,
  type Headers,
  type Messages,
  type Protocol,
  type RunTags,
  type SubjectOption,
  type TellSpec,
} from '@actor/core';
import {
  createTransactionOutbox,
  optionRules as rules,
  OptionTable,
  systemCode,
  taggedJsonSize,
  upgradeHint,
} from '@actor/core/plugin';

import type { Row } from './connection/pool.ts';
import { quoteIdentifier } from './schema/schema.ts';
import { receiverHash } from './store/message-columns.ts';

/** A connection that runs statements with parameters inside a transaction, such as a `pg` client. */
export interface Queryable {
  query(text: string, values: unknown[]): Promise<{ readonly rows: readonly object[] }>;
  /** Only a pool has this property, and a pool commits each statement on its own. */
  readonly totalCount?: undefined;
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
export type Enqueue<P> = (...args: Arguments<P, SubjectOption>) => Promise<void>;

/** Queues messages for one entity or workflow run in a SQL transaction. `Postgres.outbox` returns it. */
export type SqlOutbox<M extends Messages> = {
  /** The methods that enqueue a message, one for each tell of the protocol that declares no refusal. */
  readonly tell: {
    readonly [
      K in keyof M as M[K] extends TellSpec<unknown> ? (CanRefuse<M[K]> extends true ? never : K) : never
    ]: M[K] extends TellSpec<infer P, unknown, unknown> ? Enqueue<P> : never;
  };
} & (M extends { readonly run: AskSpec<infer Input, unknown, unknown, unknown, unknown> }
  ? {
      /** Starts the workflow run with this input. */
      readonly start: (...args: Arguments<Input, RunTags>) => Promise<void>;
    }
  : unknown);

interface OutboxTarget {
  readonly client: Queryable;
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
  if ('totalCount' in target.client) throw noTransactionError('is a pool');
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

/**
 * Inserts a message if the client is inside a transaction, and exactly one cluster matches and is enabled. Throws
 * otherwise.
 *
 * The server decides whether there is a transaction, so the rule holds for every driver. A transaction that already
 * has an id has run an earlier statement. Otherwise the statement only returns a token, and is sent again. The token
 * still matches only if both statements ran in one transaction.
 */
async function insertMessage(
  { client, schema }: OutboxTarget,
  clusterName: string | undefined,
  receiver: string,
  content: Buffer,
): Promise<void> {
  const name = quoteIdentifier(schema);
  // The result's columns have one-word names, because an ORM may convert names to camel case.
  const text = `
    with clusters as materialized (
      select cluster, is_enabled as enabled, token, coalesce(token = $1::text, pg_current_xact_id_if_assigned() is not null) as inside
      from ${name}.entity_cluster left join ${name}.queue_cluster using (cluster),
        concat(pg_backend_pid(), ' ', extract(epoch from transaction_timestamp())) as token
      where cluster = coalesce($2::text, cluster) limit 2
    ), inserted as (
      insert into ${name}.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
      select cluster, $3::bytea, replace(gen_random_uuid()::text, '-', ''), $4::bytea, $5::bytea,
        floor(extract(epoch from clock_timestamp()) * 1000), $6::bytea
      from clusters where inside and enabled and (select count(*) from clusters) = 1
    )
    select enabled, inside, token from clusters`;
  const names = [receiverHash(receiver), Buffer.from(receiver), Buffer.from(sqlTransactionSenderKey)];
  const tryInsert = async (token: unknown): Promise<Row> => {
    let rows: readonly object[];
    try {
      ({ rows } = await client.query(text, [token, clusterName ?? null, ...names, content]));
    } catch (cause) {
      // Other errors stay as the driver threw them, so that the application's own retry logic recognizes them.
      throw missingTableSqlStates.has(systemCode(cause)) ? missingQueueError(schema, cause) : cause;
    }
    if (rows.length !== 1) throw unknownClusterError(schema, clusterName, rows.length);
    const row = rows[0] as Row;
    if (row['enabled'] === true) return row;
    const message = `The cluster's data in the schema "${schema}" has a format without a message queue. Start one node of this release with db.state, which converts it.`;
    throw new ActorError('ACTOR_PROTOCOL_MISMATCH', message, { outcome: 'none' });
  };
  const first = await tryInsert(null);
  if (first['inside'] !== true && (await tryInsert(first['token']))['inside'] !== true)
    throw noTransactionError('is not inside a transaction');
}

function noTransactionError(problem: string): ActorError {
  const message = `client: the client of db.outbox ${problem}, so a rollback could not withdraw the message. Pass the connection that has run BEGIN, and await the message before COMMIT; ${upgradeHint('failures')}.`;
  return new ActorError('ACTOR_CONFIG_INVALID', message, { details: { path: 'client' }, outcome: 'none' });
}

function missingQueueError(schema: string, cause: unknown): ActorError {
  const message = `schema: the schema "${schema}" has no message queue. Check the schema and the database, and start one node of this release with db.state to create the tables.`;
  return new ActorError('ACTOR_CONFIG_INVALID', message, {
    cause,
    details: { path: 'schema' },
    outcome: 'none',
  });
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
