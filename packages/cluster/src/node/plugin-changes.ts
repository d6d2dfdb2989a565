// The plugins of a node, as far as changes of its settings go. A plugin may be made anew with each incarnation, so the node keeps what has
// changed, and gives it to each new one before that starts.

import { isActorError, type Logger, type OptionIssue } from '@actor/core';
import {
  checkPlugin,
  messageOf,
  type PluginChange,
  type Reconfigurable,
  unchangeable,
  withoutGaps,
} from '@actor/core/plugin';
import type { NodeChanges } from '../config/cluster-config.ts';
import type { CompleteConfig } from '../config/config.ts';

const slots = ['transport', 'discovery', 'gossip', 'consensus'] as const;
type Slot = (typeof slots)[number];

export type PluginOptions = Pick<NodeChanges, Slot>;
/** What a change says to all plugins alike. */
export type Circumstances = Omit<PluginChange, 'options'>;

export interface Prepared {
  readonly issues: readonly OptionIssue[];
  /** Only where there are no issues. */
  readonly apply: (logger: Logger) => void;
}

export class PluginChanges {
  readonly #config: CompleteConfig;
  /** The last ones that were made. */
  readonly #plugins = new Map<Slot, Reconfigurable>();
  readonly #changed = new Map<Slot, PluginChange['options']>();

  constructor(config: CompleteConfig) {
    this.#config = config;
  }

  /** Whether the consensus can go by settings that the cluster agrees on. */
  get takesAgreed(): boolean {
    return this.#plugins.get('consensus')?.prepareChange !== undefined;
  }

  /** The factories of the config, whose plugins are checked and have all changes so far. */
  factories(now: () => Circumstances): Pick<CompleteConfig, Slot> {
    const kept =
      <Context extends { readonly logger: Logger }, Plugin extends Reconfigurable>(
        slot: Slot,
        factory: (context: Context) => Plugin,
      ) =>
      (context: Context): Plugin => {
        const plugin = factory(context);
        checkPlugin(slot, plugin, context.logger);
        const options = this.#changed.get(slot);
        if (options !== undefined) plugin.prepareChange?.({ ...now(), options })();
        this.#plugins.set(slot, plugin);
        return plugin;
      };
    const { transport, discovery, gossip, consensus } = this.#config;
    return {
      transport: kept('transport', transport),
      discovery: discovery && kept('discovery', discovery),
      gossip: gossip && kept('gossip', gossip),
      consensus: consensus && kept('consensus', consensus),
    };
  }

  prepare(changes: PluginOptions, circumstances: Circumstances): Prepared {
    const issues: OptionIssue[] = [];
    const steps = new Map<Slot, () => void>();
    for (const slot of slots) {
      const given = changes[slot];
      const refusal = given === undefined ? undefined : this.#refusalOf(slot, given);
      if (refusal !== undefined) issues.push(refusal);
      else
        try {
          steps.set(
            slot,
            this.#prepare(slot, { ...circumstances, options: copyOf(withoutGaps({ ...given })) }),
          );
        } catch (error) {
          issues.push(...issuesOf(slot, error));
        }
    }
    const apply = (logger: Logger): void => {
      for (const [plugin, step] of steps)
        try {
          step();
        } catch (error) {
          logger.error({ err: error, plugin }, 'a plugin has failed to apply settings that it had accepted');
        }
    };
    return { issues, apply };
  }

  #prepare(slot: Slot, change: PluginChange): () => void {
    const apply = this.#plugins.get(slot)?.prepareChange?.(change);
    return () => {
      if (Object.keys(change.options).length > 0)
        this.#changed.set(slot, { ...this.#changed.get(slot), ...change.options });
      apply?.();
    };
  }

  #refusalOf(path: Slot, options: unknown): OptionIssue | undefined {
    if (typeof options === 'function')
      return unchangeable(path, {
        never: 'the plugin stays: give an object with those of its options that change',
      });
    // What stands in the place of the options may be a secret.
    if (typeof options !== 'object' || options === null || Array.isArray(options))
      return { path, message: 'must be an object with options of the plugin' };
    if (this.#config[path] === undefined) return { path, message: 'is no plugin of this node' };
    const plugin = this.#plugins.get(path);
    if (plugin === undefined)
      return { path, message: 'has not started yet: change its options after start()' };
    return plugin.prepareChange === undefined
      ? unchangeable(path, { restart: 'this plugin takes no changes' })
      : undefined;
  }
}

function issuesOf(path: Slot, error: unknown): readonly OptionIssue[] {
  const issues = isActorError(error, 'ACTOR_CONFIG_INVALID') ? error.details['issues'] : undefined;
  if (Array.isArray(issues) && issues.length > 0) return issues as readonly OptionIssue[];
  return [{ path, message: `refuses the change: ${messageOf(error)}` }];
}

/** A caller may use its lists again, or wipe the bytes of a key. */
function copyOf<T>(value: T, depthMax = 8): T {
  if (value instanceof Uint8Array) return Buffer.from(value) as T;
  if (typeof value !== 'object' || value === null || depthMax === 0) return value;
  if (Array.isArray(value)) return value.map((one: unknown) => copyOf(one, depthMax - 1)) as T;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [name, copyOf(one, depthMax - 1)]),
  ) as T;
}
