// The features of the ledger simulation. Each seed uses a random subset, because a bug that needs two
// features is often masked by a third. `--without` removes features from every seed.
import { RandomStream } from '@actor/core/testkit';
import { littleMemoryShare } from '../entities-memory.ts';
import type { Size } from '../job.ts';

export const features = [
  // Features of the generated workflow functions.
  'failures',
  'catch',
  'loops',
  'shared-names',
  'parallel',
  'races',
  'branches',
  'awaits',
  'children',
  'limits',
  'timeouts',
  'unstorable',
  'foreign-cancels',
  'rounds',
  'calls',
  'unawaited',
  'refusals',
  'reads',
  'waves',
  'deadlines',
  // Actions of callers and the operator.
  'messages',
  'asks',
  'batches',
  'enqueues',
  'job-queues',
  'retries',
  'cancels',
  'histories',
  'short-keep',
  'deletes',
  'replaces',
  'outbox',
  'outbox-cancels',
  'end-notices',
  'feeds',
  'registers',
  // Faults and deploys of the nodes.
  'versions',
  'reorders',
  'rollbacks',
  'restarts',
  'crashes',
  'lost-writes',
  'outages',
  'blackouts',
  'interceptors',
  'little-memory',
  'raft',
] as const;

export type Feature = (typeof features)[number];
export type Features = ReadonlySet<Feature>;

/** The features that have a fixed probability. Most of them stop runs early or make a seed slower. */
const shares: Partial<Record<Feature, number>> = {
  failures: 0.85,
  retries: 0.85,
  cancels: 0.6,
  histories: 0.85,
  reorders: 0.3,
  branches: 0.4,
  unstorable: 0.2,
  'foreign-cancels': 0.2,
  'short-keep': 0.4,
  rounds: 0.4,
  deletes: 0.3,
  replaces: 0.4,
  outbox: 0.4,
  feeds: 0.8,
  unawaited: 0.8,
  refusals: 0.8,
  waves: 0.3,
  deadlines: 0.3,
  'job-queues': 0.5,
  outages: 0.5,
  blackouts: 0.3,
  registers: 0.3,
  interceptors: 0.4,
  'little-memory': littleMemoryShare,
  raft: 0.2,
};

/** @throws TypeError if a name in the comma-separated list is not a feature. */
export function parseFeatures(list: string): readonly Feature[] {
  return list.split(',').map((name) => {
    const feature = features.find((one) => one === name.trim());
    if (feature === undefined)
      throw new TypeError(`There is no feature "${name}". The features are: ${features.join(', ')}.`);
    return feature;
  });
}

/** Returns true if a seed with `--release` stays on the release after its rollback. The others deploy today's code again, and upgrade. */
export const endsOnRelease = (seed: number): boolean =>
  new RandomStream(seed).fork('last engine').chance(0.5);

/** Returns the features of a seed. Leaving one out changes only those that depend on it. */
export function drawFeatures(seed: number, { without = [] }: Size): Features {
  const random = new RandomStream(seed).fork('features');
  // Some bugs need six or more features together, which a probability of one half per feature would rarely
  // produce.
  const share = random.pick([0.4, 0.7, 0.9]);
  const isDrawn = (feature: Feature): boolean => random.fork(feature).chance(shares[feature] ?? share);
  const drawn = new Set(features.filter((feature) => isDrawn(feature) && !without.includes(feature)));
  // The rejection of an outbox message is the hardest case for a run.
  if (drawn.has('interceptors') && !without.includes('outbox')) drawn.add('outbox');
  if (!drawn.has('calls'))
    for (const feature of ['unawaited', 'refusals', 'reads'] as const) drawn.delete(feature);
  return drawn;
}
