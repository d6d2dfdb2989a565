// How a plugin takes part when the settings of its node change. A change has two steps, so that it is applied whole or not at all: every
// plugin checks it, and only then every plugin applies it.

import type { Timing } from './context.ts';

/** What all nodes of a cluster need alike, in milliseconds. What is left out is as the config of each node says. */
export interface AgreedSettings {
  readonly leaseMs?: number | undefined;
  readonly electionTimeoutMs?: number | undefined;
}

export interface PluginChange {
  /** Those of the plugin's own options that change, as the user wrote them: unchecked, and often none. No error may show a secret of them. */
  readonly options: Readonly<Record<string, unknown>>;
  /** What `context.timing` says after the change. */
  readonly timing: Timing;
  /** All that the cluster has agreed on, after the change. It goes before the plugin's own options. */
  readonly agreed: AgreedSettings;
}

export interface Reconfigurable {
  /**
   * Checks a change, and changes nothing. Returns what applies it, which must not throw and is called at once or never.
   *
   * It is called for each change of the node's settings, also before `start` and after `stop`. A plugin that is made anew, for the next
   * incarnation of its node, gets all changes so far in one call before it starts. So keep a change in the instance: other nodes may share
   * the factory.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID to refuse the change, also for the rest of the node.
   * @defaultValue changes of the plugin's options are refused; a consensus refuses agreed settings too
   */
  prepareChange?(change: PluginChange): () => void;
}
