// Plans the scenario of one seed as plain data: which runs start, what callers and the operator do to them,
// and which faults hit the nodes. The actions form the job's schedule, so `--shrink` can remove those that a
// failure doesn't need.
import { RandomStream, type TimedFault } from '@actor/core/testkit';
import { drawLittleMemory } from '../entities-memory.ts';
import { endsOnRelease, type Feature, type Features } from './features.ts';
import { generateJob, generateProgram } from './generator.ts';
import { type Block, type MessageName, type Release, statementsOf } from './program.ts';
import { recoveryMs } from './provider.ts';
import { type Outage, writeFaults } from './store-outages.ts';

/** `pick` chooses the target among the runs that belong to `root` at that moment: 0 is the root itself, or the first job of a batch. */
export type RunAction = { readonly root: string } & (
  | { readonly kind: 'start' | 'run' | 'replace' }
  | { readonly kind: 'start-all'; readonly count: number }
  | { readonly kind: 'cancel'; readonly pick: number; readonly undo: boolean }
  | { readonly kind: 'retry' | 'delete' | 'read-history'; readonly pick: number }
  | {
      readonly kind: 'send';
      readonly pick: number;
      readonly name: MessageName;
      readonly count: number;
      readonly replyBytes: number;
    }
);

export type NodeAction =
  | { readonly kind: 'deploy'; readonly release: Release }
  /** Moves the workers from the released engine to today's, or back. */
  | { readonly kind: 'roll-forward' | 'roll-back' }
  /** A worker calls `cluster.upgrade()`, or the gateway if only that runs today's engine. A worker may crash during the call. */
  | { readonly kind: 'upgrade'; readonly crash?: { readonly node: number; readonly afterMs: number } }
  /** Restarts a worker of an upgraded cluster on the released engine, and then on today's again. */
  | { readonly kind: 'late-rollback'; readonly node: number }
  | { readonly kind: 'restart'; readonly node: number }
  /**
   * Crashes a node. With `atWrite`, it crashes right after its next write is stored, before it gets the
   * response.
   */
  | { readonly kind: 'crash'; readonly node: number; readonly atWrite: boolean }
  /** The next write is stored, but reports an unknown outcome. */
  | { readonly kind: 'lost-write' }
  /** The store of the runs is also the consensus, and is down for longer than a lease lasts. */
  | { readonly kind: 'blackout' }
  | ({ readonly kind: 'outage' } & Outage);

/** Enqueues a few concurrent jobs: see job-producer.ts. */
interface WaveAction {
  readonly kind: 'wave';
}

export type Action = TimedFault & (RunAction | NodeAction | WaveAction);

export interface Settings {
  /** With Raft there are two workers, and otherwise one. */
  readonly hasRaft: boolean;
  /** True if the main database is also the consensus. */
  readonly hasDatabaseConsensus: boolean;
  readonly store: 'database' | 'replicated';
  /** The database of the entity that sends through its outbox: that of the runs, or a second one. */
  readonly outbox: 'none' | 'same-store' | 'other-store';
  /** The store of the entity that runs call: that of the runs, or a second database. */
  readonly teller: 'none' | 'same-store' | 'other-store';
  readonly hasReads: boolean;
  /** True if the entities of feeds.ts run in the database of `outbox`. */
  readonly hasFeeds: boolean;
  readonly hasJobs: boolean;
  readonly entitiesMaxBytes: number | undefined;
  readonly hasRegisters: boolean;
  readonly hasInterceptors: boolean;
  readonly hasBystander: boolean;
  readonly keepMs: number;
  readonly deadlineMs: number | undefined;
  readonly stepsMax: number;
  readonly stopTimeoutMs: number;
  readonly firstRelease: Release;
}

/** Runs start within this time by default, so that most of them are in flight when the faults occur. */
const startsMs = 2_500;
const faultsMs = 7_000;
/** About how long a worker needs to restart. A release that is replaced sooner hardly runs. */
const deployMs = 3_000;
const orders = 10;
export const longKeepMs = 86_400_000;

export function drawSettings(seed: number, features: Features): Settings {
  const random = new RandomStream(seed).fork('settings');
  const keepMs = random.pick([1, 1, 20, 500, 5_000]);
  const store =
    (random.chance(0.3) || features.has('blackouts')) && features.has('raft') ? 'replicated' : 'database';
  const outbox = new RandomStream(seed).fork('outbox').pick(['same-store', 'other-store'] as const);
  return {
    hasRaft: features.has('raft'),
    hasDatabaseConsensus: !features.has('raft') && (features.has('blackouts') || features.has('registers')),
    store,
    outbox: features.has('outbox') && store === 'database' ? outbox : 'none',
    hasReads: features.has('reads'),
    teller: features.has('calls')
      ? new RandomStream(seed).fork('teller').pick(['same-store', 'other-store'] as const)
      : 'none',
    hasFeeds: features.has('feeds') && features.has('outbox') && store === 'database',
    hasRegisters: features.has('registers'),
    hasJobs: features.has('job-queues'),
    entitiesMaxBytes: features.has('little-memory')
      ? drawLittleMemory(new RandomStream(seed).fork('memory'))
      : undefined,
    hasInterceptors: features.has('interceptors'),
    hasBystander: features.has('outages') || features.has('interceptors'),
    keepMs: features.has('short-keep') ? keepMs : longKeepMs,
    deadlineMs: features.has('deadlines')
      ? new RandomStream(seed).fork('deadline').pick([300, 1_500, 4_000, 12_000])
      : undefined,
    stepsMax: random.pick([2, 100, 100]),
    stopTimeoutMs: random.pick([1, 200, 10_000]),
    firstRelease: { version: 1, hasReorders: false },
  };
}

