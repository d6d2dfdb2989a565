// Holds the current session with each peer, indexed by node id and by origin.

import {
  ActorError,
  formatAddress,
  isActorError,
  type NodeAddress,
  type NodeId,
  parseAddress,
  type Runtime,
} from '@actor/core';
import type { AddressBook, PeerIdentity } from '@actor/core/plugin';
import type { HostNames } from './host-names.ts';
import type { PeerSession } from './peer-session.ts';
import { splitAddress } from './remote-recipient.ts';

export interface SessionTableOptions {
  /** The address book, which also knows nodes by the addresses at which they were dialled. */
  readonly addresses: Pick<AddressBook, 'nodeAt'>;
  readonly self: PeerIdentity;
  /** The URL scheme of actor addresses, which is the transport's `kind`. */
  readonly scheme: string;
  readonly runtime: Runtime;
}

/** The maximum number of members listed in the error for an address that isn't a member's. */
const listedMembersMax = 8;
const formerOriginsMax = 1_024;
/**
 * How long the DNS name of a departed member is not matched to other members. During that time, DNS may still
 * return the old IP address, which another node may have taken over.
 */
const staleDnsWindowMs = 60_000;

interface SessionInfo {
  /**
   * The generation of the DNS cache when the session started. The generation increases whenever the cache is
   * invalidated. Lookups from earlier generations may be outdated, so they are not used to match a host name
   * to this peer.
   */
  readonly generation: number;
  /** True if the node has advertised a different address before. */
  readonly hasMoved: boolean;
}

export class SessionTable {
  /** This node's origin, such as `tcp://host:port`. */
  readonly origin: string;
  readonly #options: SessionTableOptions;
  readonly #byNode = new Map<NodeId, PeerSession>();
  readonly #byOrigin = new Map<string, PeerSession>();
  /** The origins of former members, oldest first. */
  readonly #formerOrigins = new Map<string, { readonly nodeId: NodeId; readonly goneMs: number }>();
  readonly #sessionInfo = new Map<NodeId, SessionInfo>();
  readonly #hosts: HostNames;

  constructor(options: SessionTableOptions, hosts: HostNames) {
    this.#hosts = hosts;
    this.#options = options;
    this.origin = this.originOf(options.self);
  }

