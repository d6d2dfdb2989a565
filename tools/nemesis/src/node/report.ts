// Sends a node's observations to the test process.
import { nowMs } from '../clock.ts';
import type { NodeMessage, Sample } from '../messages.ts';

/** Resolves once the operating system has the message, so that killing the node can't lose it. */
export const report = (message: NodeMessage): Promise<void> =>
  new Promise((resolve) => process.send?.(message, () => resolve()));

/** Reports a sample if `isHeld` returns true, and returns its result. */
export function sampleIf(
  claim: Omit<Sample, 'fromMs' | 'toMs'>,
  isHeld: () => boolean,
  fromMs: number = nowMs(),
): boolean {
  if (!isHeld()) return false;
  void report({ kind: 'sample', sample: { ...claim, fromMs, toMs: nowMs() } });
  return true;
}
