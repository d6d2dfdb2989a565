// The entry point of a contender's process in the request benchmark. This process is the client, and its CPU
// time is not counted. A round fails unless the store holds exactly one change for each request.
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { pollUntil } from '../poll.ts';
import { descendantsProcessorMs } from '../process-tree.ts';
import { inParallel, measureCalls, type Sample, warmUpMaxMs } from '../workload.ts';
import { type Connection, hintedConnection, httpConnection, webSocketConnection } from './connections.ts';
import { Deployment } from './deployment.ts';
import { Shoppers } from './shoppers.ts';
import {
  callersMax,
  peerWorkloads,
  type RequestWorkload,
  requestWorkloads,
  scaledWorkload,
} from './workloads.ts';

/**
 * Each server warms up with the same number of requests. In the same time, a slower one would get fewer, and
 * would be measured while its code is still being optimized. V8 is still compiling after 10,000 requests.
 */
const warmUpRequestsPerMs = 9;
/** Single requests take other paths through the code, such as a simpler SQL statement, so those are warmed up too. */
const singleWarmUpRequestsPerMs = 1.5;
/** The peers' servers are native code, which needs less warm-up. Restate would take minutes for a whole one. */
const peerWarmUpShares: Readonly<Record<string, number>> = { workerd: 0.2, restate: 0.05 };
/** A request to a large cart takes several times as long, mostly in loops that V8 optimizes early. */
const largeWarmUpShare = 0.3;
/** The share of requests that may find their cart loaded in a cold workload, or unloaded in a warm one. */
const strayShareMax = 0.01;

/** Fastify has no WebSocket API, so it is the baseline for both protocols. */
function openConnections(
  { kind, webPorts, hasHints }: Deployment,
  { isWebSocket, callers }: RequestWorkload,
): Connection[] {
  const owners = new Map<string, number>();
  return Array.from({ length: Math.max(callers, callersMax) }, (_, at) => {
    const [port, token] = [webPorts[at % webPorts.length] ?? 0, `user-${at}`];
    if (hasHints) return hintedConnection(webPorts, token, owners);
    return isWebSocket && kind !== 'fastify'
      ? webSocketConnection(port, token)
      : httpConnection(kind, port, token);
  });
}

/** Sends requests until there have been `total`. Even if the time runs out, every cart gets one. */
async function warmUp(shoppers: Shoppers, carts: number, callers: number, total: number): Promise<void> {
  await inParallel(callers, async () => {
    while (shoppers.sent < (performance.now() < warmUpMaxMs ? total : carts)) await shoppers.add();
  });
}

const untilUnloaded = (deployment: Deployment): Promise<void> =>
  pollUntil('the carts to be unloaded', async () => (await deployment.counts()).loaded === 0);

async function round(
  deployment: Deployment,
  shoppers: Shoppers,
  { callers, isCold }: RequestWorkload,
  roundMs: number,
): Promise<Sample> {
  if (isCold) await untilUnloaded(deployment);
  const before = { ...(await deployment.counts()), sent: shoppers.sent, ms: descendantsProcessorMs() };
  const sample = await measureCalls({ callers, call: () => shoppers.add(), isCorrect: () => true }, roundMs);
  const afterMs = descendantsProcessorMs();
  const after = await deployment.counts();
  const [requests, loads] = [shoppers.sent - before.sent, after.loads - before.loads];
  const expectedLoads = isCold && deployment.kind !== 'fastify' ? requests : 0;
  if (Math.abs(loads - expectedLoads) > requests * strayShareMax)
    throw new Error(`${requests} ${isCold ? 'cold' : 'warm'} requests loaded ${loads} entities.`);
  const stored = await deployment.storedChanges();
  if (stored !== undefined && stored !== shoppers.sent)
    throw new Error(`Sent ${shoppers.sent} requests, but ${stored} were stored.`);
  return {
    ...sample,
    ...(before.ms !== undefined &&
      afterMs !== undefined && { processorMs: (afterMs - before.ms) / requests }),
    // LMDB has no log, and those of the peers are not counted.
    ...(after.walBytes > 0 && { walBytes: (after.walBytes - before.walBytes) / requests }),
  };
}

serveBenchmark(({ contender, workload: name, warmUpMs }) => {
  const workload = [...requestWorkloads, scaledWorkload, ...peerWorkloads].find(
    (one) => name.split('-')[0] === one.name,
  );
  if (workload === undefined) throw new Error(`Unknown workload "${name}".`);
  return withDataDir(async (dir) => {
    const deployment = await Deployment.create(contender, dir, workload);
    await deployment.startServers();
    await deployment.settle();
    const callers = workload.callers * (workload.isPerServer === true ? deployment.webPorts.length : 1);
    const load = { ...workload, callers };
    const shoppers = new Shoppers(openConnections(deployment, load), load.carts, load.isKeyed);
    const share =
      (peerWarmUpShares[deployment.kind] ?? deployment.webPorts.length) *
      (load.isLarge === true ? largeWarmUpShare : 1);
    const concurrent = load.carts + warmUpMs * warmUpRequestsPerMs * share;
    const wanted = concurrent + (callers === 1 ? warmUpMs * singleWarmUpRequestsPerMs * share : 0);
    await warmUp(shoppers, load.carts, callersMax, concurrent);
    await warmUp(shoppers, load.carts, 1, wanted);
    return {
      warmUp: { completed: shoppers.sent, wanted },
      round: (roundMs) => round(deployment, shoppers, load, roundMs),
      async stop() {
        await shoppers.close();
        await deployment.stop();
      },
    };
  });
});
