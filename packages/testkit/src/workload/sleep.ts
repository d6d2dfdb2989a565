// Simulates slow work in the workload's handlers.

import type { SimulatedProcess } from '../simulated-process.ts';

/** Resolves after `ms`, or rejects when the handler's signal aborts. */
export const sleep = (
  ctx: { readonly args: { readonly process: SimulatedProcess }; readonly signal: AbortSignal },
  ms: number,
): Promise<void> =>
  new Promise((resolve, reject) => {
    const { signal, args } = ctx;
    const timer = args.process.runtime.after(ms, () => {
      signal.removeEventListener('abort', abort);
      resolve();
    });
    const abort = (): void => {
      timer.cancel();
      reject(signal.reason as Error);
    };
    signal.addEventListener('abort', abort, { once: true });
    if (signal.aborted) abort();
  });
