// These tests use simulated time. With `crashes`, a test is repeated with a crash at each workflow write.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { durable, protocol } from '@actor/core';
import { testWorkflow } from '@actor/workflow/testkit';
import { order } from './order.ts';
import { payments } from './payments.ts';
import { Cart } from './protocol.ts';

const input = { orderId: 'ada-1', cents: 500, cartId: 'ada' };
const FakeCart = protocol('cart', { closeOrder: Cart.messages.closeOrder });
const entities = [durable(FakeCart, { state: () => ({}), on: { closeOrder() {} } })];
const options = { entities, args: () => ({ payments }) };

// Every test runs the same simulation and gets the same idempotency keys, so reset the fake provider.
beforeEach(() => payments.reset());

test('an order completes when it is shipped', async () => {
  await testWorkflow(
    order,
    async (orders) => {
      const ref = orders.get('ada-1');
      await ref.start(input);
      await ref.tell.shipped();
      assert.equal(await ref.result(), 'ada-1 is on its way');
    },
    { ...options, crashes: true },
  );
});

test('an order that is not shipped in time is cancelled and refunded', async (t) => {
  const charge = t.mock.method(payments, 'charge');
  const refund = t.mock.method(payments, 'refund');
  await testWorkflow(order, (orders) => assert.rejects(orders.get('ada-1').run(input), /in time/), options);
  assert.equal(refund.mock.callCount(), 1);
  assert.notEqual(refund.mock.calls[0]?.arguments[1], charge.mock.calls[0]?.arguments[2]);
});

test('a declined card cancels the order, and is neither retried nor refunded', async (t) => {
  const charge = t.mock.method(payments, 'charge');
  const refund = t.mock.method(payments, 'refund');
  await testWorkflow(
    order,
    async (orders) => {
      const cancelled = { code: 'WORKFLOW_CANCELLED', message: /The card was declined/ };
      await assert.rejects(orders.get('ada-1').run({ ...input, card: 'declined' }), cancelled);
    },
    options,
  );
  assert.equal(charge.mock.callCount(), 1);
  assert.equal(refund.mock.callCount(), 0);
});

test('an order is stuck at its payment while the provider is down, and a retry resumes it', async (t) => {
  const isDown = t.mock.method(payments, 'isDown', () => true);
  await testWorkflow(
    order,
    async (orders) => {
      const ref = orders.get('ada-1');
      await assert.rejects(ref.run(input), { code: 'WORKFLOW_STUCK', message: /unavailable/ });
      assert.equal((await ref.status()).step, 'pay');

      isDown.mock.restore();
      await ref.retry();
      await ref.tell.shipped();
      assert.equal(await ref.result(), 'ada-1 is on its way');
    },
    { ...options, expectedErrors: [/unavailable/] },
  );
});

test('cancelling a stuck order refunds a charge whose reply was lost', async (t) => {
  const { charge } = payments;
  t.mock.method(payments, 'charge', async (...request: Parameters<typeof charge>) => {
    await charge(...request);
    throw new Error('timed out');
  });
  const refund = t.mock.method(payments, 'refund');
  await testWorkflow(
    order,
    async (orders) => {
      const ref = orders.get('ada-1');
      await assert.rejects(ref.run(input), /timed out/);
      await ref.cancel('given up');
      await assert.rejects(ref.result(), /given up/);
    },
    { ...options, expectedErrors: [/timed out/] },
  );
  assert.equal(refund.mock.callCount(), 1);
});
