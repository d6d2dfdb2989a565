// The options and helpers that the patterns' own entity types share.

import { Buffer } from 'node:buffer';
import type { ClusterManager, EntityOptions } from '@actor/cluster';
import type { Protocol } from '@actor/core';
import { type OptionRule, optionRules as rules } from '@actor/core/plugin';

/** The options with which a pattern's entities are hosted. In `defineApp`, none is required. */
export type HostOptions = Pick<EntityOptions<void>, 'store' | 'stateLoss' | 'shards' | 'where'>;

/** An empty queue is deleted after this time, so that a key that is no longer used takes no space. */
export const idleQueueKeepMs = 86_400_000;

/** Returns a key that sorts a collection's items by this number. */
export const itemKeyOf = (number: number): string => String(number).padStart(16, '0');

export const randomIdOn = (cluster: ClusterManager): string =>
  Buffer.from(cluster.system.runtime.randomBytes(8)).toString('hex');

export const workflowRule: OptionRule = rules.that(
  (value) => (value as Partial<Protocol> | null)?.messages?.['run']?.kind === 'ask',
  'the protocol of a workflow',
);

/** Half of the items that one write may change. */
export const deletionsPerWriteMax = 500;
