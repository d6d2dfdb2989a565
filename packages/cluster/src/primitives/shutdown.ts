// Runs shutdown steps in order under one deadline. A step that fails or hangs uses up only its share of the time, so the later steps still
// run and the shutdown always completes.

import type { ActorError, Logger, Runtime, StopOptions } from '@actor/core';
import { optionRules as rules, optionsError, OptionTable, withTimeout } from '@actor/core/plugin';

/** The options of `leave()` and `stop()`. */
export interface EndOptions extends StopOptions {
  /**
   * The time limit for the shutdown, in milliseconds. Running handlers and workflow steps may use all but the last five seconds, or the
   * first half if the limit is below ten seconds.
   * @defaultValue 5000, extended while work with a longer `stopTimeoutMs` is running
   */
  readonly deadlineMs?: number | undefined;
  /**
   * How long the node keeps serving while it reports that it is not ready, in milliseconds. This gives load balancers time to stop sending
   * traffic. `deadlineMs` starts after the drain.
   * @defaultValue 0
   */
  readonly drainMs?: number | undefined;
}

/** The options of {@link ClusterManager.stop}. */
export interface NodeStopOptions extends EndOptions {
  /** Whether the node first leaves the cluster permanently. See {@link ClusterManager.leave}. */
  readonly leave?: boolean | undefined;
  /**
   * Whether the process will exit once the node has stopped. If true, pending and later calls of `start()` and `open()` never settle.
   * Otherwise the application could treat ACTOR_NODE_STOPPED as a failure, and exit before the shutdown is complete.
   * @defaultValue false
   */
  readonly endsProcess?: boolean | undefined;
}

export interface ShutdownStep {
  readonly name: string;
  /** The fraction of the remaining time that the step may use, from 0 to 1. */
  readonly share: number;
  /** Returns undefined if the step has nothing to do. */
  run(deadlineMs: number): Promise<void> | undefined;
}

/** How long a leaving node waits for the running handlers and background work of its entities. */
export interface WorkBudget {
  readonly workMs: number;
  /** True if the node waits longer than `workMs` for an entity type whose `stopTimeoutMs` is longer. */
  readonly isExtensible: boolean;
  /** The time that entities have for `onStop` and their final writes, after `workMs` has expired and their background work is abandoned. */
  readonly cleanupMs: number;
}

export interface ShutdownOptions {
  readonly deadlineMs: number;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export const endOptions: OptionTable<NodeStopOptions> = new OptionTable(
  {
    deadlineMs: { rule: rules.duration(0), default: 5_000 },
    drainMs: { rule: rules.duration(0), default: 0 },
    leave: { rule: rules.flag, default: false },
    endsProcess: { rule: rules.flag, default: false },
  },
  { others: 'any' },
);

/** Validates shutdown options. Returns the error, or undefined if the options are valid. */
export function validateEndOptions(options: EndOptions): ActorError | undefined {
  const issues = endOptions.issues(options);
  return issues.length === 0 ? undefined : optionsError(issues);
}

/** Runs the steps in order, and logs those that fail or time out. Never rejects. */
export async function runShutdownSteps(
  steps: readonly ShutdownStep[],
  options: ShutdownOptions,
): Promise<void> {
  const { runtime, logger } = options;
  const endMs = runtime.monotonicMs() + options.deadlineMs;
  for (const step of steps) {
    const deadlineMs = Math.max(0, endMs - runtime.monotonicMs()) * step.share;
    try {
      const isDone = await completesWithin(runtime, deadlineMs, () => step.run(deadlineMs));
      if (!isDone)
        logger.warn(
          { step: step.name, deadlineMs },
          'a shutdown step timed out; continuing with the next step',
        );
    } catch (error) {
      logger.warn({ err: error, step: step.name }, 'a shutdown step failed; continuing with the next step');
    }
  }
}

/**
 * Runs `body` with a timeout, which may be `Infinity`. Resolves with true if `body` finishes in time. Otherwise aborts the signal passed to
 * `body`, ignores its outcome and resolves with false. Rejects with the reason of `options.signal` if that signal aborts first.
 */
export async function completesWithin(
  runtime: Runtime,
  ms: number,
  body: (signal: AbortSignal) => Promise<unknown> | undefined,
  options: { readonly signal?: AbortSignal } = {},
): Promise<boolean> {
  options.signal?.throwIfAborted();
  const over = new AbortController();
  const running = body(over.signal) ?? Promise.resolve();
  try {
    const limits = { runtime, timeoutMs: ms, onTimeout: () => false, signals: [options.signal] };
    return await withTimeout(
      running.then(() => true),
      limits,
    );
  } finally {
    over.abort();
  }
}
