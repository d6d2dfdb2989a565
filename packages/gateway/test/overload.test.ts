import { reliable } from '@actor/client';
import { overloadedError, withDelivery } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { toFailure } from '../src/access/failures.ts';
import { toHttpStatus } from '../src/http/responses.ts';
import { Wallet } from './wallet.ts';
import { World } from './world.ts';

test('an ask that is shed gets status 503', () => {
  expect(toHttpStatus(toFailure(overloadedError('entity://wallet/ada')))).toBe(503);
});

test("a client's reliable ask that is shed retries rarely, and ends unhandled", async () => {
  const world = await World.of('a');
  let attempts = 0;
  const overloaded = withDelivery(world.node('a').entities(Wallet).get('ada'), Wallet, ({ reply }) => {
    attempts += 1;
    reply?.reject(overloadedError('entity://wallet/ada'));
    return 'rejected';
  });
  world.internet.gateways.get('a')?.exposures.add(Wallet, { messages: ['pay'], to: () => overloaded });
  const wallet = reliable(world.client({ token: 'ada' }).client.ref<typeof Wallet>('wallet', 'ada'));
  expect(await world.failure(wallet.ask.pay(1, { timeoutMs: 12_000 }))).toMatchObject({
    code: 'ACTOR_MAILBOX_FULL',
    outcome: 'none',
    retryable: true,
  });
  expect(attempts).toBe(2);
});
