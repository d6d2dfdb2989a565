// Observes the full garbage collections of this thread's heap.

import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';

/** Implements `Runtime.onHeapCollected`. */
export function onHeapCollected(listener: (usedBytes: number) => void): () => void {
  const observer = new PerformanceObserver((list) => {
    const entries = list.getEntries() as {
      readonly name: string;
      readonly detail?: NodeGCPerformanceDetail;
    }[];
    if (entries.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
      listener(getHeapStatistics().used_heap_size);
  });
  observer.observe({ type: 'gc' });
  return () => observer.disconnect();
}
