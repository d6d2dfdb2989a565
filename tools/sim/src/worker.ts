// Runs one job after the other. What nobody catches ends this thread, and the pool counts the job as failed.
import { parentPort } from 'node:worker_threads';
import type { Job, Simulate, SimulationName } from './job.ts';

// Loaded when asked for: neither needs the other's packages.
const simulations: Readonly<Record<SimulationName, () => Promise<Simulate>>> = {
  cluster: async () => (await import('./cluster/simulate.ts')).simulateCluster,
  gossip: async () => (await import('./gossip/simulate.ts')).simulateGossip,
  ledger: async () => (await import('./ledger/simulate.ts')).simulateLedger,
  postgres: async () => (await import('./postgres/simulate.ts')).simulatePostgres,
  raft: async () => (await import('./raft/simulate.ts')).simulateRaft,
};

parentPort?.on('message', (job: Job) => {
  void run(job).then((outcome) => parentPort?.postMessage(outcome));
});

async function run(job: Job): ReturnType<Simulate> {
  // Errors are made by the thousand, and where is asked of few. The same run tells it.
  Error.stackTraceLimit = job.isTold === true ? 50 : 0;
  const simulate = await simulations[job.simulation]();
  return simulate(job);
}
