// The graceful shutdown of a node: `leave()`, `stop()` and the cleanup after a failure. `leave()` and `stop()` each run once, and later
// calls wait for the first. The steps are, in order: hand over entities to other nodes, stop the actors, leave the
// cluster, and release all resources.

import type { ActorSystem } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { drainingReason } from '../operations/monitoring/health.ts';
import type { Parts } from './parts.ts';
import {
  completesWithin,
  type EndOptions,
  endOptions,
  validateEndOptions,
  type NodeStopOptions,
  runShutdownSteps,
  type ShutdownStep,
} from '../primitives/shutdown.ts';
import type { Settings } from './settings.ts';
import type { StateStores } from '../entity-engine/persistence/state-stores.ts';
import type { IncarnationManager } from './incarnation-manager.ts';
import type { NodeStatus } from './node-status.ts';

interface StoppingNode {
  readonly system: ActorSystem;
  readonly incarnations: IncarnationManager;
  readonly stores: StateStores;
  readonly status: NodeStatus;
}

export interface GracefulShutdownOptions extends StoppingNode {
  readonly settings: Settings;
  readonly parts: Pick<Parts<unknown>, 'drain' | 'close'>;
  /** Called after the last step of `stop()`. */
  readonly onStopped: () => void;
}

const defaultDeadlineMs = endOptions.rows.deadlineMs.default;
/** The fraction of the shutdown deadline in which the parts stop, apart from their requests. */
const partsDeadlineFraction = 0.2;
/**
 * The maximum time at the end of a shutdown that entities may not use for their running work. It is reserved
 * for the remaining steps, such as stopping the actors and leaving the cluster. The reserve is half of the
 * shutdown deadline, up to this limit.
 */
const finalStepsReserveMaxMs = 5_000;
/**
 * The time that entities get for `onStop` and their last writes after their running work has timed out. It is
 * a fraction of the time that is reserved for the final steps of a shutdown.
 */
const entityCleanupDeadlineFraction = 0.1;
/** The time that the log gets even after the deadline, because its last lines say which steps ran out of time. */
const logFlushMinMs = 250;

export class GracefulShutdown {
  readonly #options: GracefulShutdownOptions;
  #drainPromise: Promise<void> | undefined;
  #leavePromise: Promise<void> | undefined;
  #stopPromise: Promise<void> | undefined;
  #endsProcess = false;

  constructor(options: GracefulShutdownOptions) {
    this.#options = options;
  }

  /** True once `leave()` or `stop()` has been called. */
  get hasStarted(): boolean {
    return this.#stopPromise !== undefined || this.#leavePromise !== undefined;
  }

  get isDraining(): boolean {
    return this.#drainPromise !== undefined;
  }

  /** True once `stop()` has been called with `endsProcess: true`. */
  get endsProcess(): boolean {
    return this.#endsProcess;
  }

  leave(options: EndOptions): Promise<void> {
    const error = validateEndOptions(options);
    if (error !== undefined) return Promise.reject(error);
    this.#leavePromise ??= this.#leave(options);
    return this.#leavePromise;
  }

  stop(options: NodeStopOptions): Promise<void> {
    const error = validateEndOptions(options);
    if (error !== undefined) return Promise.reject(error);
    this.#endsProcess ||= options.endsProcess === true;
    this.#stopPromise ??= this.#stop(options);
    return this.#stopPromise;
  }

  /** Releases the resources of a failed node. Its local actors keep running. Never rejects. */
  cleanUpAfterFailure(): Promise<void> {
    return this.#runSteps(defaultDeadlineMs, disconnectSteps(this.#options));
  }

