// Hands the entity types of a leaving node over to the other nodes, within the deadline of its shutdown.
//
// With a consensus, each shard moves when its work has ended. Without one, the other nodes take over all
// shards of a type as soon as this node removes the type from its metadata. They would then repeat background
// work that is still running here. So this node keeps hosting the type until that work has ended or its
// `stopTimeoutMs` has expired. Meanwhile it keeps handling the type's messages, because the other nodes still
// route them here.

import { ActorError, type Timer } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { completesWithin, type WorkBudget } from '../../primitives/shutdown.ts';
import type { Activation } from './activation.ts';
import type { EntityHost } from './entity-host.ts';
import type { EntityRouter } from './entity-router.ts';
import { handoverPollMs } from './shard-handover.ts';
import type { EngineContext } from '../context/engine-context.ts';

export interface DepartureOptions extends EngineContext {
  readonly router: EntityRouter;
  readonly hosts: ReadonlyMap<string, EntityHost>;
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

/** How long a leaving node keeps forwarding messages, so that its peers have time to learn the new owners. */
const ownerPropagationDelayMs = 200;
/** Leaving the shard table fails just before the handover's deadline, so that the log has its error. */
const leaveTimeFraction = 0.95;
/** The number of active entities of one type that can stop together without a noticeable delay of their calls. */
const entitiesStoppedTogetherMax = 1_000;

/** Only an entity type that sets `stopTimeoutMs` stays on the leaving node until its background work ends. */
const stopTimeoutMsOf = ({ context }: EntityHost): number | undefined =>
  context.config.actor.definition.stopTimeoutMs;

const isRunningBackgroundWork = ({ actor, isEnding }: Activation): boolean =>
  !isEnding && actor?.hasBackgroundWork === true;

const lastNodeStoppedError = (): ActorError =>
  new ActorError('ACTOR_NODE_STOPPED', "The cluster's only node is stopping. Retry when a node is running.");

export class Departure {
  readonly #options: DepartureOptions;
  readonly #retainedTypes = new Map<string, RetainedEntityType>();
  readonly #drainingTypes = new Set<string>();
  #pollTimer: Timer | undefined;
  /** Resolves when the entities that were stopped for this node's shutdown have finished stopping. */
  #entitiesStoppedPromise: Promise<void> | undefined;
  #isLeaving = false;
  #hasFinishedWork = false;

  constructor(options: DepartureOptions) {
    this.#options = options;
  }

  /** True while this node still keeps an entity type in order to finish its background work. */
  get #hasRetainedTypes(): boolean {
    return this.#retainedTypes.size > 0;
  }

  retains(type: string): boolean {
    return this.#retainedTypes.has(type);
  }

  /**
   * True while the cluster's only node finishes its work. No other node can take a shard, so a released one could
   * never answer a call that this work waits for.
   */
  get keepsShards(): boolean {
    return this.#isLeaving && this.#options.members().length <= 1;
  }

  drains(type: string): boolean {
    return this.#drainingTypes.has(type);
  }

  /**
   * Lets the leader move the shards of large entity types, a few at a time, while this node still serves. `finishWork`
   * moves all shards at once, and their calls wait for a time that grows with the number of entities.
   */
  drain(): void {
    const { hosts, ownerships, router } = this.#options;
    // The reply to an ask that follows a moved shard returns through this node.
    router.trackForwardedRequests({ includesLocalRefs: false });
    for (const [type, { size }] of hosts)
      if (size > entitiesStoppedTogetherMax && ownerships.usesConsensusFor(type)) {
        this.#drainingTypes.add(type);
        ownerships.of(type).setAcceptsShards(type, false);
      }
  }

