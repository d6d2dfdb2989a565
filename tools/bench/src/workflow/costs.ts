// Measures what a round costs in this process and in its database server together.
import { processorMs } from '../growth/meter.ts';
import { descendantsProcessorMs } from '../process-tree.ts';
import type { Sample } from '../workload.ts';

export interface DatabaseServer {
  walBytes(): Promise<number>;
  stop(): Promise<void>;
}

/** Starts to measure, and returns a function that reports the costs since then per operation. */
export async function startCostMeter(
  server: Pick<DatabaseServer, 'walBytes'>,
): Promise<(operations: number) => Promise<Sample>> {
  // This process's time is read last here and first below, so that it excludes the other readings.
  const before = {
    walBytes: await server.walBytes(),
    serverMs: descendantsProcessorMs(),
    ownMs: processorMs(),
  };
  return async (operations) => {
    const ownMs = processorMs() - before.ownMs;
    const serverMs = descendantsProcessorMs();
    return {
      ownMs: ownMs / operations,
      ...(serverMs !== undefined &&
        before.serverMs !== undefined && { processorMs: (ownMs + serverMs - before.serverMs) / operations }),
      walBytes: ((await server.walBytes()) - before.walBytes) / operations,
    };
  };
}
