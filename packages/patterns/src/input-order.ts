// Decides which of two inputs of a debounce is newer. Each input has a stamp from before its first attempt, because
// retries and the outboxes of different entities deliver in any order.
//
// A handle whose clock is behind must not lose its inputs. So before the entity discards one, the handle corrects the stamp.

import { createHash } from 'node:crypto';
import type { ClusterManager } from '@actor/cluster';
import type { DurableContext, Messages } from '@actor/core';
import { randomIdOn } from './hosting.ts';

export interface Stamp {
  /** The result of the option `order`. */
  readonly order?: number | undefined;
  readonly sentMs: number;
  /** True if the sender waits for the reply, and has not corrected `sentMs` yet. */
  readonly isCorrectable?: boolean;
  /** Identifies the sending process or entity. It is missing if the sender is unknown. */
  readonly sender?: string | undefined;
  /** The number of the input in its process. An entity needs none, because its inputs arrive in order. */
  readonly sequence?: number;
}

const lastSends = new WeakMap<ClusterManager, { sender: string; sequence: number }>();

export function createStamp(cluster: ClusterManager, order: number | undefined): Stamp {
  const last = lastSends.get(cluster) ?? { sender: randomIdOn(cluster), sequence: 0 };
  last.sequence += 1;
  lastSends.set(cluster, last);
  return { ...last, order, sentMs: Math.floor(cluster.system.runtime.wallMs()), isCorrectable: true };
}

/** Returns the stamp of an input from an outbox. The sender's address is hashed, because it can name a user. */
export const outboxStampOf = (
  { sentMs, sender }: Pick<DurableContext<Messages, unknown, unknown>, 'sentMs' | 'sender'>,
  order: number | undefined,
): Stamp => ({
  order,
  sentMs: sentMs ?? Infinity,
  sender: sender && createHash('sha256').update(sender.address).digest('hex').slice(0, 16),
});

/** Returns the stamp of an input that was sent `ageMs` before the entity's clock showed `nowMs`. */
export const correctStamp = (stamp: Stamp, nowMs: number, ageMs: number): Stamp => ({
  ...stamp,
  sentMs: Math.max(stamp.sentMs, Math.floor(nowMs - ageMs)),
  isCorrectable: false,
});

/** Returns true if an input that arrives is older than the newest one so far. */
export function isOlder(input: Stamp, newest: Stamp, nowMs: number): boolean {
  if (input.order !== undefined && newest.order !== undefined && input.order !== newest.order)
    return input.order < newest.order;
  if (input.sender !== undefined && input.sender === newest.sender)
    return (input.sequence ?? 0) < (newest.sequence ?? 0);
  // A time in the future comes from a wrong clock, and must not block later inputs.
  return input.sentMs < newest.sentMs && newest.sentMs <= nowMs;
}
