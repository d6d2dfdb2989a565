// The node process of `deploy.nightly.int.test.ts`. It runs on the latest release or on the current packages, and can open
// the data of the application `archive`.

import { ClusterManager, replicatedState, defineApp } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  type Logger,
  message,
  protocol,
  reliable,
  silentLogger,
  systemRuntime,
  tell,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { workflow, workflows } from '@actor/workflow';
import { hostRegisters } from '../../data/archive/entities.ts';

export interface NodeConfig {
  readonly nodeName: string;
  readonly port: number;
  readonly ports: readonly number[];
  readonly consensus: 'raft' | 'postgres';
  /** The data directory of this node, or the connection string. */
  readonly location: string;
  readonly clockOffsetMs: number;
}

/** How many calls of each kind have taken effect on an account. */
export interface Counts {
  deposits: number;
  keyed: number;
  reminders: number;
  credits: number;
  notes: number;
  orders: number;
}

const { nodeName, port, ports, consensus, location, clockOffsetMs } = JSON.parse(
  process.argv[2] ?? '',
) as NodeConfig;

const Notes = collection<number>('notes');
const Account = protocol('deployed-account', {
  add: ask<keyof Counts, number>(),
  count: tell<keyof Counts>(),
  transfer: ask<string>(),
  note: ask<number, number[]>(),
  read: ask<void, Counts>(),
});
const account = durable(Account, {
  state: (): Counts => ({ deposits: 0, keyed: 0, reminders: 0, credits: 0, notes: 0, orders: 0 }),
  on: {
    add: ({ state }, kind) => (state[kind] += 1),
    count: ({ state }, kind) => void (state[kind] += 1),
    transfer: (ctx, to) => ctx.outbox(Account, to).tell.count('credits'),
    async note(ctx, number) {
      const { items } = await ctx.collection(Notes).range({ limit: 1_000 });
      ctx.state.notes += 1;
      ctx.collection(Notes).append(number);
      return items.map(({ value }) => value);
    },
    read: (ctx) => ({ ...ctx.state }),
  },
});
const Order = protocol('deployed-order', { run: ask<string, number>() });

const logger: Logger = {
  ...silentLogger,
  error: (fields: object | string, text?: string) => console.error(nodeName, text, JSON.stringify(fields)),
  child: () => logger,
};
const db = consensus === 'postgres' ? postgres({ connectionString: location, connectionsMax: 4 }) : undefined;
const cluster = new ClusterManager({
  clusterName: 'bank',
  nodeName,
  host: '127.0.0.1',
  port,
  logger,
  transport: tcp({ insecure: true }),
  runtime: { ...systemRuntime(), wallMs: () => Date.now() + clockOffsetMs, machine: `machine-${nodeName}` },
  // No node fails in this test, and a slow one must not be taken for a failed one.
  leaseMs: 20_000,
  leaderTimeoutMs: 60_000,
  stallTimeoutMs: 60_000,
  ...(db === undefined
    ? {
        joinAddresses: ports.map((other) => `127.0.0.1:${other}`),
        bootstrapExpect: ports.length,
        consensus: raft({
          storage: fileStorage({ dir: location, segmentBytes: 4_194_304 }),
          snapshotAfterBytes: 100_000,
          keepEntries: 10,
        }),
      }
    : { consensus: db.consensus, discovery: db.discovery }),
});

const app = defineApp({ edition: 2027 }, (host) => {
  const accounts = host.entities(account, { shards: 6, deduplicateForMs: 3_600_000 });
  const order = workflow(
    Order,
    async (run, id) => {
      await run.sleep('wait', 50);
      return run.step('count', ({ key }) => reliable(accounts.get(id)).ask.add('orders', { key }));
    },
    { strict: true },
  );
  const { registers } = hostRegisters(host, { version: 2, perform() {} });
  return { accounts, registers, orders: workflows(host, order, { shards: 6 }) };
});
const { accounts, registers, orders } = app(cluster, { store: db?.state ?? replicatedState() });

/** The call of a client, with the number of such calls that the client has made, including this one. */
interface Call {
  readonly id: string;
  readonly number: number;
}

const timeout = { timeoutMs: 60_000 };
const handlers = {
  deposits: ({ id }: Call) => accounts.get(id).ask.add('deposits', timeout),
  keyed: ({ id, number }: Call) =>
    reliable(accounts.get(id)).ask.add('keyed', { key: `${number}`, ...timeout }),
  reminders: ({ id, number }: Call) =>
    accounts.remind(id, `${number}`, { afterMs: 3_000 }, message('count', 'reminders'), timeout),
  credits: ({ id }: Call) => accounts.get(`payer-of-${id}`).ask.transfer(id, timeout),
  notes: ({ id, number }: Call) => accounts.get(id).ask.note(number, timeout),
  orders: ({ id, number }: Call) => orders.get(`${id}-${number}`).run(id, timeout),
  async lock({ id }: Call) {
    const lock = await cluster.lock(id, timeout);
    await lock.release();
    return lock.token;
  },
  read: (id: string) => accounts.get(id).ask.read(undefined, timeout),
  register: (id: string) => registers.get(id).ask.read(undefined, timeout),
  upgrade: () => cluster.upgrade(timeout),
  health: async () => cluster.health(),
  shards: async () => cluster.inspect().shards.reduce((sum, { owned }) => sum + owned, 0),
  stop: () => cluster.stop({ deadlineMs: 60_000 }),
};
export type RequestName = keyof typeof handlers;

function respond(id: number, result: Promise<unknown>): void {
  result.then(
    (value) => process.send?.({ id, value }),
    (error: unknown) => process.send?.({ id, error: String(error) }),
  );
}

process.on('disconnect', () => process.exit());
process.on('message', ({ id, what, about }: { id: number; what: RequestName; about: never }) =>
  respond(id, handlers[what](about)),
);
respond(-1, Promise.resolve());
respond(
  0,
  cluster.start().then(() => process.pid),
);
