// Reports a node's vitals to the test process. This file runs inside the generated project.
import { getHeapStatistics } from 'node:v8';
import { nowMs } from '../clock.ts';

const tickMs = 20;

export interface Vitals {
  /** The leases that the node has lost since its last report. */
  readonly lostLeases: number;
  /** The longest delay of the event loop since the last report. */
  readonly delayMs: number;
  /** The CPU time of all threads since the last report. */
  readonly cpuMs: number;
  readonly heapMiB: number;
  readonly shards: number;
}

/** Reports every second, and at the exit, which a scrape would miss. Exits when the test process is gone. */
export function reportVitals(renderMetrics: () => string): void {
  let tickedMs = Infinity;
  let delayMs = 0;
  const tick = (): void => {
    delayMs = Math.max(delayMs, nowMs() - tickedMs - tickMs);
    tickedMs = nowMs();
  };
  let reportedLeases = 0;
  let reportedCpuMs = 0;
  const report = (): void => {
    const lines = renderMetrics().split('\n');
    const sumOf = (name: string): number =>
      lines.reduce((sum, line) => sum + (line.startsWith(name) ? Number(line.split(' ').at(-1)) : 0), 0);
    const lostLeases = sumOf('actor_leases_lost_total') - reportedLeases;
    reportedLeases += lostLeases;
    const { user, system } = process.cpuUsage();
    const cpuMs = Math.round((user + system) / 1_000) - reportedCpuMs;
    reportedCpuMs += cpuMs;
    const heapMiB = Math.round(getHeapStatistics().used_heap_size / 2 ** 20);
    const vitals: Vitals = { lostLeases, delayMs, cpuMs, heapMiB, shards: sumOf('actor_shards_owned') };
    process.send?.(vitals, () => {});
    delayMs = 0;
  };
  setInterval(tick, tickMs).unref();
  setInterval(report, 1_000).unref();
  process.once('exit', report).once('disconnect', () => process.exit());
  process.channel?.unref();
}
