// Defines the stores' conformance tests for `replicatedState({ storage })`.
import {
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateSnapshotSuite,
  type StateStoreFixture,
  stateStoreSuite,
} from '@actor/core/testkit';
import { describe, test } from 'vitest';

export const limits = { valueMaxBytes: 100_000, totalMaxBytes: 1_000_000 };
/** So small that most tests read both committed and uncommitted records. */
export const pendingMaxBytes = 8_000;

export function testConformance(fixture: () => Promise<StateStoreFixture>, can: readonly string[]): void {
  describe.each([
    ['store', stateStoreSuite],
    ['index', stateIndexSuite],
    ['queue', stateQueueSuite],
    ['items', stateItemsSuite],
    ['snapshot', stateSnapshotSuite],
  ] as const)('state %s conformance, replicated on disk', (_, suiteOf) => {
    const cases = suiteOf(fixture).filter(({ requires }) => requires === undefined || can.includes(requires));
    for (const c of cases) test(c.name, () => c.run());
  });
}
