// Keeps loops over a store or a shard from blocking the event loop. Awaiting an embedded store is not enough, because
// it replies in a microtask. All loops of a runtime share one time slice in each turn of the event loop. Each waiting loop
// takes at least one step in the next turn, so none starves.

import type { Runtime } from '../runtime/runtime.ts';

interface TimeSlice {
  readonly endMs: number;
  readonly nextTurn: Promise<void>;
}

/** A call needs several turns, and waits for a slice in each. */
const sliceMs = 2;
const currentSlices = new WeakMap<Runtime, TimeSlice>();

/** Waits for the next turn of the event loop if this turn's time slice is used up. Await it before each step of a loop. */
export async function yieldIfDue(runtime: Runtime): Promise<void> {
  const { endMs, nextTurn } = ensureSlice(runtime);
  if (runtime.monotonicMs() < endMs) return;
  await nextTurn;
  ensureSlice(runtime);
}

function ensureSlice(runtime: Runtime): TimeSlice {
  const slice = currentSlices.get(runtime) ?? {
    endMs: runtime.monotonicMs() + sliceMs,
    nextTurn: new Promise<void>((resolve) =>
      runtime.macrotask(() => {
        currentSlices.delete(runtime);
        resolve();
      }),
    ),
  };
  currentSlices.set(runtime, slice);
  return slice;
}
