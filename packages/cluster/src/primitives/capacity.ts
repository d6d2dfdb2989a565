// Reads the capacity reports (how much of each limit is in use) of plugins and of components started with
// `cluster.open()`. The reports come from other packages, so they may be malformed.

import type { CapacitySource, CapacityUsage } from '@actor/core';

/**
 * Returns the well-formed capacity reports of a plugin or component. If the source throws, the result is
 * empty, so that a faulty source can't break health checks.
 */
export function readCapacity(source: CapacitySource | undefined): readonly CapacityUsage[] {
  try {
    const usages = source?.capacity?.() ?? [];
    if (usages instanceof Promise) {
      // `capacity()` must be synchronous, but a wrapper around the plugin may have made it async. Catch the
      // rejection, because an unhandled one would crash the process.
      usages.catch(() => {});
      return [];
    }
    return usages.filter(
      ({ limit, used, max }) => typeof limit === 'string' && Number.isFinite(used + max) && max > 0,
    );
  } catch {
    return [];
  }
}
