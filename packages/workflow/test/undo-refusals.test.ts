// Tests which refused calls of an undo are sent again, and which keep their outcome.

import { expect, test, vi } from 'vitest';
import { silentLogger } from '@actor/core';
import { jobOf, Wallet, WalletWorld } from './wallet-world.ts';

type Refund = (cents: number) => Promise<number>;

/** Cancels a run while the wallet refuses refunds. */
async function cancelWith(
  undo: (refund: Refund, world: WalletWorld, voucher: () => Promise<string>) => unknown,
) {
  const world = new WalletWorld();
  const [warn, error] = [vi.fn(), vi.fn()];
  world.logger = { ...silentLogger, warn, error, child: () => world.logger };
  world.faults.isClosed = true;
  const code = jobOf(async (run) => {
    await run.step('buy', () => {}, {
      retry: { max: 0 },
      undo(_, { entities }) {
        const { refund, echo } = entities(Wallet).get('ann').ask;
        return undo(refund, world, () => echo(1));
      },
    });
    throw run.cancel('test');
  });
  const one = (await world.boot(code)).get('1');
  await world.settle(one.start(''));
  const end = () => world.settle(one.result()).catch((error: unknown) => error);
  const retry = () => world.settle(one.retry()).then(end);
  return { world, end, retry, warn, error };
}

const [stuck, cancelled] = [{ code: 'WORKFLOW_STUCK' }, { code: 'WORKFLOW_CANCELLED' }];
const fail = (error: Error): Promise<never> => Promise.reject(error);

test('a refusal that an undo has caught stays, and the stuck run says so', async () => {
  let fallbacks = 0;
  const { world, end, retry } = await cancelWith(async (refund) => {
    await refund(10).catch(() => (fallbacks += 1));
    if (fallbacks === 1) throw new Error('no mail');
  });
  expect(await end()).toMatchObject({
    cause: { message: expect.stringMatching(/^no mail .*error's cause/) },
  });
  world.faults.isClosed = false;
  expect([await retry(), await world.log(), fallbacks]).toMatchObject([cancelled, [], 2]);
});

test('a caught refusal is repeated once the code passes it on', async () => {
  let passesCause = false;
  const { world, end, retry } = await cancelWith((refund) =>
    refund(10).catch((cause: unknown) => fail(new Error('no refund', passesCause ? { cause } : {}))),
  );
  await end();
  world.faults.isClosed = false;
  expect(await retry()).toMatchObject(stuck);
  passesCause = true;
  expect([await retry(), await world.log()]).toMatchObject([cancelled, [10]]);
});

const collect = async (refund: Refund): Promise<unknown[]> => {
  const errors: unknown[] = [];
  await Promise.all([1, 2, 3].map((cents) => refund(cents).catch((error: unknown) => errors.push(error))));
  return errors;
};
const throwAs =
  (wrap: (errors: unknown[]) => unknown) =>
  async (refund: Refund): Promise<void> => {
    const errors = await collect(refund);
    if (errors.length > 0) throw wrap(errors);
  };

test.each<[string, (refund: Refund) => unknown]>([
  ['throws together', throwAs((errors) => new AggregateError(errors))],
  ['nests', throwAs((errors) => new Error('failed', { cause: new Error('inner', { cause: errors }) }))],
  ['collects, to throw the first', throwAs(([first]) => first)],
  ['awaits with Promise.all', (refund) => Promise.all([1, 2, 3].map((cents) => refund(cents)))],
  ['does not await', (refund) => [1, 2, 3].forEach((cents) => void refund(cents))],
  ['leaves to async callbacks', (refund) => void [1, 2, 3].map(async (cents) => await refund(cents))],
])('one retry() repeats all refusals that an undo %s', async (_, undo) => {
  const { world, end, retry } = await cancelWith(undo);
  expect([await end(), await retry()]).toMatchObject([stuck, stuck]);
  world.faults.isClosed = false;
  expect([await retry(), (await world.log()).toSorted((a, b) => a - b)]).toMatchObject([
    cancelled,
    [1, 2, 3],
  ]);
});

test('a refusal that an undo catches late counts as handled', async () => {
  const { end } = await cancelWith(async (refund, world) => {
    const refunded = refund(10);
    await world.sleep(1_000);
    await refunded.catch(() => {});
  });
  expect(await end()).toMatchObject(cancelled);
});

test('a refusal that has lost a race in an undo is logged', async () => {
  const { end, warn } = await cancelWith((refund) => Promise.race([refund(1), Promise.resolve()]));
  expect(await end()).toMatchObject(cancelled);
  expect(warn).toHaveBeenCalledWith(expect.anything(), 'a call failed after its step or undo had returned');
});

test('a call that an undo makes after its end is logged', async () => {
  const { world, end, warn } = await cancelWith((refund, { sleep }) => void sleep(500).then(() => refund(1)));
  await end();
  await world.pass(1_000);
  expect(warn).toHaveBeenCalledWith({ step: 'buy' }, expect.stringContaining('was not sent'));
});

test.each([
  ['skips a call that took effect', true, 1],
  ['repeats all its calls', false, 0],
])('a retried undo that %s logs the right number of errors', async (_, isFallback, count) => {
  const { world, end, retry, error } = await cancelWith(async (refund, _, voucher) => {
    if (!isFallback) await voucher();
    await refund(10).catch(async (cause: unknown) => {
      if (isFallback) await voucher();
      throw new Error('no refund', { cause });
    });
  });
  await end();
  error.mockClear();
  world.faults.isClosed = false;
  expect([await retry(), await world.log()]).toMatchObject([cancelled, [1, 10]]);
  const line = [
    { step: 'buy', calls: ['wallet.echo ann'], count: 1 },
    expect.stringContaining('retried undo'),
  ];
  expect(error.mock.calls).toEqual(Array.from({ length: count }, () => line));
});