/** Returns the function of a top-level run, or that of all jobs of a batch. */
export function drawProgram(seed: number, features: Features, root: string): Block {
  const random = new RandomStream(seed).fork(`program/${root}`);
  return root.startsWith('jobs') ? generateJob(random, features) : generateProgram(random, features);
}

export function drawActions(seed: number, features: Features, hasRelease: boolean): readonly Action[] {
  const switches = hasRelease ? drawEngineSwitches(seed) : [];
  const deploys = [...drawDeploys(seed, features), ...switches];
  const roots = Array.from({ length: orders }, (_, at) => `order-${at + 1}`);
  if (features.has('batches')) roots.push('jobs-1', 'jobs-2');
  const faults = [
    ...switches,
    ...nodeActions(seed, features),
    ...drawOutages(seed, features, switches),
    ...drawBlackouts(seed, features, switches),
  ];
  const actions = [
    ...roots.flatMap((root) => runActions(seed, features, root, deploys)),
    ...faults,
    ...drawWaves(seed, features, faults),
  ];
  return actions.toSorted((a, b) => a.atMs - b.atMs);
}

/** Many runs start shortly before a deploy, so that a rollback finds runs that the newer code has advanced. */
function drawStartMs(random: RandomStream, deploys: readonly Action[]): number {
  if (deploys.length > 0 && random.chance(0.6))
    return Math.max(0, random.pick(deploys).atMs - random.below(1_500));
  return random.below(startsMs);
}

function runActions(
  seed: number,
  features: Features,
  root: string,
  deploys: readonly Action[],
): readonly Action[] {
  const random = new RandomStream(seed).fork(`actions/${root}`);
  const startMs = drawStartMs(random, deploys);
  const first: RunAction = root.startsWith('jobs')
    ? { kind: 'start-all', root, count: 2 + random.below(4) }
    : { kind: random.pick(['start', 'run'] as const), root };
  const replaces = first.kind === 'start' && features.has('replaces');
  const actions: Action[] = [{ atMs: startMs, forMs: 0, ...(replaces ? { kind: 'replace', root } : first) }];
  const add = (
    feature: Feature,
    times: number,
    make: (own: RandomStream, pick: number) => RunAction,
  ): void => {
    const own = random.fork(feature);
    for (let left = features.has(feature) ? own.below(times + 1) : 0; left > 0; left -= 1) {
      const atMs = startMs + Math.round(own.exponential(own.pick([30, 500, 1_500, 4_000])));
      actions.push({ atMs, forMs: 0, ...make(own, own.chance(0.6) ? 0 : own.below(8)) });
    }
  };
  // The small segments of the simulated Raft log have no space for large replies.
  const { store } = drawSettings(seed, features);
  const send = (name: MessageName) => (own: RandomStream, pick: number) => {
    const isBurst = own.chance(features.has('waves') ? 0.7 : 0.2);
    const replyBytes = isBurst && name === 'price' && store === 'database' ? 40_000 : 0;
    return { kind: 'send', root, pick, name, count: isBurst ? 5 : 1, replyBytes } as const;
  };
  const receives = statementsOf(drawProgram(seed, features, root)).some(({ kind }) => kind === 'receive');
  add('messages', receives ? 4 : Number(random.chance(0.2)), send('note'));
  add('asks', receives ? 2 : 0, send('price'));
  add('cancels', random.pick([0, 2, 2]), (own, pick) => ({
    kind: 'cancel',
    root,
    pick,
    undo: own.chance(0.85),
  }));
  add('retries', 1, (_, pick) => ({ kind: 'retry', root, pick }));
  add('histories', 6, (_, pick) => ({ kind: 'read-history', root, pick }));
  add('deletes', 4, (_, pick) => ({ kind: 'delete', root, pick }));
  if (first.kind === 'start-all') add('batches', 2, () => first);
  return actions;
}

/** Returns the releases that are deployed after the first one, in that order. */
function drawReleases(random: RandomStream, features: Features, first: Release): readonly Release[] {
  const second: Release = {
    version: features.has('versions') ? 2 : 1,
    hasReorders: features.has('reorders'),
  };
  const third = features.has('versions') ? { ...second, version: 3 } : second;
  if (!features.has('rollbacks')) return third === second ? [second] : [second, third];
  return random.pick([
    [second, first, second],
    [second, first, third],
    [second, third, second],
    [third, first, second],
  ]);
}

