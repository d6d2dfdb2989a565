// Tests the detection of entities that wait for each other through separate call chains.
import { actor, ask, durable, isActorError, memoryStateStore, protocol, reliable, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { World } from '../world.ts';

interface Payment {
  readonly to: string;
  readonly how: 'ask' | 'reliable' | 'background';
}
const Account = protocol('account', {
  pay: ask<Payment, string>(),
  credit: tell(),
  deposit: ask<void, void>(),
  sleep: ask<number, void>(),
  credits: ask<void, number>(),
});
const patient = { timeoutMs: 600_000 };

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => void world.simulation.after(ms, resolve));

/** Starts the nodes, and returns the ids of `count` accounts that are spread evenly over them. */
async function startAccounts(names: string, count: number) {
  const [accounts] = (await world.of(names)).map((node) => {
    const account = actor(Account, {
      detectDeadlocks: true,
      state: () => ({ credits: 0 }),
      on: {
        async pay(ctx, { to, how }): Promise<string> {
          await sleep(20);
          const other = node.entities(Account).get(to);
          const sent = how === 'reliable' ? reliable(other).tell.credit() : other.ask.deposit();
          const result = sent.then(
            () => 'paid',
            (error: unknown) => (isActorError(error) ? `${error.code} ${error.outcome}` : String(error)),
          );
          if (how !== 'background') return result;
          ctx.work(result);
          await sleep(3_000);
          return 'sent';
        },
        credit: (ctx) => void (ctx.state.credits += 1),
        deposit: (ctx) => void (ctx.state.credits += 1),
        sleep: (_, ms) => sleep(ms),
        credits: (ctx) => ctx.state.credits,
      },
    });
    return node.entities(account);
  });
  if (accounts === undefined) throw new Error('no node was started');
  await world.simulation.advance(2_000);
  const ids: string[] = [];
  for (let id = 0; ids.length < count; id += 1) {
    const owner = await world.simulation.settle(world.node('a').locate(accounts.get(`${id}`)));
    if (owner === names[ids.length % names.length]) ids.push(`${id}`);
  }
  const at = (index: number) => accounts.get(ids[index % count] ?? '');
  return {
    at,
    pay: (from: number, to: number, how: Payment['how']) =>
      at(from).ask.pay({ to: ids[to % count] ?? '', how }, patient),
    credits: async (): Promise<number> => {
      const each = await all(ids.map((_, index) => at(index).ask.credits()));
      return each.reduce((sum, credits) => sum + credits);
    },
  };
}

const all = <T>(results: readonly Promise<T>[]): Promise<T[]> =>
  world.simulation.settle(Promise.all(results));

test.each([
  ['a', 2, 'reliable'],
  ['a', 3, 'ask'],
  ['abc', 2, 'ask'],
  ['abc', 3, 'reliable'],
] as const)(
  'across the nodes %s, a deadlock of %i entities is broken by rejecting exactly one call (call type: %s)',
  async (names, count, how) => {
    const { pay, credits } = await startAccounts(names, count);
    const startMs = world.simulation.nowMs;
    const results = await all(Array.from({ length: count }, (_, from) => pay(from, from + 1, how)));
    expect(results.filter((result) => result !== 'paid')).toEqual(['ACTOR_CALL_CYCLE none']);
    expect(world.simulation.nowMs - startMs).toBeLessThan(1_600);
    expect(await credits()).toBe(count - 1);
  },
);

test('a deadlock of durable() entities is detected early without any option', async () => {
  const Payer = protocol('payer', { pay: ask<string, void>(), deposit: ask<void, void>() });
  const payer = durable(Payer, {
    on: {
      async pay(ctx, to): Promise<void> {
        await sleep(20);
        await ctx.entities(Payer).get(to).ask.deposit();
      },
      deposit() {},
    },
  });
  const node = await world.start('a', { joinAddresses: [] });
  const payers = node.entities(payer, { store: memoryStateStore(), stateLoss: 'accepted' });
  const startMs = world.simulation.nowMs;
  const pay = (from: string, to: string) =>
    payers
      .get(from)
      .ask.pay(to, patient)
      .catch((error: Error) => error.cause);
  const errors = await all([pay('x', 'y'), pay('y', 'x')]);
  expect(errors.filter((error) => error !== undefined)).toMatchObject([{ code: 'ACTOR_CALL_CYCLE' }]);
  expect(world.simulation.nowMs - startMs).toBeLessThan(1_600);
});

test('when six accounts pay each other, each payment is credited once or rejected, and none times out', async () => {
  const { pay, credits } = await startAccounts('abc', 6);
  const payOthers = async (from: number): Promise<string[]> => {
    const results: string[] = [];
    for (let round = 0; round < 10; round += 1)
      results.push(await pay(from, from + 1 + (round % 5), 'reliable'));
    return results;
  };
  const results = (await all([0, 1, 2, 3, 4, 5].map(payOthers))).flat();
  expect(new Set(results)).toEqual(new Set(['paid', 'ACTOR_CALL_CYCLE none']));
  expect(await credits()).toBe(results.filter((result) => result === 'paid').length);
});

test('entities that wait for a slow handler on another node are not deadlocked', async () => {
  const { at, pay } = await startAccounts('abc', 3);
  const slow = at(2).ask.sleep(4_000);
  expect(await all([pay(0, 1, 'reliable'), pay(1, 2, 'ask')])).toEqual(['paid', 'paid']);
  await slow;
});

test('two entities that ask each other are not reported as deadlocked if one of them asks from background work (ctx.work)', async () => {
  const { pay, credits } = await startAccounts('ab', 2);
  expect(await all([pay(0, 1, 'background'), pay(1, 0, 'ask')])).toEqual(['sent', 'paid']);
  expect(await credits()).toBe(2);
});
