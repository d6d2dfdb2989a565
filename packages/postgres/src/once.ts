// Idempotent transactions. The idempotency key and the result are written in the same transaction as the
// application's changes. Each call deletes a few expired keys, so the table holds roughly the keys used
// within `keepMs`.

import { Buffer } from 'node:buffer';

import { ActorError } from '@actor/core';
import {
  checkOnceKey,
  databaseLimits,
  messageOf,
  optionRules as rules,
  OptionTable,
  TaggedJson,
  taggedJsonSize,
} from '@actor/core/plugin';

import type { Database } from './connection/database.ts';
import type { Connection } from './connection/pool.ts';
import { quoteIdentifier } from './schema/schema.ts';

export interface OnceOptions {
  /**
   * The minimum time for which the key is retained, in milliseconds. Later calls delete expired keys.
   * @defaultValue 2_592_000_000, thirty days
   */
  readonly keepMs?: number | undefined;
}

const onceOptions: OptionTable<OnceOptions> = new OptionTable({
  keepMs: { rule: rules.whole(1, databaseLimits.onceKeepMaxMs), default: databaseLimits.onceKeepMs },
});

const resultMaxBytes = databaseLimits.onceResultMaxBytes;
/**
 * The maximum number of expired idempotency keys that one call deletes. Each call adds only one key, so
 * expired keys don't accumulate.
 */
const expiredKeysPerCallMax = 4;
/** One in this many calls ignores the cursor, to find keys that were committed after it had passed their expiry time. */
const callsPerFullSearch = 1_000;
const resultSerializer = new TaggedJson();

/**
 * Where the search for expired keys starts. While a snapshot is open, PostgreSQL retains the deleted keys, and a search
 * from the start passes all of them.
 */
export interface ExpiryCursor {
  /** The expiry time of the oldest expired key that a call has seen, in milliseconds since the Unix epoch. */
  fromMs: number;
  callCount: number;
}

interface OnceTable {
  readonly database: Pick<Database, 'transaction'>;
  readonly schema: string;
  readonly cursor: ExpiryCursor;
}

export async function once<T>(
  { database, schema, cursor }: OnceTable,
  key: string,
  body: (tx: Connection) => Promise<T>,
  options: OnceOptions | undefined,
): Promise<T> {
  checkOnceKey(key);
  const { keepMs } = onceOptions.read(options);
  const table = `${quoteIdentifier(schema)}.once`;
  const expired = `from ${table} where kept_until >= to_timestamp($3::float8 / 1000) and kept_until < now() and key <> $1
    order by kept_until`;
  return database.transaction('running a db.once transaction', async (run, connection) => {
    cursor.callCount += 1;
    const isFullSearch = cursor.callCount % callsPerFullSearch === 0;
    const fromMs = isFullSearch ? 0 : cursor.fromMs;
    // If a concurrent transaction has inserted the same key, this insert waits for it to finish. The
    // statement returns the stored result of an earlier call, or null if the key is new.
    const { rows } = await run({
      text: `
        with removed as (
          delete from ${table} where key = any (array(select key ${expired} limit ${expiredKeysPerCallMax} for update skip locked))
        )
        insert into ${table} as once (key, kept_until) values ($1, now() + $2 * interval '1 millisecond')
        on conflict (key) do update set result = once.result
        returning result, (select floor(extract(epoch from kept_until) * 1000) ${expired} limit 1) as oldest_ms`,
      values: [key, keepMs, fromMs],
    });
    // Move the cursor to the oldest expired key, even a locked one, whose deletion may be rolled back. If a concurrent
    // call has moved the cursor, leave it, because that may have been a full search that moved it back.
    const oldestMs = rows[0]?.['oldest_ms'] ?? null;
    if (oldestMs !== null && (isFullSearch || cursor.fromMs === fromMs)) cursor.fromMs = Number(oldestMs);
    const storedResult = rows[0]?.['result'];
    if (typeof storedResult === 'string') return resultSerializer.decode(Buffer.from(storedResult)) as T;
    const { text, copy } = serializeResult(await body(connection));
    await run({ text: `update ${table} set result = $2 where key = $1`, values: [key, text] });
    return copy as T;
  });
}

function serializeResult(result: unknown): { readonly text: string; readonly copy: unknown } {
  try {
    const bytes = resultSerializer.encode(result);
    const size = taggedJsonSize(bytes);
    if (size > resultMaxBytes)
      throw new RangeError(`the result is larger than ${resultMaxBytes} bytes: it has ${size}`);
    return { text: Buffer.from(bytes).toString(), copy: resultSerializer.decode(bytes) };
  } catch (cause) {
    const message = `The result of db.once cannot be stored, so the transaction was rolled back: ${messageOf(cause)}. Return plain data, such as a query's rows instead of its result object, or nothing.`;
    throw new ActorError('ACTOR_NOT_SERIALIZABLE', message, { cause });
  }
}
