// The messages of the bootstrap protocol. They are sent as JSON, and the connection identifies the sender.
import type { NodeId } from '@actor/core';
import type { Configuration } from '../core/configuration.ts';
import type { PeerId } from '../core/peer.ts';
import { isNodeReport, type NodeReport } from './node-report.ts';
import { isMemberAddress } from './member-address.ts';
import { areWatermarks, type Watermark } from './watermarks.ts';
import { isObject } from '../checks.ts';

/**
 * The initial state of a cluster. The log of every member starts from it, even if the member joins much
 * later.
 */
export interface InitialClusterState {
  readonly clusterId: string;
  /**
   * The time of the bootstrap, in microseconds since 1970 despite the name. A stored state may have it in
   * milliseconds, or lack it (see `bootstrap-time.ts`).
   */
  readonly foundedMs?: number | undefined;
  /** The initial voters and their addresses. It has no learners and is not joint. */
  readonly configuration: Configuration;
  /** True if a node that knew no other address took part, so that the cluster may have missed an older one. */
  readonly isProvisional?: true | undefined;
}

/**
 * A Paxos ballot, which identifies one bootstrap attempt. Ballots are unique because `proposer` is a unique
 * member id, and each proposer persists its last round so that it never reuses one.
 */
export interface Ballot {
  readonly round: number;
  readonly proposer: PeerId;
}

export const compareBallots = (a: Ballot, b: Ballot): number => a.round - b.round || a.proposer - b.proposer;

/** A value that was accepted in a ballot, and may therefore have been chosen. */
export interface AcceptedValue {
  readonly ballot: Ballot;
  readonly charter: InitialClusterState;
}

/** A node that may become one of the initial voters. */
export interface Candidate {
  readonly id: PeerId;
  readonly place: string;
}

/** An address on a node's list. */
export interface ListedNode {
  readonly address: string;
  /** The node that has last answered at the address, if one has. */
  readonly nodeId?: NodeId | undefined;
}

const listNeeds = ['all', 'majority', 'discovery'] as const;

/** The addresses that a node knows, including its own. */
export interface AddressList {
  readonly nodes: readonly ListedNode[];
  /** How many of the nodes must take part, or `discovery` while the list is still unknown. */
  readonly needs: (typeof listNeeds)[number];
  /** True if the node has no `bootstrapExpect`, so that its `expect` is a majority of this list. */
  readonly isExpectDerived: boolean;
}

/** The sender's conditions for a bootstrap. All messages except `chosen` have these fields. */
export interface Requirement {
  /** The least number of nodes. Nodes that are configured with different numbers ignore each other's ballots. */
  readonly expect: number;
  /** Absent if it doesn't fit into a frame, or the sender already has a cluster. */
  readonly list?: AddressList | undefined;
}

/**
 * A message that asks whether a cluster already exists. It also carries the highest Paxos round that the
 * sender has seen, so that the receiver's next ballot can exceed it.
 */
interface ClusterExistsQuery extends Requirement {
  readonly kind: 'seek';
  readonly round: number;
  /** True if the sender is a permanent observer, which takes no part in ballots. */
  readonly isPermanentObserver?: boolean | undefined;
}

export interface PrepareMessage extends Requirement {
  readonly kind: 'prepare';
  readonly ballot: Ballot;
}

/** A Paxos promise: the sender will not accept any lower ballot. */
export interface PromiseMessage extends Requirement {
  readonly kind: 'promised';
  readonly ballot: Ballot;
  readonly candidate: Candidate;
  /** The last value that the sender accepted, if any. */
  readonly accepted?: AcceptedValue | undefined;
}

export interface AcceptMessage extends Requirement, AcceptedValue {
  readonly kind: 'accept';
}

export interface AcceptReply extends Requirement {
  readonly kind: 'accept-reply';
  readonly ballot: Ballot;
}

/**
 * Announces the final initial state of the cluster. Members also send it in reply to nodes that are still
 * trying to bootstrap.
 */
export interface ChosenMessage {
  readonly kind: 'chosen';
  readonly charter: InitialClusterState;
  /** How much of the log each voter has acknowledged, as far as the sender knows. Absent with `report`. */
  readonly watermarks?: readonly Watermark[] | undefined;
  /** The sender's status report: its member id, log positions and leaders. Absent if it doesn't fit into a frame. */
  readonly report?: NodeReport | undefined;
  /** True if the sender must not be given a vote. */
  readonly isPermanentObserver?: boolean | undefined;
}

export type BootstrapMessage =
  | ClusterExistsQuery
  | PrepareMessage
  | PromiseMessage
  | AcceptMessage
  | AcceptReply
  | ChosenMessage;

/** Returns whether an untrusted value is a valid bootstrap message, including all nested fields. */
export function isBootstrapMessage(value: unknown): value is BootstrapMessage {
  if (!isObject(value)) return false;
  const { kind, expect, round, ballot, charter, candidate, accepted, watermarks = [], report } = value;
  if (typeof (value['isPermanentObserver'] ?? false) !== 'boolean') return false;
  if (kind === 'chosen')
    return (
      isInitialClusterState(charter) &&
      areWatermarks(watermarks) &&
      (report === undefined || isNodeReport(report))
    );
  if (!isIntegerAtLeast(expect, 1)) return false;
  if (value['list'] !== undefined && !isAddressList(value['list'])) return false;
  if (kind === 'seek') return isIntegerAtLeast(round, 0);
  if (!isBallot(ballot)) return false;
  if (kind === 'accept') return isInitialClusterState(charter);
  if (kind === 'promised')
    return isCandidate(candidate) && (accepted === undefined || isAcceptedValue(accepted));
  return kind === 'prepare' || kind === 'accept-reply';
}

const isIntegerAtLeast = (value: unknown, min: number): value is number =>
  Number.isSafeInteger(value) && (value as number) >= min;

const isListedNode = (value: unknown): boolean =>
  isObject(value) &&
  typeof value['address'] === 'string' &&
  (value['nodeId'] === undefined || typeof value['nodeId'] === 'string');

function isAddressList(value: unknown): boolean {
  if (!isObject(value) || typeof value['isExpectDerived'] !== 'boolean') return false;
  const { nodes, needs } = value;
  return listNeeds.some((one) => one === needs) && Array.isArray(nodes) && nodes.every(isListedNode);
}

const isBallot = (value: unknown): boolean =>
  isObject(value) && isIntegerAtLeast(value['round'], 1) && isIntegerAtLeast(value['proposer'], 1);

const isCandidate = (value: unknown): boolean =>
  isObject(value) && isIntegerAtLeast(value['id'], 1) && isMemberAddress(value['place']);

const isAcceptedValue = (value: unknown): boolean =>
  isObject(value) && isBallot(value['ballot']) && isInitialClusterState(value['charter']);

function isInitialClusterState(value: unknown): boolean {
  if (!isObject(value) || typeof value['clusterId'] !== 'string') return false;
  const { configuration, foundedMs } = value;
  if (foundedMs !== undefined && !isIntegerAtLeast(foundedMs, 0)) return false;
  if (!isObject(configuration) || configuration['autoLeave'] !== false) return false;
  const { voters, outgoing, learners, learnersNext, places } = configuration;
  const isEmptyArray = (ids: unknown): boolean => Array.isArray(ids) && ids.length === 0;
  if (![outgoing, learners, learnersNext].every(isEmptyArray)) return false;
  if (!Array.isArray(voters) || voters.length === 0 || !isObject(places)) return false;
  return voters.every((id) => isIntegerAtLeast(id, 1) && isMemberAddress(places[id]));
}
