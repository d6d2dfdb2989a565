// Tests each recipe of the guide "Many entities" against a model, through a crash of all nodes and a rolling deploy.
import { live, reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { bugIn, type Edit } from './application.int.ts';
import { type Fleet, type FleetOptions, idOf, withFleet } from './fleet.int.ts';

const input = { tenant: 'acme', firmware: 'v2' };
const label = { label: 'acme' };
const patiently = { timeoutMs: Infinity };
const expectedErrors = [/planted bug/];

const rollout = ({ app }: Fleet) => app.rollouts.get('r');
const update = ({ app }: Fleet) => app.passes.get('r/update');
const rollBack = ({ app }: Fleet) => app.passes.get('r/rollBack');

export function testRollouts(options: FleetOptions): void {
  const { size } = options;

  test('a rollout updates every device once, and can be recalled after it has finished', () =>
    withFleet(options, async (fleet) => {
      await fleet.register();
      await rollout(fleet).start(input, label);
      await fleet.untilCalled(update(fleet), size * 0.1);
      await fleet.cluster.crash();
      await fleet.untilCalled(update(fleet), size * 0.4);
      await fleet.deploy();
      expect(await rollout(fleet).result(patiently)).toBe(size);
      await fleet.expectDevices((one) => ({ ...one, firmware: 'v2' }));

      // A device that was updated twice would restore v2.
      const release = { id: 'r', firmware: 'v2' };
      await rollBack(fleet).run({ tenant: 'acme', action: 'rollBack', release }, patiently);
      await fleet.expectDevices();
    }));

  test('a refusal in the last wave rolls back all waves', () =>
    withFleet(options, async (fleet) => {
      await fleet.register(idOf(size - 2));
      await rollout(fleet).start(input, label);
      await fleet.untilCalled(rollBack(fleet), size * 0.1);
      await fleet.cluster.crash();
      await fleet.untilCalled(rollBack(fleet), size * 0.4);
      await fleet.deploy();
      await expect(rollout(fleet).result(patiently)).rejects.toMatchObject({
        code: 'WORKFLOW_CANCELLED',
        cause: { code: 'ACTOR_REFUSED' },
      });
      await fleet.expectDevices();
    }));

  test('a cancelled rollout whose rollback is stuck continues after a fix and a retry', () =>
    withFleet(
      { ...options, bug: bugIn('rollBack', '{ id }', idOf(size * 0.2)), expectedErrors },
      async (fleet) => {
        await fleet.register();
        await rollout(fleet).start(input, label);
        await fleet.untilCalled(update(fleet), size * 0.5);
        await rollout(fleet).cancel();
        await fleet.cluster.crash();
        await fleet.untilState(rollout(fleet), 'stuck');
        await fleet.deploy();
        await rollBack(fleet).retry();
        await rollout(fleet).retry();
        await fleet.untilState(rollout(fleet), 'cancelled');
        await fleet.expectDevices();
      },
    ));
}

export function testTotals(options: FleetOptions): void {
  const countMessages: Edit[] = [
    ['isOpen: false,', 'isOpen: false, messages: 0,'],
    ['add(ctx, wh) {', 'add(ctx, wh) { ctx.state.messages += 1;'],
    ['{ wh, charging }', '{ wh, charging, messages }'],
  ];

  test('totals are exact, and a meter sends one message for several readings', () =>
    withFleet({ ...options, edits: countMessages }, async (fleet) => {
      const model = { acme: { wh: 0, charging: 0, messages: 0 }, other: { wh: 0, charging: 0, messages: 0 } };
      for (const tenant of Object.keys(model)) await fleet.app.tenants.get(tenant).ask.open();

      for (const [round, disrupt] of [() => fleet.cluster.crash(), () => fleet.deploy()].entries()) {
        for (const totals of Object.values(model)) totals.charging = 0;
        const flushMs = fleet.cluster.now() + 60_000;
        await fleet.each(async ({ id, tenant, number }) => {
          const [first, last] = [number + 1, number % (round + 2)];
          for (const wh of [first, last]) await reliable(fleet.app.meters.get(id)).ask.record({ tenant, wh });
          const totals = model[tenant as keyof typeof model];
          totals.wh += first + last;
          totals.charging += last > 0 ? 1 : 0;
          totals.messages += 1;
        });
        const read = (tenant: string) => live(fleet.app.tenants.get(tenant)).totals().get();
        await fleet.cluster.sleep(flushMs - fleet.cluster.now());
        await fleet.until(async () => (await read('acme')).messages > round * options.size, 1);
        await disrupt();
        await fleet.cluster.sleep(90_000);
        expect({ acme: await read('acme'), other: await read('other') }).toEqual(model);
      }
    }));
}

export function testHistory(options: FleetOptions): void {
  const readAllItems: Edit = ['limit: length', 'limit: 1_000'];

  test('a sensor stores its last 24 values, and no others', () =>
    withFleet({ ...options, edits: [readAllItems] }, async (fleet) => {
      const valuesOf = (number: number, round: number) =>
        Array.from({ length: (number * (round + 1)) % 29 }, (_, at) => number * 1_000 + round * 100 + at);
      let replies = 0;
      const record = (round: number) =>
        fleet.each(async ({ id, tenant, number }) => {
          const values = valuesOf(number, round);
          await reliable(fleet.app.sensors.get(id)).ask.record({ tenant, values }, { key: `${round}` });
          replies += 1;
        });
      // The calls in flight end with their node, and the clients repeat them all.
      void record(0);
      await fleet.until(() => Promise.resolve(replies >= options.size * 0.1), 1);
      await fleet.cluster.crash();
      await record(0);
      await fleet.deploy();
      await record(1);
      await fleet.each(async ({ id, number }) => {
        const expected = [...valuesOf(number, 0), ...valuesOf(number, 1)].slice(-24).toReversed();
        expect(await fleet.app.sensors.get(id).ask.history(), id).toEqual(expected);
      });
    }));
}

export function testErasure(options: FleetOptions): void {
  const { size } = options;

  test("an erasure deletes a tenant's entities and its open and finished runs, and nothing else", () =>
    withFleet(options, async (fleet) => {
      await fleet.register();
      await fleet.each(async ({ id, tenant, number }) => {
        if (number % 5 !== 0) return;
        await fleet.app.meters.get(id).ask.record({ tenant, wh: 1 });
        await fleet.app.sensors.get(id).ask.record({ tenant, values: [1] });
      });
      for (const tenant of ['acme', 'other']) {
        await fleet.app.tenants.get(tenant).ask.open();
        const repair = { where: { tenant, amps: 16 }, ask: 'setAmps', payload: 16 };
        await fleet.app.repairs.get(tenant).run(repair, { label: tenant });
      }
      await rollout(fleet).start(input, label);
      await fleet.untilCalled(update(fleet), size * 0.1);

      const untilDeleted = (share: number) =>
        fleet.until(async () => {
          expect((await fleet.app.erasures.get('e').status()).state).not.toBe('done');
          return !(await fleet.app.devices.exists(idOf(size * share)));
        });
      await fleet.app.erasures.get('e').start('acme');
      await untilDeleted(0.1);
      await fleet.cluster.crash();
      await untilDeleted(0.4);
      await fleet.deploy();
      await fleet.app.erasures.get('e').result(patiently);

      await fleet.cluster.skip(120_000);
      await fleet.expectDevices(() => undefined);
      expect(await fleet.app.sensors.get(idOf(0)).ask.history()).toEqual([]);
      const left = { devices: 5, meters: 1, sensors: 1, tenants: 1, repairs: 1, rollouts: 0, passes: 0 };
      for (const [type, count] of Object.entries(left))
        expect(await fleet.app[type as keyof typeof left].count(), type).toBe(count);
    }));
}

export function testRepair(options: FleetOptions): void {
  const { size } = options;
  const repair = { where: { tenant: 'acme', amps: 6 }, ask: 'setAmps', payload: 32 };

  test('a repair changes every match, although it is cancelled, started again, and stuck until a fix', () =>
    withFleet(
      { ...options, bug: bugIn('setAmps', 'amps', idOf(size * 0.8)), expectedErrors },
      async (fleet) => {
        const run = (id: string) => fleet.app.repairs.get(id);
        await fleet.register();
        await run('first').start(repair);
        await fleet.untilCalled(run('first'), size * 0.1);
        await run('first').cancel();
        await fleet.untilState(run('first'), 'cancelled');
        const left = await fleet.app.devices.count({ where: repair.where });

        await run('second').start(repair);
        await fleet.untilCalled(run('second'), size * 0.1);
        await fleet.cluster.crash();
        await fleet.untilState(run('second'), 'stuck');
        await fleet.deploy();
        await run('second').retry();
        expect(await run('second').result(patiently)).toBe(left);
        await fleet.expectDevices((one) => (one.amps === 6 ? { ...one, amps: 32 } : one));
      },
    ));
}
