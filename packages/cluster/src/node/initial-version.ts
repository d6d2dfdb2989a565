// Commits the version at which a starting node runs its cluster: this release's for a new cluster, and the previous
// release's for any other, so that a rollback stays possible. Opening a store converts its data, so the shared stores wait
// for this. Nothing is committed while a node that can vote or run entities is too old, or while its release is unknown.

import type { ActorError, Logger, Runtime, StateStore } from '@actor/core';
import { onAbort, pause } from '@actor/core/plugin';
import { commandRetryMs } from '../clustering/ownership/table-command.ts';
import { outdatedNodesError } from '../clustering/remoting/previous-release.ts';
import { previousReleaseVersion, releaseVersion } from '../clustering/remoting/versions.ts';
import { outsideAsyncContext } from '../primitives/async-context.ts';
import { nodeStoppedError } from './errors.ts';
import type { Incarnation } from './incarnation.ts';
import { handshakeWaitMaxMs, MemberVersions, unknownVersionError } from './member-versions.ts';

export interface InitialVersionOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly stopSignal: AbortSignal;
  /** Returns the current incarnation if it has joined its cluster. */
  readonly runningIncarnation: () => Incarnation | undefined;
}

export class InitialVersion {
  readonly #options: InitialVersionOptions;
  readonly #joined: Promise<void>;
  #committed: Promise<void>;
  #markJoined = (): void => {};
  #blocker: ActorError | undefined;

  constructor(options: InitialVersionOptions) {
    this.#options = options;
    this.#joined = new Promise<void>((resolve) => (this.#markJoined = resolve));
    onAbort(options.stopSignal, this.#markJoined);
    this.#committed = this.#commitAfter(this.#joined);
  }

  /** The error that names the nodes for which the stores are waiting. */
  get blocker(): ActorError | undefined {
    return this.#blocker;
  }

  /** Starts the work. Call it once the node has joined. */
  start(): void {
    this.#markJoined();
  }

  /** Starts again, because the node has discarded its cluster for another. */
  restart(): void {
    this.#committed = this.#commitAfter(this.#committed);
  }

  /**
   * Resolves once a store may open. No other node reads a store that is local to this one, so it waits for none.
   * @throws {@link ActorError} ACTOR_NODE_STOPPED if the node stops first.
   */
  async beforeStoreOpens(scope: StateStore['scope']): Promise<void> {
    await (scope === 'node' ? this.#joined : this.#committed);
    if (this.#options.stopSignal.aborted) throw nodeStoppedError();
  }

  #commitAfter(previous: Promise<void>): Promise<void> {
    return previous.then(() => outsideAsyncContext(this.#options.runtime, () => this.#repeatCommit()));
  }

  /** Repeats the commit until it succeeds or the node stops. Never rejects. */
  async #repeatCommit(): Promise<void> {
    const { runtime, logger, stopSignal, runningIncarnation } = this.#options;
    for (; !stopSignal.aborted; await pause(runtime, commandRetryMs, stopSignal)) {
      const incarnation = runningIncarnation();
      try {
        if (incarnation !== undefined && (await this.#commit(incarnation))) break;
      } catch (error) {
        logger.debug({ err: error }, 'failed to commit the version of the cluster; retrying');
      }
    }
    this.#blocker = undefined;
  }

  async #checkNodes(incarnation: Incarnation): Promise<boolean> {
    const versions = new MemberVersions(incarnation);
    const unknown = await versions.awaitOrAskParticipants(this.#options.stopSignal);
    const outdated = versions.nodesBelow(previousReleaseVersion, 'participants');
    if (outdated.length > 0) this.#blocker = outdatedNodesError(outdated);
    else
      this.#blocker = unknown.length > 0 ? unknownVersionError('The stores stay closed', unknown) : undefined;
    return this.#blocker === undefined;
  }

  /** Resolves with false, or rejects, if it must be tried again. */
  async #commit(incarnation: Incarnation): Promise<boolean> {
    const { coordination } = incarnation.components;
    if (coordination === undefined) return this.#checkNodes(incarnation);
    const { table, clusterChanges } = coordination.ownership;
    const limits = { signal: this.#options.stopSignal };
    if (!table.isActive(releaseVersion)) await clusterChanges.catchUp(limits);
    if (table.isActive(releaseVersion)) return true;
    if (!(await this.#checkNodes(incarnation))) return false;
    const version = (await this.#isNewCluster(incarnation)) ? releaseVersion : previousReleaseVersion;
    return table.isActive(version) || clusterChanges.raiseVersion(version, limits);
  }

  /** Resolves with true only if no earlier release has had a part in the cluster, or in its data. */
  async #isNewCluster(incarnation: Incarnation): Promise<boolean> {
    const { runtime, stopSignal } = this.#options;
    const { coordination } = incarnation.components;
    if (coordination?.ownership.table.isNew !== true) return false;
    // A log in memory is new after each stop of all nodes, but the data in a store on any of them may not be.
    if (coordination.traits.isDurable === false) return false;
    const versions = new MemberVersions(incarnation);
    const unknown = await versions.awaitKnown(
      'consensus',
      runtime.monotonicMs() + handshakeWaitMaxMs,
      stopSignal,
    );
    const areAllCurrent = unknown.length === 0 && versions.nodesBelow(releaseVersion).length === 0;
    return areAllCurrent && coordination.ownership.table.isNew;
  }
}
