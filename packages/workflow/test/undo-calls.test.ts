// Tests the calls that an undo makes to entities.

import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import type { RunUndoContext } from '../src/index.ts';
import { jobOf, Wallet, WalletWorld } from './wallet-world.ts';

type Refund = (cents: number) => Promise<number>;

async function cancelWith(
  undo: (refund: Refund, world: WalletWorld, context: RunUndoContext) => unknown,
  isClosed = false,
) {
  const world = new WalletWorld();
  world.faults.isClosed = isClosed;
  const code = jobOf(async (run) => {
    await run.step('buy', () => {}, {
      retry: { max: 0 },
      undo: (_, context) => undo(context.entities(Wallet).get('ann').ask.refund, world, context),
    });
    throw run.cancel('test');
  });
  const one = (await world.boot(code)).get('1');
  const end = () => world.settle(one.result()).catch((error: unknown) => error);
  await world.settle(one.start(''));
  return { world, one, end };
}

const cancelled = { code: 'WORKFLOW_CANCELLED' };

test('an undo runs once, and awaits its replies', async () => {
  const seen: unknown[] = [];
  const { world, end } = await cancelWith(async (refund) => {
    try {
      seen.push(await refund(seen.push('start')), await refund(5));
    } finally {
      seen.push('finally');
    }
  });
  expect([await end(), await world.log(), seen]).toMatchObject([
    cancelled,
    [1, 5],
    ['start', 101, 106, 'finally'],
  ]);
});

test('an undo ends only when the calls that it has not awaited have taken effect', async () => {
  const all = [1, 2, 3, 4, 5, 6, 7, 8];
  const { world, end } = await cancelWith((refund) => all.map((cents) => refund(cents)));
  expect([await end(), await world.log()]).toMatchObject([cancelled, all]);
});

test.each([
  ['in another order gets their stored replies', [20, 10], cancelled, [110, 130, 130, 110]],
  ['with another payload is stuck', [10, 21], { cause: { code: 'WORKFLOW_CHANGED' } }, [110, 130]],
])('an attempt that repeats calls %s', async (_, second, error, replies) => {
  const seen: number[] = [];
  const { world, one, end } = await cancelWith(async (refund) => {
    const isFirst = seen.length === 0;
    seen.push(...(await Promise.all((isFirst ? [10, 20] : second).map((cents) => refund(cents)))));
    if (isFirst) throw new Error('down');
  });
  await end();
  await world.settle(one.retry());
  expect([await end(), await world.log(), seen]).toMatchObject([error, [10, 20], replies]);
});

test('if the first of three parallel calls fails, the undo is aborted, and a loop can finish it', async () => {
  const seen: string[] = [];
  const { world, one, end } = await cancelWith(async (refund, { faults }, { signal }) => {
    if (seen.length > 0) return [await refund(1), await refund(2), await refund(3)];
    let handled = 0;
    Object.defineProperty(faults, 'isBroken', { get: () => (handled += 1) === 1 });
    signal.addEventListener('abort', () => seen.push('aborted'));
    return Promise.all([1, 2, 3].map((cents) => refund(cents))).catch(() => seen.push('caught'));
  });
  expect(await end()).toMatchObject({ code: 'WORKFLOW_STUCK' });
  await world.settle(one.retry());
  expect([await end(), await world.log(), seen]).toMatchObject([cancelled, [2, 3, 1], ['aborted']]);
});

/** Starts an undo with a short timeout and no retry, whose wallet no node hosts. */
async function startUndoInOutage() {
  const [world, attempts] = [new WalletWorld(), [] as number[]];
  const work = { ms: 0 };
  const code = jobOf(async (run) => {
    await run.step('buy', () => {}, {
      retry: { max: 0 },
      timeoutMs: 100,
      async undo(_, { entities, attempt }) {
        attempts.push(attempt);
        await entities(Wallet).get('ann').ask.refund(1);
        await world.sleep(work.ms);
        await entities(Wallet).get('ann').ask.refund(2);
      },
    });
    throw run.cancel('test');
  });
  const one = (await world.node('a', code, { stepsMax: 1 })).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  return { world, attempts, work, code, one };
}

