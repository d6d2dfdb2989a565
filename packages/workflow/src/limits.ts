// The public API for operating limits: pause, resume and status. Steps declare the limits themselves.

import type { ClusterManager } from '@actor/cluster';
import { type AskOptions, isActorError } from '@actor/core';
import { limitOptions } from './history/step-options.ts';
import { LimitProtocol, type LimitStatus } from './limits/limit-actor.ts';
import { cannotPause } from './limits/pause-switch.ts';
import { pausesOf } from './limits/pauses.ts';
import { repeat } from './repeat.ts';
import { waitOptions, type WaitOptions } from './run-handle.ts';

/** One limit, across all workflows and nodes. Each call is retried through moves and crashes. */
export interface LimitHandle {
  /**
   * Stops the limit from starting steps, until `resume()`. Running steps finish, and the others wait in the queue. Resolves when the pause is
   * stored. A limit can be paused before any step has used it.
   * @throws {@link ActorError} ACTOR_PROTOCOL_MISMATCH while a node with workflows runs an earlier release; ACTOR_CONFIG_INVALID if 1,000
   * limits are paused already, or if the first workflow of a node, whose store gets the pause, has a less durable store than another.
   */
  pause(options?: WaitOptions): Promise<LimitStatus>;
  /** Lets the queued steps start, in their order. Has no effect on a limit that is not paused. */
  resume(options?: WaitOptions): Promise<LimitStatus>;
  status(options?: WaitOptions): Promise<LimitStatus>;
}

/** The limits of a cluster. */
export interface Limits {
  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID for a name that no limit can have. */
  get(name: string): LimitHandle;
  /** Returns the names of the paused limits, sorted. */
  paused(options?: WaitOptions): Promise<readonly string[]>;
}

/**
 * Returns the limits of the cluster. It works at any node, also at one that runs no workflow.
 * @example
 * await limits(cluster).get('smtp').pause();
 */
export function limits(cluster: ClusterManager): Limits {
  const call = async <T>(
    options: WaitOptions | undefined,
    ask: (terms: AskOptions) => Promise<T>,
  ): Promise<T> => repeat(cluster.system.runtime, waitOptions.read(options), ask);
  return {
    paused: (options) => call(options, (terms) => pausesOf(cluster).ask.list(undefined, terms)),
    get(name) {
      limitOptions.check({ name, atOnce: 1 });
      const { ask } = cluster.entities(LimitProtocol).get(name);
      const method = (message: keyof LimitHandle) => (options?: WaitOptions) =>
        call(options, (terms) =>
          ask[message](undefined, terms).catch((error: unknown) => {
            throw isActorError(error, 'ACTOR_UNKNOWN_MESSAGE') ? cannotPause(name) : error;
          }),
        );
      return { pause: method('pause'), resume: method('resume'), status: method('status') };
    },
  };
}
