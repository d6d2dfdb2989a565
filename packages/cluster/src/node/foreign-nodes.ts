// Tracks the nodes that have this cluster's name but another cluster id. They can have no link with this node, so all
// that the two sides learn is in the refusal of a dial. Each side therefore dials the other for as long as it responds.
// A member that has restarted without its data and bootstrapped a cluster gives way to the older one that claims it.
//
// A refusal carries a claim if the dialing node is or was a member of the refusing cluster. Two clusters can claim each
// other's nodes, and clocks can't tell which is the older. A claim on a founder can: that node has been in its cluster
// from the start, so it was a member of the other one before. Its cluster is the stray one, and it tells the other members.
//
// A claim is the founding time of the refusing cluster, which the previous release compares with its own. A node that
// has left a stray cluster claims that cluster's members with their own founding time instead, which only names the
// cluster.

import {
  type ActorError,
  type ConsensusNode,
  formatAddress,
  type MembershipEvent,
  type NodeAddress,
  type NodeId,
  type Timer,
} from '@actor/core';
import type { AddressBook, PeerIdentity } from '@actor/core/plugin';
import { setNewest } from '../primitives/bounded-map.ts';
import type { Coordination } from './coordination.ts';
import type { ForeignNodeListener } from './incarnation-options.ts';
import { type NodeParts, SeedWatch } from './seed-watch.ts';
import type { StrayNotice } from './stray-notices.ts';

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

export class ForeignNodes implements ForeignNodeListener {
  readonly #node: NodeParts;
  readonly #seedWatch: SeedWatch;
  /** The foreign nodes, by address. */
  readonly #sightings = new Map<string, Sighting>();
  /** The members of the consensus, including former ones, because a node whose log is in memory leaves when it stops. */
  readonly #members = new Map<NodeId, NodeAddress>();
  /** The last cluster that this node has given up. */
  #strayCluster: { readonly foundedMs: number; readonly members: Members } | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(node: NodeParts) {
    this.#node = node;
    this.#seedWatch = new SeedWatch(node);
  }

  get nodeIds(): readonly NodeId[] {
    const sighted = Array.from(this.#sightings.values(), ({ nodeId }) => nodeId);
    // A foreign node still has a link if that opened before either side had a cluster.
    const linked = this.#traits?.foreignNodeIds ?? [];
    return [...new Set([...sighted, ...linked])].sort();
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
    if (this.#strayCluster?.foundedMs === this.#traits?.foundedMs) return undefined;
    const sightings = [...this.#sightings.values()].filter((one) => one.nodeId === nodeId);
    const isIn = (members: Members): boolean => sightings.some((one) => this.#isMember(one, members));
    if (this.#strayCluster !== undefined && isIn(this.#strayCluster.members))
      return this.#strayCluster.foundedMs;
    return isIn(this.#members) ? this.#traits?.foundedMs : undefined;
  }

  onDialFailed(address: NodeAddress, { details }: ActorError): void {
    const { reason, refusedBy, nodeId = refusedBy, claimMs } = details;
    if (reason !== 'foreign-cluster-id') return;
    const name = typeof nodeId === 'string' ? nodeId : formatAddress(address);
    this.#record(name, address);
    if (this.#isMember({ nodeId: name, address }, this.#members)) this.#seedWatch.watch(address);
    const foundedMs = this.#traits?.foundedMs;
    if (typeof claimMs !== 'number' || foundedMs === undefined) return;
    const isFounder = this.#traits?.isFounder === true;
    if (isFounder || foundedMs === claimMs || foundedMs === this.#strayCluster?.foundedMs)
      this.#giveWay({ foundedMs, address }, { tellsMembers: true });
  }

  /** Handles another member's notice that this cluster is the stray one. */
  onStrayNotice(notice: StrayNotice): void {
    if (notice.foundedMs === this.#traits?.foundedMs) this.#giveWay(notice, { tellsMembers: false });
  }

  onMembershipEvent(event: MembershipEvent): void {
    if (event.kind === 'member-left' || event.kind === 'member-dead')
      this.#seedWatch.watchIfSeed(event.member);
    if (event.kind !== 'member-up') return;
    // A node that has joined this cluster is not foreign.
    for (const [key, { nodeId }] of this.#sightings)
      if (nodeId === event.member.nodeId) this.#sightings.delete(key);
  }

  stop(): void {
    this.#isStopped = true;
    this.#seedWatch.stop();
    this.#timer?.cancel();
  }

  get #traits(): Coordination['traits'] | undefined {
    return this.#node.coordination()?.traits;
  }

  get #addresses(): AddressBook | undefined {
    return this.#node.incarnation()?.components.host.addresses;
  }

  /** Gives up this node's cluster for the older one, if it is provisional. */
  #giveWay(notice: StrayNotice, { tellsMembers }: { readonly tellsMembers: boolean }): void {
    const { foundedMs, address } = notice;
    const { config, seeds } = this.#node;
    const [incarnation, coordination] = [this.#node.incarnation(), this.#node.coordination()];
    if (incarnation?.hasEnded !== false || this.#isStopped) return;
    if (coordination?.traits.isProvisional !== true) return;
    this.#strayCluster = { foundedMs, members: new Map(this.#members) };
    if (tellsMembers) incarnation.components.strayNotices.send(notice);
    if (!coordination.giveWayTo(formatAddress(address))) return;
    // With this address, the node waits for the older cluster instead of bootstrapping again.
    seeds.addJoined([address]);
    incarnation.declareDead({ by: config().nodeId, incarnation: incarnation.number });
  }

  /**
   * Returns whether a node has both the name and the address of a member, because another deployment can have the same
   * names. A host name at which the member has answered counts as its address.
   */
  #isMember({ nodeId, address }: Pick<Sighting, 'nodeId' | 'address'>, members: Members): boolean {
    const known = members.get(nodeId);
    if (known === undefined) return false;
    return formatAddress(known) === formatAddress(address) || this.#addresses?.nodeAt(address) === nodeId;
  }

  #record(nodeId: NodeId, address: NodeAddress): void {
    const key = formatAddress(address);
    const isNew = !this.#sightings.has(key);
    if (isNew && this.#sightings.size >= sightingsMax) return;
    const { runtime, logger } = this.#node.config();
    this.#sightings.set(key, { nodeId, address, seenMs: runtime.monotonicMs() });
    if (!isNew) return;
    logger.warn({ peer: nodeId, address: key }, 'met a node of a second cluster with this name');
    this.#scheduleRound(0);
  }

  #scheduleRound(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = this.#node.config().runtime.after(delayMs, () => this.#runRound());
  }

  /** Dials the foreign nodes, and also the members, which may have restarted into the other cluster. */
  #runRound(): void {
    const { runtime, discoveryIntervalMs } = this.#node.config();
    for (const [key, { seenMs }] of this.#sightings)
      if (runtime.monotonicMs() - seenMs >= silentIntervalsMax * discoveryIntervalMs)
        this.#sightings.delete(key);
    if (this.#sightings.size === 0) return;
    this.#scheduleRound(discoveryIntervalMs);
    const sighted = Array.from(this.#sightings.values(), ({ address }) => address);
    const connect = async (address: NodeAddress): Promise<unknown> => this.#addresses?.connect(address);
    for (const address of [...sighted, ...this.#members.values()])
      connect(address).then(
        () => this.#sightings.delete(formatAddress(address)),
        // The transport reports a refusal to `onDialFailed`.
        () => {},
      );
  }
}
