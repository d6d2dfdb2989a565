// The healthy users of `pnpm sim containment`. They make plain calls and never retry, so every failure shows.
import { boardWriteMs } from './deployment.ts';
import type { Traffic } from './traffic.ts';

export type User = 'board' | 'room' | 'profile' | 'counter' | 'device' | 'reminder' | 'run' | 'cancel';

/** Runs one operation of a user, and records its result. Never rejects. */
export type Observe = (user: User, operation: () => Promise<unknown>) => Promise<void>;

export const profileCount = 200;
const healthyDevices = ['device-0', 'device-1', 'device-2'] as const;
const remindedDevice = 'reminded';
/** The time within which an outbox message, a reminder or a cancellation must take effect. */
const effectMaxMs = 20_000;

/** Runs the users until the traffic is stopped. The board's many calls are costly to simulate, so they are optional. */
export async function runUsers(traffic: Traffic, observe: Observe, usesBoard: boolean): Promise<void> {
  const { boards, rooms, profiles, counters, devices, tenants, feeds, jobs } = traffic.handles;
  const { random } = traffic;
  const waitUntil = async (what: string, isDone: () => Promise<boolean>): Promise<void> => {
    for (let waitedMs = 0; waitedMs < effectMaxMs; waitedMs += 1_000) {
      await traffic.sleep(1_000);
      if (await isDone()) return;
    }
    throw new Error(`${what} took more than ${effectMaxMs} ms.`);
  };
  const waitForTenant = (group: string, count: number): Promise<void> =>
    waitUntil('The reading', async () => (await tenants.get('acme').ask.total(group)) >= count);
  const inTurns = (user: User, callers: number, operation: (caller: number) => Promise<unknown>) =>
    traffic.inLoops(callers, (caller) =>
      Promise.all([observe(user, () => operation(caller)), traffic.sleep(2_000)]),
    );
  const atRate = (user: User, perSecond: number, operation: (at: number) => Promise<unknown>) =>
    traffic.atRate(perSecond, (at) => observe(user, () => operation(at)));

  await Promise.all([
    // An ask waits for up to two writes, which is a third of its timeout.
    usesBoard &&
      atRate('board', 25, () => boards.get('gala').ask.add(undefined, { timeoutMs: 6 * boardWriteMs })),
    // The room is always busy, and answers in three of the callers' five seconds.
    inTurns('room', 15, () => rooms.get('lobby').ask.say()),
    atRate('profile', 2, (at) => {
      const { ask } = profiles.get(`${random.below(profileCount)}`);
      return at % 2 === 0 ? ask.visit() : ask.order();
    }),
    atRate('counter', 2, () => counters.get(`${random.below(50)}`).ask.add()),
    atRate('run', 0.5, (at) => jobs.get(`healthy-${at}`).run('healthy', { timeoutMs: 5_000 })),
    atRate('cancel', 0.1, async (at) => {
      const { ask } = feeds.get(`cancelled-${at}`);
      await ask.start('stuck');
      await ask.cancel();
      await waitUntil('The cancellation', async () => (await ask.read()).ends.length > 0);
    }),
    inTurns('device', healthyDevices.length, async (caller) => {
      const group = healthyDevices[caller] ?? '';
      await waitForTenant(group, await devices.get(group).ask.report({ group, count: 1 }));
    }),
    inTurns('reminder', 1, async () => {
      const { ask } = devices.get(remindedDevice);
      const sent = await ask.sent();
      await ask.reportLater(remindedDevice);
      await waitForTenant(remindedDevice, sent + 1);
    }),
  ]);
}

/** Returns the devices whose readings were not counted exactly once. Call it when all messages have arrived. */
export async function checkDevices({ handles: { devices, tenants } }: Traffic): Promise<readonly string[]> {
  const problems: string[] = [];
  for (const id of [...healthyDevices, remindedDevice]) {
    const [sent, counted] = [await devices.get(id).ask.sent(), await tenants.get('acme').ask.total(id)];
    if (sent !== counted) problems.push(`${id} sent ${sent} readings, but ${counted} were counted.`);
  }
  return problems;
}
