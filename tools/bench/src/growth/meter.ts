// Measures the cost of a task: CPU time, event loop stalls and retained memory.
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { memoryBytes } from '../memory.ts';

export interface Cost {
  /** The CPU time per item, in microseconds. */
  readonly usEach: number;
  /** The longest event loop stall. */
  readonly stallMs?: number;
  /** The memory retained per item. */
  readonly bytesEach?: number;
  /** A description of the result, if the cost alone isn't enough. */
  readonly note?: string;
}

export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

const schedstatPath = `/proc/self/task/${process.pid}/schedstat`;

/**
 * Returns the CPU time of the event loop's thread. Falls back to elapsed time on systems other than Linux.
 */
function threadCpuMs(): number {
  if (process.platform !== 'linux') return performance.now();
  return Number(readFileSync(schedstatPath, 'utf8').split(' ')[0]) / 1e6;
}

/** The interval between samples of the event loop. */
const sampleIntervalMs = 5;

/**
 * Measures only the CPU time per item. Use this for work that would normally be spread over several
 * processes.
 */
export async function measureCpu(count: number, work: () => Promise<unknown>): Promise<Cost> {
  const before = processorMs();
  await work();
  return { usEach: ((processorMs() - before) * 1_000) / count };
}

/** Measures the CPU time per item and the longest event loop stall. */
async function measureCpuAndStalls(count: number, work: () => Promise<unknown>): Promise<Cost> {
  let isOver = false;
  let stallMs = 0;
  const watching = (async () => {
    let before = threadCpuMs();
    while (!isOver) {
      await pause(sampleIntervalMs);
      const now = threadCpuMs();
      stallMs = Math.max(stallMs, now - before);
      before = now;
    }
  })();
  const cost = await measureCpu(count, work);
  isOver = true;
  await watching;
  return { ...cost, stallMs };
}

/** Measures the CPU time, the longest stall and the memory retained per item. */
export async function measureWithMemory(count: number, work: () => Promise<unknown>): Promise<Cost> {
  const before = memoryBytes();
  const cost = await measureCpuAndStalls(count, work);
  return { ...cost, bytesEach: (memoryBytes() - before) / count };
}
