// The leader's part of shard ownership: it grants leases to the hosts that have no row in a lease table, evicts
// hosts whose lease has certainly expired, and assigns shards.

import type { Consensus, Logger, NodeId, Runtime, Timer } from '@actor/core';
import { aboutPeer, clockDriftMax, type LeaseTable, type PeerIdentity } from '@actor/core/plugin';
import type { Balancer } from './balancer.ts';
import { PlacementQueue } from './placement-queue.ts';
import { type ChangedTypes, noTypes } from './entity-type-spec.ts';
import type { LeaseMessage } from './lease-message.ts';
import type { ShardTable } from './shard-table.ts';
import type { StaleEpochs } from './stale-epochs.ts';
import { type Host, versionOfHost } from './host.ts';
import { previousReleaseVersion, releaseVersion } from '../remoting/versions.ts';
import { encode, splitIfTooLarge, type Move, type TableCommand } from './table-command.ts';
import type { NodeChannel } from '../remoting/node-channel.ts';

export interface CoordinatorOptions {
  readonly nodeId: NodeId;
  readonly consensus: Consensus;
  readonly leaseTable?: Omit<LeaseTable, 'renew'> | undefined;
  readonly table: ShardTable;
  readonly channel: Pick<NodeChannel<LeaseMessage>, 'send'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** The longest lease that any host may hold. It is read on each use, because the cluster can change it. */
  readonly leaseMs: number;
  /**
   * The balancer that moves shards according to their load.
   * @defaultValue shards are balanced only by their number per host
   */
  readonly balancer?: Balancer | undefined;
  /**
   * Raises shard epochs above those that were issued before the consensus log was recreated.
   * @defaultValue epochs have no lower bound
   */
  readonly epochs?: Pick<StaleEpochs, 'needsHigherEpochMin' | 'raiseEpochMin'> | undefined;
  /** Delivers the reply to this node's own renewal request, which doesn't go through the channel. */
  readonly replyToSelf: (message: LeaseMessage) => void;
  /** Called whenever a leader has been elected, whether it is this node or another. */
  readonly onLeaderElected: () => void;
}

const checksPerLease = 10;
/**
 * The maximum interval between two checks for expired leases and unowned shards. The interval is normally a
 * tenth of the lease, but a long lease may be shortened while the timer runs.
 */
const checkIntervalMaxMs = 1_000;

/** The coordinator's state during one term as the leader. */
interface LeaderTerm {
  readonly term: number;
  /** The time of each host's last renewal request, on the monotonic clock. */
  readonly lastRenewalMs: Map<number, number>;
  /** The hosts that are being evicted. Their leases are no longer renewed. */
  readonly evicted: Set<number>;
  /**
   * The hosts that registered during this term and have not been granted a lease yet. They get no shards,
   * because a host can register through another node without being able to reach the leader.
   */
  readonly awaitingLease: Set<number>;
  readonly types: PlacementQueue;
  checkedAtMs: number;
  /** True while a proposal of this term is in flight. A later term doesn't wait for that proposal. */
  isReconciling: boolean;
  /** True if something changed during the current reconciliation, so that another one must follow. */
  needsAnotherPass: boolean;
}

