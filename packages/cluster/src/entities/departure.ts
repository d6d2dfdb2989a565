// Hands the entity types of a leaving node over to the other nodes.
//
// With a consensus, each shard moves when its work has ended. Without one, the other nodes take over all
// shards of a type as soon as this node removes the type from its metadata. They would then repeat background
// work that is still running here. So this node keeps hosting the type until that work has ended or its
// `stopTimeoutMs` has expired. Meanwhile it keeps handling the type's messages, because the other nodes still
// route them here.

import type { Runtime, Timer } from '@actor/core';
import type { OwnershipSelector } from '../ownership/ownership-selector.ts';
import type { Activation } from './activation.ts';
import type { EntityHost } from './entity-host.ts';
import { handoverPollMs } from './shard-handover.ts';

export interface DepartureOptions {
  readonly ownerships: OwnershipSelector;
  readonly runtime: Runtime;
  readonly hosts: ReadonlyMap<string, EntityHost>;
  /**
   * The `stopTimeoutMs` of each entity type that sets one. Only these types stay on the leaving node until
   * their background work ends.
   */
  readonly stopTimeouts: ReadonlyMap<string, number>;
}

interface RetainedEntityType {
  readonly host: EntityHost;
  readonly untilMs: number;
  /**
   * The entities that had background work when the node started to leave. Work that starts later is ignored,
   * so that new messages can't prolong the wait.
   */
  working: readonly Activation[];
}

const isRunningBackgroundWork = ({ present, isEnding }: Activation): boolean =>
  !isEnding && present?.hasBackgroundWork === true;

export class Departure {
  readonly #options: DepartureOptions;
  readonly #retainedTypes = new Map<string, RetainedEntityType>();
  #pollTimer: Timer | undefined;

  constructor(options: DepartureOptions) {
    this.#options = options;
  }

  /** True while this node still keeps an entity type in order to finish its background work. */
  get hasRetainedTypes(): boolean {
    return this.#retainedTypes.size > 0;
  }

  retains(kind: string): boolean {
    return this.#retainedTypes.has(kind);
  }

  /**
   * Starts the handover. Entity types with running background work may stay on this node for a while.
   * Resolves when the entities of all other types have stopped.
   * @param isOnlyMember - true if this is the only node, so that no other node could repeat the work
   */
  async start(isOnlyMember: boolean): Promise<void> {
    const { ownerships, runtime, hosts, stopTimeouts } = this.#options;
    for (const [kind, host] of hosts) {
      const timeoutMs = stopTimeouts.get(kind);
      if (isOnlyMember || timeoutMs === undefined || ownerships.usesConsensusFor(kind)) continue;
      const working = host.activations().filter(isRunningBackgroundWork);
      if (working.length === 0) continue;
      this.#retainedTypes.set(kind, { host, working, untilMs: runtime.monotonicMs() + timeoutMs });
      host.announceStop();
    }
    ownerships.handOver(new Set(this.#retainedTypes.keys()));
    this.#schedulePoll();
    const others = [...hosts].filter(([kind]) => !this.retains(kind));
    await Promise.all(others.map(([, host]) => host.close({ kind: 'moved' })));
  }

  /** Hands over all remaining entity types now, and aborts their background work. */
  forceHandover(): void {
    this.#handOverFinishedTypes(Infinity);
  }

  stop(): void {
    this.#pollTimer?.cancel();
    this.#retainedTypes.clear();
  }

  #schedulePoll(): void {
    const { runtime } = this.#options;
    this.#pollTimer?.cancel();
    if (this.hasRetainedTypes)
      this.#pollTimer = runtime.after(handoverPollMs, () =>
        this.#handOverFinishedTypes(runtime.monotonicMs()),
      );
  }

  /**
   * Hands over each entity type whose background work has ended, or whose
   * `stopTimeoutMs` has expired at `nowMs`.
   */
  #handOverFinishedTypes(nowMs: number): void {
    for (const [kind, retained] of this.#retainedTypes) {
      retained.working = retained.working.filter(isRunningBackgroundWork);
      if (retained.working.length > 0 && nowMs < retained.untilMs) continue;
      this.#retainedTypes.delete(kind);
      this.#options.ownerships.for(false).handOver(new Set(this.#retainedTypes.keys()));
      void retained.host.close({ kind: 'moved' });
      for (const activation of retained.working) activation.forceStop();
    }
    this.#schedulePoll();
  }
}
