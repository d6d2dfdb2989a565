// Tells a store that deduplicates by key which workflow step the calling code is undoing. The store has seen the step's key already, so it
// would take a refund under that key for a repeat of the charge and skip it. The workflow engine and the store know only this file.

import { ActorError } from '../errors.ts';
import { SystemContext } from './system-context.ts';

/** Not from a `Runtime`: one store object can serve several nodes, and does not know which of them calls it. */
const undoneKey = new SystemContext<string>();

/**
 * Runs `body`, and everything that it awaits, as the `undo` of the step with that idempotency key.
 * @experimental
 */
export function runAsUndo<R>(stepKey: string, body: () => R): R {
  return undoneKey.run(stepKey, body);
}

/**
 * Rejects the key of the step that the calling code is undoing.
 * @param call - names the caller in the error, such as `db.once`
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 * @experimental
 */
export function rejectUndoneKey(call: string, key: string): void {
  if (key !== undoneKey.get()) return;
  const why = `${call} got the step's own key "${key}" inside its undo, so it would skip the undo as a repeat of the step. Pass undoKey instead of key.`;
  throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'key' } });
}
