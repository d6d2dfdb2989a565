// What a leader does about the members of its group: it takes in who asked, lets go who leaves, and makes whatever other change is
// due, one at a time. Nothing here outlives its leadership: whoever asked asks the next leader again.
import { ActorError, type NodeId } from '@actor/core';
import type { ConfigChange } from '../core/confchange.ts';
import { type Configuration, isJoint, isVoter, membersOf } from '../core/configuration.ts';
import type { PeerId } from '../core/peer.ts';
import { awaitsVoters, type MemberSight, nextChange } from '../members/autopilot.ts';
import { parsePlace } from '../members/place.ts';
import type { Watermark } from '../members/watermarks.ts';
import type { Applicant, Standing } from './applicant.ts';
import type { Calls } from './calls.ts';
import type { Group } from './group.ts';

export interface MemberChangesOptions {
  readonly group: Group;
  readonly calls: Calls;
  readonly clusterId: string;
  /** Where this node is. */
  readonly place: string;
  readonly votersMax: number;
  readonly voterReplaceAfterMs: number;
  readonly electionTicks: number;
  readonly electionTimeoutMs: number;
  /** Whether the node was taken out of the cluster, and so out of each group. */
  readonly isBarred: (nodeId: NodeId) => boolean;
  /** Whether the node has gone on purpose, and is not back. */
  readonly hasLeft: (nodeId: NodeId) => boolean;
  /** The member is on that node. False when it is on another one that is there. */
  readonly learn: (id: PeerId, nodeId: NodeId) => boolean;
}

/** A follower that lacks no more entries than these has caught up. */
const behindMax = 1_000;
/** Who asks later asks again. */
const applicantsMax = 1_024;

export class MemberChanges {
  readonly #options: MemberChangesOptions;
  /** Where those are that asked to be taken in. */
  readonly #applicants = new Map<PeerId, string>();
  /** Who has the disk of which member, as its node was renamed, or the disk copied. */
  readonly #heirs = new Map<PeerId, PeerId>();
  /** Nodes that go for good, and whether each was told that it may. */
  readonly #leaving = new Map<NodeId, boolean>();
  /** Nodes that are about to stop, and may be back. */
  readonly #stopping = new Set<NodeId>();

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  /** The node goes for good, and waits for nothing any more. */
  isDismissed(nodeId: NodeId): boolean {
    return this.#leaving.get(nodeId) === true;
  }

