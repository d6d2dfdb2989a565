// Defines the local benchmark: its contenders, workloads and goals.
import type { Goal, Section, Workload } from '../section.ts';

/** Defines a workload measured in millions of operations per second. */
const rate = (name: string, label: string, goal: Goal): Workload => ({
  name,
  measures: [{ key: 'perSecond', label, unit: 'M/s', scale: 1e6, better: 'more', goal }],
});

export const local: Section = {
  title: 'One process',
  process: new URL('main.js', import.meta.url),
  columns: [
    { name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'floor', shapes: 'one' },
    { name: 'nact', role: 'peer', contender: 'nact', shapes: 'one' },
    { name: 'comedy', role: 'peer', contender: 'comedy', shapes: 'one' },
    { name: 'ours, 8 shapes', role: 'variant', contender: 'ours', shapes: 'all' },
    { name: 'floor, 8 shapes', role: 'variant', contender: 'floor', shapes: 'all' },
    { name: 'ours, with an async actor', role: 'variant', contender: 'ours-async', shapes: 'one' },
    { name: 'ours, with metrics', role: 'variant', contender: 'ours-metrics', shapes: 'one' },
  ],
  workloads: [
    // Each handler runs in its own async scope, which the baseline doesn't pay for.
    rate('tellBatches', 'tell, batches of 1,000', { toFloor: 0.33, toPeer: 1 }),
    rate('tellFloods', 'tell, bursts of 100,000', { toFloor: 0.33, toPeer: 1 }),
    rate('pingPong', 'ping-pong, round trips', { toFloor: 1, toPeer: 1 }),
    rate('askSequential', 'ask, sequential', { toFloor: 0.6, toPeer: 1 }),
    rate('askThousand', 'ask, 1,000 in flight', { toFloor: 0.6, toPeer: 1 }),
    {
      ...rate('askAsync', 'ask, 1,000 in flight, async handlers', { toFloor: 0.75 }),
      without: ['nact', 'comedy'],
    },
    rate('ring', 'ring of 1,000 actors', { toFloor: 1, toPeer: 1 }),
    rate('fanOut', 'fan-out to 10,000 actors', { toFloor: 0.5, toPeer: 1 }),
    rate('spawn', 'spawn', { toFloor: 0.2, toPeer: 1 }),
    {
      name: 'memory',
      measures: [
        {
          key: 'bytesIdle',
          label: 'memory of an idle actor',
          unit: 'bytes',
          scale: 1,
          better: 'less',
          goal: { at: 400, toPeer: 1 },
        },
        {
          key: 'bytesUsed',
          label: 'memory of an actor after one message',
          unit: 'bytes',
          scale: 1,
          better: 'less',
        },
      ],
    },
  ],
  comparisons: [
    { of: 'ours, 8 shapes', to: 'floor, 8 shapes' },
    { of: 'ours, 8 shapes', to: 'ours' },
    { of: 'ours, with an async actor', to: 'ours' },
    { of: 'ours, with metrics', to: 'ours' },
  ],
};