function drawDeploys(seed: number, features: Features): readonly Action[] {
  if (!features.has('versions') && !features.has('reorders')) return [];
  const random = new RandomStream(seed).fork('nodes');
  let atMs = 0;
  return drawReleases(random, features, drawSettings(seed, features).firstRelease).map((release, at) => {
    atMs += 500 + random.below(faultsMs / 2) + (at > 0 ? deployMs : 0);
    return { atMs, forMs: 10, kind: 'deploy', release };
  });
}

function drawEngineSwitches(seed: number): readonly Action[] {
  const random = new RandomStream(seed).fork('engines');
  const atMs = 500 + random.below(faultsMs / 2);
  const backMs = atMs + deployMs + random.below(2 * faultsMs);
  const switches: Action[] = [
    { atMs, forMs: 10, kind: 'roll-forward' },
    { atMs: backMs, forMs: 10, kind: 'roll-back' },
    { atMs: backMs + 1, forMs: 0, kind: 'upgrade' },
  ];
  if (endsOnRelease(seed)) return switches;
  const forwardMs = backMs + deployMs + random.below(faultsMs);
  const crash = random.chance(0.5) && {
    node: random.below(2),
    afterMs: random.below(random.pick([3, 30, 100])),
  };
  // Without a crash, the upgrade waits until the deploy no longer excuses a failed call of a bystander.
  const upgradeMs = forwardMs + deployMs + (crash === false ? recoveryMs : 0) + random.below(faultsMs);
  return [
    ...switches,
    { atMs: forwardMs, forMs: 10, kind: 'roll-forward' },
    { atMs: upgradeMs, forMs: random.pick([10, 2_000]), kind: 'upgrade', ...(crash && { crash }) },
    {
      atMs: upgradeMs + 1,
      forMs: random.pick([1_000, 15_000]),
      kind: 'late-rollback',
      node: random.below(2),
    },
  ];
}

/** In a seed with a release, most outages hit today's code, which runs between the first two switches. */
function drawOutages(seed: number, features: Features, [deploy]: readonly Action[]): readonly Action[] {
  const random = new RandomStream(seed).fork('outages');
  return Array.from({ length: features.has('outages') ? 1 + random.below(2) : 0 }, () => ({
    kind: 'outage',
    atMs: (deploy !== undefined && random.chance(0.7) ? deploy.atMs + 1_000 : 0) + random.below(faultsMs / 2),
    forMs: random.chance(0.1) ? 70_000 : random.pick([300, 2_000, 5_000, 12_000]),
    fault: random.pick(writeFaults),
    share: random.pick([1, 1, 0.5]),
  }));
}

function drawBlackouts(seed: number, features: Features, [deploy]: readonly Action[]): readonly Action[] {
  const random = new RandomStream(seed).fork('blackouts');
  const atMs = (deploy === undefined ? 0 : deploy.atMs + 1_000) + random.below(startsMs);
  return features.has('blackouts')
    ? [{ kind: 'blackout', atMs, forMs: random.pick([11_000, 15_000, 45_000]) }]
    : [];
}

/** Most waves start shortly before or after a fault. */
function drawWaves(seed: number, features: Features, faults: readonly Action[]): readonly Action[] {
  const random = new RandomStream(seed).fork('waves');
  const outages = faults.filter(({ kind }) => kind === 'outage' || kind === 'blackout');
  return Array.from({ length: features.has('job-queues') ? 5 : 0 }, () => {
    const near = outages.length > 0 && random.chance(0.6) ? outages : faults;
    const faultMs = near.length > 0 ? random.pick(near).atMs : random.below(faultsMs);
    return { kind: 'wave', atMs: Math.max(0, faultMs + random.pick([-1_500, -200, -5, 100])), forMs: 0 };
  });
}

function nodeActions(seed: number, features: Features): readonly Action[] {
  const random = new RandomStream(seed).fork('nodes');
  const deploys = drawDeploys(seed, features);
  const untilMs = Math.max(faultsMs, deploys.at(-1)?.atMs ?? 0);
  const some = (feature: Feature, make: (own: RandomStream) => NodeAction): readonly Action[] => {
    const own = random.fork(feature);
    return Array.from({ length: features.has(feature) ? 1 + own.below(3) : 0 }, () => ({
      atMs: own.below(untilMs),
      forMs: own.pick([10, 300, 1_500]),
      ...make(own),
    }));
  };
  return [
    ...deploys,
    ...some('restarts', (own) => ({ kind: 'restart', node: own.below(2) })),
    ...some('crashes', (own) => ({ kind: 'crash', node: own.below(2), atWrite: own.chance(0.6) })),
    ...some('lost-writes', () => ({ kind: 'lost-write' })),
  ];
}