  /**
   * Stops all entities so that they can move to other nodes, and waits for their handlers and background
   * work. Each shard is released as soon as nothing runs in it. The node keeps renewing its lease meanwhile,
   * so it remains the only owner of the shards that are still busy.
   */
  async finishWork(budget: WorkBudget): Promise<void> {
    if (this.#options.hosts.size === 0 || this.#hasFinishedWork) return;
    const { members, runtime, router } = this.#options;
    if (!this.#isLeaving) {
      this.#isLeaving = true;
      router.trackForwardedRequests({ includesLocalRefs: true });
      this.#entitiesStoppedPromise = this.#start(members().length <= 1);
    }
    const hosts = [...this.#options.hosts.values()];
    const stopTimeoutsMs = budget.isExtensible ? hosts.flatMap((host) => stopTimeoutMsOf(host) ?? []) : [];
    const workMs = Math.max(budget.workMs, ...stopTimeoutsMs);
    const forceStopTimer = runtime.after(workMs, () => {
      this.#warnOfAbortedWork(workMs);
      this.#forceHandover();
      for (const host of hosts) host.forceStop();
    });
    await completesWithin(runtime, workMs + budget.cleanupMs, async (signal) => {
      await this.#entitiesStoppedPromise;
      const isBusy = (): boolean =>
        this.#hasRetainedTypes || hosts.some(({ hasNoWorkLeft }) => !hasNoWorkLeft);
      while (!signal.aborted && isBusy()) await pause(runtime, handoverPollMs);
    });
    forceStopTimer.cancel();
    this.#forceHandover();
    for (const host of hosts) host.killRemainingEntities();
    this.#hasFinishedWork = true;
  }

  #warnOfAbortedWork(workMs: number): void {
    const { hosts, logger } = this.#options;
    for (const [entities, host] of hosts) {
      const stopTimeoutMs = stopTimeoutMsOf(host);
      if (stopTimeoutMs === undefined || stopTimeoutMs <= workMs) continue;
      const running = host.activations().filter(({ isHandling }) => isHandling).length;
      if (running === 0) continue;
      logger.warn(
        { entities, running, stopTimeoutMs, workMs: Math.round(workMs) },
        'the shutdown deadline is cutting off running work before its stopTimeoutMs; increase deadlineMs',
      );
    }
  }

  /**
   * Releases the shards and locks that this node still owns, and first calls `finishWork` if that has not run
   * yet. Resolves when the messages for this node's entities have been forwarded to the new owners, and the
   * forwarded asks have been answered.
   * @param isOnlyMember - true if no other node can take the messages, which are then rejected
   */
  async leave(deadlineMs: number, isOnlyMember: boolean): Promise<void> {
    const { ownerships, runtime, router } = this.#options;
    const endMs = runtime.monotonicMs() + deadlineMs;
    if (!this.#hasFinishedWork)
      await this.finishWork({ workMs: deadlineMs * 0.6, cleanupMs: deadlineMs * 0.2, isExtensible: false });
    await ownerships.leave((endMs - runtime.monotonicMs()) * leaveTimeFraction);
    if (this.#options.hosts.size === 0) return;
    if (isOnlyMember) return router.stop(lastNodeStoppedError());
    await pause(runtime, ownerPropagationDelayMs);
    await router.waitForForwardedRequests();
  }

  /**
   * Starts the handover. Entity types with running background work may stay on this node for a while.
   * Resolves when the entities of all other types have stopped.
   * @param isOnlyMember - true if this is the only node, so that no other node could repeat the work
   */
  async #start(isOnlyMember: boolean): Promise<void> {
    const { ownerships, runtime, hosts } = this.#options;
    for (const [type, host] of hosts) {
      const timeoutMs = stopTimeoutMsOf(host);
      if (isOnlyMember || timeoutMs === undefined || ownerships.usesConsensusFor(type)) continue;
      const working = host.activations().filter(isRunningBackgroundWork);
      if (working.length === 0) continue;
      this.#retainedTypes.set(type, { host, working, untilMs: runtime.monotonicMs() + timeoutMs });
      host.announceStop();
    }
    ownerships.handOver(new Set(this.#retainedTypes.keys()));
    this.#schedulePoll();
    const others = [...hosts].filter(([type]) => !this.retains(type));
    await Promise.all(others.map(([, host]) => host.close({ kind: 'moved' })));
  }

  /** Hands over all remaining entity types now, and aborts their background work. */
  #forceHandover(): void {
    this.#handOverFinishedTypes(Infinity);
  }

  stop(): void {
    this.#pollTimer?.cancel();
    this.#retainedTypes.clear();
  }

  #schedulePoll(): void {
    const { runtime } = this.#options;
    this.#pollTimer?.cancel();
    if (this.#hasRetainedTypes)
      this.#pollTimer = runtime.after(handoverPollMs, () =>
        this.#handOverFinishedTypes(runtime.monotonicMs()),
      );
  }

  /**
   * Hands over each entity type whose background work has ended, or whose
   * `stopTimeoutMs` has expired at `nowMs`.
   */
  #handOverFinishedTypes(nowMs: number): void {
    for (const [type, retained] of this.#retainedTypes) {
      retained.working = retained.working.filter(isRunningBackgroundWork);
      if (retained.working.length > 0 && nowMs < retained.untilMs) continue;
      this.#retainedTypes.delete(type);
      this.#options.ownerships.for(false).handOver(new Set(this.#retainedTypes.keys()));
      void retained.host.close({ kind: 'moved' });
      for (const activation of retained.working) activation.forceStop();
    }
    this.#schedulePoll();
  }
}
