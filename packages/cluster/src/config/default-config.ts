// The editable config that `defaultConfig()` returns. Starting from it must mean the same as leaving the options out, so the timeouts that
// depend on other options are accessors that are not enumerable: they can be read, but a spread copies them only once they were assigned.

import type { NodeAddress } from '@actor/core';
import type { RemotingLimits } from '../remoting/limits.ts';
import type { ClusterConfig, ClusterDefaults, Preset } from './cluster-config.ts';
import { checkPreset, toAddresses } from './config-check.ts';
import { defaultsOf } from './config.ts';

/** The same type with assignable properties. */
export type Editable<T> = { -readonly [K in keyof T]: T[K] };

/** A config to fill in. `nodeName` and `transport` must be set before it is passed to `ClusterManager`. */
export interface DefaultConfig
  extends
    Editable<Partial<Omit<ClusterConfig, keyof ClusterDefaults>>>,
    Editable<Omit<ClusterDefaults, 'joinAddresses' | 'remoting'>> {
  /** Assigned strings are parsed at once. */
  get joinAddresses(): readonly NodeAddress[];
  set joinAddresses(addresses: readonly (string | NodeAddress)[]);
  remoting: Editable<RemotingLimits>;
}

/** A config that starts from `defaultConfig()`. The node checks at run time that it has a `nodeName` and a `transport`. */
export type ConfigFromDefaults = Partial<ClusterConfig> & Readonly<Record<keyof ClusterDefaults, unknown>>;

const derived = [
  'heartbeatIntervalMs',
  'electionTimeoutMs',
  'leaseMs',
  'suspectTimeoutMs',
  'stallTimeoutMs',
] as const;

/**
 * Holds the default cluster name. A spread copies this key too, but unlike `clusterName` it can't overwrite the name in
 * `{ clusterName: 'shop', ...defaultConfig() }`.
 */
const defaultClusterName = Symbol.for('actor.defaultClusterName');

/**
 * Returns a new config with the defaults, to assign to or to spread. Without a `clusterName`, its cluster is named `default`.
 *
 * @example
 * ```ts
 * import { ClusterManager, defaultConfig } from '@actor/cluster';
 * import { tcp } from '@actor/transport-tcp';
 *
 * const config = defaultConfig();
 * config.nodeName = 'a';
 * config.port = 8080;
 * config.transport = tcp({ secret: 'a secret of sixteen bytes or more' });
 * const cluster = new ClusterManager(config);
 * ```
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when there is no such preset.
 */
export function defaultConfig(preset: Preset = 'default'): DefaultConfig {
  checkPreset(preset);
  const defaults = defaultsOf({ preset });
  let { joinAddresses } = defaults;
  const config = {
    ...defaults,
    ...(preset !== 'default' && { preset }),
    [defaultClusterName]: 'default',
    remoting: { ...defaults.remoting },
    get joinAddresses(): readonly NodeAddress[] {
      return joinAddresses;
    },
    set joinAddresses(addresses: readonly (string | NodeAddress)[]) {
      joinAddresses = toAddresses(addresses, 'joinAddresses');
    },
  };
  for (const name of derived) {
    Object.defineProperty(config, name, {
      enumerable: false,
      get: () => defaultsOf({ ...config })[name],
      set(this: object, value: unknown) {
        Object.defineProperty(this, name, { value, enumerable: true, writable: true, configurable: true });
      },
    });
  }
  return config;
}

/** Returns the options that the application has set, as a plain config. The caller still has to check them. */
export function plainConfig(config: ClusterConfig | ConfigFromDefaults): ClusterConfig {
  if (!Object.hasOwn(Object(config) as object, defaultClusterName)) return config as ClusterConfig;
  const clusterName: unknown = Reflect.get(config, defaultClusterName);
  return { clusterName, ...config } as ClusterConfig;
}
