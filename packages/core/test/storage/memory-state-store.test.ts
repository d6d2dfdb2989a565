import { describe, expect, test } from 'vitest';
import { memoryStateStore } from '../../src/index.ts';
import {
  Simulation,
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateSnapshotSuite,
  stateStoreSuite,
  virtualTime,
} from '../../src/testkit/index.ts';

describe.each([
  ['store', stateStoreSuite],
  ['index', stateIndexSuite],
  ['queue', stateQueueSuite],
  ['items', stateItemsSuite],
  ['snapshot', stateSnapshotSuite],
] as const)('state %s conformance, memory', (_, suiteOf) => {
  const totalMaxBytes = 1_000_000;
  const suite = suiteOf(() =>
    Promise.resolve({
      ...virtualTime(new Simulation()),
      make: memoryStateStore({ valueMaxBytes: 100_000, totalMaxBytes }),
      totalMaxBytes,
      close: () => Promise.resolve(),
    }),
  );
  const cases = suite.filter(({ requires }) => requires === undefined || requires === 'bounded');
  for (const c of cases) test(c.name, () => c.run());
});

test.each(['valueMaxBytes', 'totalMaxBytes'])(
  'memoryStateStore rejects an invalid %s immediately',
  (path) => {
    expect(() => memoryStateStore({ [path]: 0 })).toThrow(
      expect.objectContaining({
        code: 'ACTOR_CONFIG_INVALID',
        details: expect.objectContaining({ path, value: 0 }),
      }),
    );
  },
);
