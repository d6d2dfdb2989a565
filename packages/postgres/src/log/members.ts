// Who takes part. This node keeps itself among them; the leader takes out those that are silent for long.

import {
  type ConsensusNode,
  formatAddress,
  type Logger,
  type NodeAddress,
  type NodeId,
  type Runtime,
} from '@actor/core';
import type { AddressBook } from '@actor/core/plugin';

import { ChangeWatch } from './change-watch.ts';
import type { Leadership } from './leadership.ts';
import type { ClusterStore } from './cluster-tables.ts';
import type { Member } from './member-table.ts';
import type { Pace } from './pace.ts';

export interface MembersOptions {
  readonly nodeId: NodeId;
  readonly table: ClusterStore['members'];
  readonly leadership: Leadership;
  readonly addresses: AddressBook;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Those that have said something lately. */
  readonly heard: () => ReadonlySet<NodeId>;
  /** A member is silent for a shorter time, unless it is gone. */
  readonly pace: Pick<Pace, 'silenceMs'>;
}

const silentMs = 60_000;

export class Members {
  readonly #options: MembersOptions;
  readonly #watch: ChangeWatch;
  #members: readonly Member[] = [];
  /** The count of changes that they are of, and that of the log. */
  #version = -1;
  #latest = 0;
  #isEntered = false;
  /** The members as they were when the leader began to wait for a word of each. */
  #waiting: { readonly sinceMs: number; readonly members: readonly Member[] } | undefined;
  #isLeaving = false;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#watch = new ChangeWatch(options.runtime);
  }

  list(): readonly ConsensusNode[] {
    return this.#members.flatMap(({ nodeId, address, isBarred }) =>
      isBarred ? [] : { nodeId, address, isVoter: true },
    );
  }

  has(nodeId: NodeId): boolean {
    return this.list().some((member) => member.nodeId === nodeId);
  }

  /** This node was taken out. */
  get isBarred(): boolean {
    return this.#members.some(({ nodeId, isBarred }) => isBarred && nodeId === this.#options.nodeId);
  }

  /** Not who is about to go, nor who is cut off from most others. */
  get mayLead(): boolean {
    return !this.#isGone && !this.#isOutranked;
  }

  /**
   * Another member hears more nodes, and not this one: the network is cut, and the leader belongs where most nodes are. Nobody outranks
   * the one that hears most, so there is always somebody to lead.
   */
  get #isOutranked(): boolean {
    const { heard, pace, nodeId: own } = this.#options;
    const nodes = heard();
    const isThere = ({ nodeId, isBarred, silentMs }: Member): boolean =>
      nodeId !== own && !isBarred && silentMs < pace.silenceMs;
    return this.#members.some(
      (member) => isThere(member) && !nodes.has(member.nodeId) && member.hears > nodes.size,
    );
  }

  /** This node belongs to the others no more, or is about to go. */
  get #isGone(): boolean {
    return this.#isLeaving || this.isBarred;
  }

  /** @param version - as the head of the log has it now */
  outdate(version: number): void {
    this.#latest = version;
  }

  async look(): Promise<void> {
    const { leadership, nodeId } = this.#options;
    // Who leads, or may have to, wants to know how the others are.
    const isConcerned = leadership.leader === undefined || leadership.leader === nodeId;
    if (this.#latest !== this.#version || isConcerned) await this.#read();
    if (!this.#isGone) await this.#say();
    await this.#dropSilent();
  }

  /** The others count without this node from now on. */
  async leave(): Promise<void> {
    const { nodeId, table, addresses } = this.#options;
    if (this.#isLeaving) return;
    this.#isLeaving = true;
    if (this.#isEntered) await table.leave(nodeId, addresses.own());
  }

  async bar(nodeId: NodeId, isBarred: boolean): Promise<void> {
    await this.#options.table.bar(nodeId, isBarred);
    await this.#read();
  }

  async #read(): Promise<void> {
    const { table, leadership, addresses, nodeId: own, logger, heard } = this.#options;
    const [before, wasBarred] = [this.#members, this.isBarred];
    const version = this.#latest;
    const found = await table.list();
    this.#watch.keep(new Set(found.map(({ nodeId }) => nodeId)));
    this.#members = found.map((member) => {
      const unchangedMs = this.#watch.unchangedMs(member.nodeId, member.seenAt);
      return { ...member, silentMs: Math.max(member.silentMs, unchangedMs) };
    });
    this.#version = version;
    for (const { nodeId, address, isBarred } of this.#members) {
      const known = before.find((member) => member.nodeId === nodeId)?.address;
      const isNew = known?.host !== address.host || known.port !== address.port;
      // A link knows better.
      if (isNew && !isBarred && nodeId !== own && !heard().has(nodeId)) addresses.learn(nodeId, address);
    }
    if (this.isBarred && !wasBarred)
      logger.warn({}, 'this node was taken out of the cluster; addNode lets it in again');
    if (namesOf(before) !== namesOf(this.#members))
      leadership.publish({ kind: 'nodes-changed', nodes: this.list() });
  }

  /** Says that this node lives, and where. */
  async #say(): Promise<void> {
    const { nodeId, table, addresses, heard } = this.#options;
    const address: NodeAddress = addresses.own();
    const entry = this.#members.find((member) => member.nodeId === nodeId)?.address;
    const isThere = entry?.host === address.host && entry.port === address.port;
    this.#isEntered = true;
    if (isThere && (await table.see(nodeId, address, heard().size))) return;
    await table.enter(nodeId, address);
    await this.#read();
  }

  /** While the database was away nobody could say anything: a new leader waits. */
  async #dropSilent(): Promise<void> {
    const { leadership, runtime, table } = this.#options;
    const nowMs = runtime.monotonicMs();
    const before = leadership.ownTerm === undefined ? undefined : this.#waiting;
    if (before !== undefined && nowMs <= before.sinceMs + silentMs) return;
    const members = this.#members;
    this.#waiting = leadership.ownTerm === undefined ? undefined : { sinceMs: nowMs, members };
    const last = new Map(before?.members.map(({ nodeId, seenAt }) => [nodeId, seenAt]));
    const silent = members.filter(({ nodeId, seenAt, isBarred }) => !isBarred && last.get(nodeId) === seenAt);
    if (silent.length > 0) await table.dropSilent(silent);
  }
}

const namesOf = (members: readonly Member[]): string =>
  members
    .map(({ nodeId, address, isBarred }) => `${nodeId} ${formatAddress(address)} ${isBarred}`)
    .join('\n');
