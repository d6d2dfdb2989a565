// The wrapper around the consensus plugin that
// `ClusterManager.plugin()` returns to the application. The plugin's own `propose` would send commands to the
// cluster's internal state machine, the shard table. So the wrapper redirects `propose` and `read` to a
// separate replicated value that belongs to the application.

import type { Consensus } from '@actor/core';
import type { ApplicationValue } from '../clustering/ownership/application-value.ts';

/**
 * Returns a proxy that is an instance of the plugin's class, and forwards everything but `propose` and `read`
 * to the plugin.
 */
export function createApplicationConsensus(plugin: Consensus, value: ApplicationValue): Consensus {
  const replaced = new Map<PropertyKey, unknown>([
    ['propose', value.propose.bind(value)],
    ['read', value.read.bind(value)],
  ]);
  // The proxy's target is an object that inherits from the plugin. The plugin itself may be frozen, and a
  // proxy can't replace the methods of a frozen target.
  return new Proxy(Object.create(plugin) as Consensus, {
    getPrototypeOf: () => Reflect.getPrototypeOf(plugin),
    get(_, key) {
      const member: unknown = replaced.get(key) ?? Reflect.get(plugin, key);
      if (typeof member !== 'function' || replaced.has(key) || key === 'constructor') return member;
      // Methods must be bound to the plugin, because its private fields don't exist on the proxy.
      return member.bind(plugin) as unknown;
    },
    set: (_, key, member) => Reflect.set(plugin, key, member),
  });
}
