// The entry point of a contender's process in the idle benchmark, which uses the servers of the request benchmark.
import { setTimeout as pause } from 'node:timers/promises';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { descendantsProcessorMs } from '../process-tree.ts';
import { cartCount } from '../request/cart.ts';
import { httpConnection } from '../request/connections.ts';
import { Deployment } from '../request/deployment.ts';
import { Shoppers } from '../request/shoppers.ts';
import type { Round } from '../workload.ts';

/**
 * The idle rounds and their warm-up are this much longer than others. A round must include the timers that fire
 * rarely, and V8 goes on compiling and shrinking the heap for most of a node's first minute.
 */
const idleRoundFactor = 20;

const shoppersOf = ({ kind, webPorts }: Deployment): Shoppers =>
  new Shoppers(
    webPorts.map((port) => httpConnection(kind, port, 'user')),
    cartCount,
  );

async function prepareIdle(deployment: Deployment): Promise<Round> {
  await deployment.startServers();
  await deployment.settle();
  const shoppers = shoppersOf(deployment);
  await Promise.all(deployment.webPorts.map(() => shoppers.add()));
  await shoppers.close();
  const idleSinceMs = performance.now();
  let isWarm = false;
  return async (roundMs) => {
    if (!isWarm) {
      // All contenders warm up at the same time.
      await pause(Math.max(0, idleSinceMs + roundMs * idleRoundFactor - performance.now()));
      isWarm = true;
      return {};
    }
    const [before, beforeMs] = [await deployment.usage(), descendantsProcessorMs()];
    const startMs = performance.now();
    await pause(roundMs * idleRoundFactor);
    const nodeMs = (performance.now() - startMs) * deployment.webPorts.length;
    const [afterMs, after] = [descendantsProcessorMs(), await deployment.usage()];
    return {
      ownShare: (after.processorMs - before.processorMs) / nodeMs,
      ...(beforeMs !== undefined && afterMs !== undefined && { share: (afterMs - beforeMs) / nodeMs }),
      wakeUpsPerMs: (after.wakeUps - before.wakeUps) / nodeMs,
    };
  };
}

serveBenchmark(({ contender }) =>
  withDataDir(async (dir) => {
    const deployment = await Deployment.create(contender, dir);
    const round = await prepareIdle(deployment);
    return { round, stop: () => deployment.stop() };
  }),
);
