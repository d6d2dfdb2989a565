// Lets a store that deduplicates by key detect which workflow step the calling code is undoing. The store has
// already seen the step's key, so it would mistake a refund under that key for a duplicate of the charge and
// skip it. This file is the only link between the workflow engine and the store.

import { configError } from '../errors.ts';
import { SystemContext } from './system-context.ts';

/**
 * The idempotency key of the workflow step that the calling code is undoing. The async context is global
 * instead of coming from a `Runtime`, because one store object can serve several nodes.
 */
const undoStepKeyContext = new SystemContext<string>();

/**
 * Runs `body`, and everything that it awaits, as the `undo` of the step with that idempotency key.
 * @experimental
 */
export function runAsUndo<R>(stepKey: string, body: () => R): R {
  return undoStepKeyContext.run(stepKey, body);
}

/**
 * Throws if `key` is the idempotency key of the workflow step that the calling code is undoing. The store
 * would skip the undo as a duplicate of that step.
 * @param call - names the caller in the error, such as `db.once`
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 * @experimental
 */
export function rejectUndoneKey(call: string, key: string): void {
  if (key !== undoStepKeyContext.get()) return;
  const why = `${call} got the step's own key "${key}" inside its undo, so it would skip the undo as a repeat of the step. Pass undoKey instead of key.`;
  throw configError(why, { path: 'key' });
}
