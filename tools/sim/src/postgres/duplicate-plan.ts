// Plans a run in which several processes use the name and address of one node.
import type { RandomStream } from '@actor/core/testkit';

/** The settings of one process. */
export interface ProcessPlan {
  /** The offset of the process's clock from that of the node's previous process. */
  readonly clockStepMs: number;
  readonly leaseMs: number;
}

export interface Step {
  /**
   * - `duplicate`: a second process starts while the first one runs.
   * - `restart`: the process is killed, and restarts with a clock that is behind.
   * - `double-restart`: the process is killed, and two processes start at once.
   */
  readonly kind: 'duplicate' | 'restart' | 'double-restart';
  readonly processes: readonly ProcessPlan[];
  /**
   * The fault that accompanies the step. It pauses the node's oldest live process, blocks its traffic to the
   * server, delays and drops its statements, or crashes the server.
   */
  readonly fault: 'none' | 'pause' | 'silence' | 'mishaps' | 'server-crash';
  readonly faultMs: number;
}

const stepsPerRun = 3;
const clockStepsBackMs = [-20_000, -60_000, -86_400_000];
const leaseLengthsMs = [1_000, 2_000, 2_000, 5_000];

export function planSteps(random: RandomStream): readonly Step[] {
  return Array.from({ length: stepsPerRun }, () => {
    const kind = random.pick(['duplicate', 'duplicate', 'restart', 'restart', 'double-restart'] as const);
    const processes = Array.from({ length: kind === 'double-restart' ? 2 : 1 }, () => ({
      clockStepMs: kind === 'restart' || random.chance(0.4) ? random.pick(clockStepsBackMs) : 0,
      leaseMs: random.pick(leaseLengthsMs),
    }));
    const fault = random.pick(['none', 'pause', 'silence', 'mishaps', 'server-crash'] as const);
    return { kind, processes, fault, faultMs: 500 + random.below(6_000) };
  });
}