test.each([
  [5_000, 'running', [1]],
  [70_000, 'waiting', [1, 1]],
])('an outage of %i ms uses up no attempt of an undo', async (ms, state, starts) => {
  const { world, attempts, one } = await startUndoInOutage();
  await world.pass(ms);
  expect(await world.settle(one.status())).toMatchObject({ state });
  world.hostWallet();
  await expect(world.settle(one.result())).rejects.toMatchObject(cancelled);
  expect([await world.log(), attempts]).toEqual([[1, 2], starts]);
});

test('an undo that times out between two calls sends no more, and frees its slot', async () => {
  const { world, work, one } = await startUndoInOutage();
  work.ms = 200;
  world.hostWallet();
  await expect(world.settle(one.result())).rejects.toMatchObject({
    cause: { code: 'WORKFLOW_STEP_TIMEOUT' },
  });
  await world.pass(1_000);
  expect(await world.log()).toEqual([1]);
  work.ms = 0;
  await world.settle(one.retry());
  await expect(world.settle(one.result())).rejects.toMatchObject(cancelled);
  expect(await world.log()).toEqual([1, 2]);
});

test('an undo that awaits an unavailable entity does not hold up a shutdown', async () => {
  const { world, code } = await startUndoInOutage();
  const fromMs = world.nowMs;
  await world.stop('a');
  expect(world.nowMs - fromMs).toBeLessThan(3_000);
  await expect(world.settle((await world.boot(code)).get('1').result())).rejects.toMatchObject(cancelled);
  expect(await world.log()).toEqual([1, 2]);
});

test("an undo that calls through the run's entities is told to use its own", async () => {
  const world = new WalletWorld();
  const runs = await world.boot(
    jobOf(async (run) => {
      const wallet = run.entities(Wallet).get('ann').ask;
      await wallet.pay(1, { retry: { max: 0 }, undo: () => wallet.refund(1) });
      throw run.cancel('test');
    }),
  );
  await expect(world.settle(runs.get('1').run(''))).rejects.toThrow(/In an undo, use its own entities/);
});

test.each<[string, (refund: Refund) => unknown, number[]]>([
  [
    'has wrapped in its own error',
    (refund) => refund(10).catch((cause: unknown) => Promise.reject(new Error('no refund', { cause }))),
    [10],
  ],
  ['has got in parallel', (refund) => Promise.all([1, 2, 3].map((cents) => refund(cents))), [1, 2, 3]],
])('one retry() repeats the refusals that an undo %s', async (_, undo, log) => {
  const { world, one, end } = await cancelWith(undo, true);
  expect(await end()).toMatchObject({ code: 'WORKFLOW_STUCK' });
  world.faults.isClosed = false;
  await world.settle(one.retry());
  expect([await end(), await world.log()]).toMatchObject([{ code: 'WORKFLOW_CANCELLED' }, log]);
});

test('a reply passes its schema, and an invalid one makes the run stuck without repeating the call', async () => {
  const validate = (value: unknown) =>
    value === 90 ? { value: 'ninety' } : { issues: [{ message: 'too low' }] };
  const Checked = protocol('wallet', {
    pay: ask(undefined, { '~standard': { version: 1, vendor: 'test', validate } } as never),
  });
  const [world, seen] = [new WalletWorld(), new Set<unknown>()];
  const code = jobOf(async (run) => {
    const { pay } = run.entities(Checked).get('ann').ask as unknown as { pay: Refund };
    seen.add(await pay(10));
    await pay(10).catch(() => pay(1));
  });
  const one = (await world.boot(code)).get('1');
  const stuck = { code: 'WORKFLOW_STUCK', cause: { code: 'ACTOR_PAYLOAD_INVALID' } };
  await expect(world.settle(one.run(''))).rejects.toMatchObject(stuck);
  await world.settle(one.retry());
  await expect(world.settle(one.result())).rejects.toMatchObject(stuck);
  expect([[...seen], await world.log()]).toEqual([['ninety'], [-10, -10]]);
});

test('an undo whose calls are too large is stuck, and its error points to the guide', async () => {
  const { end } = await cancelWith(async (_, __, { entities }) => {
    for (const length of [60_000, 60_000, 1]) await entities(Wallet).get('ann').ask.echo(length);
  });
  expect(await end()).toMatchObject({
    cause: { code: 'WORKFLOW_TOO_LARGE', message: expect.stringContaining('docs/guides/many-entities.md') },
  });
});
