// A node that hosts register entities in its own process. Like an application, it imports the built package.
// It takes its config as an argument, and serves the requests of a test over IPC.
// tools/released keeps earlier versions of this file, so the IPC requests must stay compatible with them.

import { ask, durable, isActorError, message, protocol, refuse, silentLogger, tell } from '@actor/core';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { gossip } from '@actor/gossip';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';

const { dir, secret, ...config } = JSON.parse(process.argv[2]);
// Not part of the argument, because released nodes would reject it.
const snapshotAfterBytes = Number(process.env.SNAPSHOT_AFTER_BYTES) || undefined;
const Register = protocol('register', { get: ask(), put: ask(), cas: ask(), set: tell() });
const register = durable(Register, {
  state: () => ({ value: null }),
  apply: (state, value) => void (state.value = value),
  on: {
    get: (ctx) => answer(ctx, ctx.state.value),
    set: (ctx, value) => ctx.record(value),
    put(ctx, value) {
      if (value === 'odd') throw refuse(Register, 'odd', { value });
      ctx.record(value);
      return answer(ctx, true);
    },
    cas(ctx, { expected, next }) {
      const isExpected = ctx.state.value === expected;
      if (isExpected) ctx.record(next);
      return answer(ctx, isExpected);
    },
  },
});
const answer = ({ epoch }, value) => ({ value, epoch, pid: process.pid });

const cluster = new ClusterManager({
  ...config,
  transport: tcp({ secret }),
  gossip: gossip(),
  consensus: raft({ storage: fileStorage({ dir }), snapshotAfterBytes }),
  logger: silentLogger,
});
let store;
const registers = cluster.entities(register, {
  shards: 16,
  store: (context) => (store = replicatedState()(context)),
});

const ofCluster = {
  'reconfigure-cluster': (changes) => cluster.reconfigureCluster(changes),
  upgrade: (options) => cluster.upgrade(options),
  keys: () => store.index.keys('register', { limit: 1_000 }),
  async send(id) {
    const { fence } = await store.load('sender', 1);
    const send = [{ id, receiver: '$test', sender: 'sender', sentMs: 1, content: Buffer.from('{}') }];
    const changes = { send, consume: [], items: [] };
    await store.save('sender', Buffer.from(id), { epoch: 1, version: fence.version + 1 }, { changes });
  },
  queued: async () => (await store.queue.read('$test', { limit: 10, maxBytes: 1_000 })).map(({ id }) => id),
};

process.on('disconnect', () => process.exit());
await cluster.start();
process.send({ id: 0 });

process.on('message', ({ id, f, key, value, timeoutMs }) => {
  if (f === 'stop') {
    // The deadline is generous because the machine may be busy.
    void cluster.stop({ deadlineMs: 30_000 }).then(() => process.disconnect());
    return;
  }
  if (f === 'view') {
    const members = cluster.members().map(({ nodeId }) => nodeId);
    process.send({ id, value: { leader: cluster.leader(), members } });
    return;
  }
  if (f === 'inspect-all') {
    void cluster.inspectAll().then((value) => process.send({ id, value }));
    return;
  }
  if (Object.hasOwn(ofCluster, f)) {
    ofCluster[f](value).then(
      (change) => process.send({ id, value: change }),
      ({ code, details }) => process.send({ id, code, value: details?.nodes }),
    );
    return;
  }
  if (f === 'set') {
    process.send({ id, value: registers.get(key).tell.set(value) });
    return;
  }
  const asked =
    f === 'remind'
      ? registers.remind(key, 'set', { afterMs: 5_000 }, message('set', value), { timeoutMs })
      : registers.get(key).ask[f](value, { timeoutMs });
  asked.then(
    (answered) => process.send({ id, ...answered }),
    (error) => {
      const { message, cause } = error;
      const { code, outcome } = isActorError(error) ? error : { code: 'unexpected', outcome: 'unknown' };
      process.send({ id, code, outcome, message, cause: cause?.name });
    },
  );
});
