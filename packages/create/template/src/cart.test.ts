// These tests run the application on three simulated nodes, in simulated time.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isRefusal, live } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit'; // #if !postgres
import { fakePostgres, type TestCluster, testCluster } from '@actor/testkit'; // #if postgres
import { type App, app } from './app.ts';
import { payments } from './payments.ts'; // #if workflow
import { Cart } from './protocol.ts';

const minuteMs = 60_000;
const tea = { product: 'tea' };

function testShop(body: (shop: TestCluster<App>) => Promise<void>) { // #if !postgres
function testShop(body: (shop: TestCluster<App>) => Promise<void>, db = fakePostgres()) { // #if postgres
  payments.reset(); // every test gets the same idempotency keys // #if workflow
  return testCluster({ host: app }, body); // #if !postgres
  return testCluster({ host: (cluster) => app(cluster, db.state, { db }) }, body); // #if postgres
}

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

test('a repeated checkout places only one order', () => // #if !workflow
test('a repeated checkout places only one order', (t) => // #if workflow
  testShop(async (shop) => {
    const charge = t.mock.method(payments, 'charge'); // #if workflow
    const ada = shop.app.carts.get('ada');
    await ada.ask.add(tea);

    const lastReceipt = await ada.ask.checkOut();
    assert.equal(lastReceipt.cents, 500);
    await assert.rejects(ada.ask.checkOut(), { details: { lastReceipt } });

    await shop.drainOutbox(); // the outbox delivers its messages in the background
    assert.deepEqual(await live(shop.app.products.get('tea')).sales().get(), { sold: 1 });
    assert.equal(charge.mock.callCount(), 1); // #if workflow
  }));
// #if workflow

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
// #if postgres

test('adding an item inserts a row into the addition table', async () => {
  const db = fakePostgres();
  await testShop(async (shop) => void (await shop.app.carts.get('ada').ask.add(tea)), db);

  assert.deepEqual(db.committed[0].values, ['ada', 'tea']);
});
// #end
