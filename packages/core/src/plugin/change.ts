// Defines how a plugin takes part in reconfiguring its node. A change is atomic because it has two phases:
// all plugins validate it, and only then do all of them apply it.

import type { Timing } from './context.ts';

/**
 * The settings that must be equal on all nodes of a cluster, in milliseconds. An omitted setting comes from
 * each node's own config.
 */
export interface AgreedSettings {
  /** The length of an ownership lease, from 100 to 600,000 milliseconds. */
  readonly leaseMs?: number | undefined;
  /** The election timeout, from 100 to 600,000 milliseconds. */
  readonly electionTimeoutMs?: number | undefined;
}

/** A change of the node's settings, as one plugin sees it. */
export interface PluginChange {
  /**
   * The changed options of this plugin, as the user wrote them. They are not validated and are often empty.
   * Errors must not reveal secrets in them.
   */
  readonly options: Readonly<Record<string, unknown>>;
  /** The value of `context.timing` after the change. */
  readonly timing: Timing;
  /** All cluster-wide settings after the change. They take precedence over the plugin's own options. */
  readonly agreed: AgreedSettings;
}

/** A plugin whose settings can change while its node is running. */
export interface Reconfigurable {
  /**
   * Validates a change without applying it. Returns a function that applies the change, which must not throw
   * and is called either immediately or never.
   *
   * This method is called for every change of the node's settings, even before `start` and after `stop`. A
   * plugin that is recreated for the node's next incarnation gets all earlier changes in one call before it
   * starts. Store changes in the plugin instance, because other nodes may share the factory.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID to reject the change for the whole node.
   * @defaultValue changes to the plugin's options are rejected, and a consensus plugin also rejects
   * cluster-wide settings
   */
  prepareChange?(change: PluginChange): () => void;
}
