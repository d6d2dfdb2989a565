// Runs the recipes with ten small waves, and checks the cases that don't depend on the number of entities.
import { expect, test } from 'vitest';
import { type FleetOptions, withFleet } from './fleet.int.ts';
import { testErasure, testHistory, testRepair, testRollouts, testTotals } from './recipes.int.ts';

const options: FleetOptions = { size: 50, writeMs: 50, edits: [['limit: 100', 'limit: 5']] };

for (const define of [testRollouts, testTotals, testHistory, testErasure, testRepair]) define(options);

test('a mistyped repair names its cause, and changes nothing', () =>
  withFleet({ size: 2, expectedErrors: [/expected number/] }, async (fleet) => {
    await fleet.register();
    const run = fleet.app.repairs.get('typo');
    const repair = { where: { tenant: 'acme' }, ask: 'setAmps', payload: 32 };
    await expect(run.start({ ...repair, where: { tenant: 'acme', amp: 6 } })).rejects.toThrow(/"amp"/);
    await expect(run.start({ ...repair, where: {} })).rejects.toThrow(/tenant/);
    await expect(run.start({ ...repair, ask: 'register' })).rejects.toThrow(/setAmps/);
    await expect(run.run({ ...repair, payload: '32' })).rejects.toThrow(/expected number/);
    await fleet.expectDevices();
  }));

test('an update changes no device that its rollback has already reached', () =>
  withFleet({ size: 2 }, async (fleet) => {
    await fleet.register();
    for (const action of ['rollBack', 'update'])
      await fleet.app.passes
        .get(action)
        .run({ tenant: 'acme', action, release: { id: 'r', firmware: 'v2' } });
    await fleet.expectDevices();
  }));

test('whenever a rollout is cancelled, it ends with all devices updated or none', () =>
  withFleet({ size: 3, edits: [['limit: 100', 'limit: 1']] }, async (fleet) => {
    await fleet.register();
    let delayMs = 0;
    for (; delayMs < 1_000; delayMs += 9) {
      const run = fleet.app.rollouts.get(`after-${delayMs}`);
      await run.start({ tenant: 'acme', firmware: 'v2' });
      await fleet.cluster.sleep(delayMs);
      if ((await run.cancel()).state === 'done') break;
      await expect(run.result()).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      await fleet.expectDevices();
    }
    expect(delayMs).toBeGreaterThan(50);
    await fleet.expectDevices((one) => ({ ...one, firmware: 'v2' }));
  }));

test.each(['during', 'after'])('a recall %s a rollout restores every device, and can be repeated', (when) =>
  withFleet({ size: 5, writeMs: 50, edits: [['limit: 100', 'limit: 1']] }, async (fleet) => {
    await fleet.register();
    const run = fleet.app.rollouts.get('r');
    await run.start({ tenant: 'acme', firmware: 'v2' }, { label: 'acme' });
    if (when === 'during') await fleet.untilCalled(fleet.app.passes.get('r/update'), 1);
    else expect(await run.result()).toBe(5);

    await fleet.app.recall('acme', { id: 'r', firmware: 'v2' });
    await fleet.expectDevices();
    await fleet.untilState(run, when === 'during' ? 'cancelled' : 'done');
    await fleet.app.recall('acme', { firmware: 'v2', id: 'r' });
    await fleet.expectDevices();
  }),
);
