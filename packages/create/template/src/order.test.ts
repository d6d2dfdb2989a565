// #if workflow
// Days pass at once. With `crashes`, the test runs again with a crash at each write of the workflow.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { testWorkflow } from '@actor/workflow/testkit';
import { order } from './order.ts';
import { payments } from './payments.ts';

// Each test starts the same simulation, so its steps get the same keys.
beforeEach(() => payments.reset());

test('an order ends when it is shipped', async () => {
  await testWorkflow(
    order,
    async (orders) => {
      const one = orders.get('1');
      await one.start({ product: 'tea' });
      await one.tell.shipped();
      assert.equal(await one.result(), 'tea is on its way');
    },
    { crashes: true },
  );
});

test('an order that nobody ships is cancelled and refunded', async (t) => {
  const charge = t.mock.method(payments, 'charge');
  const refund = t.mock.method(payments, 'refund');
  await testWorkflow(order, async (orders) => {
    await assert.rejects(orders.get('1').run({ product: 'tea' }), /not shipped in time/);
  });
  assert.equal(refund.mock.callCount(), 1);
  assert.notEqual(refund.mock.calls[0]?.arguments[1], charge.mock.calls[0]?.arguments[1]);
});

for (const isCharged of [false, true]) {
  const name = isCharged ? 'a charge whose reply was lost is refunded' : 'a declined card is not refunded';
  test(name, async (t) => {
    const { charge } = payments;
    t.mock.method(payments, 'charge', async (product: string, key: string) => {
      if (isCharged) await charge(product, key);
      throw new Error('payment failed');
    });
    const refund = t.mock.method(payments, 'refund');
    await testWorkflow(order, async (orders) => {
      const one = orders.get('1');
      await assert.rejects(one.run({ product: 'tea' }), /payment failed/);
      await one.cancel('given up');
      await assert.rejects(one.result(), /given up/);
    });
    assert.equal(refund.mock.callCount(), isCharged ? 1 : 0);
  });
}
// #end
