// Keeps an impaired node out of the shard table, but only while other nodes can run its entities. It lasts as long as
// the node, so that a node which rejoins as a new incarnation stays out.

import type { ActorError, Consensus, Logger, NodeId, Runtime } from '@actor/core';
import { withJitter } from '@actor/core/plugin';
import type { Host } from './host.ts';
import type { LeaseHolder } from './lease-holder.ts';

export interface WithdrawalOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly nodeId: NodeId;
  readonly consensus: Pick<Consensus, 'nodes'>;
  readonly hosts: () => Iterable<Host>;
  readonly leaseHolder: () =>
    | Pick<LeaseHolder, 'hasEntityTypes' | 'canBeReplacedBy' | 'withdraw' | 'resume'>
    | undefined;
}

/**
 * The backoff after a withdrawal has ended for lack of other hosts. Its jitter keeps two impaired nodes from
 * withdrawing together again.
 */
const retryAfterMs = 10_000;

export class Withdrawal {
  readonly #options: WithdrawalOptions;
  /**
   * The members that this node has seen in the shard table. That excludes those without entities, such as web servers.
   */
  #knownHosts = new Set<NodeId>();
  #reason: ActorError | undefined;
  #retryAtMs = -Infinity;

  constructor(options: WithdrawalOptions) {
    this.#options = options;
  }

  /** Why this node stays out of the shard table, if it does. */
  get reason(): ActorError | undefined {
    return this.#reason;
  }

  /**
   * True if other hosts can run each of this node's entity types. At least half of the hosts must remain, so that a
   * fault which moves with the entities can't push all of them onto one node.
   */
  get isPossible(): boolean {
    const { nodeId, consensus, hosts, leaseHolder } = this.#options;
    const holder = leaseHolder();
    // A new incarnation has no entity types to check at first, so the current decision stands.
    if (holder?.hasEntityTypes !== true) return this.#reason !== undefined;
    const others = [...hosts()].filter((host) => host.nodeId !== nodeId);
    const hostCount = consensus
      .nodes()
      .filter((node) => node.nodeId === nodeId || this.#knownHosts.has(node.nodeId)).length;
    return others.length >= hostCount / 2 && holder.canBeReplacedBy(others);
  }

  /** Withdraws this node if that is possible, or updates the reason. Returns true if it has withdrawn just now. */
  start(reason: ActorError): boolean {
    const { runtime, leaseHolder } = this.#options;
    const isNew = this.#reason === undefined;
    if (isNew && (runtime.monotonicMs() < this.#retryAtMs || !this.isPossible)) return false;
    this.#reason = reason;
    if (isNew) leaseHolder()?.withdraw();
    return isNew;
  }

  end(): void {
    if (this.#reason === undefined) return;
    this.#reason = undefined;
    this.#options.logger.info({}, 'this node accepts entities again');
    this.#options.leaseHolder()?.resume();
  }

  /** Ends the withdrawal if the other hosts are no longer enough. Call it whenever the hosts or their types change. */
  review(): void {
    const { runtime, consensus, hosts } = this.#options;
    const hostIds = [...hosts()].map(({ nodeId }) => nodeId);
    if (hostIds.some((nodeId) => !this.#knownHosts.has(nodeId))) {
      const members = consensus.nodes().map(({ nodeId }) => nodeId);
      this.#knownHosts = new Set([...hostIds, ...members.filter((nodeId) => this.#knownHosts.has(nodeId))]);
    }
    if (this.#reason === undefined || this.isPossible) return;
    this.#retryAtMs = runtime.monotonicMs() + withJitter(retryAfterMs, runtime.random());
    this.end();
  }
}
