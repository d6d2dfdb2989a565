// The member table, with one record per node id, and the rules for merging another node's table into it. It
// has no I/O. Records are ordered by (incarnation, version). The statuses `left` and `dead` are final
// whatever the version, so a node that was declared dead can only return as a new incarnation.

import { createHash } from 'node:crypto';
import { formatAddress, type Member, type MembershipEvent, type NodeAddress, type NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';

export interface MemberTableOptions {
  readonly membersMax: number;
}

/** Returns true if the member is dead or has left. */
export function isDeadOrLeft(member: Member): boolean {
  return member.status === 'dead' || member.status === 'left';
}

export class MemberTable {
  readonly #membersMax: number;
  readonly #records = new Map<NodeId, Member>();
  #self: Member;
  #cachedLiveMembers: readonly Member[] | undefined;
  #cachedAllMembers: readonly Member[] | undefined;
  #digestCache: string | undefined;

  constructor(self: Member, options: MemberTableOptions) {
    this.#self = self;
    this.#membersMax = options.membersMax;
  }

  get self(): Member {
    return this.#self;
  }

  get(nodeId: NodeId): Member | undefined {
    return nodeId === this.#self.nodeId ? this.#self : this.#records.get(nodeId);
  }

  /**
   * Returns the alive and suspect members, including this node, sorted by id. The array is cached until the
   * table changes.
   */
  liveMembers(): readonly Member[] {
    this.#cachedLiveMembers ??= Object.freeze(
      [...this.#records.values(), this.#self]
        .filter((member) => !isDeadOrLeft(member))
        .sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1)),
    );
    return this.#cachedLiveMembers;
  }

  otherLiveMembers(): readonly Member[] {
    return this.liveMembers().filter((member) => member.nodeId !== this.#self.nodeId);
  }

  /** Returns true if this exact incarnation of the peer is a live member. */
  isLive(peer: PeerIdentity): boolean {
    const member = this.get(peer.nodeId);
    return member?.incarnation === peer.incarnation && !isDeadOrLeft(member);
  }

  /** Returns true if another node's table says that this incarnation is dead or has left. */
  isDeclaredDeadIn(records: readonly Member[]): boolean {
    const { nodeId, incarnation } = this.#self;
    return records.some(
      (each) => each.nodeId === nodeId && each.incarnation === incarnation && isDeadOrLeft(each),
    );
  }

  /** Returns true if another node's table says that this incarnation is dead, has left or has a successor. */
  isEndedIn(records: readonly Member[]): boolean {
    const { nodeId, incarnation } = this.#self;
    const isReplaced = records.some((each) => each.nodeId === nodeId && each.incarnation > incarnation);
    return isReplaced || this.isDeclaredDeadIn(records);
  }

  /**
   * Returns the live members of another node's table that are unknown, suspected or dead here. A known member is
   * returned as this table's own record.
   */
  unreachableAmong(records: readonly Member[]): readonly Member[] {
    return records.flatMap((record) => {
      if (isDeadOrLeft(record)) return [];
      const known = this.get(record.nodeId);
      if (known === undefined || known.incarnation < record.incarnation) return [record];
      const isUnreachable = known.status === 'suspect' || known.status === 'dead';
      return isUnreachable && known.incarnation === record.incarnation ? [known] : [];
    });
  }

  /**
   * Returns the records to merge from another node's table. Live records come first, so that a member that was
   * replaced is reported as replaced and not as unreachable.
   *
   * A table whose live members are outnumbered by its dead ones may come from the smaller side of a partition.
   * Its deaths of unknown members are left out, because they would bar this node from joining the larger side.
   */
  recordsToMerge(records: readonly Member[]): readonly Member[] {
    const live = records.filter((each) => !isDeadOrLeft(each));
    const isMinority =
      live.length > 0 && records.filter((each) => each.status === 'dead').length > live.length;
    const ended = records.filter(
      ({ nodeId, status }) =>
        status === 'left' || (status === 'dead' && (!isMinority || this.get(nodeId) !== undefined)),
    );
    return [...live, ...ended];
  }

  /**
   * Returns true if another node's table comes from the side of a partition that must restart. Its own side
   * consists of its live members, and the other side of its dead members that are alive here.
   *
   * An even split counts only if this node has lost contact with the sender. Otherwise it was merely paused.
   */
  isFromLosingSide(records: readonly Member[], by: NodeId): boolean {
    const ours = records.filter(({ nodeId, incarnation, status }) => {
      const known = this.get(nodeId);
      return status === 'dead' && known?.status === 'alive' && known.incarnation === incarnation;
    });
    if (ours.length === 0) return false;
    const theirs = records.filter((each) => !isDeadOrLeft(each));
    if (theirs.length === ours.length && this.get(by)?.status === 'alive') return false;
    return !this.#losesTo(theirs, ours, by);
  }

  /**
   * Returns true if this node's side of a healed partition must restart. During the partition, each side has
   * declared the other dead, so one of them has to rejoin. The smaller side restarts. If both have the same
   * size, the side that contains the lowest node id stays.
   *
   * @param records - The member table of the other side.
   * @param by - The node that sent that table.
   */
  mustRestartAfterPartition(records: readonly Member[], by: NodeId): boolean {
    const theirs = records.filter((each) => !isDeadOrLeft(each));
    return this.#losesTo(theirs, this.liveMembers(), by);
  }

  /**
   * Returns all records, including dead and departed members, in the order in which a peer should merge them.
   * The array is cached until the table changes.
   */
  all(): readonly Member[] {
    this.#cachedAllMembers ??= [
      ...this.liveMembers(),
      ...(isDeadOrLeft(this.#self) ? [this.#self] : []),
      ...this.tombstones(),
    ];
    return this.#cachedAllMembers;
  }

  /** Returns the remembered dead and departed members, oldest first. */
  tombstones(): readonly Member[] {
    return [...this.#records.values()].filter(isDeadOrLeft);
  }

  /** Returns the addresses of dead members that no live member uses, in order of death. */
  lostAddresses(): readonly NodeAddress[] {
    const live = new Set(this.liveMembers().map((member) => formatAddress(member.address)));
    const lostAddresses = this.tombstones().filter(
      ({ status, address }) => status === 'dead' && !live.has(formatAddress(address)),
    );
    return lostAddresses.map(({ address }) => address);
  }

  /**
   * Returns a hash of the live members' incarnations and versions. It leaves out suspicions, which are local
   * to each node.
   */
  digest(): string {
    this.#digestCache ??= createHash('sha256')
      .update(JSON.stringify(this.liveMembers().map((each) => [each.nodeId, each.incarnation, each.version])))
      .digest('hex')
      .slice(0, 16);
    return this.#digestCache;
  }

  setSelf(self: Member): void {
    this.#self = self;
    this.#invalidateCaches();
  }

  /** Merges the record of another node into the table, and returns the resulting membership events. */
  merge(record: Member): readonly MembershipEvent[] {
    const known = this.#records.get(record.nodeId);
    if (known !== undefined && record.incarnation < known.incarnation) return [];
    if (known?.incarnation === record.incarnation) return this.#mergeSameIncarnation(known, record);
    if (isDeadOrLeft(record)) return this.#mergeTombstone(known, record);
    if (this.liveMembers().length >= this.#membersMax && (known === undefined || isDeadOrLeft(known)))
      return [];
    const occupant = this.#findByAddress(record.address, record.nodeId);
    // Two nodes claim the same address, but only one process can listen on it. The node with the lower
    // incarnation started earlier, so it must be dead.
    if (occupant !== undefined && occupant.incarnation > record.incarnation) {
      return this.#mergeTombstone(known, { ...record, status: 'dead' });
    }
    const events: MembershipEvent[] = [];
    for (const replaced of [known, occupant]) {
      if (replaced !== undefined && !isDeadOrLeft(replaced) && replaced.nodeId !== this.#self.nodeId) {
        events.push(this.#markDeadOrLeft(replaced, 'dead', 'replaced'));
      }
    }
    const member = this.#put({ ...record, status: 'alive' });
    events.push({ kind: 'member-up', member });
    return events;
  }

  /** Marks a member as a suspect on this node. Returns undefined if the member's status is not `alive`. */
  markSuspect(nodeId: NodeId): MembershipEvent | undefined {
    const member = this.#records.get(nodeId);
    if (member?.status !== 'alive') return undefined;
    return { kind: 'member-suspect', member: this.#put({ ...member, status: 'suspect' }) };
  }

  /** Marks a suspect as alive again on this node. Returns undefined if the member is not a suspect. */
  clearSuspicion(nodeId: NodeId): MembershipEvent | undefined {
    const member = this.#records.get(nodeId);
    if (member?.status !== 'suspect') return undefined;
    return { kind: 'member-reachable', member: this.#put({ ...member, status: 'alive' }) };
  }

  #losesTo(theirs: readonly Member[], ours: readonly Member[], by: NodeId): boolean {
    if (theirs.length !== ours.length) return theirs.length > ours.length;
    const [theirLowest = by] = theirs.map((each) => each.nodeId).sort();
    const [ourLowest = this.#self.nodeId] = ours.map((each) => each.nodeId).sort();
    return theirLowest === ourLowest ? by < this.#self.nodeId : theirLowest < ourLowest;
  }

  #mergeSameIncarnation(known: Member, record: Member): readonly MembershipEvent[] {
    if (isDeadOrLeft(known)) {
      // One node may record `dead` and another `left`. Both have already emitted an event, but the tables
      // converge on `left`.
      if (known.status === 'dead' && record.status === 'left') this.#put({ ...known, status: 'left' });
      return [];
    }
    if (record.status === 'dead' || record.status === 'left') {
      return [this.#markDeadOrLeft(known, record.status, 'unreachable')];
    }
    if (record.version <= known.version) return [];
    const member = this.#put({ ...known, version: record.version, metadata: record.metadata });
    const isSame = JSON.stringify(known.metadata) === JSON.stringify(record.metadata);
    return isSame ? [] : [{ kind: 'member-updated', member }];
  }

  #mergeTombstone(known: Member | undefined, record: Member): readonly MembershipEvent[] {
    const wasLive = known !== undefined && !isDeadOrLeft(known);
    const events = wasLive ? [this.#markDeadOrLeft(known, 'dead', 'replaced')] : [];
    this.#put(record);
    this.#evictOldTombstones();
    return events;
  }

  #markDeadOrLeft(
    member: Member,
    status: 'dead' | 'left',
    reason: 'unreachable' | 'replaced',
  ): MembershipEvent {
    // Delete the record before inserting it again, which moves it to the end of the map. Dead and departed
    // members are thus ordered by when they died or left.
    this.#records.delete(member.nodeId);
    const tombstones = this.#put({ ...member, status });
    this.#evictOldTombstones();
    return status === 'left'
      ? { kind: 'member-left', member: tombstones }
      : { kind: 'member-dead', member: tombstones, reason };
  }

  #put(member: Member): Member {
    const frozen = Object.freeze(member);
    this.#records.set(member.nodeId, frozen);
    this.#invalidateCaches();
    return frozen;
  }

  #findByAddress(address: NodeAddress, exceptId: NodeId): Member | undefined {
    const key = formatAddress(address);
    return this.liveMembers().find((each) => each.nodeId !== exceptId && formatAddress(each.address) === key);
  }

  // Dead and departed members stay as tombstones, so that stale records can't revive them. The oldest beyond
  // `membersMax` are evicted.
  #evictOldTombstones(): void {
    const tombstones = this.tombstones();
    for (const member of tombstones.slice(0, Math.max(0, tombstones.length - this.#membersMax))) {
      this.#records.delete(member.nodeId);
    }
  }

  #invalidateCaches(): void {
    this.#cachedLiveMembers = undefined;
    this.#cachedAllMembers = undefined;
    this.#digestCache = undefined;
  }
}
