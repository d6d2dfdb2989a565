// One node's attempt to bootstrap a cluster, as a Paxos proposer. It collects promises and acceptances, and
// chooses the initial cluster state to propose.
import type { NodeId } from '@actor/core';
import { configuration } from '../core/configuration.ts';
import {
  compareBallots,
  type Ballot,
  type InitialClusterState,
  type PromiseMessage,
  type Requirement,
} from './bootstrap-message.ts';
import { asksNoPeer, type BootstrapPeers } from './bootstrap-peers.ts';

/** The proposer's inputs to the initial cluster state. */
export interface Proposer {
  /** A fresh, unique id for the cluster, used if this node's proposal is chosen. */
  readonly clusterId: string;
  /**
   * The time of the bootstrap by this node's clock. Despite the name, it is in microseconds since 1970.
   */
  readonly foundedMs?: number | undefined;
  /** The maximum number of voters. */
  readonly votersMax: number;
}

export class BootstrapAttempt {
  readonly ballot: Ballot;
  readonly #proposer: Proposer;
  readonly #peers: BootstrapPeers;
  /** The number of nodes that are asked for a promise, including the proposer. */
  readonly #recipientCount: number;
  // The Paxos promises received so far. They are keyed by node id, so that no node counts twice.
  readonly #promises = new Map<NodeId, PromiseMessage>();
  readonly #acceptances = new Map<NodeId, Requirement>();
  #proposal: InitialClusterState | undefined;

  constructor(ballot: Ballot, peers: BootstrapPeers, proposer: Proposer) {
    this.ballot = ballot;
    this.#peers = peers;
    this.#recipientCount = peers.participants.length + 1;
    this.#proposer = proposer;
  }

  /** Whether a quorum has promised and no value has been proposed yet. */
  get hasQuorumOfPromises(): boolean {
    return this.#proposal === undefined && this.#isQuorum(this.#promises);
  }
  /** Whether every recipient has promised, so that there is no reason to wait longer. */
  get hasAllPromises(): boolean {
    return this.#promises.size >= this.#recipientCount && this.hasQuorumOfPromises;
  }
  /** The proposed value once a quorum has accepted it, and undefined until then. */
  get chosenState(): InitialClusterState | undefined {
    return this.#isQuorum(this.#acceptances) ? this.#proposal : undefined;
  }

  recordPromise(from: NodeId, message: PromiseMessage): void {
    this.#promises.set(from, message);
  }

  recordAcceptance(from: NodeId, message: Requirement): void {
    this.#acceptances.set(from, message);
  }

  /**
   * Returns the initial cluster state to propose. If any node has already accepted a value, Paxos requires
   * proposing the one with the highest ballot, because it may have been chosen. Otherwise a new state is
   * built.
   */
  selectValue(): InitialClusterState {
    const accepted = [...this.#promises.values()].flatMap((promised) => promised.accepted ?? []);
    accepted.sort((a, b) => compareBallots(b.ballot, a.ballot));
    this.#proposal = accepted[0]?.charter ?? this.#buildInitialState();
    return this.#proposal;
  }

  #isQuorum(replies: ReadonlyMap<NodeId, Requirement>): boolean {
    return this.#peers.isQuorum([...replies.keys()], (nodeId) => replies.get(nodeId)?.list);
  }

  #buildInitialState(): InitialClusterState {
    const { clusterId, foundedMs, votersMax } = this.#proposer;
    const { expect } = this.#peers.own;
    const maxVoters = Math.min(this.#promises.size, votersMax);
    // Prefer an odd number of voters, because four voters, for example, tolerate no more failures than three.
    const count = maxVoters % 2 === 0 && maxVoters > expect ? maxVoters - 1 : maxVoters;
    const voters = [...this.#promises]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .slice(0, count)
      .map(([, { candidate }]) => candidate);
    const places = Object.fromEntries(voters.map(({ id, place }) => [id, place]));
    const ids = voters.map(({ id }) => id);
    const state = { clusterId, foundedMs, configuration: configuration(ids, [], places) };
    return [...this.#promises.values()].some(asksNoPeer) ? { ...state, isProvisional: true } : state;
  }
}
