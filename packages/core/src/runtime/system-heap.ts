// Measures the old generation of this thread's heap, which is where loaded entities live. The young generation has a
// limit of its own, and can be larger than a small old one.

import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

/**
 * Implements `Runtime.heapMaxBytes`. V8 reports only the sum of both generations, so the limits come from the options
 * that have set them. Without those, V8 makes the young generation a few percent of the sum.
 */
export function heapMaxBytes(): number {
  const totalBytes = getHeapStatistics().heap_size_limit;
  const oldMib = mebibytesOf('old') ?? resourceLimits.maxOldGenerationSizeMb ?? Infinity;
  return Math.min(oldMib * 2 ** 20, totalBytes - 3 * (mebibytesOf('semi') ?? 0) * 2 ** 20);
}

/** Returns the last value of `--max-old-space-size` or `--max-semi-space-size`. For V8, 0 means the default. */
function mebibytesOf(space: 'old' | 'semi'): number | undefined {
  const options = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').replaceAll('_', '-');
  const values = options.matchAll(new RegExp(`--max-${space}-space-size=(\\d+)`, 'g'));
  return Number([...values].at(-1)?.[1]) || undefined;
}

const oldGenerationBytes = (): number =>
  getHeapSpaceStatistics().reduce(
    (sum, space) => (space.space_name.startsWith('new_') ? sum : sum + space.space_used_size),
    0,
  );

/** Implements `Runtime.onHeapCollected`. */
export function onHeapCollected(listener: (usedBytes: number) => void): () => void {
  const observer = new PerformanceObserver((list) => {
    const entries = list.getEntries() as {
      readonly name: string;
      readonly detail?: NodeGCPerformanceDetail;
    }[];
    if (entries.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
      listener(oldGenerationBytes());
  });
  observer.observe({ type: 'gc' });
  return () => observer.disconnect();
}
