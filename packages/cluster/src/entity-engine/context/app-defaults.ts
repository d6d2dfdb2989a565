// The editions, and the options that an entity type inherits from the application that its node hosts.

import type { Actor, StateStoreFactory } from '@actor/core';
import { type AnyEntityOptions, entityOptions } from './entity-options.ts';

/** Where an application stores its states and runs. */
export interface AppStorage {
  /** The store, such as `replicatedState()` or `db.state`. */
  readonly store: StateStoreFactory;
  /** Required with a node-local store, to confirm that the states are lost with the node. */
  readonly stateLoss?: 'accepted' | undefined;
}

/** Names a fixed set of defaults. See `defineApp`. */
export type Edition = 2027;

export interface AppDefaults {
  readonly edition: Edition;
  readonly storage: Pick<AppStorage, 'store'>;
}

/** An edition never changes. A new one may set only options that can differ between nodes in a rolling deploy. */
export const editions: Readonly<Record<Edition, AnyEntityOptions>> = {
  2027: { deduplicateBy: 'time', handlerTimeoutMs: 30_000, serializePayloads: true },
};

/**
 * Returns the options of an entity type, with the application's defaults for those that it omits. Only `durable()`
 * inherits. Other actors work without a store, may rely on class instances and unsaved state, and include the runs of
 * workflows.
 */
export function withAppDefaults(
  actor: Pick<Actor, 'protocol'>,
  options: AnyEntityOptions,
  app: AppDefaults | undefined,
): AnyEntityOptions {
  // The option table rejects options that are not an object.
  if (app === undefined || !('isDurable' in actor) || typeof options !== 'object') return options;
  const defaults = { ...editions[app.edition], ...app.storage };
  const merged: Record<string, unknown> = { ...options };
  for (const name of Object.keys(entityOptions.rows)) {
    const own: unknown = Reflect.get(options, name);
    merged[name] = own === undefined ? Reflect.get(defaults, name) : own;
  }
  return merged;
}
