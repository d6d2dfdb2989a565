// Implements the option `fastFailover`. When the link to a node drops, this node ends that node's lease if two facts
// hold, neither of which depends on how busy it is: the database session of its last renewal has ended, and its port
// refuses connections. See docs/internals/ownership.md.

import { formatAddress, isActorError, type NodeAddress } from '@actor/core';
import { type Channel, pause, type PluginContext } from '@actor/core/plugin';

import type { ClusterStore } from '../log/cluster-tables.ts';
import type { LeaseProcess, RecordedLease } from './process-rows.ts';

export interface FastFailoverOptions extends Pick<
  PluginContext,
  'runtime' | 'logger' | 'addresses' | 'nodeId'
> {
  readonly rows: ClusterStore['processes'];
  readonly links: Pick<Channel, 'onLink'>;
  readonly signal: AbortSignal;
  /** Called after this node has ended a lease. */
  readonly onEnded: () => void;
}

/**
 * The delay before each check. There are several, because a database session ends a little later than a link. After the
 * last check, the lease is left to expire.
 */
const checkDelaysMs = [10, 40, 150, 300, 500, 1_000];

export class FastFailover {
  readonly #options: FastFailoverOptions;
  /** The addresses whose links have dropped, by their formatted form. All are checked with one statement. */
  readonly #suspects = new Map<string, { readonly address: NodeAddress; checkCount: number }>();
  #isActive = false;
  #isChecking = false;

  constructor(options: FastFailoverOptions) {
    this.#options = options;
  }

  /** True if `start` has found that the option can work. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** Returns what this process records in its lease. */
  describeProcess(key: string): LeaseProcess {
    const { nodeId, addresses } = this.#options;
    return { nodeId, key, address: formatAddress(addresses.own()) };
  }

  /**
   * Starts to watch the links, or warns why the option can't work.
   * @throws {@link ActorError} ACTOR_STORAGE_UNAVAILABLE, after which it may be called again.
   */
  async start(): Promise<void> {
    const { logger, links, signal, rows, nodeId, addresses } = this.#options;
    const obstacle = await this.#findObstacle();
    if (obstacle !== undefined)
      return logger.warn({}, `fastFailover has no effect on this node, because ${obstacle}`);
    await rows.withdrawPredecessors(nodeId, formatAddress(addresses.own()));
    this.#isActive = true;
    const unsubscribe = links.onLink(({ address }, isUp) => {
      if (isUp) this.#suspects.delete(formatAddress(address));
      else this.#suspects.set(formatAddress(address), { address, checkCount: 0 });
      if (!this.#isChecking) void this.#checkWhileSuspected();
    });
    signal.addEventListener('abort', unsubscribe);
  }

  async #findObstacle(): Promise<string | undefined> {
    const { rows, addresses } = this.#options;
    if (addresses.isRefused === undefined)
      return "its transport can't tell whether a port refuses connections";
    try {
      return (await rows.isDirect())
        ? undefined
        : 'it reaches PostgreSQL through a pooler or a wrapped client';
    } catch (error) {
      if (!isActorError(error) || error.code === 'ACTOR_STORAGE_UNAVAILABLE') throw error;
      return error.message;
    }
  }

  async #checkWhileSuspected(): Promise<void> {
    const { runtime, signal, logger } = this.#options;
    this.#isChecking = true;
    while (this.#suspects.size > 0) {
      const checkCount = Math.min(...[...this.#suspects.values()].map((suspect) => suspect.checkCount));
      await pause(runtime, checkDelaysMs[checkCount] ?? 0, signal);
      if (signal.aborted) return;
      await this.#check().catch((error: unknown) =>
        logger.debug({ err: error }, 'failed to check whether a node has crashed'),
      );
    }
    this.#isChecking = false;
  }

  async #check(): Promise<void> {
    const suspects = new Map(this.#suspects);
    for (const [key, suspect] of suspects)
      if ((suspect.checkCount += 1) === checkDelaysMs.length) this.#suspects.delete(key);
    if (suspects.size === 0) return;
    const leases = await this.#options.rows.list([...suspects.keys()]);
    const checks = [...suspects].map(async ([key, { address }]) => {
      const own = leases.filter((lease) => lease.address === key);
      if (own.length === 0) this.#suspects.delete(key);
      for (const lease of own) if (lease.hasSessionEnded) await this.#endIfRefused(lease, address);
    });
    await Promise.all(checks);
  }

  /**
   * Ends the lease if the port refuses connections. `rows.end` requires that the lease has not been renewed since it
   * was read, so the closed port and the ended session belong to the same process.
   */
  async #endIfRefused(lease: RecordedLease, address: NodeAddress): Promise<void> {
    const { addresses, rows, logger, onEnded, signal } = this.#options;
    if ((await addresses.isRefused?.(address)) !== true || signal.aborted) return;
    if (!(await rows.end(lease, address))) return;
    logger.warn(
      { peer: lease.nodeId },
      "fastFailover has ended a node's lease, because its port refuses connections and its database session is gone",
    );
    onEnded();
  }
}
