// Defines the workflow and job benchmarks. Every contender waits for the disk before it confirms a write.
import {
  callerWorkload,
  costMeasures,
  type Goal,
  type Measure,
  type Section,
  type Workload,
} from '../section.ts';
import { atOnce, senders } from './contender.ts';

const entryPoint = new URL('main.js', import.meta.url);
const rateGoal = { rate: { toPeer: 1 } };

const ownProcessorTime = (label: string): Measure => ({
  key: 'ownMs',
  label: `${label}, CPU time of Node.js alone`,
  unit: 'µs',
  scale: 0.001,
  better: 'less',
});

const stepWorkload = (name: string, label: string): Workload => ({
  name,
  warmUpOperations: 10_000,
  measures: [
    ...callerWorkload(name, label, rateGoal).measures.slice(0, 1),
    ...costMeasures(label),
    ownProcessorTime(label),
  ],
});

export const workflow: Section = {
  title: 'Workflows',
  // A round must be longer than the 50 concurrent runs with which it starts.
  timing: { roundMs: 1_000 },
  process: entryPoint,
  columns: [
    { name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' },
    { name: 'DBOS', role: 'peer', contender: 'dbos', shapes: 'one' },
  ],
  workloads: [
    stepWorkload('stepsOne', 'steps in runs of ten, 1 run at a time'),
    stepWorkload('stepsFifty', 'steps in runs of ten, 50 runs at once'),
  ],
  comparisons: [],
};

/** `toGraphile` is the highest acceptable CPU time per job, relative to Graphile Worker. */
const jobWorkload = (
  name: string,
  label: string,
  toGraphile?: number,
  goals: { rate?: Goal; walBytes?: Goal } = {},
): Workload => ({
  name,
  warmUpOperations: 10_000,
  measures: [
    ...callerWorkload(name, label, goals).measures,
    ...costMeasures(label, {
      ...(toGraphile !== undefined && { processorMs: { toFloor: toGraphile } }),
      walBytes: goals.walBytes ?? { at: 4_000 },
    }),
    ownProcessorTime(label),
  ],
});

export const jobs: Section = {
  title: 'Jobs (floor: Graphile Worker)',
  process: entryPoint,
  columns: [
    { name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'graphile', shapes: 'one' },
    { name: 'BullMQ', role: 'peer', contender: 'bullmq', shapes: 'one' },
    { name: 'pg-boss', role: 'peer', contender: 'boss', shapes: 'one' },
  ],
  workloads: [
    jobWorkload('jobsSingly', `${senders} senders`, 1),
    jobWorkload('jobsEnqueued', `${senders} senders, with enqueue()`, 1, {
      ...rateGoal,
      walBytes: { toFloor: 1.3 },
    }),
    jobWorkload('jobsOneSender', 'one sender', 1.5),
    // Much of this code runs only once for each batch.
    { ...jobWorkload('jobsInBulk', '1,000 enqueued together', 2), warmUpOperations: 50_000 },
    {
      ...jobWorkload('jobsLimited', `${senders} senders, a limit of ${atOnce} at once`),
      // Graphile Worker can limit a queue only to one job at a time.
      without: ['floor'],
    },
  ],
  comparisons: [],
};
