// Measures how many purchases the tutorial's shop completes on three processes, and then offers it three times as
// many. It fails if the shop then falls below 80 % of its capacity, with or without the onset of that rush, loses a lease,
// or gets its books wrong.
import { setTimeout as pause } from 'node:timers/promises';
import { inspect, parseArgs } from 'node:util';
import { load, machine } from '../machine.ts';
import { formatTable } from '../table.ts';
import { Crowd } from './crowd.ts';
import type { Counts } from './customer.ts';
import { type Nodes, withNodes } from './nodes.ts';

const overloadFactor = 3;
const goodputRatioMin = 0.8;
const stores = ['raft', 'postgres'] as const;

function parseCommandLine() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        shows: { type: 'string', multiple: true, default: ['1', '100'] },
        seconds: { type: 'string', default: '30' },
        'timeout-ms': { type: 'string', default: '5000' },
      },
    });
    const unknown = positionals.find((name) => !stores.some((store) => store === name));
    if (unknown !== undefined) throw new TypeError(`Unknown store "${unknown}".`);
    return {
      chosenStores: stores.filter((store) => positionals.length === 0 || positionals.includes(store)),
      showCounts: values.shows.map((text) => readInteger('shows', text, 1_000)),
      durationMs: readInteger('seconds', values.seconds, 300) * 1_000,
      timeoutMs: readInteger('timeout-ms', values['timeout-ms'], 120_000),
    };
  } catch (error) {
    console.error((error as Error).message);
    console.error(
      'Usage: pnpm bench tickets [raft] [postgres] [--shows n]… [--seconds 30] [--timeout-ms 5000]',
    );
    return process.exit(2);
  }
}

function readInteger(flag: string, text: string, max: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 1 && value <= max) return value;
  throw new TypeError(`--${flag} must be an integer from 1 to ${max}, not "${text}".`);
}

const { chosenStores, showCounts, durationMs, timeoutMs } = parseCommandLine();

/** Returns how long `phase` takes, and the rates per second that the customers see meanwhile. */
async function measure(
  { counts }: Crowd,
  phase: Promise<void>,
): Promise<Counts & { readonly seconds: number }> {
  const [before, startMs] = [{ ...counts }, performance.now()];
  await phase;
  const seconds = (performance.now() - startMs) / 1_000;
  const rate = (key: keyof Counts): number => (counts[key] - before[key]) / seconds;
  return { seconds, purchases: rate('purchases'), rejected: rate('rejected'), unknown: rate('unknown') };
}

/** Runs a load for as long as `body` takes, and waits for its last visits. */
async function during<T>(run: (signal: AbortSignal) => Promise<void>, body: () => Promise<T>): Promise<T> {
  const end = new AbortController();
  const [, result] = await Promise.all([run(end.signal), body().finally(() => end.abort())]);
  return result;
}

async function runRush(nodes: Nodes, shows: number): Promise<readonly string[]> {
  await using crowd = new Crowd(nodes.urls, shows);
  await crowd.growTo(500);
  const measureCapacity = (warmUpMs: number) =>
    during(
      (signal) => crowd.runClosedLoop(signal),
      () => pause(warmUpMs).then(() => measure(crowd, pause(durationMs / 2))),
    );
  const { purchases: capacity } = await measureCapacity(durationMs);
  const offered = overloadFactor * capacity;
  await crowd.growTo((offered * 2 * timeoutMs) / 1_000);
  const [onset, rush] = await during(
    (signal) => crowd.runOpenLoop(offered, timeoutMs, signal),
    async () => {
      // The nodes accept every call until one has timed out. The onset lasts until those customers have been served.
      const served = pause(timeoutMs).then(() => crowd.untilPresentCustomersLeave());
      return [await measure(crowd, served), await measure(crowd, pause(durationMs))] as const;
    },
  );
  // This shows whether the shop has recovered, and whether the machine's speed has changed meanwhile.
  const { purchases: capacityAfter } = await measureCapacity(durationMs / 10);
  await crowd.checkBooks();
  const soldCount = onset.purchases * onset.seconds + rush.purchases * rush.seconds;
  const overall = soldCount / (onset.seconds + rush.seconds);
  const lostLeases = await nodes.lostLeases();
  const isMet = Math.min(overall, rush.purchases) / capacity >= goodputRatioMin && lostLeases === 0;
  if (!isMet) process.exitCode = 1;
  const rates = [
    capacity,
    offered,
    onset.seconds,
    onset.purchases,
    onset.unknown,
    rush.purchases,
    rush.rejected,
    rush.unknown,
    capacityAfter,
  ];
  return [
    ...rates.map((rate) => rate.toFixed(1)),
    ...[onset.purchases, rush.purchases, overall].map((rate) => (rate / capacity).toFixed(2)),
    `${lostLeases}`,
    'balanced',
    isMet ? 'yes' : 'no',
  ];
}

console.log(`${machine()}\nLoad average: ${load()}.`);
const rows: (readonly string[])[] = [];
for (const store of chosenStores) {
  for (const shows of showCounts) {
    const name = `${store}, ${shows} ${shows === 1 ? 'show' : 'shows'}`;
    console.error(`… ${name}`);
    try {
      rows.push([name, ...(await withNodes(store, (nodes) => runRush(nodes, shows)))]);
    } catch (error) {
      process.exitCode = 1;
      console.log(`${name} FAILED: ${inspect(error)}`);
    }
  }
}
const rateTitles = [
  'capacity',
  'offered',
  'onset, s',
  'sold in it',
  'unknown in it',
  'sold after it',
  'rejected',
  'unknown',
  'capacity after',
];
const ratioTitles = ['onset ÷ capacity', 'after it ÷ capacity', 'whole rush ÷ capacity'];
console.log(
  `\n${formatTable(['per second', ...rateTitles, ...ratioTitles, 'lost leases', 'books', 'met'], rows)}`,
);
