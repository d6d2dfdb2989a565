// Defines the benchmark of two processes over loopback: its contenders, workloads and goals.
import { offlinePeer } from '../offline.ts';
import type { Goal, Measure, Section } from '../section.ts';

const rate = (label: string, goal: Goal): Measure => ({
  key: 'perSecond',
  label,
  unit: 'k/s',
  scale: 1e3,
  better: 'more',
  goal,
});
const latency = (key: 'p50Ms' | 'p99Ms', label: string, unit: 'µs' | 'ms', goal?: Goal): Measure => ({
  key,
  label,
  unit,
  scale: unit === 'µs' ? 1e-3 : 1,
  better: 'less',
  ...(goal === undefined ? {} : { goal }),
});

export const remote: Section = {
  title: 'Two processes',
  timing: { rounds: 41, roundMs: 80, warmUpMs: 1_500 },
  process: new URL('main.js', import.meta.url),
  columns: [
    { name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'floor', shapes: 'one' },
    { name: 'comedy', role: 'peer', ...offlinePeer('comedy') },
    { name: 'moleculer', role: 'peer', ...offlinePeer('moleculer') },
    { name: 'ours, secret', role: 'variant', contender: 'ours-secret', shapes: 'one' },
    { name: 'node:tls', role: 'variant', contender: 'floor-tls', shapes: 'one' },
    { name: 'ours, 8 shapes', role: 'variant', contender: 'ours', shapes: 'all' },
    { name: 'floor, 8 shapes', role: 'variant', contender: 'floor', shapes: 'all' },
  ],
  workloads: [
    {
      name: 'tell',
      warmUpOperations: 300_000,
      measures: [rate('tell, one way', { toFloor: 0.9, toPeer: 1 })],
    },
    {
      name: 'askSequential',
      warmUpOperations: 50_000,
      measures: [
        latency('p50Ms', 'ask, sequential, p50', 'µs', { toFloor: 1.15, toPeer: 1 }),
        latency('p99Ms', 'ask, sequential, p99', 'µs', { toFloor: 1.5, toPeer: 1 }),
      ],
    },
    {
      name: 'askHundred',
      warmUpOperations: 300_000,
      measures: [
        rate('ask, 100 in flight', { toFloor: 0.9, toPeer: 1 }),
        latency('p99Ms', 'ask, 100 in flight, p99', 'ms'),
      ],
    },
    {
      name: 'askThousand',
      warmUpOperations: 300_000,
      measures: [
        rate('ask, 1,000 in flight', { toFloor: 0.9, toPeer: 1 }),
        latency('p99Ms', 'ask, 1,000 in flight, p99', 'ms', { toPeer: 1 }),
      ],
    },
    {
      name: 'bytes',
      // A round must span several collections of the whole heap, which are the main cost.
      roundScale: 3,
      measures: [
        {
          key: 'bytesPerSecond',
          label: '64 KiB binary payloads',
          unit: 'MB/s',
          scale: 1e6,
          better: 'more',
          goal: { toFloor: 0.9, toPeer: 1 },
        },
      ],
      without: ['comedy'],
    },
  ],
  comparisons: [
    { of: 'ours, secret', to: 'node:tls', goal: 0.8 },
    { of: 'ours, secret', to: 'ours' },
    { of: 'ours, 8 shapes', to: 'floor, 8 shapes', goal: 0.8 },
  ],
};
