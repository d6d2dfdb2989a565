// Shard ownership without consensus: each node computes the owners from its own view of the membership, using
// rendezvous hashing. Nodes with the same view agree. While views differ, a shard may have two owners or
// none. See Thaler and Ravishankar, "Using name-based mappings to increase hit rates", 1998.

import {
  ActorError,
  formatAddress,
  isActorError,
  type Member,
  type Metadata,
  type NodeId,
  type Runtime,
  type Timer,
  type Unsubscribe,
} from '@actor/core';
import { homeOf } from '@actor/core/internal';
import type { Membership } from '@actor/core/plugin';
import {
  type HostedEntityType,
  requiredStateVersion,
  withRequiredStateVersion,
  HostingParser,
  encodeHostedTypes,
} from './hosting.ts';
import { noStateVersion } from './host.ts';
import { KeepMajority } from './keep-majority.ts';
import type { Owner, Ownership } from './ownership.ts';
import { hasMetadata } from './placement.ts';
import type { ChangedTypes, EntityTypeSpec } from './entity-type-spec.ts';

export interface ObservedOwnershipOptions {
  readonly nodeId: NodeId;
  readonly scheme: string;
  readonly runtime: Runtime;
  readonly membership: Pick<Membership, 'members'>;
  /** Returns this node's metadata. */
  readonly metadata: () => Metadata;
  /**
   * Publishes the {@link ObservedOwnership.types | entity types} that this node hosts to the other members.
   */
  readonly announce: () => void;
}

const membershipStableAfterMs = 10_000;

interface CachedOwners {
  /** The value of `#changeCount` when this cache entry was last validated. */
  readonly change: number;
  readonly hosts: readonly HostingMember[];
  readonly shards: readonly (Member | undefined)[];
}

interface HostingMember {
  readonly member: Member;
  readonly hosting: HostedEntityType;
}

interface LocalHosting extends HostedEntityType {
  readonly where: Metadata;
}

interface EncodedEntityTypes {
  readonly metadata: Metadata;
  readonly types: Metadata;
}

export class ObservedOwnership implements Ownership {
  readonly #options: ObservedOwnershipOptions;
  readonly #majorityRule = new KeepMajority(membershipStableAfterMs);
  readonly #localEntityTypes = new Map<string, LocalHosting>();
  /** The entity types whose shards this node doesn't accept. */
  readonly #declinedTypes = new Set<string>();
  readonly #listeners = new Set<(types: ChangedTypes) => void>();
  /**
   * The owners of each entity type's shards. They are computed on first use and cached until the type's hosts
   * change.
   */
  readonly #owners = new Map<string, CachedOwners>();
  /**
   * The parsed metadata of each member. It is cached because hundreds of entity types are looked up after
   * each change.
   */
  readonly #hostingParsersByNode = new Map<NodeId, HostingParser>();
  /**
   * The entity types whose entries in members' metadata have changed since the listeners were last called.
   */
  #changedEntityTypes = new Set<string>();
  /**
   * The cached value of `types` and the node metadata it was computed for. New entity types are appended to
   * it.
   */
  #encodedEntityTypes: EncodedEntityTypes | undefined;
  #changeCount = 0;
  #timer: Timer | undefined;
  #isMetadataFull = false;
  #isStopped = false;

  constructor(options: ObservedOwnershipOptions) {
    this.#options = options;
  }

