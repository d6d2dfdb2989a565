// Measures how late reminders fire when many are due in the same second, and the cost of many pending
// reminders.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { formatNumber } from '../figure.ts';
import { freePorts } from '../free-ports.ts';
import { load, machine } from '../machine.ts';
import { cacheDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import { formatTable } from '../table.ts';
import { quantile } from '../workload.ts';
import { Nodes } from './nodes.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** The number of reminders that are due within one second. */
    due: { type: 'string', default: '10000' },
    /** The number of pending reminders that are due in a year. */
    waiting: { type: 'string', default: '0' },
  },
});
const allStores = ['postgres', 'lmdb'];
const stores = positionals.length > 0 ? positionals : allStores;
const [due, waiting] = [Number(values.due), Number(values.waiting)];
const isCount = (count: number): boolean => Number.isSafeInteger(count) && count >= 0;
if (!stores.every((store) => allStores.includes(store)) || !isCount(due - 1) || !isCount(waiting)) {
  console.error('Usage: pnpm bench wake [postgres] [lmdb] [--due 10000] [--waiting 1000000]');
  process.exit(2);
}

/** The results, keyed by row title. */
type Figures = Record<string, number>;

/** The number of reminders written between progress messages. */
const progressInterval = 100_000;
/** The time needed to passivate the last entity after its reminder is set. */
const passivationMs = 1_500;

async function memoryMiB(nodes: Nodes): Promise<number> {
  return Math.max(...(await nodes.ask({ kind: 'memory' })).map(({ bytes = 0 }) => bytes)) / 2 ** 20;
}

async function fill(nodes: Nodes): Promise<Figures> {
  const empty = { startMs: await nodes.restart(0), memoryMiB: await memoryMiB(nodes) };
  for (let done = 0; done < waiting; done += progressInterval) {
    console.error(`… ${done} pending reminders written`);
    await nodes.ask({
      kind: 'fill',
      name: `waiting-${done}`,
      count: Math.min(progressInterval, waiting - done),
    });
  }
  const full = { startMs: await nodes.restart(waiting), memoryMiB: await memoryMiB(nodes) };
  return {
    'start of all nodes, ms': full.startMs,
    'start time relative to an empty store': full.startMs / empty.startMs,
    'heap per node after the start, MiB': full.memoryMiB,
    'heap relative to an empty store': full.memoryMiB / empty.memoryMiB,
  };
}

async function wake(nodes: Nodes): Promise<Figures> {
  // These reminders fire immediately. They warm up the nodes, and show how long setting the real ones will
  // take.
  const [trial, trialStart] = [Math.ceil(due / 3), Date.now()];
  await nodes.ask({ kind: 'set', name: 'trial', count: trial, fromMs: trialStart - 1_000 });
  await nodes.waitForReminders(trial);
  const leadMs = (Date.now() - trialStart) * 2 + passivationMs;
  await nodes.ask({ kind: 'lateness' });

  const [before, fromMs] = [await nodes.counts(), Date.now() + leadMs];
  await nodes.ask({ kind: 'set', name: 'due', count: due, fromMs });
  if (Date.now() > fromMs) throw new Error('The first reminders were due before the last were set.');
  const set = await nodes.counts();
  await pause(Math.max(0, fromMs - Date.now() - 500));
  const [heapMiB, resting] = [await memoryMiB(nodes), await nodes.counts()];
  await nodes.waitForReminders(trial + due);
  const after = await nodes.counts();
  const answers = await nodes.ask({ kind: 'lateness' });
  const lateMs = Float64Array.from(answers.flatMap((answer) => answer.lateMs ?? [])).sort();
  if (lateMs.length !== due) throw new Error(`Expected ${due} reminders to fire, but ${lateMs.length} did.`);
  return {
    'late, p50, ms': quantile(lateMs, 0.5),
    'late, p99, ms': quantile(lateMs, 0.99),
    'late, max, ms': quantile(lateMs, 1),
    'heap of a node before they are due, MiB': heapMiB,
    'writes to save and set one': (set('writes') - before('writes')) / due,
    'writes to handle and save one': (after('writes') - set('writes')) / due,
    'loads to handle one': (after('loads') - set('loads')) / due,
    'CPU time to handle one, µs': ((after('processorMs') - resting('processorMs')) * 1_000) / due,
  };
}

async function measure(store: string): Promise<Figures> {
  console.error(`… ${store}`);
  await mkdir(cacheDir, { recursive: true });
  const dir = await mkdtemp(`${cacheDir}wake-`);
  const server = store === 'postgres' ? await Server.start(dir) : undefined;
  // LMDB state doesn't move with its shards, so only a single node is sure to find all of it after a restart.
  const count = server === undefined && waiting > 0 ? 1 : 3;
  const nodes = new Nodes({ ports: await freePorts(count), dir, connectionString: server?.connectionString });
  try {
    await nodes.restart(0);
    const filled = waiting > 0 ? await fill(nodes) : {};
    await nodes.settle();
    const figures: Figures = { nodes: count, ...(await wake(nodes)), ...filled };
    if (server !== undefined)
      figures['shard takeover after a graceful leave, ms'] = await nodes.leave(waiting);
    return figures;
  } finally {
    await nodes.end();
    await server?.stop();
    await rm(dir, { recursive: true });
  }
}

console.log(machine());
const loadBefore = load();
const columns: Figures[] = [];
for (const store of stores) columns.push(await measure(store));
const rows = [...new Set(columns.flatMap(Object.keys))].map((title) => [
  title,
  ...columns.map(({ [title]: figure }) => (figure === undefined ? '–' : formatNumber(figure))),
]);
console.log(`\n${formatTable([`${due} due in one second, ${waiting} pending`, ...stores], rows)}\n`);
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);
