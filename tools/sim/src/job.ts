// The plain-data jobs and outcomes exchanged with the workers. An outcome's job is sufficient to reproduce
// the run.
import type { FaultSchedule, TimedFault } from '@actor/core/testkit';

export const simulations = [
  'bootstrap',
  'cluster',
  'containment',
  'gossip',
  'lasting',
  'ledger',
  'postgres',
  'raft',
] as const;
export type SimulationName = (typeof simulations)[number];

export interface Job {
  readonly simulation: SimulationName;
  readonly seed: number;
  /** Fixed parameters that override those derived from the seed. */
  readonly size?: Size;
  readonly schedule?: FaultSchedule<TimedFault>;
  /** True to return a readable trace of the run. */
  readonly isTold?: boolean;
}

export interface Size {
  readonly nodes?: number;
  readonly clients?: number;
  /** The cluster's coordination mode: `alone`, `raft`, `gossip` or `both`. */
  readonly mode?: string;
  /** The cluster's transport: `memory` or `basic`. */
  readonly transport?: string;
  /** True if nodes return with empty or copied disks and different names. */
  readonly renewals?: boolean;
  /** True if the cluster grows from one voter, and nodes are restored from arbitrarily old disk images. */
  readonly images?: boolean;
  /** True if one or two nodes are permanent observers. Requires consensus and more than three nodes. */
  readonly observers?: boolean;
  /** The number of uncommitted entries at which a Raft machine's own storage is full, or 0 if it has none. */
  readonly uncommittedMax?: number;
  /** True to run only the workload of indexed entities with reminders. */
  readonly tickets?: boolean;
  /**
   * True to run only the workload of expiring entities with long handlers and a `migrate` step. Requires
   * consensus.
   */
  readonly subscriptions?: boolean;
  /** True to run the workload of workflows with a limit, children and cancellation. Requires consensus. */
  readonly workflows?: boolean;
  /** True to run only the workload of money transfers, which uses the outbox and collections. */
  readonly transfers?: boolean;
  /** True to run only the calls of the fetch client through gateways. Requires consensus. */
  readonly calls?: boolean;
  /** True to run only the workload of large values, with small send queues. Requires consensus. */
  readonly large?: boolean;
  /** True to keep the replicas of the store on simulated disks, and to compare them. Requires consensus. */
  readonly disk?: boolean;
  /** True to start a node twice, and to restart it with a clock that is behind. Requires PostgreSQL. */
  readonly duplicates?: boolean;
  /** True to give the nodes the option `fastFailover`. Requires PostgreSQL. */
  readonly fastFailover?: boolean;
  /** True to connect the nodes through PgBouncer. Requires PostgreSQL. */
  readonly pgbouncer?: boolean;
  /** The release from which the ledger simulation deploys today's code, and to which it rolls back. */
  readonly release?: string;
  /** The features that the ledger simulation leaves out. */
  readonly without?: readonly string[];
  /** The backend of `pnpm sim lasting`. */
  readonly backend?: string;
  /** The fault of `pnpm sim lasting`. */
  readonly fault?: string;
  /** The role of the faulty node in `pnpm sim lasting`, or `all`. */
  readonly victim?: string;
  /** True if `pnpm sim lasting` draws a load, and replaces all nodes under it. */
  readonly deploy?: boolean;
  /** True if `pnpm sim lasting` copies a store and makes it fail over, instead of holding one fault. */
  readonly copies?: boolean;
  /** The duration of the fault phase, in virtual milliseconds. */
  readonly faultsMs?: number;
}

export interface Outcome {
  readonly job: Job;
  readonly traceHash: string;
  readonly stats: {
    readonly virtualMs: number;
    readonly events: number;
    readonly messages: number;
    readonly faults: number;
  };
  /** The number of occurrences of each kind of event. The report sums them over all runs. */
  readonly counts?: Readonly<Record<string, number>>;
  /** The names in `counts` that must not stay at zero over many runs. */
  readonly expected?: readonly string[];
  /** One line that says what the seed drew. It is printed for every run. */
  readonly summary?: string;
  /** The failure message with the command to reproduce it, or undefined if no guarantee was violated. */
  readonly failure: string | undefined;
  readonly story?: readonly string[];
}

export type Simulate = (job: Job) => Promise<Outcome>;

/** Returns the command that reproduces a run whose schedule is derived from its seed. */
export function replayCommand({ simulation, seed, size }: Job): string {
  const nodes = size?.nodes === undefined ? '' : ` --nodes ${size.nodes}`;
  const mode = size?.mode === undefined ? '' : ` --mode ${size.mode}`;
  const transport = size?.transport === undefined ? '' : ` --transport ${size.transport}`;
  const renewals = size?.renewals === true ? ' --renewals' : '';
  const images = size?.images === true ? ' --images' : '';
  const observers = size?.observers === true ? ' --observers' : '';
  const tickets = size?.tickets === true ? ' --tickets' : '';
  const subscriptions = size?.subscriptions === true ? ' --subscriptions' : '';
  const workflows = size?.workflows === true ? ' --workflows' : '';
  const transfers = size?.transfers === true ? ' --transfers' : '';
  const calls = size?.calls === true ? ' --calls' : '';
  const large = size?.large === true ? ' --large' : '';
  const disk = size?.disk === true ? ' --disk' : '';
  const duplicates = size?.duplicates === true ? ' --duplicates' : '';
  const fastFailover = size?.fastFailover === true ? ' --fast-failover' : '';
  const pgbouncer = size?.pgbouncer === true ? ' --pgbouncer' : '';
  const release = size?.release === undefined ? '' : ` --release ${size.release}`;
  const without = size?.without === undefined ? '' : ` --without ${size.without.join(',')}`;
  const lasting = (['backend', 'fault', 'victim'] as const)
    .map((flag) => (size?.[flag] === undefined ? '' : ` --${flag} ${size[flag]}`))
    .join('');
  const deploy = size?.deploy === true ? ' --deploy' : '';
  const copies = size?.copies === true ? ' --copies' : '';
  const seconds =
    simulation === 'lasting' && size?.faultsMs !== undefined ? ` --seconds ${size.faultsMs / 1_000}` : '';
  return `pnpm sim ${simulation} --seeds 1 --first-seed ${seed}${nodes}${mode}${transport}${renewals}${images}${observers}${tickets}${subscriptions}${workflows}${transfers}${calls}${large}${disk}${duplicates}${fastFailover}${pgbouncer}${release}${without}${lasting}${deploy}${copies}${seconds}`;
}