export class Coordinator {
  readonly #options: CoordinatorOptions;
  readonly #stopController = new AbortController();
  /** The current term if its leader has this node's id, and undefined otherwise. */
  #term: number | undefined;
  #leadership: LeaderTerm | undefined;
  /** The latest renewal request of each node that arrived before the first commit of this term. */
  readonly #earlyRenewals = new Map<NodeId, () => Promise<void>>();
  #timer: Timer | undefined;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
  }

  start(): void {
    this.#options.leaseTable?.onEndedEarly?.(() => this.reconcile(noTypes));
    void this.#watchLeadership();
  }

  stop(): void {
    this.#stopController.abort();
    this.#endTerm();
  }

  /**
   * Handles a host's request to renew its lease. The reply is sent only after a quorum has confirmed this
   * node's leadership, in a round that started after the request arrived. A deposed leader therefore never
   * grants a lease.
   */
  async handleRenewal(
    from: Pick<PeerIdentity, 'nodeId' | 'incarnation'>,
    message: LeaseMessage,
  ): Promise<void> {
    const { table, runtime, consensus, leaseTable, leaseMs } = this.#options;
    const { host: id, number } = message;
    const leadership = this.#leadership;
    if (leadership === undefined) {
      if (this.#term !== undefined)
        this.#earlyRenewals.set(from.nodeId, () => this.handleRenewal(from, message));
      return;
    }
    const isRegistered = (): boolean => {
      const host = table.hosts.get(id);
      return host?.nodeId === from.nodeId && host.incarnation === from.incarnation;
    };
    if (isRegistered()) {
      if (leadership.evicted.has(id)) return;
      leadership.lastRenewalMs.set(id, runtime.monotonicMs());
      const needsNoGrant = leaseTable?.expiresInMs(id) !== undefined && !leadership.awaitingLease.has(id);
      if (needsNoGrant) return;
    }
    try {
      await consensus.read({ level: 'linearizable', timeoutMs: leaseMs });
    } catch {
      return;
    }
    if (this.#leadership !== leadership || consensus.status() !== 'leader') return;
    // Check again after the read, because the host's registration may have been newer than this copy of the
    // table.
    if (!isRegistered()) this.#reply(from.nodeId, { kind: 'evicted', host: id, number });
    else if (!leadership.evicted.has(id)) {
      this.#reply(from.nodeId, { kind: 'granted', host: id, number });
      if (leadership.awaitingLease.delete(id)) this.reconcile(noTypes);
    }
  }

  /**
   * Evicts hosts whose lease has expired, and assigns unowned shards. @param changed - The entity types that
   * changed since the last call.
   */
  reconcile(changed?: ChangedTypes): void {
    const leadership = this.#leadership;
    if (leadership === undefined) return;
    leadership.types.add(changed);
    this.#syncHosts(leadership);
    leadership.needsAnotherPass = leadership.isReconciling;
    if (leadership.isReconciling) return;
    leadership.isReconciling = true;
    void this.#evictOrAssign(leadership).finally(() => {
      leadership.isReconciling = false;
      if (leadership.needsAnotherPass) this.reconcile(noTypes);
    });
  }

  async #watchLeadership(): Promise<void> {
    const { consensus, nodeId } = this.#options;
    for await (const event of consensus.events({ signal: this.#stopController.signal })) {
      if (event.kind !== 'leader-changed') continue;
      this.#endTerm();
      if (event.leader === nodeId) {
        this.#term = event.term;
        void this.#startTerm(event.term);
      }
      if (event.leader !== undefined) this.#options.onLeaderElected();
    }
  }

  /**
   * Starts this node's term as the leader by committing an empty command. Every host's lease is assumed to
   * start at that commit. This is safe, because any lease from an earlier leader was requested before it and
   * so expires sooner.
   */
  async #startTerm(term: number): Promise<void> {
    const { consensus, table, runtime, leaseMs, balancer } = this.#options;
    // The leader may be another process with this node's id. That process renews the leases, so this one would
    // evict hosts whose leases are still valid. The check is retried, because a consensus plugin may announce
    // the leader before it updates its status.
    const isCommitted =
      consensus.status() === 'leader' &&
      (await this.#propose({ do: 'assign', term, moves: [], knows: releaseVersion }));
    if (this.#term !== term) return;
    if (!isCommitted) {
      this.#timer = runtime.after(leaseMs / checksPerLease, () => void this.#startTerm(term));
      return;
    }
    const nowMs = runtime.monotonicMs();
    const lastRenewalMs = new Map([...table.hosts.keys()].map((id) => [id, nowMs]));
    this.#leadership = {
      term,
      lastRenewalMs,
      evicted: new Set(),
      awaitingLease: new Set(),
      types: new PlacementQueue(table, balancer),
      checkedAtMs: nowMs,
      isReconciling: false,
      needsAnotherPass: false,
    };
    for (const handleRenewal of this.#earlyRenewals.values()) void handleRenewal();
    this.#earlyRenewals.clear();
    this.#tick();
  }

  #endTerm(): void {
    this.#earlyRenewals.clear();
    this.#term = undefined;
    this.#leadership = undefined;
    this.#timer?.cancel();
  }

  #tick(): void {
    const { runtime, leaseMs, table, leaseTable } = this.#options;
    let delayMs = Math.min(leaseMs / checksPerLease, checkIntervalMaxMs);
    for (const id of table.hosts.keys()) {
      const expiresInMs = leaseTable?.expiresInMs(id) ?? 0;
      if (expiresInMs > 0) delayMs = Math.min(delayMs, Math.ceil(expiresInMs));
    }
    leaseTable?.retainOnly(table.hosts);
    this.reconcile(noTypes);
    this.#timer = runtime.after(delayMs, () => this.#tick());
  }

  /** Synchronizes the per-host lease records with the shard table and the clock. */
  #syncHosts(leadership: LeaderTerm): void {
    const { table, runtime, leaseMs } = this.#options;
    const { lastRenewalMs, evicted, awaitingLease, checkedAtMs } = leadership;
    const nowMs = runtime.monotonicMs();
    leadership.checkedAtMs = nowMs;
    // If this process was paused, renewal requests may be waiting unread. Restart every host's timeout, so
    // that no host is evicted by mistake.
    const wasPaused = nowMs - checkedAtMs > leaseMs / 2;
    for (const id of table.hosts.keys()) {
      if (!lastRenewalMs.has(id)) awaitingLease.add(id);
      if (wasPaused || !lastRenewalMs.has(id)) lastRenewalMs.set(id, nowMs);
    }
    for (const id of lastRenewalMs.keys()) {
      if (table.hosts.has(id)) continue;
      lastRenewalMs.delete(id);
      evicted.delete(id);
      awaitingLease.delete(id);
    }
  }

  /**
   * Commits one eviction or one batch of assignments. Renewals can arrive during the commit, so further work
   * is left to the next reconciliation, which the change to the table triggers.
   */
  async #evictOrAssign(leadership: LeaderTerm): Promise<void> {
    const { table, runtime, leaseTable, leaseMs, logger, balancer, epochs } = this.#options;
    const nowMs = runtime.monotonicMs();
    const silenceMs = ({ id }: Host): number => nowMs - (leadership.lastRenewalMs.get(id) ?? nowMs);
    const hasExpired = (host: Host): boolean => {
      const rowMs = leaseTable?.expiresInMs(host.id);
      return rowMs === undefined ? silenceMs(host) > leaseMs * (1 + clockDriftMax) : rowMs === 0;
    };
    const hosts = [...table.hosts.values()];
    const expired = hosts.find((host) => leadership.evicted.has(host.id) || hasExpired(host));
    if (expired !== undefined) {
      const isClosed = leaseTable === undefined || leadership.evicted.has(expired.id);
      leadership.evicted.add(expired.id);
      if (!isClosed && !(await leaseTable.close(expired.id))) {
        leadership.evicted.delete(expired.id);
        return;
      }
      logger.warn(aboutPeer(expired), "a node's lease has expired; moving its entities to other nodes");
      await this.#propose({ do: 'evict', term: leadership.term, host: expired.id });
      return;
    }
    const versionMin = Math.max(previousReleaseVersion, table.version);
    const liveHosts = hosts.flatMap((host) => {
      // A host that is too old counts as one without entity types, so it gets no shards, and gives up those that it has.
      if (versionOfHost(host) < versionMin) return { ...host, kinds: [] };
      return !leadership.awaitingLease.has(host.id) && silenceMs(host) < leaseMs ? host : [];
    });
    if (balancer !== undefined) leadership.types.add(balancer.planIfDue(liveHosts));
    const moves = leadership.types.takeMoves(liveHosts);
    // After the consensus log was recreated, every shard needs a higher epoch than it had in the old log.
    // Raising the epoch of one shard also sets a minimum for all shards that are assigned later. So if the
    // table has no such minimum yet, assign only one shard now and raise its epoch. Assigning all shards
    // first would take one extra command for each of them.
    const isUnowned = ([type, number]: Move): boolean => table.shards(type)[number]?.owner === undefined;
    const first = epochs?.needsHigherEpochMin === true ? moves.find(isUnowned) : undefined;
    const next = first === undefined ? moves : [first];
    if (next.length === 0 || !(await this.#propose({ do: 'assign', term: leadership.term, moves: next })))
      return;
    balancer?.recordCommitted(next);
    if (first !== undefined) await epochs?.raiseEpochMin(first[0], first[1]);
  }

  /** Proposes a command. Resolves to true if it was committed in the command's term. */
  async #propose(command: TableCommand & { readonly term: number }): Promise<boolean> {
    const { consensus, logger, leaseMs } = this.#options;
    try {
      // Time out after one lease, so that a lost proposal can't stall a failover. The next reconciliation
      // proposes the command again if it is still needed.
      const receipt = await consensus.propose(encode(command), { timeoutMs: leaseMs });
      return receipt.kind === 'committed' && receipt.term === command.term;
    } catch (error) {
      const halves = command.do === 'assign' ? splitIfTooLarge(error, command.moves) : undefined;
      const parts = halves?.map((moves) => this.#propose({ do: 'assign', term: command.term, moves }));
      if (parts !== undefined) return (await Promise.all(parts)).every(Boolean);
      logger.debug({ err: error, command: command.do }, 'the leader failed to commit a shard table command');
      return false;
    }
  }

  #reply(to: NodeId, message: LeaseMessage): void {
    const { nodeId, replyToSelf, channel } = this.#options;
    if (to === nodeId) replyToSelf(message);
    else channel.send(to, message);
  }
}
