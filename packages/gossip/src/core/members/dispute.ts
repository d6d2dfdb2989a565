// A dispute decides which of two nodes restarts after one has declared the other dead. The node on the smaller
// side of the partition does. The accused node's member table may still include the other side, so it counts
// the members that ack its pings: a member that considers it dead never does.
import type { NodeId } from '@actor/core';
import type { Accusation, Recipient } from '../message.ts';
import type { SwimSettings } from '../settings.ts';
import type { MemberTable } from './member-table.ts';
import { rollCallMinMs } from './roll-call.ts';

export interface DisputeOptions {
  readonly accused: NodeId;
  readonly accuser: Recipient;
  /** The version of the accuser's `alive` message. A notice in reply must name it. */
  readonly accuserVersion: number;
  readonly accusation: Accusation;
  /** False if the accused node has noticed no failure, which means that it was paused and not cut off. */
  readonly hasLostContact: boolean;
  /** If the two nodes have declared each other dead, and only one of them had a majority for that, this names it. */
  readonly majorityHolder?: 'accused' | 'accuser' | undefined;
  readonly members: MemberTable;
  readonly settings: SwimSettings;
  readonly ping: (row: number) => void;
}

export class Dispute {
  readonly options: DisputeOptions;
  readonly #side: Set<NodeId>;
  readonly #opponents: Set<NodeId>;
  readonly #deadlineMs: number;
  #dueMs: number;

  constructor(options: DisputeOptions, nowMs: number) {
    const { accused, accuser, settings } = options;
    this.options = options;
    this.#side = new Set([accused]);
    this.#opponents = new Set([accuser.nodeId]);
    this.#dueMs = nowMs;
    this.#deadlineMs = nowMs + Math.max(settings.probeIntervalMs, rollCallMinMs);
  }

  get dueMs(): number {
    return this.#dueMs;
  }

  /** True if the accused node loses even if every member that hasn't sent a death notice is on its side. */
  get isHopeless(): boolean {
    const ids = this.options.members.list().map(({ nodeId }) => nodeId);
    return this.#losesWith(ids.filter((nodeId) => !this.#opponents.has(nodeId)));
  }

  addSupporter(nodeId: NodeId): void {
    this.#side.add(nodeId);
  }

  addOpponent(nodeId: NodeId): void {
    this.#side.delete(nodeId);
    this.#opponents.add(nodeId);
  }

  /** Returns the outcome for the accused node, or undefined while its side is still being counted. */
  advance(nowMs: number): 'won' | 'lost' | undefined {
    const { members, settings, ping } = this.options;
    if (!this.#losesWith([...this.#side])) return 'won';
    if (nowMs < this.#dueMs) return undefined;
    if (nowMs >= this.#deadlineMs) return 'lost';
    for (const row of members.rows()) if (!this.#side.has(members.nodeId(row))) ping(row);
    this.#dueMs = nowMs + settings.probeIntervalMs;
    return undefined;
  }

  /**
   * Returns true if the accused's side loses to the accuser's. The larger side wins. On a tie, a side with a majority
   * wins; failing that, a node that was paused loses; failing that, the side with the lowest node id wins.
   */
  #losesWith(side: readonly NodeId[]): boolean {
    const { accused, accuser, accusation, hasLostContact, majorityHolder } = this.options;
    const { members, first } = accusation;
    if (members !== side.length) return members > side.length;
    if (majorityHolder !== undefined) return majorityHolder === 'accuser';
    // If this side is a majority, the tie is false: the accuser still counts members that it can no longer reach.
    const known = this.options.members.list();
    if (known.some(({ nodeId }) => nodeId === accuser.nodeId) && 2 * side.length > known.length) return false;
    if (!hasLostContact) return true;
    const [ownFirst = ''] = [...side].sort();
    // If both report the same lowest id, the two nodes are not on separate sides. The lower id of the two wins.
    return first === ownFirst ? accuser.nodeId < accused : first < ownFirst;
  }
}