  /** Handles a membership change. @param left - The id of a node that left gracefully. */
  handleMembershipChange(left?: NodeId): void {
    if (this.#isStopped) return;
    if (left !== undefined) this.#majorityRule.recordLeave(left);
    this.#readMembers();
    this.#notifyListeners();
  }

  /** Handles a change that affects only the members' metadata. */
  handleMetadataChange(): void {
    if (this.#isStopped) return;
    const { isHeld } = this;
    const affectsAll = this.#readMembers() || this.isHeld !== isHeld;
    this.#notifyListeners(affectsAll ? undefined : this.#changedEntityTypes);
  }

  host(spec: EntityTypeSpec, stateVersion = 1): Promise<void> {
    const known = this.#conflictingShardCount(spec);
    if (known !== undefined) return Promise.reject(shardCountError(spec.name, known));
    try {
      this.admit(spec, stateVersion);
    } catch (error) {
      return Promise.reject(error);
    }
    if (this.#declinedTypes.has(spec.name)) this.setAcceptsShards(spec.name, false);
    // An earlier `admit` call may have added the entity type before the listener for that type was
    // subscribed, so notify the listeners again.
    this.#notifyListeners(this.#changedEntityTypes.add(spec.name));
    return Promise.resolve();
  }

  setAcceptsShards(type: string, isAccepting: boolean): void {
    if (isAccepting) this.#declinedTypes.delete(type);
    else this.#declinedTypes.add(type);
    if (!this.#localEntityTypes.has(type)) return;
    try {
      this.#publishEntityTypes();
    } catch (error) {
      // The announcement doesn't fit in the metadata, so the shards stay on this node.
      if (!isActorError(error, 'ACTOR_CONFIG_INVALID')) throw error;
      this.#declinedTypes.delete(type);
      this.#publishEntityTypes();
    }
  }

  /**
   * Adds an entity type to this node's metadata. This is the synchronous part of `host`, which registers an
   * entity type.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the entity type doesn't fit in the node's metadata.
   */
  admit(spec: EntityTypeSpec, stateVersion = 1): void {
    const { name, shards, where } = spec;
    // Skip an entity type whose shard count differs from the cluster's, because the nodes would disagree on
    // its owners. The `host` method reports that error.
    if (this.#localEntityTypes.has(name) || this.#conflictingShardCount(spec) !== undefined) return;
    const localHosting = { shards, where, stateVersion, neededVersion: 1, outgrown: 0n };
    const metadata = this.#options.metadata();
    const types = encodeHostedTypes(hasMetadata(metadata, where) ? [[name, localHosting]] : [], this.types);
    this.#localEntityTypes.set(name, localHosting);
    try {
      this.#publishEntityTypes({ metadata, types });
    } catch (error) {
      this.#localEntityTypes.delete(name);
      this.#encodedEntityTypes = undefined;
      if (this.#declinedTypes.size === 0) throw error;
      // The announcements of declined types must not take the space of an entity type.
      this.#declinedTypes.clear();
      this.admit(spec, stateVersion);
    }
  }

  /**
   * The metadata that lists the entity types this node hosts. It omits types whose `where` filter excludes
   * this node.
   */
  get types(): Metadata {
    const metadata = this.#options.metadata();
    if (this.#encodedEntityTypes?.metadata === metadata) return this.#encodedEntityTypes.types;
    const types = encodeHostedTypes(
      [...this.#localEntityTypes]
        .filter(([, { where }]) => hasMetadata(metadata, where))
        .map(([name, hosting]) => [
          name,
          this.#declinedTypes.has(name) ? { ...hosting, stateVersion: noStateVersion } : hosting,
        ]),
    );
    this.#encodedEntityTypes = { metadata, types };
    return types;
  }

  entityTypes(): readonly string[] {
    return this.#options.membership
      .members()
      .flatMap((member) => [...this.#entityTypesHostedBy(member).keys()]);
  }

  shardsOf(type: string): number | undefined {
    for (const member of this.#options.membership.members()) {
      const hosting = this.#entityTypesHostedBy(member).get(type);
      if (hosting !== undefined) return hosting.shards;
    }
    return undefined;
  }

  ownerOf(type: string, shard: number): Owner | undefined {
    const owner = this.#ownersOf(type)[shard];
    if (owner === undefined) return undefined;
    const { nodeId, address } = owner;
    const isHere = nodeId === this.#options.nodeId;
    const origin = `${this.#options.scheme}://${formatAddress(address)}`;
    const isMoveVoluntary = !isHere && this.#localEntityTypes.has(type);
    return { nodeId, origin, epoch: undefined, isHere, isLeaving: false, isMoveVoluntary };
  }

  get isHeld(): boolean {
    return !this.#isStopped && this.#majorityRule.hasMajority;
  }

  get outage(): ActorError | undefined {
    if (this.#majorityRule.hasMajority) return undefined;
    const message =
      'This node can reach only a minority of the cluster, so it runs no entities until enough nodes are reachable again.';
    return new ActorError('ACTOR_NO_QUORUM', message, { outcome: 'none' });
  }

  /**
   * Announces that a shard needs a newer state version, so that all nodes choose its owner among the members
   * that can read it.
   */
  reportUnreadableState(
    type: string,
    shard: number,
    _epoch: number | undefined,
    stateVersion: number,
  ): boolean {
    const known = this.#localEntityTypes.get(type);
    if (known === undefined) return false;
    const hosting = withRequiredStateVersion(known, shard, stateVersion);
    if (hosting !== known && !this.#isMetadataFull)
      try {
        this.#localEntityTypes.set(type, hosting);
        this.#publishEntityTypes();
      } catch (error) {
        // The announcement doesn't fit in the metadata, so the shard stays on this node.
        if (!isActorError(error, 'ACTOR_CONFIG_INVALID')) throw error;
        this.#isMetadataFull = true;
        this.#localEntityTypes.set(type, known);
        this.#publishEntityTypes();
      }
    return this.ownerOf(type, shard)?.isHere === false;
  }

  /**
   * Does nothing. Without a consensus, an owner doesn't have to give up a shard, because every node computes
   * the new owner from its own member list.
   */
  release(): boolean {
    return false;
  }

  /** Does nothing, because ownership without consensus has no epochs. */
  surpass(): Promise<void> {
    return Promise.resolve();
  }

  onChange(listener: (types: ChangedTypes) => void): Unsubscribe {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  handOver(retained?: ReadonlySet<string>): void {
    for (const type of this.#localEntityTypes.keys())
      if (retained?.has(type) !== true) this.#localEntityTypes.delete(type);
    this.#publishEntityTypes();
  }

  /**
   * Does nothing, because the other nodes already took over this node's shards when `handOver` was called.
   */
  leave(): Promise<void> {
    return Promise.resolve();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Returns the cluster's shard count for the entity type if it differs from the given one, else undefined.
   */
  #conflictingShardCount({ name, shards }: EntityTypeSpec): number | undefined {
    const known = this.shardsOf(name);
    return known === shards ? undefined : known;
  }

  /**
   * Publishes this node's entity types. @param encoded - The new value of `types`, if the caller has already
   * computed it.
   */
  #publishEntityTypes(encoded?: EncodedEntityTypes): void {
    this.#encodedEntityTypes = encoded;
    this.#options.announce();
    this.handleMetadataChange();
  }

  /** Parses the members' metadata. Returns true if the set of members has changed. */
  #readMembers(): boolean {
    const { membership, runtime } = this.#options;
    const members = membership.members();
    for (const member of members) this.#entityTypesHostedBy(member);
    const names = members.map(({ nodeId }) => nodeId);
    if (this.#hostingParsersByNode.size > names.length)
      for (const nodeId of this.#hostingParsersByNode.keys())
        if (!names.includes(nodeId)) this.#hostingParsersByNode.delete(nodeId);
    if (!this.#majorityRule.recordMembers(names, runtime.monotonicMs())) return false;
    this.#timer?.cancel();
    this.#timer = runtime.after(membershipStableAfterMs, () => this.#onMembershipStable());
    return true;
  }

  #onMembershipStable(): void {
    const { hasMajority } = this.#majorityRule;
    this.#majorityRule.adoptMembersIfStable(this.#options.runtime.monotonicMs());
    if (this.#majorityRule.hasMajority !== hasMajority) this.#notifyListeners();
  }

  #notifyListeners(types?: ChangedTypes): void {
    this.#changedEntityTypes = new Set();
    this.#changeCount += 1;
    for (const listener of this.#listeners) listener(types);
  }

  #ownersOf(type: string): readonly (Member | undefined)[] {
    const known = this.#owners.get(type);
    if (known?.change === this.#changeCount) return known.shards;
    const hosts = this.#options.membership.members().flatMap((member) => {
      const hosting = this.#entityTypesHostedBy(member).get(type);
      return hosting === undefined ? [] : [{ member, hosting }];
    });
    const change = this.#changeCount;
    if (known !== undefined && isSameHosts(hosts, known.hosts)) {
      this.#owners.set(type, { ...known, change });
      return known.shards;
    }
    const withNewerStates = hosts.flatMap(({ hosting }) => (hosting.outgrown > 0n ? [hosting] : []));
    const eligibleFor = (version: number) => {
      const eligible = hosts.filter(({ hosting }) => hosting.stateVersion >= version);
      const members = (eligible.length === 0 ? hosts : eligible).map(({ member }) => member);
      return { members, names: members.map(({ nodeId }) => nodeId) };
    };
    const choices = new Map<number, ReturnType<typeof eligibleFor>>();
    const shards = Array.from({ length: this.shardsOf(type) ?? 0 }, (_, shard) => {
      const version = requiredStateVersion(shard, withNewerStates);
      const choice = choices.get(version) ?? eligibleFor(version);
      choices.set(version, choice);
      return choice.members[homeOf(`${type}/${shard}`, choice.names)];
    });
    this.#owners.set(type, { change, hosts, shards });
    return shards;
  }

  #entityTypesHostedBy({ nodeId, metadata }: Member): ReadonlyMap<string, HostedEntityType> {
    const known =
      this.#hostingParsersByNode.get(nodeId) ??
      new HostingParser((type) => this.#changedEntityTypes.add(type));
    this.#hostingParsersByNode.set(nodeId, known);
    return known.read(metadata);
  }
}

/** Returns true if both lists have the same incarnations with the same hosting entries, in the same order. */
function isSameHosts(ours: readonly HostingMember[], theirs: readonly HostingMember[]): boolean {
  const toKey = ({ member: { nodeId, incarnation, address }, hosting }: HostingMember): string => {
    const { shards, stateVersion, neededVersion, outgrown } = hosting;
    return [
      nodeId,
      incarnation,
      formatAddress(address),
      shards,
      stateVersion,
      neededVersion,
      outgrown,
    ].join();
  };
  return ours.length === theirs.length && ours.every((host, at) => toKey(host) === toKey(theirs[at] ?? host));
}

export function shardCountError(name: string, shards: number): ActorError {
  const message = `The cluster already uses ${shards} shards for "${name}". Configure the same number on all nodes; it can't be changed while entities exist.`;
  return new ActorError('ACTOR_CONFIG_INVALID', message, { details: { path: 'shards', value: shards } });
}
