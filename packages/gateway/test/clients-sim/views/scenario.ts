// Derives the scenario of one view simulation run from its seed.
import { RandomStream } from '@actor/core/testkit';
import { chooseFaults, faultsFromMs, faultsUntilMs, rollingDeploy, type Scenario } from '../scenario.ts';
import type { Version } from './contract.ts';

export interface ViewScenario extends Pick<Scenario, 'faults' | 'cutEveryMs'> {
  /** With `rollback`, a second rolling deploy reverts the first. */
  readonly kind: Scenario['kind'] | 'rollback';
  /** The version with which the nodes start, followed by the one that each rolling deploy installs. */
  readonly versions: readonly Version[];
  /** Without Raft, an entity can have two owners, so only the guarantees that allow for this are checked. */
  readonly hasRaft: boolean;
  readonly store: 'replicated' | 'database';
  /** `large` has a state near 1 MB, and `crowd` has many more pages. */
  readonly load: 'usual' | 'large' | 'crowd';
  /** True if the documents record events, instead of changing their state directly. */
  readonly isEventSourced: boolean;
  readonly hasInterceptors: boolean;
  readonly hasPresence: boolean;
  readonly hasWorkflow: boolean;
  /** False if version 0 also removes the views from the gateways, and not only from the entities. */
  readonly gatewaysKeepViews: boolean;
  /** The time at which the faults end. */
  readonly calmMs: number;
}

/** The time at which a rollback's second deploy starts. */
const redeployMs = faultsUntilMs;

function chooseVersions(kind: ViewScenario['kind'], random: RandomStream): readonly Version[] {
  if (kind === 'deploy')
    return random.pick<Version[]>([
      [1, 2],
      [1, 2],
      [2, 1],
    ]);
  return kind === 'rollback'
    ? random.pick<Version[]>([
        [1, 2, 1],
        [2, 1, 2],
        [2, 0, 2],
      ])
    : [2];
}

export function createViewScenario(seed: number): ViewScenario {
  const random = new RandomStream(seed).fork('view scenario');
  const kind = random.pick([
    'calm',
    'deploy',
    'deploy',
    'rollback',
    'rollback',
    'one-fault',
    'one-fault',
    'storm',
    'storm',
    'storm',
  ] as const);
  const isRollback = kind === 'rollback';
  const hasRaft = random.chance(0.75);
  const load = random.chance(0.9) ? 'usual' : random.pick(['large', 'crowd'] as const);
  return {
    kind,
    versions: chooseVersions(kind, random),
    hasRaft,
    load,
    faults: isRollback
      ? [...rollingDeploy(random), ...rollingDeploy(random, redeployMs)]
      : chooseFaults(seed, kind, random),
    store: hasRaft && load !== 'large' && random.chance(0.4) ? 'replicated' : 'database',
    hasInterceptors: random.chance(0.35),
    gatewaysKeepViews: random.chance(0.5),
    cutEveryMs: kind === 'calm' ? Infinity : random.pick([400, 1_500, Infinity]),
    hasPresence: random.chance(0.4),
    hasWorkflow: hasRaft && random.chance(0.35),
    isEventSourced: random.chance(0.5),
    calmMs: faultsUntilMs + (isRollback ? 10_000 : 0),
  };
}

/** Returns the version of a node that starts at this time. */
export function versionAt({ versions }: ViewScenario, nowMs: number): Version {
  const deployCount = [faultsFromMs, redeployMs].filter((fromMs) => nowMs >= fromMs).length;
  return versions.at(Math.min(deployCount, versions.length - 1)) as Version;
}

/** Returns the time at which users stop working. */
export const workEndMsOf = ({ calmMs }: ViewScenario): number => calmMs + 2_000;
