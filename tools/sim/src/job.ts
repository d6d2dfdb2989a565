// What the workers are given and what they give back: plain data. An outcome's job is all that it takes to run it again.
import type { FaultSchedule, TimedFault } from '@actor/core/testkit';

export const simulations = ['cluster', 'gossip', 'ledger', 'postgres', 'raft'] as const;
export type SimulationName = (typeof simulations)[number];

export interface Job {
  readonly simulation: SimulationName;
  readonly seed: number;
  /** What is not left to the seed. */
  readonly size?: Size;
  readonly schedule?: FaultSchedule<TimedFault>;
  /** Asks for the story of the run. */
  readonly isTold?: boolean;
  /** A folder with a copy of what is tested, into which a bug was put. */
  readonly mutant?: string;
}

export interface Size {
  readonly nodes?: number;
  readonly clients?: number;
  /** How the nodes of a cluster coordinate: `alone`, `raft`, `gossip` or `both`. */
  readonly mode?: string;
  /** Nodes of a cluster come back with empty or copied disks and other names. */
  readonly renewals?: boolean;
  /** The cluster grows from one voter, and nodes are restored from disk images of any earlier moment. */
  readonly images?: boolean;
  /** Nodes of a cluster change their settings, and those of the whole cluster. */
  readonly reconfigure?: boolean;
  /** The only entities are those that are found by their states, and woken. */
  readonly tickets?: boolean;
  /** The only entities are those that expire, with long handlers and a `migrate` step. It needs a consensus. */
  readonly subscriptions?: boolean;
  /** The program is workflows with a limit, children and cancellation. It needs a consensus. */
  readonly workflows?: boolean;
  /** The features that the ledger simulation leaves out. */
  readonly without?: readonly string[];
  /** How long faults come, in virtual milliseconds. */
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
  /** How often each kind of thing has happened. The report adds them up. */
  readonly counts?: Readonly<Record<string, number>>;
  /** The text of the failure, command included; undefined when every promise was kept. */
  readonly failure: string | undefined;
  readonly story?: readonly string[];
}

export type Simulate = (job: Job) => Promise<Outcome>;

/** Of a run whose schedule comes from its seed. */
export function replayCommand({ simulation, seed, size }: Job): string {
  const nodes = size?.nodes === undefined ? '' : ` --nodes ${size.nodes}`;
  const mode = size?.mode === undefined ? '' : ` --mode ${size.mode}`;
  const renewals = size?.renewals === true ? ' --renewals' : '';
  const images = size?.images === true ? ' --images' : '';
  const tickets = size?.tickets === true ? ' --tickets' : '';
  const subscriptions = size?.subscriptions === true ? ' --subscriptions' : '';
  const workflows = size?.workflows === true ? ' --workflows' : '';
  const without = size?.without === undefined ? '' : ` --without ${size.without.join(',')}`;
  return `pnpm sim ${simulation} --seeds 1 --first-seed ${seed}${nodes}${mode}${renewals}${images}${tickets}${subscriptions}${workflows}${without}`;
}
