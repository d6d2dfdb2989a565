// The entry point of a contender's process in the startup and idle benchmarks, which use the servers of the
// request benchmark.
import { setTimeout as pause } from 'node:timers/promises';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { descendantsProcessorMs } from '../process-tree.ts';
import { httpConnection } from '../request/connections.ts';
import { Deployment } from '../request/deployment.ts';
import { Shoppers } from '../request/shoppers.ts';
import type { Round } from '../workload.ts';

/** An idle round is this much longer than other rounds, so that it includes the timers that fire rarely. */
const idleRoundFactor = 10;

const shoppersOf = ({ kind, webPorts }: Deployment): Shoppers =>
  new Shoppers(webPorts.map((port) => httpConnection(kind, port, 'user')));

/** Each round restarts the server on the existing data. The warm-up round creates the tables. */
function prepareStartup(deployment: Deployment): Round {
  const shoppers = shoppersOf(deployment);
  return async () => {
    const [beforeMs, startMs] = [descendantsProcessorMs(), performance.now()];
    await deployment.startServers();
    await shoppers.add();
    const [elapsedMs, afterMs] = [performance.now() - startMs, descendantsProcessorMs()];
    await deployment.shutDownServers();
    return {
      elapsedMs,
      ...(beforeMs !== undefined && afterMs !== undefined && { processorMs: afterMs - beforeMs }),
    };
  };
}

async function prepareIdle(deployment: Deployment): Promise<Round> {
  await deployment.startServers();
  await deployment.settle();
  const shoppers = shoppersOf(deployment);
  await Promise.all(deployment.webPorts.map(() => shoppers.add()));
  await shoppers.close();
  return async (roundMs) => {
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

serveBenchmark(({ contender, workload }) =>
  withDataDir(async (dir) => {
    const deployment = await Deployment.create(contender, dir, false);
    const round = workload === 'idle' ? await prepareIdle(deployment) : prepareStartup(deployment);
    return { round, stop: () => deployment.stop() };
  }),
);
