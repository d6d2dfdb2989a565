// Applies option changes to the plugins of a node. Each incarnation may create new plugin instances, so the accumulated changes are stored
// and applied to each new instance before it starts.

import { isActorError, type Logger, type OptionIssue } from '@actor/core';
import { withoutGaps } from '@actor/core/internal';
import {
  checkPlugin,
  messageOf,
  type PluginChange,
  type Reconfigurable,
  unchangeable,
} from '@actor/core/plugin';
import type { NodeChanges } from '../config/cluster-config.ts';
import type { CompleteConfig } from '../config/config.ts';

const pluginSlots = ['transport', 'discovery', 'gossip', 'consensus'] as const;
type PluginSlot = (typeof pluginSlots)[number];

export type PluginOptions = Pick<NodeChanges, PluginSlot>;
/**
 * The fields of a `PluginChange` that all plugins receive alike: the timing options and the cluster-wide
 * settings.
 */
export type CommonPluginChange = Omit<PluginChange, 'options'>;

export interface PreparedChange {
  readonly issues: readonly OptionIssue[];
  /** Applies the change. Must only be called if there are no issues. */
  readonly apply: (logger: Logger) => void;
}

export class PluginChanges {
  readonly #config: CompleteConfig;
  /** The most recently created instance of each plugin. */
  readonly #plugins = new Map<PluginSlot, Reconfigurable>();
  readonly #accumulatedChanges = new Map<PluginSlot, PluginChange['options']>();

  constructor(config: CompleteConfig) {
    this.#config = config;
  }

  /** Whether the consensus plugin supports changes of the cluster-wide settings. */
  get supportsClusterSettings(): boolean {
    return this.#plugins.get('consensus')?.prepareChange !== undefined;
  }

  /** Wraps the config's plugin factories, so that each new plugin is validated and receives all earlier changes. */
  wrapPluginFactories(currentSharedChange: () => CommonPluginChange): Pick<CompleteConfig, PluginSlot> {
    const wrapFactory =
      <Context extends { readonly logger: Logger }, Plugin extends Reconfigurable>(
        slot: PluginSlot,
        factory: (context: Context) => Plugin,
      ) =>
      (context: Context): Plugin => {
        const plugin = factory(context);
        checkPlugin(slot, plugin, context.logger);
        const options = this.#accumulatedChanges.get(slot);
        if (options !== undefined) plugin.prepareChange?.({ ...currentSharedChange(), options })();
        this.#plugins.set(slot, plugin);
        return plugin;
      };
    const { transport, discovery, gossip, consensus } = this.#config;
    return {
      transport: wrapFactory('transport', transport),
      discovery: discovery && wrapFactory('discovery', discovery),
      gossip: gossip && wrapFactory('gossip', gossip),
      consensus: consensus && wrapFactory('consensus', consensus),
    };
  }

  prepare(changes: PluginOptions, sharedChange: CommonPluginChange): PreparedChange {
    const issues: OptionIssue[] = [];
    const steps = new Map<PluginSlot, () => void>();
    for (const slot of pluginSlots) {
      const given = changes[slot];
      const issue = given === undefined ? undefined : this.#validateSlot(slot, given);
      if (issue !== undefined) issues.push(issue);
      else
        try {
          steps.set(
            slot,
            this.#prepare(slot, { ...sharedChange, options: deepCopy(withoutGaps({ ...given })) }),
          );
        } catch (error) {
          issues.push(...errorToIssues(slot, error));
        }
    }
    const apply = (logger: Logger): void => {
      for (const [plugin, step] of steps)
        try {
          step();
        } catch (error) {
          logger.error({ err: error, plugin }, 'a plugin failed to apply settings that it had validated');
        }
    };
    return { issues, apply };
  }

  #prepare(slot: PluginSlot, change: PluginChange): () => void {
    const apply = this.#plugins.get(slot)?.prepareChange?.(change);
    return () => {
      if (Object.keys(change.options).length > 0)
        this.#accumulatedChanges.set(slot, { ...this.#accumulatedChanges.get(slot), ...change.options });
      apply?.();
    };
  }

  #validateSlot(path: PluginSlot, options: unknown): OptionIssue | undefined {
    if (typeof options === 'function')
      return unchangeable(path, {
        never: 'a plugin cannot be replaced; pass an object with the plugin options to change',
      });
    // The invalid value may be a secret, so the message doesn't include it.
    if (typeof options !== 'object' || options === null || Array.isArray(options))
      return { path, message: 'must be an object with plugin options' };
    const unsupported = unchangeable(path, { restart: 'the plugin does not support reconfiguration' });
    if (path === 'consensus' && this.#config.basicConsensus !== undefined) return unsupported;
    if (this.#config[path] === undefined) return { path, message: 'is not configured on this node' };
    const plugin = this.#plugins.get(path);
    if (plugin === undefined)
      return { path, message: 'has not started yet: change its options after start()' };
    return plugin.prepareChange === undefined ? unsupported : undefined;
  }
}

function errorToIssues(path: PluginSlot, error: unknown): readonly OptionIssue[] {
  const issues = isActorError(error, 'ACTOR_CONFIG_INVALID') ? error.details['issues'] : undefined;
  if (Array.isArray(issues) && issues.length > 0) return issues as readonly OptionIssue[];
  return [{ path, message: `rejected the change: ${messageOf(error)}` }];
}

/**
 * Returns a deep copy of plugin options, because the caller may later modify its arrays or overwrite the
 * bytes of a secret key.
 */
function deepCopy<T>(value: T, depthMax = 8): T {
  if (value instanceof Uint8Array) return Buffer.from(value) as T;
  if (typeof value !== 'object' || value === null || depthMax === 0) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => deepCopy(item, depthMax - 1)) as T;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, deepCopy(item, depthMax - 1)]),
  ) as T;
}
