// The interface that a three-member replicated store implements in the Raft benchmark.
import type { Sample } from '../workload.ts';
import type { Load } from './store.ts';

export interface Cluster {
  load(load: Load, roundMs: number): Promise<Sample>;
  /** Kills the leader, and resolves when the next write is acknowledged. */
  killLeader(): Promise<void>;
  /** Restarts the killed member, and resolves when it has caught up. */
  restore(): Promise<void>;
  stop(): Promise<void>;
}

export const members = 3;
/**
 * The election timeout, which is the default of all contenders. A member starts an election after one to two
 * times this duration without hearing from the leader.
 */
export const electionTimeoutMs = 1_000;
