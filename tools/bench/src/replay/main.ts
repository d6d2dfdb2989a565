// Measures the restart of a node after many small changes to one large state, which the Raft log stores as patches.
// The changes go straight to the store, because an entity would spend most of the time on serializing its state.
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { ClusterManager, type ReplicatedState, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, type StateMachine } from '@actor/core';
import { type StateStoreContext } from '@actor/core/plugin';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { tcp } from '@actor/transport-tcp';
import { cacheDir } from '../on-disk.ts';
import { formatTable } from '../table.ts';

const { values } = parseArgs({
  options: { changes: { type: 'string', default: '100000' }, disk: { type: 'boolean', default: false } },
});
const changeCount = Number(values.changes);
if (!Number.isSafeInteger(changeCount) || changeCount < 1)
  throw new TypeError('--changes must be a positive integer.');
const stateBytes = 500_000;
/** The saves that share a sync of the log. The only node applies them in the order of the calls. */
const batchSize = 16;
const key = 'large';

/** A node opens only the store of an entity type. */
const idle = durable(protocol('idle', { touch: ask() }), { state: () => ({}), on: { touch() {} } });

const cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1_000;

async function startNode(dir: string, isOnDisk: boolean) {
  const cluster = new ClusterManager({
    clusterName: 'replay',
    nodeName: 'one',
    host: '127.0.0.1',
    port: 0,
    transport: tcp({ secret: 'the secret of a cluster that exists only in this benchmark' }),
    consensus: raft({ storage: fileStorage({ dir: `${dir}/log` }), bootstrapExpect: 1 }),
    logLevel: 'error',
  });
  const create = replicatedState(isOnDisk ? { storage: lmdbReplica({ dir: `${dir}/states` }) } : {});
  const opened: [ReplicatedState, StateStoreContext][] = [];
  const entities = cluster.entities(idle, {
    store(context) {
      const store = create(context);
      opened.push([store, context]);
      return store;
    },
  });
  await cluster.start();
  await entities.get('1').ask.touch(undefined, { timeoutMs: 600_000 });
  const [[store, { machineOf }]] = opened as [[ReplicatedState, StateStoreContext]];
  const machine = machineOf?.(isOnDisk ? `${store.group}:disk` : store.group) as StateMachine;
  return { cluster, store, patchCount: (): number => (machine.expandedBytes ?? 0) / stateBytes };
}

async function measure(dir: string, isOnDisk: boolean): Promise<string[]> {
  const first = await startNode(dir, isOnDisk);
  await first.cluster.upgrade();
  let value = randomBytes(stateBytes);
  await first.store.load(key, 1);
  await first.store.save(key, value, { epoch: 1, version: 1 });
  const saves: Promise<void>[] = [];
  const cpuBeforeMs = cpuMs();
  for (let change = 1; change <= changeCount; change += 1) {
    const at = (change * 7_919) % (stateBytes - 4);
    const next = Buffer.from(value);
    next.writeUInt32BE(change, at);
    saves.push(
      first.store.save(key, next, { epoch: 1, version: change + 1 }, { replaces: { value, by: next } }),
    );
    value = next;
    if (saves.length === batchSize || change === changeCount) await Promise.all(saves.splice(0));
  }
  const changeMs = (cpuMs() - cpuBeforeMs) / changeCount;
  await first.cluster.stop();

  const [startedMs, startedCpuMs] = [performance.now(), cpuMs()];
  const second = await startNode(dir, isOnDisk);
  const stored = await second.store.read(key);
  const restartMs = [performance.now() - startedMs, cpuMs() - startedCpuMs].map((ms) => ms.toFixed(0));
  await second.cluster.stop();
  if (!value.equals(stored.value ?? new Uint8Array()))
    throw new Error('The restarted node has another state.');
  return [`${first.patchCount()}`, changeMs.toFixed(2), `${second.patchCount()}`, ...restartMs];
}

await mkdir(cacheDir, { recursive: true });
const dir = await mkdtemp(`${cacheDir}replay-`);
try {
  const rows = [[values.disk ? 'on disk' : 'in memory', ...(await measure(dir, values.disk))]];
  console.log(
    formatTable(
      ['replica', 'patches written', 'CPU per change, ms', 'replayed', 'restart, ms', 'its CPU, ms'],
      rows,
    ),
  );
} finally {
  await rm(dir, { recursive: true });
}
