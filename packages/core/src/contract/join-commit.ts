// The check that the `onCommit` methods of transactional stores share.

import { configError } from '../errors.ts';
import type { DurableContext, StoreTransactionRunner } from './durable.ts';
import type { Messages } from './protocol.ts';

/**
 * Calls `ctx.joinCommit`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if `ctx` is not the context of a `durable()` handler.
 * @experimental
 */
export function joinCommit<C>(
  ctx: Pick<DurableContext<Messages, unknown, unknown>, 'joinCommit'>,
  runner: StoreTransactionRunner<C>,
  body: (connection: C) => unknown,
): void {
  if (typeof ctx?.joinCommit === 'function') return ctx.joinCommit(runner, body);
  const why = 'db.onCommit() needs the ctx of a handler of a durable() entity.';
  throw configError(why, { path: 'ctx' });
}
