// What a piece of work costs: processor time, for how long it holds the event loop, and what it leaves in memory.
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { memoryBytes } from '../memory.ts';

export interface Cost {
  /** Processor time for each thing, in microseconds. */
  readonly usEach: number;
  /** The longest that nothing else had its turn. */
  readonly stopMs?: number;
  /** What each thing holds. */
  readonly bytesEach?: number;
  /** What came of the work, where the cost alone doesn't tell. */
  readonly note?: string;
}

export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

const schedule = `/proc/self/task/${process.pid}/schedstat`;

/** How long the thread of the event loop has worked. Where the system doesn't tell, the clock has to do. */
function workedMs(): number {
  if (process.platform !== 'linux') return performance.now();
  return Number(readFileSync(schedule, 'utf8').split(' ')[0]) / 1e6;
}

/** Between two looks at the event loop. */
const lookMs = 5;

/** Does the work for so many things, whose processes would be several. */
export async function workOf(count: number, work: () => Promise<unknown>): Promise<Cost> {
  const before = processorMs();
  await work();
  return { usEach: ((processorMs() - before) * 1_000) / count };
}

/** The same for those of one node. */
export async function costOf(count: number, work: () => Promise<unknown>): Promise<Cost> {
  let isOver = false;
  let stopMs = 0;
  const watching = (async () => {
    let before = workedMs();
    while (!isOver) {
      await pause(lookMs);
      const now = workedMs();
      stopMs = Math.max(stopMs, now - before);
      before = now;
    }
  })();
  const cost = await workOf(count, work);
  isOver = true;
  await watching;
  return { ...cost, stopMs };
}

/** The same for what stays. */
export async function holdingOf(count: number, work: () => Promise<unknown>): Promise<Cost> {
  const before = memoryBytes();
  const cost = await costOf(count, work);
  return { ...cost, bytesEach: (memoryBytes() - before) / count };
}
