// Tests how a store converts the data of earlier releases when it starts, also if the conversion is blocked or interrupted.

import { type Runtime, silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';

import { Database } from '../src/connection/database.ts';
import { SchemaMigrator } from '../src/schema/schema-migrator.ts';
import { migrationSteps } from '../src/schema/schema.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { addedCount, fixtures, OldDatabase } from './old-database.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 60_000 };

/** Returns a runtime whose monotonic clock the test can move ahead. */
function skippingRuntime(): { runtime: Runtime; skip: (ms: number) => void } {
  const system = systemRuntime();
  let skippedMs = 0;
  const runtime = new Proxy(system, {
    get(target, name) {
      if (name === 'monotonicMs') return () => target.monotonicMs() + skippedMs;
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  return { runtime, skip: (ms) => void (skippedMs += ms) };
}

describe.skipIf(!hasPostgres || isBouncerWanted)('the conversion of old data', () => {
  let server: PostgresServer;
  /** The content of each fixture after a conversion without a fault. */
  const converted = new Map<number, unknown>();
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start('autovacuum=off');
    await server.execute('create role clerk login');
  });
  afterAll(() => server.remove());

  async function restore(version: keyof typeof fixtures): Promise<OldDatabase> {
    const database = await OldDatabase.restore(server, fixtures[version]);
    return version === 3 ? database.addEntities() : database;
  }

  async function contentWithoutFault(version: keyof typeof fixtures): Promise<unknown> {
    if (!converted.has(version)) {
      const database = await restore(version);
      await database.convert();
      converted.set(version, await database.content());
    }
    return converted.get(version);
  }

  /** Applies the schema steps, as discovery and the consensus do, and leaves the rest of the conversion. */
  async function migrate({ connectionString }: OldDatabase): Promise<void> {
    const [pool, runtime] = [new Pool({ connectionString }).on('error', () => {}), systemRuntime()];
    const database = new Database({ pool, runtime, timeoutMs: 60_000 });
    await new SchemaMigrator('actor').open(database, runtime, silentLogger);
    await pool.end();
  }

  const flagsOf = (database: OldDatabase) =>
    database.sql(`select cluster, is_upgraded and is_enabled and rejects_earlier as is_set
      from actor.entity_cluster left join actor.queue_cluster using (cluster) order by 1`);

  /** Makes a statement run `action` after it has written a matching row. */
  const injectFault = (database: OldDatabase, table: string, condition: string, action: string) =>
    database.sql(`drop function if exists public.fault cascade;
      create function public.fault() returns trigger language plpgsql as $$ begin ${action}; return null; end $$;
      create trigger fault after insert or update on actor.${table} for each row when (${condition}) execute function public.fault()`);
  const removeFault = (database: OldDatabase) => database.sql('drop function public.fault cascade');
  const diskFullSql = "raise disk_full using message = 'No space left on device'";

  test.each([3, 10, 22] as const)(
    'a start converts schema version %i, and a second one changes nothing',
    async (version) => {
      const database = await restore(version);
      const states = await database.states();
      await database.convert();
      expect(await database.version()).toBe(migrationSteps.length);
      expect(await flagsOf(database)).toEqual([{ cluster: 'bank', is_set: true }]);
      expect(await database.states()).toEqual(states);
      // A read-only session rejects any write and any lock of a row.
      await database.sql(`do $$ begin
      execute format('alter database %I set default_transaction_read_only = on', current_database()); end $$`);
      await database.convert();
    },
  );

  test('nodes of two clusters that start at once all find every entity', async () => {
    const database = await (await restore(3)).addEntities('other');
    const starts = ['bank', 'bank', 'bank', 'other', 'other'].map(async (clusterName) => {
      const store = database.store({ clusterName });
      await store.start();
      return store.index.countKeys('added');
    });
    expect(await Promise.all(starts)).toEqual(starts.map(() => addedCount));
    expect(await flagsOf(database)).toEqual(['bank', 'other'].map((cluster) => ({ cluster, is_set: true })));
  });

  describe.each([
    { stage: 'a schema step', version: 3, table: 'schema_step', condition: 'new.version = 8' },
    { stage: 'a later schema step', version: 10, table: 'schema_step', condition: 'new.version = 13' },
    { stage: 'the backfill', version: 3, table: 'entity_listing', condition: "new.after > '\\x80'" },
    {
      stage: 'the last page of the backfill',
      version: 3,
      table: 'entity_listing',
      condition: 'new.after is null',
    },
    { stage: 'the change of the flags', version: 22, table: 'queue_cluster', condition: 'new.is_enabled' },
  ] as const)('during $stage', ({ version, table, condition }) => {
    /** Starts a store, and checks that the next start finishes the conversion that `interrupt` has made fail. */
    async function check(
      action: string,
      interrupt: (failure: Promise<unknown>, database: OldDatabase) => Promise<void>,
    ): Promise<void> {
      const database = await restore(version);
      const states = await database.states();
      if (table !== 'schema_step') await migrate(database);
      await injectFault(database, table, condition, action);
      const store = database.store();
      await interrupt(
        store.start().catch((error: unknown) => error),
        database,
      );
      expect(await database.states()).toEqual(states);
      if (table === 'schema_step') expect(await database.version()).toBeGreaterThan(version);
      else expect(await database.sql('select from actor.entity_cluster where is_upgraded')).toEqual([]);
      if (table === 'entity_listing')
        expect(await database.sql("select from actor.entity_listing where after > ''")).toHaveLength(1);
      await removeFault(database);
      await store.start();
      expect(await database.content()).toEqual(await contentWithoutFault(version));
    }

    test('a full disk loses nothing, and the next start finishes the conversion', () =>
      check(diskFullSql, async (failure) => {
        expect(await failure).toMatchObject({ code: 'ACTOR_STORAGE_FULL', details: { sqlState: '53100' } });
      }));

    test("the end of the node's session loses nothing, and the next start finishes the conversion", () =>
      check('perform pg_terminate_backend(pg_backend_pid()), pg_sleep(5)', async (failure) => {
        expect(await failure).toMatchObject({ retryable: true, details: { sqlState: '57P01' } });
      }));

    test('a crash of the server loses nothing, and the next start finishes the conversion', () =>
      check('perform pg_sleep(60)', async (failure, database) => {
        const sleeping = () => database.sql("select from pg_stat_activity where wait_event = 'PgSleep'");
        await expect.poll(sleeping, patiently).toHaveLength(1);
        await server.stop('SIGQUIT');
        expect(await failure).toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE' });
        await server.start('autovacuum=off');
      }));
  });

  test('a full disk in each schema step names the remedy, and leaves the steps before it', async () => {
    const database = await restore(3);
    const store = database.store();
    for (let version = 3; version < migrationSteps.length; version += 1) {
      await injectFault(database, 'schema_step', `new.version = ${version + 1}`, diskFullSql);
      await expect(store.start()).rejects.toThrow(/No space left.*Free space on the server/);
      expect(await database.version()).toBe(version);
    }
    await removeFault(database);
    await store.start();
    expect(await database.content()).toEqual(await contentWithoutFault(3));
  });

  test('a role that may not migrate is told the remedy, and finishes the conversion after the owner has migrated', async () => {
    const database = await restore(3);
    await database.sql(`grant usage on schema actor to clerk;
      grant select, insert, update, delete on all tables in schema actor to clerk`);
    const store = database.store({ user: 'clerk' });
    await expect(store.start()).rejects.toMatchObject({
      code: 'ACTOR_UNAUTHENTICATED',
      message: expect.stringMatching(
        /this release needs version \d+\. Start one node with the role that owns the schema/,
      ),
    });
    expect(await database.version()).toBe(3);
    await migrate(database);
    await store.start();
    expect(await database.content()).toEqual(await contentWithoutFault(3));
  });

  test('a read-only session is told the remedy', async () => {
    const database = await restore(10);
    await database.sql(`do $$ begin
      execute format('alter database %I set default_transaction_read_only = on', current_database()); end $$`);
    await expect(database.convert()).rejects.toThrow(/has version 10.*on the primary server/);
  });

  test('a locked table fails the start with the remedy, and the next attempts leave the table alone for a while', async () => {
    const database = await restore(3);
    const { runtime, skip } = skippingRuntime();
    // pg_dump holds this lock while it runs.
    const release = await database.hold('lock table actor.event_head in access share mode');
    const store = database.store({ runtime });
    const error = await store.start().catch((failure: unknown) => failure);
    expect(error).toMatchObject({
      retryable: true,
      message: expect.stringMatching(/has version 6.*pg_dump/),
    });
    await expect(store.start()).rejects.toBe(error);
    await release();
    skip(10_000);
    await store.start();
    expect(await database.content()).toEqual(await contentWithoutFault(3));
  });

  test('a step that takes too long is named as the cause, and the next start repeats it', async () => {
    const database = await restore(10);
    await injectFault(database, 'schema_step', 'new.version = 17', 'raise query_canceled');
    await expect(database.convert()).rejects.toThrow(/has version 16.*has taken too long/);
    await removeFault(database);
    await database.convert();
    expect(await database.content()).toEqual(await contentWithoutFault(10));
  });

  describe.each([
    ['an entity', 'select from actor.entity order by id desc limit 1 for update'],
    ['the cursor', 'select from actor.entity_listing for update'],
  ])('while a transaction locks %s', (_, lockSql) => {
    async function startBlocked() {
      const database = await restore(3);
      await migrate(database);
      const release = await database.hold(lockSql);
      const { runtime, skip } = skippingRuntime();
      const info = vi.fn();
      const store = database.store({ runtime, logger: { ...silentLogger, info } });
      const result = store.start().catch((error: unknown) => error);
      await expect.poll(() => info.mock.calls.length, patiently).toBeGreaterThan(0);
      return { database, store, result, release, skip };
    }

    test('the backfill waits, and finishes afterwards', async () => {
      const { store, result, release, database } = await startBlocked();
      const lockWaits = () => database.sql('select from pg_locks where not granted');
      if (lockSql.includes('order by')) {
        await expect.poll(lockWaits, { ...patiently, interval: 10 }).toHaveLength(1);
        await expect.poll(lockWaits, { ...patiently, interval: 10 }).toHaveLength(0);
      }
      await release();
      expect(await result).toBeUndefined();
      expect(await store.index.countKeys('added')).toBe(addedCount);
    });

    test('the start fails with the remedy once the backfill has stalled', async () => {
      const { result, skip } = await startBlocked();
      let error: unknown;
      void result.then((value) => (error = value));
      await expect.poll(() => (skip(10_000), error), patiently).toBeDefined();
      expect(error).toMatchObject({
        retryable: true,
        message: expect.stringMatching(/\d+% done.*End the transaction/),
      });
    });

    test('a stop ends the start', async () => {
      const { store, result } = await startBlocked();
      await store.stop();
      expect(await result).toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
    });
  });
});