  /** A node that has gone stays when it is back. */
  look(): void {
    const { calls, place } = this.#options;
    for (const going of [this.#leaving, this.#stopping])
      for (const nodeId of going.keys())
        if (!calls.isLinked(nodeId) && nodeId !== parsePlace(place).nodeId) going.delete(nodeId);
  }

  /** Another node leads. */
  forget(): void {
    this.#applicants.clear();
    this.#heirs.clear();
    this.#leaving.clear();
    this.#stopping.clear();
  }

  /**
   * @throws {@link ActorError} ACTOR_NOT_LEADER with the place of the leader in its details; ACTOR_UNAUTHENTICATED for a node
   * that was taken out, ACTOR_PROTOCOL_MISMATCH for one of another cluster, ACTOR_NAME_TAKEN for one with a copied disk.
   */
  admit({ clusterId, id, place, lastIndex = Infinity, formerId, isStopping = false }: Applicant): Standing {
    const { isBarred, learn } = this.#options;
    this.#demandLead(clusterId);
    const { nodeId } = parsePlace(place);
    if (isBarred(nodeId)) {
      const why = `Node ${nodeId} was taken out; addNode lets it in again.`;
      throw new ActorError('ACTOR_UNAUTHENTICATED', why, { details: { nodeId } });
    }
    if (!learn(id, nodeId))
      throw new ActorError('ACTOR_NAME_TAKEN', 'Another node is this member.', { details: { nodeId } });
    this.#leaving.delete(nodeId);
    if (isStopping) {
      this.#stopping.add(nodeId);
      this.make();
    } else {
      this.#stopping.delete(nodeId);
      if (this.#applicants.size < applicantsMax) this.#applicants.set(id, place);
      if (formerId !== undefined && this.#heirs.size < applicantsMax) this.#heirs.set(formerId, id);
    }
    const { core } = this.#options.group;
    // It has less than it has confirmed, and is about to notice.
    const isForgetful = lastIndex < Math.min(core.progress(id)?.match ?? 0, core.commitIndex);
    return isForgetful ? 'member' : this.standingOf(id, isStopping);
  }

  /** @param isStopping - Whoever stops waits also for observers that don't have the whole log yet. */
  standingOf(id: PeerId, isStopping = false): Standing {
    const { group, votersMax } = this.#options;
    const { configuration, committedConfiguration, id: self } = group.core;
    if (!membersOf(committedConfiguration).includes(id)) return 'applicant';
    const isChanging = configuration !== committedConfiguration || isJoint(configuration);
    if (isChanging || this.#hasNewApplicant() || !this.#see(id).isCaughtUp) return 'member';
    const see = (other: PeerId): MemberSight => {
      const sight = this.#seeNow(other);
      return { ...sight, isCaughtUp: sight.isCaughtUp || isStopping };
    };
    return awaitsVoters({ configuration, self, see, votersMax }) ? 'member' : 'settled';
  }

  /**
   * True once the group counts without that member; until then it has to stay and to ask again.
   * @throws {@link ActorError} ACTOR_NOT_LEADER and ACTOR_PROTOCOL_MISMATCH, as `admit`.
   */
  dismiss({ clusterId, id, place }: Applicant): boolean {
    this.#demandLead(clusterId);
    const { configuration, committedConfiguration } = this.#options.group.core;
    const members = [...membersOf(configuration), ...membersOf(committedConfiguration)];
    const isDismissed = !members.includes(id);
    this.#leaving.set(parsePlace(place).nodeId, isDismissed);
    this.#applicants.delete(id);
    // Whoever goes waits for it.
    this.make();
    return isDismissed;
  }

  /** What the voters have on their disks, as they have confirmed to this leader. */
  get watermarks(): readonly Watermark[] {
    const { core, number: group } = this.#options.group;
    return core.configuration.voters.flatMap((id) => {
      const index = id === core.id ? core.durableIndex : (core.progress(id)?.match ?? 0);
      return index > 0 ? [{ id, group, term: core.term, index: Math.min(index, core.commitIndex) }] : [];
    });
  }

  /** One change is made at a time. The core refuses whatever comes before it is committed, and here it is made again. */
  make(): void {
    const { group, votersMax, voterReplaceAfterMs: replaceAfterMs } = this.#options;
    const { configuration, id: self } = group.core;
    if (isJoint(configuration)) return;
    const changes = this.#admissions(configuration);
    if (changes.length > 0) {
      group.proposeMembers({ kind: 'simple', changes });
      return;
    }
    const see = (id: PeerId): MemberSight => this.#see(id);
    const change = nextChange({ configuration, self, see, votersMax, replaceAfterMs });
    if (change !== undefined) group.proposeMembers(change);
  }

  /** @throws {@link ActorError} as `admit`. */
  #demandLead(clusterId: string): void {
    const { role, leader, configuration } = this.#options.group.core;
    if (clusterId !== this.#options.clusterId)
      throw new ActorError('ACTOR_PROTOCOL_MISMATCH', 'The clusters of these nodes were founded apart.');
    if (role === 'leader') return;
    const details = { place: configuration.places[leader] };
    throw new ActorError('ACTOR_NOT_LEADER', 'This node does not lead.', { details });
  }

  /** Somebody has asked for a place and has none yet: with him there may be votes to give. */
  #hasNewApplicant(): boolean {
    const { places } = this.#options.group.core.configuration;
    return [...this.#applicants].some(
      ([id, place]) => places[id] === undefined && !this.#options.isBarred(parsePlace(place).nodeId),
    );
  }

  /** Who is new begins as an observer; a member only gets its new place. */
  #admissions(configuration: Configuration): readonly ConfigChange[] {
    const { group, isBarred, place: own } = this.#options;
    // This node may have moved, too.
    if (configuration.places[group.core.id] !== undefined) this.#applicants.set(group.core.id, own);
    const changes: ConfigChange[] = [];
    for (const [id, place] of this.#applicants) {
      // Somebody may have taken it out since it asked.
      const isSettled = configuration.places[id] === place || isBarred(parsePlace(place).nodeId);
      if (isSettled) this.#applicants.delete(id);
      else changes.push({ kind: isVoter(configuration, id) ? 'add-voter' : 'add-learner', id, place });
    }
    return changes;
  }

  #see(id: PeerId): MemberSight {
    const { group, electionTicks, electionTimeoutMs, isBarred, hasLeft } = this.#options;
    const { core } = group;
    const nodeId = this.#nodeOf(id);
    const isRemoved = nodeId !== undefined && (isBarred(nodeId) || this.#mayLeave(nodeId));
    const isStopping = nodeId !== undefined && this.#stopping.has(nodeId);
    if (id === core.id) return { isCaughtUp: true, isRemoved, isStopping };
    const progress = core.progress(id);
    const hasLog = progress?.state === 'replicate' && progress.match + behindMax >= core.commitIndex;
    const isCaughtUp = hasLog && (isVoter(core.configuration, id) || !this.#mayBeGone(id));
    const silentTicks = this.#silentTicks(id);
    if (silentTicks < electionTicks) return { isCaughtUp, isRemoved, isStopping };
    // A disk that was wiped comes back as another member.
    const hasSuccessor = this.#successorsOf(id).some((other) => this.#silentTicks(other) < electionTicks);
    const isLost = hasSuccessor || (nodeId !== undefined && hasLeft(nodeId));
    const silentMs = isLost ? Infinity : (silentTicks * electionTimeoutMs) / electionTicks;
    return { isCaughtUp, isRemoved, isStopping, silentMs };
  }

  /**
   * Returns whether an observer that answered a moment ago may have restarted under another name or with another disk. A vote for its
   * old id would be lost for good.
   */
  #mayBeGone(id: PeerId): boolean {
    const { group, calls, electionTicks } = this.#options;
    const nodeId = this.#nodeOf(id);
    const isTwin = (other: PeerId): boolean =>
      other !== id && this.#nodeOf(other) === nodeId && this.#silentTicks(other) < electionTicks;
    return !calls.isLinked(nodeId ?? '') || group.core.configuration.learners.some(isTwin);
  }

  /** Without the patience that a change needs: a voter counts only if it is certain to be there. */
  #seeNow(id: PeerId): MemberSight {
    const { core } = this.#options.group;
    const sight = this.#see(id);
    if (id === core.id || !isVoter(core.configuration, id)) return sight;
    const nodeId = this.#nodeOf(id);
    const hasSuccessor = this.#successorsOf(id).some(
      (other) => this.#silentTicks(other) <= this.#silentTicks(id),
    );
    const hasAnswered = (core.progress(id)?.match ?? 0) > 0;
    // The link of a killed process goes down long before its silence is noticed.
    const isLinked = this.#options.calls.isLinked(nodeId ?? '');
    const isThere = hasAnswered && isLinked && !hasSuccessor && !this.#options.hasLeft(nodeId ?? '');
    return isThere ? sight : { ...sight, silentMs: Infinity };
  }

  /** Other members that its node was or is, and the one that has its disk, if that node is gone. */
  #successorsOf(id: PeerId): readonly PeerId[] {
    const nodeId = this.#nodeOf(id);
    const members = membersOf(this.#options.group.core.configuration);
    const heir = this.#options.calls.isLinked(nodeId ?? '') ? undefined : this.#heirs.get(id);
    return members.filter((other) => other !== id && (this.#nodeOf(other) === nodeId || other === heir));
  }

  /** This node hears itself. */
  #silentTicks(id: PeerId): number {
    return this.#options.group.core.silentTicks(id) ?? 0;
  }

  /** Where all leave at once, the leader is the last, and stays. */
  #mayLeave(nodeId: NodeId): boolean {
    const { core } = this.#options.group;
    const isLeaving = (id: PeerId): boolean => this.#leaving.has(this.#nodeOf(id) ?? '');
    if (!this.#leaving.has(nodeId)) return false;
    return nodeId !== this.#nodeOf(core.id) || !membersOf(core.configuration).every(isLeaving);
  }

  #nodeOf(id: PeerId): NodeId | undefined {
    const place = this.#options.group.core.configuration.places[id];
    return place === undefined ? undefined : parsePlace(place).nodeId;
  }
}
