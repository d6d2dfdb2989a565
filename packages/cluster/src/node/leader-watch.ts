// Notices a consensus that reports no leader and doesn't say why. Entities, singletons and locks start only after a `leader-changed` event,
// so without this check such a node would look ready while all of them wait.

import type { Consensus, ConsensusEvent } from '@actor/core';
import type { PluginContext } from '@actor/core/plugin';

type Context = Pick<PluginContext, 'runtime' | 'timing'>;

export class LeaderWatch {
  readonly #consensus: Consensus;
  readonly #context: Context;
  /** Since when a leader is awaited, on the monotonic clock. Undefined while there is one, or after `quorum-lost`, which has its own reason. */
  #waitingSinceMs: number | undefined;
  #hasHadLeader = false;

  constructor(consensus: Consensus, context: Context) {
    this.#consensus = consensus;
    this.#context = context;
    this.#waitingSinceMs = context.runtime.monotonicMs();
  }

  note(event: ConsensusEvent): void {
    if (event.kind === 'quorum-lost') this.#waitingSinceMs = undefined;
    if (event.kind !== 'leader-changed') return;
    this.#hasHadLeader ||= event.leader !== undefined;
    if (event.leader === undefined) this.#waitingSinceMs ??= this.#context.runtime.monotonicMs();
    else this.#waitingSinceMs = undefined;
  }

  /** Why the node is not ready, for `health()`. */
  get reasons(): readonly string[] {
    const { runtime, timing } = this.#context;
    if (this.#waitingSinceMs === undefined) return [];
    const leader = this.#consensus.leader();
    const isOverdue = runtime.monotonicMs() - this.#waitingSinceMs > timing.leaderTimeoutMs;
    // A consensus with `isSettled` says itself that it is still starting.
    const isStarting = !this.#hasHadLeader && leader === undefined && this.#consensus.isSettled === undefined;
    if (!isOverdue && !isStarting) return [];
    const cause =
      leader === undefined
        ? 'The consensus has not reported a leader'
        : `The consensus names ${leader} as leader, but has not reported it with a leader-changed event`;
    return [`${cause}, so this node can't run entities, singletons or locks.`];
  }
}
