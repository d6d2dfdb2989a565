// Implements `defaultConfig()`. Passing its result to a node must have the same effect as omitting the
// options, so a timeout whose default depends on other options must not be copied as a fixed value. Such
// timeouts are non-enumerable accessors: they can be read, but a spread copies them only after they have been
// assigned.

import type { NodeAddress } from '@actor/core';
import type { BasicDiscovery, DiscoveryFactory, PluginContext } from '@actor/core/plugin';
import type { RemotingLimits } from '../codec/limits.ts';
import type { ClusterConfig, ClusterDefaults, Preset } from './cluster-config.ts';
import { checkPreset, toAddresses } from './config-check.ts';
import { optionDefaultsFor } from './config.ts';

/** Removes `readonly` from all properties of a type. */
export type Editable<T> = { -readonly [K in keyof T]: T[K] };

/** A mutable config with default values. Set `nodeName` and `transport` before passing it to `ClusterManager`. */
export interface DefaultConfig
  extends
    Editable<Partial<Omit<ClusterConfig, keyof ClusterDefaults>>>,
    Editable<Omit<ClusterDefaults, 'joinAddresses' | 'remoting'>> {
  /** The addresses of seed nodes. Strings are parsed when they are assigned. */
  get joinAddresses(): readonly NodeAddress[];
  set joinAddresses(addresses: readonly (string | NodeAddress)[]);
  remoting: Editable<RemotingLimits>;
}

/** A config that starts from `defaultConfig()`. The node checks at run time that it has a `nodeName` and a `transport`. */
export type ConfigFromDefaults = Partial<ClusterConfig> & Readonly<Record<keyof ClusterDefaults, unknown>>;

/** The config that `ClusterManager` accepts. Its discovery plugin needs only the five basic methods. */
export type ManagerConfig = (Omit<ClusterConfig, 'discovery'> | Omit<ConfigFromDefaults, 'discovery'>) & {
  readonly discovery?: ((context: PluginContext) => BasicDiscovery) | undefined;
};

const derivedTimeoutNames = [
  'heartbeatIntervalMs',
  'electionTimeoutMs',
  'leaseMs',
  'suspectTimeoutMs',
  'stallTimeoutMs',
] as const;

/**
 * The symbol under which `defaultConfig()` stores the default cluster name. Storing the name in the
 * `clusterName` property would make `{ clusterName: 'shop', ...defaultConfig() }` overwrite the application's
 * name.
 */
const defaultClusterNameKey = Symbol.for('actor.defaultClusterName');

/**
 * Returns a new config with the default values, which you can modify or spread. Unless you set `clusterName`, the cluster is named `default`.
 * A copy made through JSON or `structuredClone` loses that name. Timeouts that are derived from other options, such as `leaseMs`, can be read,
 * but a spread omits them until you assign them.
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
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the preset is unknown.
 */
export function defaultConfig(preset?: Preset):
  | DefaultConfig
  // This member only lets `discovery` be assigned a `BasicDiscovery`. An accessor can't be optional, so in
  // `DefaultConfig` itself it would make the property required.
  | (Omit<DefaultConfig, 'discovery'> & {
      get discovery(): DiscoveryFactory | undefined;
      set discovery(factory: ((context: PluginContext) => BasicDiscovery) | undefined);
    });
/** Calls never select this signature. It makes `ReturnType<typeof defaultConfig>` an interface, which can be extended. */
export function defaultConfig(preset?: Preset): DefaultConfig;
export function defaultConfig(preset: Preset = 'default'): DefaultConfig {
  checkPreset(preset);
  const defaults = optionDefaultsFor({ preset });
  let { joinAddresses } = defaults;
  const config = {
    ...defaults,
    ...(preset !== 'default' && { preset }),
    [defaultClusterNameKey]: 'default',
    remoting: { ...defaults.remoting },
    get joinAddresses(): readonly NodeAddress[] {
      return joinAddresses;
    },
    set joinAddresses(addresses: readonly (string | NodeAddress)[]) {
      joinAddresses = toAddresses(addresses, 'joinAddresses');
    },
  };
  for (const name of derivedTimeoutNames) {
    Object.defineProperty(config, name, {
      enumerable: false,
      get: () => optionDefaultsFor({ ...config })[name],
      set(this: object, value: unknown) {
        Object.defineProperty(this, name, { value, enumerable: true, writable: true, configurable: true });
      },
    });
  }
  return config;
}

/** Converts a config that may come from `defaultConfig()` to a plain object. The caller still has to validate it. */
export function toPlainConfig(config: ManagerConfig): ClusterConfig {
  if (!Object.hasOwn(Object(config) as object, defaultClusterNameKey)) return config as ClusterConfig;
  const clusterName: unknown = Reflect.get(config, defaultClusterNameKey);
  return { clusterName, ...config } as ClusterConfig;
}
