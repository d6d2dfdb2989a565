// Who leads, as this node knows it from the database. The leader itself counts its time from before it asked for it, so that it has
// stepped down when the database lets another one in.

import {
  type ConsensusEvent,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  FeedSource,
  type NodeId,
  type Timer,
} from '@actor/core';
import { clockDriftMax, type Moment, msSince, type PluginContext } from '@actor/core/plugin';

import { ChangeWatch } from './change-watch.ts';
import type { Head } from './head.ts';
import type { Pace } from './pace.ts';

export interface LeadershipOptions extends Pick<PluginContext, 'runtime' | 'timing' | 'nodeId'> {
  /** Tells this process from another one of that name. */
  readonly key: string;
  readonly pace: Pick<Pace, 'patienceMs'>;
}

/** When this node asked to lead, and for how long. */
export interface Candidacy extends Moment {
  readonly leadsForMs: number;
}

interface Leader {
  readonly nodeId: NodeId;
  readonly term: number;
  /** Undefined where another node leads. */
  readonly since?: Candidacy;
}

export class Leadership {
  readonly #options: LeadershipOptions;
  readonly #feed = new FeedSource<ConsensusEvent>();
  readonly #watch: ChangeWatch;
  #lapsed: string | undefined;
  #leader: Leader | undefined;
  #term = 0;
  /** The term of a leader that is proven dead. */
  #deadTerm: number | undefined;
  #isStopped = false;
  /** Ends what is known of the leader. */
  #end: Timer | undefined;
  /** Runs while there is no leader. */
  #loss: Timer | undefined;
  #isLost = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#watch = new ChangeWatch(options.runtime);
  }

  get status(): ConsensusStatus {
    if (this.#isStopped) return 'stopped';
    return this.ownTerm === undefined ? 'follower' : 'leader';
  }

  get leader(): NodeId | undefined {
    return this.#leader?.since !== undefined && this.ownTerm === undefined ? undefined : this.#leader?.nodeId;
  }

  /** The last one that is known here. */
  get term(): number {
    return this.#term;
  }

  /** In which this node leads. */
  get ownTerm(): number | undefined {
    const { since, term } = this.#leader ?? {};
    return since !== undefined && this.#leftMs(since) > 0 ? term : undefined;
  }

  /** The last word of a leader whose time is over by the clock of this node. */
  get lapsed(): string | undefined {
    return this.#lapsed;
  }

  /** There was no leader for too long. */
  get isLost(): boolean {
    return this.#isLost;
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#feed.open(options);
  }

  publish(event: ConsensusEvent): void {
    this.#feed.publish(event);
  }

  /** From now on there should be a leader. */
  start(): void {
    if (this.#leader !== undefined) return;
    this.#loss ??= this.#options.runtime.after(this.#options.timing.leaderTimeoutMs, () => {
      this.#isLost = true;
      this.publish({ kind: 'quorum-lost' });
    });
  }

  /** What the database says. An older word than the last one changes nothing. */
  see({ term, leader, leaderKey, leaderLeftMs, leaderUntil }: Head): void {
    if (term < this.#term) return;
    this.#term = term;
    const { key, pace } = this.#options;
    const silentMs = this.#watch.unchangedMs('leader', leaderUntil);
    const unsaidMs = term === this.#deadTerm ? 0 : pace.patienceMs - silentMs;
    this.#lapsed = unsaidMs > 0 ? undefined : leaderUntil;
    const leftMs = Math.min(leaderLeftMs, unsaidMs);
    const isOwn = leaderKey === key;
    // A term of this node of which it does not know: the answer was lost, and it asks for another one.
    if (isOwn && this.#leader?.term === term) return;
    if (isOwn || leader === undefined || leftMs <= 0) this.#follow(undefined);
    else this.#follow({ nodeId: leader, term }, leftMs);
  }

  /** This node leads in that term, for as long as it may from `since` on. */
  lead(term: number, since: Candidacy): void {
    if (term < this.#term) return;
    this.#term = term;
    this.#follow({ nodeId: this.#options.nodeId, term, since }, this.#leftMs(since));
  }

  /** The last process of this node is dead. If it is the one that leads, its time is over with the next word of the database. */
  outlive(): void {
    const { nodeId, since, term } = this.#leader ?? {};
    if (nodeId === this.#options.nodeId && since === undefined) this.#deadTerm = term;
  }

  /** This node leads no more. */
  resign(): void {
    if (this.#leader?.since !== undefined) this.#follow(undefined);
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#leader = undefined;
    this.#end?.cancel();
    this.#loss?.cancel();
    this.publish({ kind: 'status-changed', status: 'stopped' });
    this.#feed.close();
  }

  #leftMs(since: Candidacy): number {
    return Math.max(0, since.leadsForMs / (1 + clockDriftMax) - msSince(this.#options.runtime, since));
  }

  #follow(leader: Leader | undefined, leftMs = 0): void {
    if (this.#isStopped) return;
    const before = this.#leader;
    this.#leader = leader;
    this.#end?.cancel();
    if (leader !== undefined) this.#end = this.#options.runtime.after(leftMs, () => this.#expire());
    if (leader?.nodeId === before?.nodeId && leader?.term === before?.term) return;
    const [isLeading, wasLeading] = [leader, before].map((one) => one?.since !== undefined);
    if (isLeading !== wasLeading)
      this.publish({ kind: 'status-changed', status: isLeading === true ? 'leader' : 'follower' });
    if (leader === undefined) this.start();
    else {
      this.#loss?.cancel();
      this.#loss = undefined;
      this.#isLost = false;
    }
    this.publish({ kind: 'leader-changed', leader: leader?.nodeId, term: this.#term });
  }

  #expire(): void {
    const since = this.#leader?.since;
    const leftMs = since === undefined ? 0 : this.#leftMs(since);
    if (leftMs > 0) this.#end = this.#options.runtime.after(leftMs, () => this.#expire());
    else this.#follow(undefined);
  }
}
