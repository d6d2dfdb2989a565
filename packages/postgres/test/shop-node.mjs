// A test node that runs in its own process and shares only PostgreSQL with the other nodes. It uses the built
// packages and handles requests from the IPC channel.

import { ask, durable, protocol, silentLogger } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { postgres } from '@actor/postgres';
import { tcp } from '@actor/transport-tcp';

const { connectionString, ...config } = JSON.parse(process.argv[2]);

const Till = protocol('till', { pay: ask(), look: ask() });
const answer = ({ epoch, state }) => ({ epoch, paid: state.paid, pid: process.pid });
const till = durable(Till, {
  state: () => ({ paid: 0 }),
  on: {
    pay(ctx) {
      ctx.state.paid += 1;
      return answer(ctx);
    },
    look: answer,
  },
});

const db = postgres({ connectionString });
const cluster = new ClusterManager({
  clusterName: 'shop',
  preset: 'fast',
  discoveryIntervalMs: 200,
  ...config,
  discovery: db.discovery,
  consensus: db.consensus,
  logger: silentLogger,
  transport: tcp({ insecure: true }),
});
const tills = cluster.entities(till, { shards: 8, store: db.state });
const clerk = cluster.singleton(till, { name: 'clerk', store: db.state });

const answers = {
  pay: (key) => tills.get(key).ask.pay(undefined, { timeoutMs: 10_000 }),
  look: (key) => tills.get(key).ask.look(undefined, { timeoutMs: 10_000 }),
  clerk: () => clerk.ask.pay(undefined, { timeoutMs: 10_000 }),
  lock: async (name) => (await cluster.lock(name, { timeoutMs: 10_000 })).token,
  stop: () => cluster.stop(),
};

process.on('disconnect', () => process.exit());
process.on('message', ({ id, what, about }) => {
  answers[what](about).then(
    (value) => process.send({ id, value }),
    (error) => process.send({ id, error: String(error) }),
  );
});
await cluster.start();
process.send({ id: 0, value: process.pid });
