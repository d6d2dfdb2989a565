// Parses the command line.
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { operationsOf, type Plan } from './planned/plan.ts';

export const usage = `Usage: pnpm nemesis raft|postgres [options]
  --minutes N, --seconds N  how long to start new faults (default: 3 minutes)
  --seed N                  fixes the faults, but not the timing (default: random)
  --release NAME            deploys from the latest release to the current code and back, and finally upgrades
  --lease-ms N              the cluster's leaseMs
  --faults A,B              injects only these faults
  --gap-seconds N           the shortest time between two faults (default: 0.5)
  --rate N                  client calls per second (default: 10)
  --external-store          with raft, stores half of the counters in PostgreSQL
  --disk                    with raft, keeps the replicas of the store in LMDB
  --fast-failover           with postgres, gives the nodes of the current code the option fastFailover
  --pgbouncer               connects the nodes to PostgreSQL through PgBouncer in transaction mode
  --check-growth            fails a run of at least 10 minutes if memory or disk usage keeps growing
  --sabotage                keeps the counters' adds in memory, to show that the run then fails
  --keep                    keeps the logs and the history of a run that passes

Usage: pnpm nemesis raft|postgres --planned [--disk] [--seed N] [--keep] [options]
  --operations A,B          runs only these operations, in this order
  --entities N              the number of entities (default: 50000)
  --state-bytes N           the size of each state (default: 100, or 10000 with --disk, which makes 500 MB)
  --rate N                  calls per second (default: 60 % of the measured capacity)
  --sabotage                freezes a node in the operation "baseline", to show that the run then fails`;

export interface Options {
  readonly consensus: 'raft' | 'postgres';
  readonly hasDatabase: boolean;
  readonly isOnDisk: boolean;
  readonly hasFastFailover: boolean;
  readonly hasPooler: boolean;
  readonly durationMs: number;
  readonly seed: number;
  readonly release: string | undefined;
  readonly leaseMs: number | undefined;
  /** Undefined for all faults that apply. */
  readonly faultNames: readonly string[] | undefined;
  readonly gapMs: number;
  readonly callsPerSecond: number;
  readonly checksGrowth: boolean;
  readonly isSabotaged: boolean;
  readonly keepsFiles: boolean;
  /** Undefined for a run with faults. */
  readonly plan: Plan | undefined;
}

const string = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const faultFlags = {
  minutes: string,
  seconds: string,
  release: string,
  'lease-ms': string,
  faults: string,
  'gap-seconds': string,
  'external-store': flag,
  'fast-failover': flag,
  pgbouncer: flag,
  'check-growth': flag,
};
const plannedFlags = { planned: flag, operations: string, entities: string, 'state-bytes': string };
const flags = {
  ...faultFlags,
  ...plannedFlags,
  seed: string,
  rate: string,
  disk: flag,
  sabotage: flag,
  keep: flag,
};

/** Returns the only release whose code is kept. */
export const latestRelease = (): string =>
  readFileSync(new URL('../../released/releases.txt', import.meta.url), 'utf8')
    .trim()
    .split(/\s+/)
    .at(-1) ?? '';

/** @throws TypeError if the arguments are invalid. */
export function parseOptions(args: string[]): Options {
  const { values, positionals } = parseArgs({ args, options: flags, allowPositionals: true });
  for (const [name, value] of Object.entries(values))
    if (value !== false && name in (values.planned ? faultFlags : plannedFlags))
      throw new TypeError(`--${name} can't be used ${values.planned ? 'with' : 'without'} --planned.`);
  const numberOf = (
    name: 'minutes' | 'seconds' | 'seed' | 'lease-ms' | 'gap-seconds' | 'rate' | 'entities' | 'state-bytes',
  ): number | undefined => {
    const text = values[name];
    if (text === undefined) return undefined;
    if (!/^\d+(\.\d+)?$/.test(text)) throw new TypeError(`--${name} must be a number, but is "${text}".`);
    return Number(text);
  };
  const [consensus] = positionals;
  if (positionals.length > 1 || (consensus !== 'raft' && consensus !== 'postgres'))
    throw new TypeError('Pass either raft or postgres.');
  if (values.minutes !== undefined && values.seconds !== undefined)
    throw new TypeError('Pass either --minutes or --seconds.');
  const { release } = values;
  if (values.disk && consensus !== 'raft') throw new TypeError('--disk needs raft.');
  const hasDatabase = consensus === 'postgres' || values['external-store'];
  if (values['fast-failover'] && consensus !== 'postgres')
    throw new TypeError('--fast-failover needs postgres.');
  if (values.pgbouncer && !hasDatabase)
    throw new TypeError('--pgbouncer needs postgres or --external-store.');
  if (release !== undefined && release !== latestRelease())
    throw new TypeError(`--release must be the latest release, ${latestRelease()}, but is "${release}".`);
  const durationMs = (numberOf('seconds') ?? (numberOf('minutes') ?? 3) * 60) * 1_000;
  const plan = (): Plan => ({
    entities: numberOf('entities') ?? 50_000,
    noteBytes: numberOf('state-bytes') ?? (values.disk ? 10_000 : 100),
    callsPerSecond: numberOf('rate'),
    operations: operationsOf(values.operations?.split(','), consensus === 'raft'),
  });
  return {
    consensus,
    hasDatabase,
    hasFastFailover: values['fast-failover'],
    hasPooler: values.pgbouncer,
    isOnDisk: values.disk,
    durationMs,
    seed: numberOf('seed') ?? randomInt(1_000_000),
    release,
    leaseMs: numberOf('lease-ms'),
    faultNames: values.faults?.split(','),
    gapMs: (numberOf('gap-seconds') ?? 0.5) * 1_000,
    callsPerSecond: numberOf('rate') ?? 10,
    checksGrowth: values['check-growth'],
    isSabotaged: values.sabotage,
    keepsFiles: values.keep,
    plan: values.planned ? plan() : undefined,
  };
}