  /**
   * Starts the drain period, in which the node keeps serving but reports that it is not ready. Returns a
   * promise for the end of the period, or undefined if there is no drain period.
   */
  #drain({ drainMs = 0 }: EndOptions): Promise<void> | undefined {
    if (this.#drainPromise === undefined && drainMs > 0 && this.#options.status.isActive) {
      const { settings, parts, incarnations } = this.#options;
      const { logger, runtime } = settings.config;
      logger.info({ drainMs }, drainingReason);
      this.#drainPromise = pause(runtime, drainMs);
      parts.drain(drainMs);
      incarnations.current?.components.entities?.drain();
    }
    return this.#drainPromise;
  }

  async #leave(options: EndOptions): Promise<void> {
    const drained = this.#drain(options);
    if (drained !== undefined) await drained;
    if (this.#options.status.isActive) this.#options.status.transitionTo('leaving');
    await this.#shutDown(options, stepsToLeave);
  }

  async #stop(options: NodeStopOptions): Promise<void> {
    const { leave = false, deadlineMs } = options;
    const { runtime, flushLog } = this.#options.settings.config;
    const drained = this.#drain(options);
    if (drained !== undefined) await drained;
    const startMs = runtime.monotonicMs();
    // This call has no effect on a failed node, whose status stays `failed` until it has stopped.
    this.#options.status.transitionTo('leaving');
    const leaving =
      leave || this.#leavePromise ? (ms: number): Promise<void> => this.leave({ deadlineMs: ms }) : undefined;
    await this.#shutDown(options, (node) => stepsToStop(node, leaving), this.#options.parts);
    this.#options.onStopped();
    if (flushLog === undefined) return;
    const remainingMs =
      deadlineMs === undefined ? defaultDeadlineMs : startMs + deadlineMs - runtime.monotonicMs();
    await flushLog(Math.max(remainingMs, logFlushMinMs));
  }

  /**
   * Runs a shutdown in three phases: the stop of `parts`, a wait for the running work of entities, and the steps
   * that `buildSteps` returns. Slow requests continue during the second phase, so that they don't delay the handover.
   *
   * A deadline that the caller has set is never exceeded, because the process may be killed at that time. The
   * default deadline is extended while entities finish their work. It is not extended for a step that hangs,
   * such as one that waits for a quorum.
   */
  async #shutDown(
    options: EndOptions,
    buildSteps: (node: StoppingNode) => readonly ShutdownStep[],
    parts?: GracefulShutdownOptions['parts'],
  ): Promise<void> {
    const { runtime } = this.#options.settings.config;
    const { deadlineMs = defaultDeadlineMs } = options;
    const isExtensible = options.deadlineMs === undefined;
    const reserveMs = Math.min(finalStepsReserveMaxMs, deadlineMs / 2);
    const endMs = runtime.monotonicMs() + deadlineMs;
    const remainingMs = (): number => endMs - runtime.monotonicMs();
    const [partsMs, requestsMs] = [deadlineMs * partsDeadlineFraction, deadlineMs - reserveMs];
    const partsClosed = parts?.close(partsMs, requestsMs);
    // No other node can take over the entities of an only member, so they serve its requests for longer.
    const members = this.#options.incarnations.current?.components.membership?.members() ?? [];
    const firstMs = members.length <= 1 ? requestsMs * (1 - partsDeadlineFraction) : partsMs;
    if (partsClosed !== undefined) await completesWithin(runtime, firstMs, () => partsClosed);
    const workMs = Math.max(0, remainingMs() - reserveMs);
    const budget = { workMs, isExtensible, cleanupMs: reserveMs * entityCleanupDeadlineFraction };
    const work: ShutdownStep = {
      name: 'work',
      share: 1,
      run: async () => this.#options.incarnations.current?.finishWork(budget),
    };
    await this.#runSteps(Infinity, [work]);
    await partsClosed;
    await this.#runSteps(Math.max(remainingMs(), isExtensible ? reserveMs : 0), buildSteps(this.#options));
  }

  #runSteps(deadlineMs: number, steps: readonly ShutdownStep[]): Promise<void> {
    const { runtime, logger } = this.#options.settings.config;
    return runShutdownSteps(steps, { deadlineMs, runtime, logger });
  }
}

/** Returns the steps for leaving the cluster permanently. Local actors keep running. */
function stepsToLeave(node: StoppingNode): readonly ShutdownStep[] {
  const vote: ShutdownStep = {
    name: 'vote',
    share: 0.7,
    run: (ms) => node.incarnations.coordination?.leave({ deadlineMs: ms }),
  };
  return [handoverStep(node), ...disconnectSteps(node, vote)];
}

/**
 * Returns the steps for stopping the node.
 * @param leave - runs or awaits `leave()`. Undefined unless the node leaves the cluster permanently.
 */
function stepsToStop(node: StoppingNode, leave: ShutdownStep['run'] | undefined): readonly ShutdownStep[] {
  return [
    leave === undefined ? handoverStep(node) : { name: 'leave', share: 0.9, run: leave },
    // Stop the actors while the node is still connected, so that remote callers receive their replies.
    { name: 'actors', share: 0.6, run: (ms) => node.system.stop({ deadlineMs: ms }) },
    ...(leave === undefined ? disconnectSteps(node) : []),
  ];
}

/** Returns the handover step. It must run before the actors stop, or the queued messages of entities would be lost. */
function handoverStep({ incarnations }: StoppingNode): ShutdownStep {
  // A statement to a database times out after 3 s by default. This share of the default deadline leaves time for a retry.
  return { name: 'hand-over', share: 0.75, run: (ms) => incarnations.current?.handOver(ms) };
}

/**
 * Returns the steps that disconnect the node from the cluster. They release everything that would prevent the process
 * from exiting. Local actors keep running.
 * @param beforeConsensusStops - extra steps that need a running consensus
 */
function disconnectSteps(
  { incarnations, stores, status }: StoppingNode,
  ...beforeConsensusStops: readonly ShutdownStep[]
): readonly ShutdownStep[] {
  // The peers of a member expect to be notified when it leaves.
  const isMember = status.isActive || status.current === 'leaving';
  return [
    { name: 'joining', share: 0.3, run: () => incarnations.close() },
    { name: 'stores', share: 0.5, run: (ms) => stores.stop({ deadlineMs: ms }) },
    ...beforeConsensusStops,
    { name: 'coordination', share: 0.5, run: (ms) => incarnations.consensus?.stop({ deadlineMs: ms }) },
    { name: 'departure', share: 0.6, run: (ms) => (isMember ? incarnations.current?.leave(ms) : undefined) },
    { name: 'life', share: 1, run: (ms) => incarnations.current?.stop(ms) },
  ];
}
