// What the faults and the loads of `pnpm sim lasting` are drawn from, and what each draw returns.
import type { RandomStream } from '@actor/core/testkit';
import type { Deployment, Node } from './deployment.ts';
import type { Plan } from './plan.ts';

export interface Problem {
  readonly check: string;
  readonly text: string;
  /** The time at which the nodes' health explains the problem. */
  readonly atMs?: number;
}

export interface Hiccups {
  readonly forMs: number;
  readonly everyMs: number;
}

export interface Injection {
  readonly severity?: string;
  readonly hiccups?: Hiccups;
  readonly hold: () => Promise<unknown>;
  /** Compares the cluster with the injection's own model, after the recovery. */
  readonly check?: () => Promise<readonly Problem[]>;
}

export interface Target {
  readonly deployment: Deployment;
  readonly plan: Plan;
  readonly random: RandomStream;
  readonly victims: readonly Node[];
}
