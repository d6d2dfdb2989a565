// Watches the nodes under the prefix for one consumer. After an interruption, the watch resumes from the last
// known revision if etcd still has that history. If the history was compacted or lost, all nodes are listed
// again.

import { ActorError, type Logger, type NodeInfo, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { EtcdEndpoint, EtcdWatch } from './endpoint.ts';
import type { EndpointPool } from './endpoint-pool.ts';
import { nodesMax, type NodeTable } from './node-table.ts';
import { retryDelayMs } from './timeouts.ts';

export interface NodeWatchOptions {
  readonly prefix: string;
  readonly table: NodeTable;
  readonly endpoints: EndpointPool;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * What has happened on the watch since the consumer last checked. Only the latest state matters, so nothing
 * is queued.
 */
class WatchUpdates {
  hasChanged = false;
  /** Set when the watch has ended, with the reason. */
  end: { readonly why: unknown } | undefined;
  #wakeConsumer: () => void = () => {};

  changed(): void {
    this.hasChanged = true;
    this.#wakeConsumer();
  }

  ended(why: unknown): void {
    this.end ??= { why };
    this.#wakeConsumer();
  }

  /** Resolves when the nodes have changed, the watch has ended or the signal has aborted. */
  wait(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#wakeConsumer = wake;
      signal.addEventListener('abort', wake, { once: true });
      if (this.hasChanged || this.end !== undefined || signal.aborted) wake();
    });
  }
}

/** Yields the nodes, and again after each change, until the signal aborts. It retries during an outage. */
export async function* watchNodes(options: NodeWatchOptions): AsyncGenerator<readonly NodeInfo[]> {
  const { table, runtime, logger, signal } = options;
  const updates = new WatchUpdates();
  let failures = 0;
  while (!signal.aborted) {
    let watch: EtcdWatch | undefined;
    updates.end = undefined;
    try {
      if (await relistUnlessResumable(options)) updates.hasChanged = true;
      watch = await startWatch(options, updates);
      if (failures > 1) logger.info('watching etcd again');
      failures = 0;
      for (;;) {
        if (updates.hasChanged) yield takeUpdatedNodes(updates, table);
        signal.throwIfAborted();
        if (updates.end !== undefined) throw watchEndedError(updates);
        await updates.wait(signal);
      }
    } catch (error) {
      if (signal.aborted) return;
      failures += 1;
      // One closed stream is normal. A second consecutive failure indicates an outage.
      const level = failures === 2 ? 'warn' : 'debug';
      logger[level]({ err: error }, 'failed to watch etcd; retrying');
    } finally {
      watch?.cancel();
    }
    await pause(runtime, retryDelayMs(failures, runtime.random()), signal);
  }
}

function watchEndedError({ end }: WatchUpdates): ActorError {
  return new ActorError('ACTOR_DISCOVERY_UNAVAILABLE', 'etcd closed the watch.', { cause: end?.why });
}

function takeUpdatedNodes(updates: WatchUpdates, table: NodeTable): readonly NodeInfo[] {
  updates.hasChanged = false;
  return table.nodes();
}

/**
 * Lists the nodes again, unless the watch can resume from the table's revision. Returns true if the nodes
 * changed.
 */
async function relistUnlessResumable({
  prefix,
  table,
  endpoints,
  signal,
}: NodeWatchOptions): Promise<boolean> {
  const { revision } = table;
  if (revision !== undefined) {
    // Check that etcd still has the data that the table was built from. After a data loss, etcd restarts its
    // revision numbers, so resuming the watch would either stay silent for a long time or miss changes.
    const count = await endpoints.request('history', (endpoint) => endpoint.countAt(prefix, revision), {
      signal,
    });
    if (count === table.keyCount) return false;
  }
  const listing = await endpoints.request('list', (endpoint) => endpoint.list(prefix, nodesMax), {
    signal,
  });
  return table.reset(listing);
}

async function startWatch(
  { prefix, table, endpoints, signal }: NodeWatchOptions,
  updates: WatchUpdates,
): Promise<EtcdWatch> {
  // Number the attempts, so that late events from a host whose attempt was abandoned can be ignored.
  let latestAttempt = 0;
  const open = (endpoint: EtcdEndpoint, attempt: number): Promise<EtcdWatch> =>
    endpoint.watch(prefix, (table.revision ?? 0) + 1, {
      changed: (events) => {
        if (attempt === latestAttempt && table.apply(events)) updates.changed();
      },
      ended: (why) => {
        if (attempt === latestAttempt) updates.ended(why);
      },
    });
  try {
    return await endpoints.request('watch', (endpoint) => open(endpoint, (latestAttempt += 1)), { signal });
  } catch (error) {
    latestAttempt += 1;
    throw error;
  }
}
