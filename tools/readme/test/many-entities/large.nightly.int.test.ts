// Runs the recipes with 10,000 entities, and the guide's own wave size.
import { describe, expect, test } from 'vitest';
import { idOf, withFleet } from './fleet.int.ts';
import { testErasure, testHistory, testRepair, testRollouts, testTotals } from './recipes.int.ts';

test('900 updates, which are too many for the calls of one undo, are rolled back', () =>
  withFleet({ size: 901, writeMs: 1 }, async (fleet) => {
    await fleet.register(idOf(900));
    const result = fleet.app.rollouts.get('r').run({ tenant: 'acme', firmware: 'v2' });
    await expect(result).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    await fleet.expectDevices();
  }));

describe('with 10,000 entities', { timeout: 1_800_000 }, () => {
  for (const define of [testRollouts, testTotals, testHistory, testErasure, testRepair])
    define({ size: 10_000, nodes: 3 });
});
