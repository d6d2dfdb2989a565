// The API that a workload gets on a simulated node: its cluster, clock and random source, and functions to
// record the history.

import type { ClusterManager } from '@actor/cluster';
import type { NodeId } from '@actor/core';
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import type { Observation, ProcessId } from './history.ts';

/** The simulated process in which a workload runs. Its methods don't use `this`, so they can be destructured. */
export interface SimulatedProcess {
  readonly nodeId: NodeId;
  /** The process id. For example, `node-1#2` is the second process of `node-1`. */
  readonly id: ProcessId;
  readonly cluster: ClusterManager;
  /** The clock, timers and randomness of this process. Code that bypasses them can't be replayed. */
  readonly runtime: SimulatedRuntime;
  /** A seeded random source for the workload, independent of the one that the node uses. */
  readonly random: RandomStream;
  /** Resolves when the node has joined the cluster, and rejects if it fails to join. */
  readonly started: Promise<void>;
  /**
   * Aborts when the faults are over and the cluster has had time to heal. The workload should then finish its
   * work and start nothing new.
   */
  readonly calm: AbortSignal;
  /** The ids of all nodes in the simulation, including this one. */
  readonly nodeIds: readonly NodeId[];
  /**
   * Returns the address of a node or of an actor on it, as in `addressOf('node-2', 'cart')`. The node need
   * not be running.
   */
  readonly addressOf: (nodeId: NodeId, path?: string) => string;
  /**
   * Calls `body` repeatedly, on average every `ms`, until `calm` aborts. Calls may overlap. A rejection fails
   * the run, so catch the errors that faults can cause.
   */
  readonly every: (ms: number, body: () => unknown) => void;
  /** Adds an event to the history against which the guarantees are checked. */
  readonly record: (observation: Observation) => void;
  /** Returns a unique id for a message or a watch in the history. */
  readonly nextId: () => number;
  /** Returns true if this node's membership events currently report the other node as up. */
  readonly hasFound: (nodeId: NodeId) => boolean;
  /**
   * Returns an upper bound on how long the process has been paused or busy so far, in milliseconds of its own
   * clock.
   */
  readonly heldMs: () => number;
}

/**
 * The application code of a simulated node. It is called in each of the node's processes, before the cluster
 * starts there.
 */
export type Workload = (process: SimulatedProcess) => void | Promise<void>;

/** Returns the function `every` of a process, which draws its delays from `intervals`. */
export function createEvery(
  { id, runtime, calm }: Pick<SimulatedProcess, 'id' | 'runtime' | 'calm'>,
  intervals: RandomStream,
): SimulatedProcess['every'] {
  return function every(ms, body) {
    const name = body.name === '' ? '' : ` "${body.name}"`;
    // Create the error here, so that its stack shows the line that called `every`. The stack of the cause may
    // not include any workload code.
    const failure = new Error(`The function${name} passed to every(${ms}) threw in ${id}`);
    const scheduleNext = (): void => {
      runtime.after(intervals.exponential(ms), () => {
        if (calm.aborted) return;
        (async () => body())().catch((error: unknown) => {
          failure.cause ??= error;
          failRun(runtime, failure);
        });
        scheduleNext();
      });
    };
    scheduleNext();
  };
}

/** Throws inside the simulation, which reports the error with the time and the seed. */
export function failRun(runtime: SimulatedRuntime, error: unknown): void {
  runtime.macrotask(() => {
    throw error;
  });
}