  get all(): readonly PeerSession[] {
    return [...this.#byNode.values()];
  }

  get isIdle(): boolean {
    return this.all.every((session) => session.isIdle);
  }

  originOf({ address }: Pick<PeerIdentity, 'address'>): string {
    return `${this.#options.scheme}://${formatAddress(address)}`;
  }

  add(session: PeerSession): void {
    this.#byNode.set(session.peer.nodeId, session);
    const origin = this.originOf(session.peer);
    this.#byOrigin.set(origin, session);
    this.#formerOrigins.delete(origin);
    const { nodeId } = session.peer;
    const hasMoved = [...this.#formerOrigins.values()].some((former) => former.nodeId === nodeId);
    this.#sessionInfo.set(nodeId, { generation: this.#hosts.generation, hasMoved });
  }

  /** Removes a session. Returns false if it was no longer the node's current session. */
  remove(session: PeerSession): boolean {
    const { nodeId } = session.peer;
    const origin = this.originOf(session.peer);
    if (this.#byOrigin.get(origin) === session) {
      this.#byOrigin.delete(origin);
      this.#formerOrigins.set(origin, { nodeId, goneMs: this.#options.runtime.monotonicMs() });
      for (const oldest of this.#formerOrigins.keys())
        if (this.#formerOrigins.size > formerOriginsMax) this.#formerOrigins.delete(oldest);
    }
    if (this.#byNode.get(nodeId) !== session) return false;
    this.#sessionInfo.delete(nodeId);
    return this.#byNode.delete(nodeId);
  }

  /** Returns the session with the node, whatever its incarnation. */
  getByNode(nodeId: NodeId): PeerSession | undefined {
    return this.#byNode.get(nodeId);
  }

  /** Returns the session with exactly this incarnation of the node. */
  getByIncarnation({
    nodeId,
    incarnation,
  }: Pick<PeerIdentity, 'nodeId' | 'incarnation'>): PeerSession | undefined {
    const session = this.#byNode.get(nodeId);
    return session?.peer.incarnation === incarnation ? session : undefined;
  }

  /** Returns the session with the node that advertises exactly this origin. */
  getByOrigin(origin: string): PeerSession | undefined {
    return this.#byOrigin.get(origin);
  }

  /** Returns the session with the node at this origin, resolving aliases. */
  getByAlias(origin: string): PeerSession | undefined {
    const known = this.getByOrigin(origin);
    if (known !== undefined) return known;
    const nodeId = this.nodeAt(origin);
    return nodeId === undefined ? undefined : this.#byNode.get(nodeId);
  }

  /**
   * Returns the node at an origin. The host may differ in case, be a name that was dialled, or resolve to the
   * node's IP address.
   */
  nodeAt(origin: string): NodeId | undefined {
    const address = this.#parseOrigin(origin);
    if (address === undefined) return undefined;
    const certain = this.#findWithoutLookup(address);
    if (certain !== undefined) return certain;
    const [match, ...others] = this.#aliasCandidatesFor(address).filter(({ nodeId, address: { host } }) =>
      this.#hosts.isSameHost(address.host, host, this.#sessionInfo.get(nodeId)?.generation ?? 0),
    );
    // If the name doesn't resolve to exactly one member, fall back to the node that answered when this
    // address was last dialled. The address may be a proxy or a mapped port that still leads to that node.
    return match !== undefined && others.length === 0 ? match.nodeId : this.#memberDialledAt(address);
  }

  /**
   * Returns the host names whose lookups decide which member is at an origin, starting with the origin's own.
   * It is empty if no lookup is needed.
   */
  hostsToResolve(origin: string): readonly string[] {
    const address = this.#parseOrigin(origin);
    if (address === undefined || this.#findWithoutLookup(address) !== undefined) return [];
    const hosts = this.#aliasCandidatesFor(address).map((member) => member.address.host);
    return hosts.length === 0 ? [] : [address.host, ...hosts];
  }

  /** Returns true if a former member advertised this origin. */
  isFormerMemberOrigin(origin: string): boolean {
    return this.#formerOrigins.has(origin);
  }

  /** Explains why an address leads to no member, and what to do. */
  explainNoMember(actor: string): string {
    const members = this.#origins;
    const listed = members.slice(0, listedMembersMax).join(', ');
    const more = members.length > listedMembersMax ? ` and ${members.length - listedMembersMax} more` : '';
    const advice = this.#adviceFor(splitAddress(actor).origin);
    return `No member of the cluster is at ${actor}; members are at ${listed}${more}. ${advice}`;
  }

  noRouteError(actor: string): ActorError {
    const details = { actor, members: this.#origins };
    return new ActorError('ACTOR_NO_ROUTE', this.explainNoMember(actor), { details });
  }

  get #origins(): readonly string[] {
    return [this.origin, ...this.#byOrigin.keys()];
  }

  #adviceFor(origin: string): string {
    const address = this.#parseOrigin(origin);
    if (address === undefined) return `Write the address as ${this.#options.scheme}://host:port/path.`;
    const [host] = this.hostsToResolve(origin);
    const failure = host === undefined ? undefined : this.#hosts.failureOf(host);
    return failure === undefined
      ? `If that node is running, join it first: await cluster.join('${formatAddress(address)}').`
      : `The DNS lookup of ${host} failed (${failure}). Check the name, or use the address that the member advertises.`;
  }

  /**
   * Returns the member that an address identifies without a DNS lookup: either the member advertises it, or
   * the member answered when it was dialled and has kept its own address since.
   */
  #findWithoutLookup(address: NodeAddress): NodeId | undefined {
    const origin = this.originOf({ address });
    if (origin === this.origin) return this.#options.self.nodeId;
    const advertising = this.#byOrigin.get(origin);
    if (advertising !== undefined) return advertising.peer.nodeId;
    const dialled = this.#memberDialledAt(address);
    return dialled === undefined || this.#sessionInfo.get(dialled)?.hasMoved === true ? undefined : dialled;
  }

  /** Returns the member that answered when the address was last dialled. */
  #memberDialledAt(address: NodeAddress): NodeId | undefined {
    const { addresses, self } = this.#options;
    const nodeId = addresses.nodeAt(address);
    return nodeId !== undefined && (nodeId === self.nodeId || this.#byNode.has(nodeId)) ? nodeId : undefined;
  }

  /** Returns the members for which the address could be an alias, which are those with the same port. */
  #aliasCandidatesFor(address: NodeAddress): readonly PeerIdentity[] {
    const { self, runtime } = this.#options;
    const members = [self, ...this.all.map(({ peer }) => peer)].filter(
      (member) => member.address.port === address.port,
    );
    const former = this.#formerOrigins.get(this.originOf({ address }));
    if (former === undefined || !this.#hosts.isDnsName(address.host)) return members;
    const isRecent = runtime.monotonicMs() < former.goneMs + staleDnsWindowMs;
    return isRecent ? members.filter(({ nodeId }) => nodeId === former.nodeId) : members;
  }

  /**
   * Parses an origin into a host and port. Returns undefined if it is malformed or uses another transport's
   * scheme.
   */
  #parseOrigin(origin: string): NodeAddress | undefined {
    const [written = ''] = origin.split('://', 1);
    if (written.trim().toLowerCase() !== this.#options.scheme) return undefined;
    try {
      return parseAddress(origin);
    } catch (error) {
      if (isActorError(error, 'ACTOR_CONFIG_INVALID')) return undefined;
      throw error;
    }
  }
}
