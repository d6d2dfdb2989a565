// A node of the simulated cluster. It runs in its own process so that it can be paused and killed.
import { ClusterManager, type Lock } from '@actor/cluster';
import {
  ask,
  durable,
  isActorError,
  type Logger,
  protocol,
  type Runtime,
  silentLogger,
  systemRuntime,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { tcp } from '@actor/transport-tcp';
import { type Command, decode, encode, Registers, type RegisterResult as Held } from '../raft/registers.ts';
import { eagerBalancing, hostSubscriptions } from '../subscriptions/subscription.ts';
import { hostTickets } from '../tickets/ticket.ts';
import { hostAccounts } from '../transfers/accounts.ts';
import type { EntryTable } from '../transfers/protocols.ts';
import { hostBuyers } from './buyers.ts';
import type { Failure, NodeOptions, Report, Request, EntityReply, Task } from './messages.ts';

const { nodeName, connectionString, after, program, subscriptions, transfers, ...given } = JSON.parse(
  process.argv[2] ?? '',
) as NodeOptions;
const timeoutMs = 5_000;
const sampleMs = 5;
/** One in this many `db.onCommit` calls is made to roll back. */
const rollbackEvery = 10;
const { leaseMs = 5_000, sharedPort } = given;
let { aheadMs } = given;
let isClockSet = false;
const runtime: Runtime = {
  ...systemRuntime(),
  wallMs: () => Date.now() + aheadMs,
  // Each duplicate stands for a container of its own.
  ...(sharedPort !== undefined && { machine: `container ${process.pid}` }),
};
/** Returns the monotonic time that all processes on the machine share. */
const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const report = (one: Report): void => void process.send?.(one);

// Consensus must be durable even with `synchronous_commit` off, so only its connections use that setting.
const asyncCommitDb = postgres({
  connectionString: `${connectionString}&options=-c%20synchronous_commit%3Doff`,
  fastFailover: given.fastFailover,
});
const db = postgres({ connectionString, keepEvents: true });

const Register = protocol('register', { put: ask<number, EntityReply>(), get: ask<void, EntityReply>() });
const register = durable(Register, {
  state: () => ({ value: null as number | null }),
  on: {
    put(ctx, value) {
      ctx.state.value = value;
      const usesTransaction = Number(ctx.entityId) % 2 === 0;
      if (usesTransaction)
        db.onCommit(ctx, async (tx) => {
          await tx.query('insert into sim.written (key, value) values ($1, $2)', [ctx.entityId, value]);
          if (value % rollbackEvery !== 0) return;
          // These statements are deliberately not awaited. The second one fails between the state write and
          // the commit.
          tx.query('select 1')
            .then(() => tx.query('select 1 / 0'))
            .catch(() => report({ kind: 'statement failed' }));
        });
      return { value, epoch: ctx.epoch ?? 0, life: process.pid };
    },
    get: (ctx) => ({ value: ctx.state.value, epoch: ctx.epoch ?? 0, life: process.pid }),
  },
});
const Ledger = protocol('ledger', { record: ask<number, EntityReply>() });
const ledger = durable(Ledger, {
  state: () => ({ value: 0 }),
  apply: (state, value: number) => void (state.value = value),
  on: {
    record(ctx, value) {
      ctx.record(value);
      return { value, epoch: ctx.epoch ?? 0, life: process.pid };
    },
  },
});

const say = (fields: unknown, text?: string): void => {
  const { err, ...more } = Object(fields) as { readonly err?: Error };
  const parts = [`${nodeName}:`, text ?? String(fields), JSON.stringify(more), err?.message];
  report({ kind: 'said', text: parts.join(' ') });
};
const logger: Logger = { ...silentLogger, info: say, warn: say, error: say, child: () => logger };
const cluster = new ClusterManager({
  clusterName: 'sim',
  nodeName,
  leaseMs,
  runtime,
  logger,
  ...(subscriptions && eagerBalancing),
  discovery: asyncCommitDb.discovery,
  consensus: asyncCommitDb.consensus,
  transport: tcp({ insecure: true, ...(sharedPort !== undefined && { advertise: { port: sharedPort } }) }),
});
const registers = cluster.entities(register, { shards: 8, store: db.state });
const ledgers = cluster.entities(ledger, { shards: 8, store: db.state });
const callBuyers = hostBuyers(cluster, db);
const callTickets = hostTickets(cluster, {
  program,
  store: db.state,
  hasEvents: given.hasTicketEvents,
  transact: (ctx) => db.onCommit(ctx, (tx) => tx.query('select 1')),
  broken: (why) => report({ kind: 'broken', why }),
  early: (why) => void (isClockSet || report({ kind: 'broken', why })),
});
const callSubscriptions =
  subscriptions &&
  hostSubscriptions(cluster, {
    ...subscriptions,
    program,
    store: db.state,
    runtime,
    nowMs: Date.now,
    areMovesGraceful: false,
    compute(ms) {
      for (const untilMs = machineMs() + ms; machineMs() < untilMs;);
    },
    broken: (why) => report({ kind: 'broken', why }),
  });
const insertEntrySql = 'insert into sim.entry (account, kind, transfer) values ($1, $2, $3)';
const table: EntryTable = {
  onCommit: (ctx, account, { kind, transfer }, fails) =>
    db.onCommit(ctx, async (tx) => {
      await tx.query(insertEntrySql, [account, kind, transfer]);
      if (fails) await tx.query('select 1 / 0');
    }),
};
const callAccounts =
  transfers &&
  hostAccounts(cluster, {
    ...transfers,
    stores: [db.state, postgres({ connectionString, schema: 'second' }).state],
    runtime,
    nowMs: Date.now,
    processName: `${nodeName}#${process.pid}`,
    table,
    observe: (observation) => report({ kind: 'observed', observation }),
    broken: (why) => report({ kind: 'broken', why }),
  });

/** The log index of each command. A command seen at two indexes was applied twice. */
const commandIndexes = new Map<number, number>();
const machine = new Registers({
  applied: ({ id }, { index }) => {
    const before = commandIndexes.get(id) ?? index;
    commandIndexes.set(id, index);
    if (before !== index)
      report({ kind: 'broken', why: `command ${id} is applied twice, as entry ${before} and ${index}` });
  },
  restored: () => {},
});
const group = () => replicated.catch(() => (replicated = cluster.replicate('registers', machine)));

async function hold(name: string, forMs: number): Promise<void> {
  const lock = await cluster.lock(name, { timeoutMs });
  try {
    await watch(lock, forMs);
  } finally {
    await lock.release();
  }
}

async function watch(lock: Lock, forMs: number): Promise<void> {
  const { name, token } = lock;
  let fromMs: number | undefined;
  const endMs = machineMs() + forMs;
  for (;;) {
    const nowMs = machineMs();
    if (!lock.isHeld || nowMs > endMs) return;
    fromMs ??= nowMs;
    report({ kind: 'holding', holding: { name, token, fromMs, untilMs: nowMs } });
    await new Promise((resolve) => setTimeout(resolve, sampleMs));
  }
}

async function run(task: Task): Promise<unknown> {
  if (task.what === 'subscription') return callSubscriptions?.(task.call);
  if (task.what === 'transfer') return callAccounts?.(task.call);
  if (task.what === 'buy') return callBuyers(task.call);
  if ('call' in task) return callTickets(task.call);
  const { key } = task;
  switch (task.what) {
    case 'put':
      return registers.get(key).ask.put(task.value, { timeoutMs });
    case 'get':
      return registers.get(key).ask.get(undefined, { timeoutMs });
    case 'record':
      return ledgers.get(key).ask.record(task.value, { timeoutMs });
    case 'write': {
      const command: Command = { id: task.value, key };
      const receipt = await (
        await group()
      ).propose(encode({ ...command, padding: 'x'.repeat(task.paddingBytes) }), { timeoutMs });
      return receipt.kind === 'committed' ? decode<Held>(receipt.result) : null;
    }
    case 'read':
      return decode<Held>(await (await group()).read({ query: encode(key), timeoutMs })).value;
    case 'lock':
      return hold(key, task.forMs);
  }
}

const failureOf = (error: unknown): Failure => ({
  code: isActorError(error) ? error.code : 'none',
  outcome: isActorError(error) && error.outcome === 'none' ? 'none' : 'unknown',
  message: error instanceof Error ? error.message : String(error),
});

process.on('disconnect', () => process.exit());
process.on('message', ({ id, order }: Request) => {
  isClockSet ||= order.what === 'clock';
  if (order.what === 'clock') aheadMs += order.byMs;
  else if (order.what === 'stop') void cluster.stop().finally(() => process.exit());
  else
    run(order).then(
      (value) => report({ kind: 'answer', id, value }),
      (error: unknown) => report({ kind: 'answer', id, failure: failureOf(error) }),
    );
});

/** Follows the recorded events, and resumes after the last one whenever a database error ends the stream. */
async function follow(): Promise<never> {
  for (let last = after; ;) {
    try {
      for await (const { id, event, position } of ledgers.events({ after: last })) {
        last = position;
        report({ kind: 'event', event: { key: id, value: Number(event), position } });
      }
    } catch (error) {
      say({ err: error }, 'events() has ended');
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }
}

/** Reports the cause if the node fails, because the errors of its rejected calls don't include it. */
async function reportFailure(): Promise<void> {
  for await (const event of cluster.events()) {
    if (event.kind !== 'status-changed' || event.status !== 'failed') continue;
    if (sharedPort !== undefined && event.error?.code === 'ACTOR_NAME_TAKEN') report({ kind: 'replaced' });
    else report({ kind: 'broken', why: `${nodeName} has failed: ${event.error?.stack}` });
  }
}

await cluster.start();
void reportFailure();
let replicated = cluster.replicate('registers', machine);
replicated.catch(() => {});
void follow();
report({ kind: 'started' });
