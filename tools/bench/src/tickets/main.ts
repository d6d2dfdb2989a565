// Measures how many purchases the tutorial's shop completes on three processes, and then offers it three times as
// many. It fails if the shop then falls below 80 % of its capacity, loses a lease, or gets its books wrong.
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

/** Runs a load, and returns the rates per second that the customers see after `warmUpMs`. */
async function measure(
  { counts }: Crowd,
  { warmUpMs, windowMs }: { warmUpMs: number; windowMs: number },
  run: (totalMs: number) => Promise<void>,
): Promise<Counts & { readonly warmUpPurchases: number }> {
  const sampleAfter = (ms: number) => pause(ms).then(() => ({ ...counts, atMs: performance.now() }));
  const purchasesBefore = counts.purchases;
  const totalMs = warmUpMs + windowMs;
  const [from, to] = await Promise.all([sampleAfter(warmUpMs), sampleAfter(totalMs), run(totalMs)]);
  const rate = (key: keyof Counts): number => ((to[key] - from[key]) * 1_000) / (to.atMs - from.atMs);
  return {
    warmUpPurchases: ((from.purchases - purchasesBefore) * 1_000) / warmUpMs,
    purchases: rate('purchases'),
    rejected: rate('rejected'),
    unknown: rate('unknown'),
  };
}

async function runRush(nodes: Nodes, shows: number): Promise<readonly string[]> {
  await using crowd = new Crowd(nodes.urls, shows);
  await crowd.growTo(500);
  const steady = { warmUpMs: durationMs, windowMs: durationMs / 2 };
  const { purchases: capacity } = await measure(crowd, steady, (ms) => crowd.runClosedLoop(ms));
  const offered = overloadFactor * capacity;
  await crowd.growTo((offered * 2 * timeoutMs) / 1_000);
  // The nodes accept every call until one has timed out, and then finish that backlog. This onset is shown separately.
  const overloaded = { warmUpMs: 5 * timeoutMs, windowMs: durationMs };
  const rush = await measure(crowd, overloaded, (ms) => crowd.runOpenLoop(offered, ms, timeoutMs));
  await crowd.checkBooks();
  const [ratio, lostLeases] = [rush.purchases / capacity, await nodes.lostLeases()];
  const isMet = ratio >= goodputRatioMin && lostLeases === 0;
  if (!isMet) process.exitCode = 1;
  const rates = [capacity, offered, rush.warmUpPurchases, rush.purchases, rush.rejected, rush.unknown];
  return [
    ...rates.map((rate) => rate.toFixed(1)),
    ratio.toFixed(2),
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
const rateTitles = ['capacity', 'offered', 'sold at onset', 'sold', 'rejected', 'unknown'];
console.log(
  `\n${formatTable(['per second', ...rateTitles, 'sold ÷ capacity', 'lost leases', 'books', 'met'], rows)}`,
);
