// These tests run the application on three simulated nodes, in simulated time.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isRefusal, live } from '@actor/core';
// #if postgres
import { fakePostgres, type TestCluster, testCluster } from '@actor/testkit';
// #else
import { type TestCluster, testCluster } from '@actor/testkit';
// #end
import { type App, app } from './app.ts';
import { payments } from './payments.ts'; // #if workflow
import { Cart } from './protocol.ts';

const minuteMs = 60_000;
const tea = { product: 'tea' };

// #if postgres
function testShop(body: (shop: TestCluster<App>) => Promise<void>, db = fakePostgres()) {
  // #if workflow
  return testCluster({ host: (cluster) => app(cluster, db.state, { db, payments }) }, body);
  // #else
  return testCluster({ host: (cluster) => app(cluster, db.state, { db }) }, body);
  // #end
}

test('adding an item inserts a row into the addition table', async () => {
  const db = fakePostgres();
  await testShop(async (shop) => void (await shop.app.carts.get('ada').ask.add(tea)), db);

  assert.deepEqual(db.committed[0].values, ['ada', 'tea']);
});
// #else
function testShop(body: (shop: TestCluster<App>) => Promise<void>) {
  // #if workflow
  return testCluster({ host: (cluster, store) => app(cluster, store, { payments }) }, body);
  // #else
  return testCluster({ host: app }, body);
  // #end
}
// #end

test('a cart keeps its items for 15 minutes, even after a crash', () =>
  testShop(async (shop) => {
    const items = () => live(shop.app.carts.get('ada')).items().get();
    await shop.app.carts.get('ada').ask.add(tea);
    await shop.crash();

    await shop.skip(13 * minuteMs);
    assert.deepEqual(await items(), [tea]);
    await shop.skip(2 * minuteMs);
    assert.deepEqual(await items(), []);
  }));

test('a full cart refuses another item', () =>
  testShop(async (shop) => {
    const ada = shop.app.carts.get('ada');
    for (let count = 0; count < 20; count++) await ada.ask.add(tea);

    await assert.rejects(ada.ask.add(tea), (error) => isRefusal(error, Cart, 'full'));
  }));

test('a repeated checkout places only one order', () =>
  testShop(async (shop) => {
    const ada = shop.app.carts.get('ada');
    await ada.ask.add(tea);

    const lastReceipt = await ada.ask.checkOut();
    assert.equal(lastReceipt.cents, 500);
    await assert.rejects(ada.ask.checkOut(), { details: { lastReceipt } });

    await shop.drainOutbox(); // the outbox delivers its messages in the background
    assert.deepEqual(await live(shop.app.products.get('tea')).sales().get(), { sold: 1 });
  }));
// #if workflow

// Every test gets the same idempotency keys, so reset the fake provider.
test.beforeEach(() => payments.reset());

test('a repeated checkout charges only once', (t) =>
  testShop(async (shop) => {
    const charge = t.mock.method(payments, 'charge');
    const ada = shop.app.carts.get('ada');
    await ada.ask.add(tea);
    await ada.ask.checkOut();
    await assert.rejects(ada.ask.checkOut(), (error) => isRefusal(error, Cart, 'empty'));

    await shop.drainOutbox();
    await shop.skip(minuteMs);
    assert.equal(charge.mock.callCount(), 1);
  }));

test('a declined card cancels the order, refills the cart and takes back the sale', () =>
  testShop(async (shop) => {
    const ada = shop.app.carts.get('ada');
    await ada.ask.add(tea);
    const { orderId } = await ada.ask.checkOut('declined');

    await assert.rejects(shop.app.orders.get(orderId).result(), /The card was declined/);
    await shop.drainOutbox();
    assert.deepEqual(await live(ada).items().get(), [tea]);
    assert.deepEqual(await live(shop.app.products.get('tea')).sales().get(), { sold: 0 });
  }));
// #end
