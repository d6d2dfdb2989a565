// The server requires a synchronous standby and has none, so a commit that waits for the standby never finishes.
// Ending that wait leaves the write visible, although a failover would lose it.

import { randomUUID } from 'node:crypto';

import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import { PendingRequests, type StateIndex, type StateItems, type StateQueue } from '@actor/core/plugin';
import { Chronicle } from '@actor/core/testkit';
import { Pool } from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';

import { Database } from '../src/connection/database.ts';
import { postgres } from '../src/index.ts';
import { ClusterTables } from '../src/log/cluster-tables.ts';
import { Proposals } from '../src/log/proposals.ts';
import { Replica } from '../src/log/replica.ts';
import { UnchangedValueTimer } from '../src/log/unchanged-value-timer.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

type Store = StateStore & {
  readonly index: StateIndex;
  readonly queue: StateQueue;
  readonly items: StateItems;
};

const runtime = systemRuntime();
const bytes = (text: string) => new TextEncoder().encode(text);
const fence = { epoch: 1, version: 2 };
const unknownOutcome = { code: 'ACTOR_STORAGE_UNAVAILABLE', outcome: 'unknown' };

describe.skipIf(!hasPostgres || isBouncerWanted)('while the synchronous standby is unavailable', () => {
  let server: PostgresServer;
  let [local, replicated] = [] as unknown as [Pool, Pool];
  let isStandbyRequired = false;
  const pool = { connect: () => (isStandbyRequired ? replicated : local).connect() };
  const db = postgres({ pool });
  let store: Store;
  let key: string;

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start('synchronous_standby_names=*', 'synchronous_commit=local');
    const { connectionString } = server;
    local = new Pool({ connectionString }).on('error', () => {});
    replicated = new Pool({ connectionString, options: '-c synchronous_commit=on' }).on('error', () => {});
    store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never) as Store;
    await store.start();
  });
  beforeEach(async () => {
    isStandbyRequired = false;
    key = `k/${randomUUID()}`;
    await store.load(key, 1);
    const send = [{ id: 'message', receiver: key, sender: key, sentMs: 1, content: bytes('{}') }];
    const changes = { send, consume: [], items: [{ name: bytes(key), value: bytes('item') }] };
    await store.save(key, bytes('[1]'), { epoch: 1, version: 1 }, { changes });
  });
  afterAll(async () => {
    await store.stop();
    await Promise.all([local.end(), replicated.end()]);
    await server.remove();
  });

  /** Ends every wait for the standby until the call settles. Returns its error, or 'acknowledged'. */
  const interrupt = async (call: () => Promise<unknown>, how = 'terminate'): Promise<unknown> => {
    isStandbyRequired = true;
    const outcomes: unknown[] = [];
    call().then(
      () => outcomes.push('acknowledged'),
      (error: unknown) => outcomes.push(error),
    );
    while (outcomes.length === 0)
      await local.query(`select pg_${how}_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'`);
    return outcomes[0];
  };

  test.each<[string, () => Promise<unknown>]>([
    ['save', () => store.save(key, bytes('[2]'), fence)],
    ['append', () => store.append(key, bytes('[2]'), fence)],
    ['deletion', () => store.delete(key, fence)],
    ['write of reminders', () => store.index.putTimes(key, { revision: 1 }, 1)],
    ['claim', () => store.load(key, 2)],
    ['deletion of items', () => store.items.clear({ from: bytes(key), to: bytes(`${key}.`) }, 10)],
    ['db.once', () => db.once(key, async () => 'done')],
  ])('a retried %s is not acknowledged', async (_, write) => {
    expect([await interrupt(write), await interrupt(write)]).toMatchObject([unknownOutcome, unknownOutcome]);
  });

  test('a queued message is not returned before the standby has it, and an empty queue is read without waiting', async () => {
    const read = (receiver: string) => store.queue.read(receiver, { limit: 1, maxBytes: 1_000 });
    expect(await interrupt(() => read(key))).toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE' });
    expect(await interrupt(() => read('k/idle'))).toBe('acknowledged');
  });

  test('a retried removal of a queued message is not acknowledged', async () => {
    const messages = await store.queue.read(key, { limit: 1, maxBytes: 1_000 });
    const updates = messages.map(({ sequence, id }) => ({ kind: 'delete', sequence, id }) as const);
    const remove = () => store.queue.update(key, updates);
    expect([await interrupt(remove), await interrupt(remove)]).toMatchObject([
      unknownOutcome,
      unknownOutcome,
    ]);
  });

  test.each(['message', 'item'])(
    'a retried removal of one %s is not acknowledged after it has waited for the lock of the first attempt',
    async (what) => {
      const messages = await store.queue.read(key, { limit: 1, maxBytes: 1_000 });
      const updates = messages.map(({ sequence, id }) => ({ kind: 'delete', sequence, id }) as const);
      const remove = (): Promise<unknown> =>
        what === 'item'
          ? store.items.clear({ from: bytes(key), to: bytes(`${key}.`) }, 10)
          : store.queue.update(key, updates);
      isStandbyRequired = true;
      const attempts: Promise<unknown>[] = [];
      for (const event of ['SyncRep', 'transactionid']) {
        attempts.push(remove().catch((error: unknown) => error));
        while (
          (await local.query('select from pg_stat_activity where wait_event = $1', [event])).rowCount === 0
        );
      }
      await interrupt(() => Promise.all(attempts));
      expect(await Promise.all(attempts)).toMatchObject([unknownOutcome, unknownOutcome]);
    },
  );

  test.each<[string, () => Promise<unknown>]>([
    ['statement', () => store.save(key, bytes('[2]'), fence)],
    ['transaction', () => db.once(key, async () => 'done')],
  ])('a %s whose wait is cancelled is not acknowledged', async (_, write) => {
    expect(await interrupt(write, 'cancel')).toMatchObject(unknownOutcome);
  });

  test('a save whose wait is cancelled is not acknowledged, even if the server hides warnings', async () => {
    const options = '-c synchronous_commit=on -c client_min_messages=error';
    const quiet = new Pool({ connectionString: server.connectionString, options }).on('error', () => {});
    const other = postgres({ pool: quiet }).state({
      runtime,
      clusterName: 'test',
      logger: silentLogger,
    } as never);
    await other.start();
    onTestFinished(() => other.stop().then(() => quiet.end()));
    expect(await interrupt(() => other.save(key, bytes('[2]'), fence), 'cancel')).toMatchObject(
      unknownOutcome,
    );
  });

  const openLog = async () => {
    const open = async () => new Database({ pool, runtime, timeoutMs: 8_000 });
    const { logs } = new ClusterTables({ schema: 'actor', clusterName: key, open, close: async () => {} });
    const common = { log: '', runtime, tables: logs, newId: randomUUID };
    const replica: Replica = new Replica({
      ...common,
      ...{ machine: new Chronicle(), logger: silentLogger, pauseMs: () => 0 },
      pauseTimer: new UnchangedValueTimer(runtime),
      ...{ onHead() {}, restored() {}, failed() {} },
      applied: (batch, results) => proposals.onBatchApplied(batch, results),
    });
    const requests = new PendingRequests(common.runtime);
    const proposals = new Proposals({ ...common, replica, requests, term: () => 1, onGrown() {} });
    onTestFinished(() => proposals.stop());
    await replica.refresh();
    return { replica, proposals };
  };

  test('a proposal that is found in the log is not acknowledged', async () => {
    const { proposals } = await openLog();
    const outcome = await interrupt(() => proposals.add(bytes('entry'), { timeoutMs: 700 }));
    expect(outcome).toMatchObject({ outcome: 'unknown' });
  });

  test('a proposal that is found in the log is acknowledged once a commit of its own succeeds', async () => {
    const { replica, proposals } = await openLog();
    const index = replica.appliedIndex + 1;
    const proposing = proposals.add(bytes('entry'), { timeoutMs: 8_000 });
    await interrupt(async () => {
      // A read that is queued behind the interrupted append fails with it.
      while (replica.appliedIndex < index) await replica.refresh().catch(() => {});
      isStandbyRequired = false;
      await proposing;
    });
    expect([(await proposing).index, replica.appliedIndex]).toEqual([index, index]);
  });
});
