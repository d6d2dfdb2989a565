// Measures how load balancing evens out CPU time across real nodes: one runs at half speed, one hosts the hot
// entities, and one joins under load.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import { load, machine } from '../machine.ts';
import { formatTable } from '../table.ts';
import { stepsPerMs } from './compute.ts';
import type { BalanceResponse, BalanceRequest } from './member.ts';

const { values } = parseArgs({
  options: {
    /** Divides all durations by 50, as a smoke test. */
    quick: { type: 'boolean', default: false },
    /** Scales the message rate and `rebalanceMinLoad`, for a machine without spare cores. */
    scale: { type: 'string', default: '1' },
  },
});
const scale = Number(values.scale);
if (!(scale > 0 && scale <= 2)) {
  console.error(
    'Usage: pnpm bench balance [--scale 0.5] [--quick]. The scale must be greater than 0 and at most 2.',
  );
  process.exit(2);
}
const minLoad = 0.25 * scale;
const intervalMs = values.quick ? 100 : 5_000;
const speeds = [1, 1, 0.5, 1];
const messageMs = 2;
const ids = Array.from({ length: 2_000 }, (_, id) => String(id));
/** The cluster-wide rates of normal and hot traffic, in messages per second. */
const [usualRate, hotRate] = [300 * scale, 160 * scale];
const hotCount = 4;

const ports = await freePorts(speeds.length);
const steps = stepsPerMs() * messageMs;
const members: Child<BalanceRequest, BalanceResponse>[] = [];
const lines: string[][] = [];
let phaseMs = 0;

async function start(self: number): Promise<void> {
  const member = new Child<BalanceRequest, BalanceResponse>(new URL('member.js', import.meta.url));
  members[self] = member;
  await member.ask({ kind: 'start', self, ports, intervalMs, minLoad, steps: steps / (speeds[self] ?? 1) });
}

const read = (): Promise<BalanceResponse[]> => Promise.all(members.map((one) => one.ask({ kind: 'read' })));
const sum = (answers: readonly BalanceResponse[], key: 'moves' | 'failed'): number =>
  answers.reduce((all, answer) => all + (answer[key] ?? 0), 0);

async function measure(title: string, intervals: number): Promise<void> {
  console.error(`… ${title}`);
  const [before, fromMs] = [await read(), performance.now()];
  await pause(intervals * intervalMs);
  const [after, toMs] = [await read(), performance.now()];
  const shares = after.map(
    ({ processorMs = 0 }, self) => (processorMs - (before[self]?.processorMs ?? 0)) / (toMs - fromMs),
  );
  const average = shares.reduce((all, share) => all + share) / shares.length;
  lines.push([
    title,
    [fromMs, toMs].map((ms) => Math.round((ms - phaseMs) / 1_000)).join(' to '),
    shares.map((share) => Math.round(share * 100)).join(' / '),
    (Math.max(...shares) / average).toFixed(2),
    after.map(({ shards }) => shards).join(' / '),
    ...(['moves', 'failed'] as const).map((key) => String(sum(after, key) - sum(before, key))),
  ]);
}

console.log(machine());
const loadBefore = load();
try {
  await Promise.all([0, 1, 2].map(start));
  while ((await read()).some(({ shards = 0 }) => shards < 85)) await pause(100);
  const hot = (await members[0]?.ask({ kind: 'owned', among: ids }))?.ids?.slice(0, hotCount) ?? [];
  const traffic = [
    { ids, perSecond: usualRate / members.length },
    { ids: hot, perSecond: hotRate / members.length },
  ];
  await Promise.all(members.map((member) => member.ask({ kind: 'send', traffic })));
  phaseMs = performance.now();
  await measure('three nodes, balanced by shard count', 2);
  await measure('rebalancing', 10);
  await measure('three nodes, balanced by load', 6);
  phaseMs = performance.now();
  await start(3);
  await measure('a fourth node has joined', 12);
  await measure('four nodes, balanced by load', 6);
} finally {
  await Promise.all(members.map((member) => member.kill()));
}
const head = ['phase', 'seconds', '% of a core', 'busiest ÷ average', 'shards', 'moves', 'failed asks'];
console.log(`\n${formatTable(head, lines)}\n`);
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);
