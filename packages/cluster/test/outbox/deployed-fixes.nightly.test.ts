// Tests that outbox messages and reminders don't sit out a backoff after the code that caused it has been replaced.

import { ask, durable, message, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { brokenTenant, Fleet, names } from './fleet.ts';

const minuteMs = 60_000;
const Bell = protocol('bell', { arm: ask(), ring: tell() });

/** A fleet in which a message of each "bad" device and one reminder fail, until a node runs the fix. */
class Incident extends Fleet {
  /** The node of each attempt of the reminder. */
  readonly rings: string[] = [];
  hasRung = false;

  /** Starts or restarts a node. Without `hasRaft`, it runs alone. */
  async run(name: string, { isFixed = false, hasRaft = false, appVersion = '' } = {}): Promise<void> {
    const config = hasRaft
      ? { ...this.withRaft(name), bootstrapExpect: 3 }
      : { joinAddresses: [], heartbeatIntervalMs: minuteMs };
    const cluster = this.make(name, { ...config, appVersion });
    const bell = durable(Bell, {
      on: {
        arm: (ctx) => ctx.remind('ring', { afterMs: 0 }, message('ring')),
        ring: () => {
          this.rings.push(name);
          if (!isFixed) throw new TypeError('a bug');
          this.hasRung = true;
        },
      },
    });
    cluster.entities(this.device, this.options);
    cluster.entities(this.tenant(isFixed ? {} : brokenTenant), this.options);
    cluster.entities(bell, this.options);
    await cluster.start();
  }

  async restart(name: string, options?: Parameters<Incident['run']>[1]): Promise<void> {
    await this.simulation.settle(this.node(name).stop());
    await this.simulation.settle(this.run(name, options));
  }

  async begin(devices: number): Promise<void> {
    await this.report(names('bad', devices), 2);
    await this.simulation.settle(this.node('a').entities(Bell).get('1').ask.arm());
  }

  reminders() {
    return this.simulation.settle(this.node('a').entities(Bell).reminders('1'));
  }

  get isOver(): boolean {
    return this.hasRung && [...this.tries.keys()].every((id) => this.readings.get(id)?.join() === '1,2');
  }
}

test('a single node retries at once when it restarts with a fix', async () => {
  const incident = new Incident();
  await incident.simulation.settle(incident.run('a'));
  await incident.begin(10);
  await incident.pass(28 * minuteMs);
  expect([incident.tries.get('bad0'), incident.rings.length]).toEqual([9, 9]);
  await incident.restart('a', { isFixed: true });
  await incident.pass(3_000);
  expect(incident.isOver).toBe(true);
});

test.each(['', '2'])(
  'a rolling deploy retries at once, also if an old node takes over first (appVersion "%s")',
  async (appVersion) => {
    const incident = new Incident();
    await incident.simulation.settle(
      Promise.all([...'abc'].map((name) => incident.run(name, { hasRaft: true }))),
    );
    await incident.pass(5_000);
    await incident.begin(10);
    await incident.pass(165_000);
    // The next regular attempts are 150 seconds away.
    expect([incident.tries.get('bad0'), incident.rings.length]).toEqual([6, 6]);
    const owner = incident.rings[0] ?? '';
    for (const name of [owner, ...[...'abc'].filter((one) => one !== owner)]) {
      await incident.restart(name, { hasRaft: true, isFixed: true, appVersion });
      await incident.pass(3_000);
    }
    expect(incident.rings.length).toBeGreaterThan(7);
    expect([incident.isOver, incident.simulation.nowMs < 300_000]).toEqual([true, true]);
  },
);

test('constant restarts neither use up the attempts nor postpone the last one', async () => {
  const incident = new Incident();
  await incident.simulation.settle(incident.run('a'));
  await incident.begin(1);
  const restartUntil = async (untilMs: number): Promise<void> => {
    while (incident.simulation.nowMs < untilMs) {
      await incident.restart('a');
      await incident.pass(minuteMs);
    }
  };
  await restartUntil(41 * minuteMs);
  expect(incident.tries.get('bad0')).toBeGreaterThan(40);
  expect(incident.rings.length).toBeGreaterThan(40);
  expect([incident.returned, await incident.reminders()]).toMatchObject([[], [{ failures: 9 }]]);
  await restartUntil(43 * minuteMs);
  expect([incident.returned, await incident.reminders()]).toMatchObject([
    [['bad0', 1]],
    [{ failures: 10, dueMs: undefined }],
  ]);
  // Each restart gives a failed reminder one extra attempt.
  await restartUntil(44 * minuteMs);
  expect(await incident.reminders()).toMatchObject([{ failures: 11, dueMs: undefined }]);
});

test('a receiver that is activated again on the same node gives no extra attempt', async () => {
  const fleet = new Fleet();
  const cluster = await fleet.alone();
  cluster.entities(fleet.tenant(brokenTenant), { ...fleet.options, passivateAfterMs: 1_000 });
  await fleet.report(['bad']);
  await fleet.pass(10 * minuteMs);
  expect(fleet.tries.get('bad')).toBe(7);
});
