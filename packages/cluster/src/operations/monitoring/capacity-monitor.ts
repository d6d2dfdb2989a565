// Collects the usage of all capacity limits from a node's components, and warns about limits that are almost reached.

import type { CapacitySource, CapacityUsage, Logger, Runtime, Timer } from '@actor/core';
import { readCapacity } from '../../primitives/capacity.ts';

/**
 * The fraction of a limit that must be in use to cause a warning. The
 * `ActorCapacityHigh` alert of `@actor/ops` uses the same threshold.
 */
const warningUsageRatio = 0.8;
const pollIntervalMs = 10_000;

const limitKey = ({ limit, scope = '' }: CapacityUsage): string => `${limit} ${scope}`;
const usageRatio = ({ used, max }: CapacityUsage): number => used / max;
const isNearLimit = (usage: CapacityUsage): boolean => usageRatio(usage) >= warningUsageRatio;

/** Returns a health warning for each limit that is at least 80 % used. */
export function capacityWarnings(usages: readonly CapacityUsage[]): readonly string[] {
  return usages.filter(isNearLimit).map((usage) => {
    const { limit, scope, used, max } = usage;
    const name = scope === undefined ? limit : `${limit} of "${scope}"`;
    return `${name} is ${Math.floor(100 * usageRatio(usage))} % used (${used} of ${max}). Reduce the usage, or raise the limit if it has an option.`;
  });
}

export interface CapacityMonitorOptions {
  readonly sources: () => readonly (CapacitySource | undefined)[];
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export class CapacityMonitor {
  readonly #options: CapacityMonitorOptions;
  /** The limits that were above the warning threshold at the last poll. */
  #loggedLimits: ReadonlySet<string> = new Set();
  #timer: Timer | undefined;

  constructor(options: CapacityMonitorOptions) {
    this.#options = options;
  }

  /** Returns one entry for each limit and scope, the fullest first. */
  read(): readonly CapacityUsage[] {
    const all = this.#options.sources().flatMap(readCapacity);
    const fullest = new Map<string, CapacityUsage>();
    for (const usage of all.toSorted((a, b) => usageRatio(b) - usageRatio(a)))
      if (!fullest.has(limitKey(usage))) fullest.set(limitKey(usage), usage);
    return [...fullest.values()];
  }

  /**
   * Starts polling, and logs each limit that crosses the warning threshold. Polling also refreshes asynchronous measurements, such as disk
   * usage.
   */
  start(): void {
    const { runtime, logger } = this.#options;
    this.#timer = runtime.after(pollIntervalMs, () => {
      this.start();
      const high = this.read().filter(isNearLimit);
      for (const usage of high)
        if (!this.#loggedLimits.has(limitKey(usage)))
          logger.warn({ ...usage }, 'a capacity limit is almost reached');
      this.#loggedLimits = new Set(high.map(limitKey));
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
