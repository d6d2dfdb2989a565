// What the faults and the loads of `pnpm sim lasting` are drawn from, and what each draw returns.
import type { RandomStream } from '@actor/core/testkit';
import type { Deployment, Node } from './deployment.ts';
import type { Plan } from './plan.ts';

export interface Hiccups {
  readonly forMs: number;
  readonly everyMs: number;
}

export interface Injection {
  readonly severity?: string;
  readonly hiccups?: Hiccups;
  readonly hold: () => Promise<unknown>;
}

export interface Target {
  readonly deployment: Deployment;
  readonly plan: Plan;
  readonly random: RandomStream;
  readonly victims: readonly Node[];
}
