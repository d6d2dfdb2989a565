// Provides an abortable sleep on the runtime's clock.

import { onAbort } from '../abort.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** Resolves after `ms`, or as soon as one of the signals aborts; it never rejects. */
export function pause(
  runtime: Pick<Runtime, 'after'>,
  ms: number,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      for (const removeListener of listenerRemovers) removeListener();
      resolve();
    };
    const timer = runtime.after(ms, end);
    const listenerRemovers = signals.map((signal) =>
      signal === undefined ? () => {} : onAbort(signal, end),
    );
    if (signals.some((signal) => signal?.aborted)) end();
  });
}
