// Follows the nodes with blocking queries, by the rules in https://developer.hashicorp.com/consul/api-docs/features/blocking.

import { isDeepStrictEqual } from 'node:util';
import type { NodeInfo } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Signals } from './agent-client.ts';
import type { Catalog } from './catalog.ts';
import type { Components } from './components.ts';
import { retryDelayMs, RateLimiter } from './request-delays.ts';

/**
 * How long a blocking query waits for a change. With Consul's jitter of up to 1/16, it stays under the 60 s idle
 * timeout of many proxies.
 */
const watchWaitMs = 55_000;

/** Yields the nodes, and again after each change, until a signal aborts. It yields nothing while Consul is unavailable. */
export async function* watchNodes(
  catalog: Catalog,
  { known, runtime, logger }: Components,
  signals: Signals,
): AsyncGenerator<readonly NodeInfo[]> {
  const isAborted = (): boolean => signals.some((signal) => signal?.aborted);
  const limiter = new RateLimiter();
  let reported: readonly NodeInfo[] | undefined;
  /** The index of the next blocking query. Zero makes the query return immediately. */
  let index = 0;
  let failures = 0;
  while (!isAborted()) {
    const delayMs = limiter.takeToken(runtime.monotonicMs());
    if (delayMs > 0) await pause(runtime, delayMs, ...signals);
    // A node that is missing from the catalog after an outage is still reported until its grace period ends.
    // Consul doesn't know about that deadline, so the query must return by then. Wait at least 1 ms, because
    // Consul treats a wait of zero as five minutes.
    const untilExpiryMs = Math.ceil(known.nextExpiryMs - runtime.monotonicMs());
    const waitMs = Math.max(1, Math.min(watchWaitMs, untilExpiryMs));
    let nodes: readonly NodeInfo[] | undefined;
    try {
      const result = await catalog.read(signals, index === 0 ? undefined : { index, waitMs });
      const resultIndex = Math.max(1, result.index);
      index = resultIndex < index ? 0 : resultIndex;
      nodes = result.nodes;
      if (failures > 0) logger.info('watching Consul again');
      failures = 0;
    } catch (error) {
      if (isAborted()) return;
      // Reset the index, so that the next query returns immediately. A blocking query waits until Consul's
      // index exceeds the given one, but the result can change without that. For example, Consul may have
      // lost its data, or the ACL token may have gained a permission.
      index = 0;
      failures += 1;
      logger[failures === 1 ? 'warn' : 'debug']({ err: error }, 'failed to watch Consul; retrying');
      await pause(runtime, retryDelayMs(failures, runtime.random()), ...signals);
    }
    if (nodes === undefined || isDeepStrictEqual(nodes, reported)) continue;
    reported = nodes;
    yield nodes;
  }
}
