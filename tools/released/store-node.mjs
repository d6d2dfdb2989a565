// A node process that stores its entities in PostgreSQL and uses PostgreSQL or Raft for consensus. The latest release has a bundle
// of this file, and tests send the same IPC requests to both versions, so existing requests must not change.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, message, protocol, silentLogger, tell } from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';

// `dbOptions` are further options of `postgres()`. With `storeOptions`, the entities are stored in a second `postgres()`.
const { connectionString, dir, dbOptions, storeOptions, ...config } = JSON.parse(process.argv[2]);

const Till = protocol('till', { pay: ask(), look: ask(), due: tell(), transfer: ask(), credit: tell() });
const describeTill = ({ epoch, state }) => ({ epoch, paid: state.paid, due: state.due, pid: process.pid });
const till = durable(Till, {
  state: () => ({ paid: 0, due: 0 }),
  on: {
    pay(ctx) {
      ctx.state.paid += 1;
      return describeTill(ctx);
    },
    look: describeTill,
    due: (ctx) => void (ctx.state.due += 1),
    transfer(ctx, to) {
      ctx.state.paid -= 1;
      ctx.outbox(Till, to).tell.credit();
    },
    credit: (ctx) => void (ctx.state.paid += 1),
  },
});

const db = postgres({ connectionString, ...dbOptions });
const cluster = new ClusterManager({
  clusterName: 'shop',
  discoveryIntervalMs: 200,
  ...config,
  discovery: db.discovery,
  logger: silentLogger,
  transport: tcp({ insecure: true }),
  consensus: dir === undefined ? db.consensus : raft({ storage: fileStorage({ dir }), bootstrapExpect: 3 }),
});
const store = storeOptions === undefined ? db.state : postgres(storeOptions).state;
const tills = cluster.entities(till, { shards: 8, store });

const timeoutMs = 20_000;
const requestHandlers = {
  pay: (key) => tills.get(key).ask.pay(undefined, { timeoutMs }),
  look: (key) => tills.get(key).ask.look(undefined, { timeoutMs }),
  transfer: ({ from, to }) => tills.get(from).ask.transfer(to, { timeoutMs }),
  remind: ({ key, afterMs }) => tills.remind(key, 'due', { afterMs }, message('due'), { timeoutMs }),
  reminders: (key) => tills.reminders(key, { timeoutMs }),
  upgrade: () => cluster.upgrade({ timeoutMs }),
  delete: (key) => tills.delete(key, { timeoutMs }),
  async token(name) {
    const lock = await cluster.lock(name, { timeoutMs });
    await lock.release();
    return lock.token;
  },
  health: async () => cluster.health(),
  inspect: async () => cluster.inspect(),
  stop: () => cluster.stop(),
};

process.on('disconnect', () => process.exit());
process.on('message', ({ id, what, about }) => {
  requestHandlers[what](about).then(
    (value) => process.send({ id, value }),
    (error) => process.send({ id, error: String(error) }),
  );
});
await cluster.start();
process.send({ id: 0, value: process.pid });
