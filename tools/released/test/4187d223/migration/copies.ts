// Multiplies entities that 4187d223 has stored in PostgreSQL, which is far faster than calling each of them. A copy has
// all rows of its original, and its id is the original's followed by a number. Whatever the store derives from an id is
// derived again: the row id, the shard, the end of each sort key, and the names of replies and their cleanups.

import { hash } from 'node:crypto';
import { shardOf } from '@actor/core/internal';
import pg from 'pg';

export interface Original {
  readonly type: string;
  readonly id: string;
  /** The number of entities in the end, including the original. */
  readonly count: number;
  /** The keys of its reliable asks, in the form `MESSAGE $reply KEY`. */
  readonly askKeys?: readonly string[];
}

/** The original has the number 0. */
export const idOf = ({ id }: Original, number: number): string => `${id}${number === 0 ? '' : number}`;

const clusterName = 'bank';
const shardCount = 256;
const copiesPerStatement = 50_000;
const digest = (text: string): Buffer => hash('sha256', Buffer.from(text, 'utf16le'), 'buffer');
const rowIdOf = (key: string): Buffer => digest(`${clusterName}\0${key}`);
const itemPrefixOf = (key: string): Buffer => digest(key).subarray(0, 8);

/** A sort key ends with the id, in which each byte is raised by two, and a terminator. */
const placeSql = (place: string): string =>
  `overlay(${place} placing copy.sort_suffix from length(${place}) for 0)`;
const withKeySql = (text: string): string => `replace(${text}, copy.original_key, copy.key)`;
/** The name of a reply ends with a hash of the entity's id and the ask's key. */
const keyHashSql = (entityKey: string): string => `convert_to(translate(left(encode(
  sha256(convert_to(split_part(${entityKey}, '/', 2) || chr(10) || ask_key, 'UTF8')), 'base64'), 22), '+/', '-_'), 'UTF8')`;

const insertsSql = [
  `insert into entity select copy.id, cluster, copy.key, owner, epoch, version, bytes, events, program, state, content,
    changed_at, mark, revision, exact_key from copy join entity on entity.id = copy.original`,
  `insert into entity_key select copy.id, cluster, copy.key, substr(name, 1, 12) || convert_to(copy.key, 'UTF8'), shape,
    fields, ${withKeySql('entry')}, parts, (select array_agg(${placeSql('place')}) from unnest(places) as place)
    from copy join entity_key on entity_key.id = copy.original`,
  `insert into entity_place select ${placeSql('place')}, copy.id, hit
    from copy join entity_place on entity_place.id = copy.original`,
  `insert into entity_wake select copy.id, scope, copy.shard, due_ms, set_ms, count, failed, revision,
    ${withKeySql('wake.key')}, notes, substr(turn, 1, 8) || copy.id from copy join entity_wake wake on wake.id = copy.original`,
  `insert into entity_item select cluster, copy.prefix || substr(name, 9, 22) || ${keyHashSql('copy.key')}, value
    from copy join entity_item on substr(name, 1, 8) = copy.original_prefix
    join unnest(copy.ask_keys) as ask_key on substr(name, 31) = ${keyHashSql('copy.original_key')}`,
  `insert into entity_message (sent_ms, cluster, receiver_hash, id, receiver, sender, content)
    select sent_ms, cluster, receiver_hash, encode(copy.prefix, 'hex'), receiver, sender,
      convert_to(replace(convert_from(content, 'UTF8'), encode(copy.original_prefix, 'hex'), encode(copy.prefix, 'hex')), 'UTF8')
    from copy join entity_message on convert_from(content, 'UTF8')::json->>'from' ^@ encode(copy.original_prefix, 'hex')`,
];

/** Returns the statements that drop and create each index. Building an index is faster than inserting into it. */
const indexesSql = `
  select coalesce('alter table ' || indrelid::regclass || ' drop constraint ' || conname, 'drop index ' || indexrelid::regclass) as drop,
    coalesce('alter table ' || indrelid::regclass || ' add constraint ' || conname || ' ' || pg_get_constraintdef(pg_constraint.oid),
      pg_get_indexdef(indexrelid)) as create
  from pg_index left join pg_constraint on conindid = indexrelid where indrelid::regclass::text ^@ 'entity'`;

async function listCopies(pool: pg.Pool, original: Original): Promise<void> {
  const { type, count } = original;
  const originalKey = `${type}/${original.id}`;
  for (let first = 1; first < count; first += copiesPerStatement) {
    const numbers = Array.from(
      { length: Math.min(copiesPerStatement, count - first) },
      (_, at) => first + at,
    );
    const keys = numbers.map((number) => `${originalKey}${number}`);
    await pool.query(
      `insert into copy select $1::bytea, $2::text, $3::bytea, $9::text[], *
        from unnest($4::bytea[], $5::text[], $6::bytea[], $7::bytea[], $8::integer[])`,
      [
        rowIdOf(originalKey),
        originalKey,
        itemPrefixOf(originalKey),
        keys.map(rowIdOf),
        keys,
        keys.map(itemPrefixOf),
        numbers.map((number) => Buffer.from(Buffer.from(`${number}`).map((byte) => byte + 2))),
        numbers.map((number) => shardOf(idOf(original, number), shardCount)),
        original.askKeys ?? [],
      ],
    );
  }
}

/** Call it while no node runs. */
export async function multiply(connectionString: string, originals: readonly Original[]): Promise<void> {
  // The role of a replica disables the triggers, whose work the copies already contain.
  const options = '-c search_path=actor -c session_replication_role=replica -c maintenance_work_mem=512MB';
  const pool = new pg.Pool({ connectionString, options, max: 2 });
  const runAll = (statements: readonly string[]) => Promise.all(statements.map((text) => pool.query(text)));
  try {
    await pool.query(`create unlogged table copy (original bytea, original_key text, original_prefix bytea, ask_keys text[],
      id bytea, key text, prefix bytea, sort_suffix bytea, shard integer)`);
    for (const original of originals) await listCopies(pool, original);
    const { rows: indexes } = await pool.query<Record<'drop' | 'create', string>>(indexesSql);
    await runAll([...indexes.map(({ drop }) => drop), 'analyze']);
    await runAll(insertsSql);
    await runAll([...indexes.map(({ create }) => create), 'drop table copy']);
    await pool.query('vacuum analyze');
  } finally {
    await pool.end();
  }
}
