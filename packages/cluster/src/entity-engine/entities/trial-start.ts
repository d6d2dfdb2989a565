// Starts a stored entity without a message, so that a rehearsal learns whether the current code can run it.

import { ActorError } from '@actor/core';
import type { TriedView } from '@actor/core/internal';
import { backoffMs, pause } from '@actor/core/plugin';
import type { TypeContext } from '../context/type-context.ts';
import type { Shard } from '../shards/shard.ts';
import type { Activation } from './activation.ts';

const startTimeoutMs = 30_000;

/**
 * Starts an entity and computes its views. It stops the entity again, unless that was active or is remembered.
 * Rejects if the entity can't start.
 * @param shard - Undefined if this node may not activate the entity.
 */
export async function runTrialStart(
  { runtime, config, shards }: TypeContext<Activation>,
  shard: Shard | undefined,
  id: string,
  activate: (shard: Shard) => Promise<void>,
): Promise<readonly TriedView[]> {
  if (shard === undefined)
    throw new ActorError(
      'ACTOR_NO_ROUTE',
      'This node does not own the entity. Check the "where" of its type.',
    );
  const wasActive = shard.activations.has(id);
  const loading = wasActive ? undefined : activate(shard);
  const activation = shards.latest(shard.number)?.activations.get(id);
  await loading;
  // The actor starts in a later turn of the dispatcher.
  await pause(runtime, 1);
  const deadlineMs = runtime.monotonicMs() + startTimeoutMs;
  for (let polls = 1; activation?.actor?.isStarting === true; polls += 1) {
    if (runtime.monotonicMs() > deadlineMs)
      throw new ActorError('ACTOR_ASK_TIMEOUT', `onStart has not ended after ${startTimeoutMs} ms.`);
    await pause(runtime, backoffMs({ minMs: 1, maxMs: startTimeoutMs }, polls));
  }
  if (activation?.startFailure !== undefined) throw activation.startFailure.error;
  const views = activation?.actor?.tryViews() ?? [];
  if (!config.remember && !wasActive) activation?.end({ kind: 'passivated' });
  return views;
}
