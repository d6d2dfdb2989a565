// Tracks the nodes that have this cluster's name but another cluster id. They can have no link with this node, so all
// that the two sides learn is in the refusal of a dial. Each side therefore dials the other for as long as it responds.
//
// A refusal carries a claim if the dialing node is or was a member of the refusing cluster. Two clusters can claim each
// other's nodes, and clocks can't tell which is the older. A claim on a founder can: that node has been in its cluster
// from the start, so it was a member of the other one before. Its cluster is the stray one, and it tells the other members.
//
// A claim is the founding time of the refusing cluster, which 4187d223 compares with its own. A node that has left a stray
// cluster claims that cluster's members with their own founding time instead, which only names the cluster.

import {
  type ActorError,
  type ConsensusNode,
  formatAddress,
  type NodeAddress,
  type NodeId,
  type Timer,
} from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { CompleteConfig } from '../config/config.ts';
import { setNewest } from '../primitives/bounded-map.ts';
import type { StrayNotice } from './stray-notices.ts';

export interface ForeignNodesOptions {
  readonly config: () => CompleteConfig;
  /** Returns when this node's cluster was bootstrapped, in milliseconds since 1970. */
  readonly foundedMs: () => number | undefined;
  /** Returns whether this node took part in that bootstrap, and has had its data ever since. */
  readonly isFounder: () => boolean;
  /** Returns the foreign nodes that still have a link, because it opened before either side had a cluster. */
  readonly linkedNodeIds: () => readonly NodeId[];
  readonly connect: (address: NodeAddress) => Promise<unknown>;
  /** Returns the node that has last accepted this node's link at the address. */
  readonly nodeAt: (address: NodeAddress) => NodeId | undefined;
  /** Called each time that a member of this cluster responds at the address as a node of another. */
  readonly onStrayMember: (address: NodeAddress) => void;
  /** Called each time that the node at the address claims this node for a cluster that is proven to be older. */
  readonly onClaimed: (notice: StrayNotice) => void;
}

interface Sighting {
  readonly nodeId: NodeId;
  readonly address: NodeAddress;
  /** When the node last responded, on the monotonic clock. */
  readonly seenMs: number;
}

type Members = ReadonlyMap<NodeId, NodeAddress>;

const sightingsMax = 64;
const membersMax = 256;
/** A node is forgotten once it has been silent for this many `discoveryIntervalMs`, which is a minute by default. */
const silentIntervalsMax = 12;

export class ForeignNodes {
  readonly #options: ForeignNodesOptions;
  /** The foreign nodes, by address. */
  readonly #sightings = new Map<string, Sighting>();
  /** The members of the consensus, including former ones, because a node whose log is in memory leaves when it stops. */
  readonly #members = new Map<NodeId, NodeAddress>();
  /** The last cluster that this node has given up. */
  #strayCluster: { readonly foundedMs: number; readonly members: Members } | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: ForeignNodesOptions) {
    this.#options = options;
  }

  get nodeIds(): readonly NodeId[] {
    const sighted = Array.from(this.#sightings.values(), ({ nodeId }) => nodeId);
    return [...new Set([...sighted, ...this.#options.linkedNodeIds()])].sort();
  }

  get warnings(): readonly string[] {
    const { nodeIds } = this;
    if (nodeIds.length === 0) return [];
    return [
      `A second cluster with this name is running on ${nodeIds.join(', ')}, with its own data. Check the nodes' ` +
        'addresses, data directories and databases. If the two should be one, export what you need from one side, ' +
        "stop all its nodes, and start them with empty data directories, or with the other side's database.",
    ];
  }

  recordMembers(nodes: readonly ConsensusNode[]): void {
    for (const { nodeId, address } of nodes) setNewest(this.#members, nodeId, address, membersMax);
  }

  /** Records a foreign node that has dialed this one, and returns the claim for the refusal. */
  onDialedBy({ nodeId, address }: PeerIdentity): number | undefined {
    this.#record(nodeId, address);
    // A halted node is still in its stray cluster. Its claim would halt a founder that has got its own disk back.
    if (this.#strayCluster?.foundedMs === this.#options.foundedMs()) return undefined;
    const sightings = [...this.#sightings.values()].filter((one) => one.nodeId === nodeId);
    const isIn = (members: Members): boolean => sightings.some((one) => this.#isMember(one, members));
    if (this.#strayCluster !== undefined && isIn(this.#strayCluster.members))
      return this.#strayCluster.foundedMs;
    return isIn(this.#members) ? this.#options.foundedMs() : undefined;
  }

  /** Records that this node gives up its cluster. */
  recordStray(foundedMs: number): void {
    this.#strayCluster = { foundedMs, members: new Map(this.#members) };
  }

  onDialFailed(address: NodeAddress, { details }: ActorError): void {
    const { reason, refusedBy, nodeId = refusedBy, claimMs } = details;
    if (reason !== 'foreign-cluster-id') return;
    const name = typeof nodeId === 'string' ? nodeId : formatAddress(address);
    this.#record(name, address);
    if (this.#isMember({ nodeId: name, address }, this.#members)) this.#options.onStrayMember(address);
    const foundedMs = this.#options.foundedMs();
    if (typeof claimMs !== 'number' || foundedMs === undefined) return;
    if (this.#options.isFounder() || foundedMs === claimMs || foundedMs === this.#strayCluster?.foundedMs)
      this.#options.onClaimed({ foundedMs, address });
  }

  /** Forgets a node that has joined this cluster. */
  forget(nodeId: NodeId): void {
    for (const [key, sighting] of this.#sightings)
      if (sighting.nodeId === nodeId) this.#sightings.delete(key);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Returns whether a node has both the name and the address of a member, because another deployment can have the same
   * names. A host name at which the member has answered counts as its address.
   */
  #isMember({ nodeId, address }: Pick<Sighting, 'nodeId' | 'address'>, members: Members): boolean {
    const known = members.get(nodeId);
    if (known === undefined) return false;
    return formatAddress(known) === formatAddress(address) || this.#options.nodeAt(address) === nodeId;
  }

  #record(nodeId: NodeId, address: NodeAddress): void {
    const key = formatAddress(address);
    const isNew = !this.#sightings.has(key);
    if (isNew && this.#sightings.size >= sightingsMax) return;
    const { runtime, logger } = this.#options.config();
    this.#sightings.set(key, { nodeId, address, seenMs: runtime.monotonicMs() });
    if (!isNew) return;
    logger.warn({ peer: nodeId, address: key }, 'met a node of a second cluster with this name');
    this.#scheduleRound(0);
  }

  #scheduleRound(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = this.#options.config().runtime.after(delayMs, () => this.#runRound());
  }

  /** Dials the foreign nodes, and also the members, which may have restarted into the other cluster. */
  #runRound(): void {
    const { config, connect } = this.#options;
    const { runtime, discoveryIntervalMs } = config();
    for (const [key, { seenMs }] of this.#sightings)
      if (runtime.monotonicMs() - seenMs >= silentIntervalsMax * discoveryIntervalMs)
        this.#sightings.delete(key);
    if (this.#sightings.size === 0) return;
    this.#scheduleRound(discoveryIntervalMs);
    const sighted = Array.from(this.#sightings.values(), ({ address }) => address);
    for (const address of [...sighted, ...this.#members.values()])
      connect(address).then(
        () => this.#sightings.delete(formatAddress(address)),
        // The transport reports a refusal to `onDialFailed`.
        () => {},
      );
  }
}
