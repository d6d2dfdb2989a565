// The present session with each peer: by its node, and by the address that refs have.

import {
  ActorError,
  formatAddress,
  isActorError,
  type NodeAddress,
  type NodeId,
  parseAddress,
} from '@actor/core';
import type { AddressBook, PeerIdentity } from '@actor/core/plugin';
import type { HostNames } from './host-names.ts';
import type { PeerSession } from './peer-session.ts';
import type { Peer } from './peer.ts';
import { splitAddress } from './remote-recipient.ts';

export interface SessionTableOptions {
  /** Knows nodes also by the names that they were dialled by. */
  readonly addresses: Pick<AddressBook, 'nodeAt'>;
  readonly self: Peer;
  /** The transport's kind, the scheme of addresses. */
  readonly scheme: string;
}

/** So many members are named to whoever asks for one that is none. */
const listedMax = 8;
const formerMax = 1_024;

export class SessionTable {
  /** Where this node is reached: `tcp://host:port`. */
  readonly origin: string;
  readonly #options: SessionTableOptions;
  readonly #byNode = new Map<NodeId, PeerSession>();
  readonly #byOrigin = new Map<string, PeerSession>();
  /** The origins of members that are gone, the oldest first. */
  readonly #former = new Set<string>();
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

  originOf({ address }: Pick<Peer, 'address'>): string {
    return `${this.#options.scheme}://${formatAddress(address)}`;
  }

  add(session: PeerSession): void {
    this.#byNode.set(session.peer.nodeId, session);
    const origin = this.originOf(session.peer);
    this.#byOrigin.set(origin, session);
    this.#former.delete(origin);
  }

  /** False when the node has another one already. */
  remove(session: PeerSession): boolean {
    const origin = this.originOf(session.peer);
    if (this.#byOrigin.get(origin) === session) {
      this.#byOrigin.delete(origin);
      this.#former.add(origin);
      for (const oldest of this.#former) if (this.#former.size > formerMax) this.#former.delete(oldest);
    }
    return this.#byNode.get(session.peer.nodeId) === session && this.#byNode.delete(session.peer.nodeId);
  }

  /** With whatever incarnation of the node. */
  ofNode(nodeId: NodeId): PeerSession | undefined {
    return this.#byNode.get(nodeId);
  }

  /** With exactly this incarnation. */
  of({ nodeId, incarnation }: Pick<PeerIdentity, 'nodeId' | 'incarnation'>): PeerSession | undefined {
    const session = this.#byNode.get(nodeId);
    return session?.peer.incarnation === incarnation ? session : undefined;
  }

  /** With whoever is at the origin, as the nodes write it. */
  atOrigin(origin: string): PeerSession | undefined {
    return this.#byOrigin.get(origin);
  }

  /** With whoever is at the origin, however that is written. */
  at(origin: string): PeerSession | undefined {
    const known = this.atOrigin(origin);
    if (known !== undefined) return known;
    const nodeId = this.nodeAt(origin);
    return nodeId === undefined ? undefined : this.#byNode.get(nodeId);
  }

  /** Returns the node at an origin that may use other letters, a name that was dialled, or a name that resolves to the node's IP address. */
  nodeAt(origin: string): NodeId | undefined {
    const { addresses, self } = this.#options;
    const address = this.#parse(origin);
    if (address === undefined) return undefined;
    const plain = this.originOf({ address });
    if (plain === this.origin) return self.nodeId;
    const known = this.#byOrigin.get(plain)?.peer.nodeId ?? addresses.nodeAt(address);
    if (known !== undefined && (known === self.nodeId || this.#byNode.has(known))) return known;
    const [match, ...others] = this.#candidatesFor(address).filter((member) =>
      this.#hosts.isSameHost(address.host, member.address.host),
    );
    // A name with the IP addresses of several members identifies none of them.
    return others.length === 0 ? match?.nodeId : undefined;
  }

  /** Returns the hosts that decide whether an origin is another name of a member. It is empty when no lookup could make it one. */
  hostsBehind(origin: string): readonly string[] {
    const address = this.#parse(origin);
    if (address === undefined) return [];
    const hosts = this.#candidatesFor(address).map((member) => member.address.host);
    return hosts.length === 0 ? [] : [address.host, ...hosts];
  }

  /** Whether a member has advertised this origin and is gone. */
  isFormer(origin: string): boolean {
    return this.#former.has(origin);
  }

  /** Explains why an address leads to no member, and what to do. */
  whyNoMemberAt(actor: string): string {
    const members = this.#origins;
    const listed = members.slice(0, listedMax).join(', ');
    const more = members.length > listedMax ? ` and ${members.length - listedMax} more` : '';
    const address = this.#parse(splitAddress(actor).origin);
    const advice =
      address === undefined
        ? `Write the address as ${this.#options.scheme}://host:port/path.`
        : `If that node is running, join it first: await cluster.join('${formatAddress(address)}').`;
    return `No member of the cluster is at ${actor}; members are at ${listed}${more}. ${advice}`;
  }

  noMemberAt(actor: string): ActorError {
    const details = { actor, members: this.#origins };
    return new ActorError('ACTOR_NO_ROUTE', this.whyNoMemberAt(actor), { details });
  }

  get #origins(): readonly string[] {
    return [this.origin, ...this.#byOrigin.keys()];
  }

  /** The address of a former member is never another name: its IP address may have passed to a different node. */
  #candidatesFor(address: NodeAddress): readonly Peer[] {
    if (this.isFormer(this.originOf({ address }))) return [];
    const members = [this.#options.self, ...this.all.map(({ peer }) => peer)];
    return members.filter((member) => member.address.port === address.port);
  }

  /** Returns undefined for an origin of another scheme, or one that is not an address. */
  #parse(origin: string): NodeAddress | undefined {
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
