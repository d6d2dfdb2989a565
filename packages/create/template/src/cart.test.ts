// These tests use simulated time. `settle` runs the clock until a promise settles, and `advance` skips ahead.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterManager } from '@actor/cluster';
import { isRefusal, live, memoryStateStore, silentLogger } from '@actor/core'; // #if !postgres
import { isRefusal, live, silentLogger } from '@actor/core'; // #if postgres
import { Simulation } from '@actor/core/testkit';
import { fakePostgres } from '@actor/testkit'; // #if postgres
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflows } from '@actor/workflow'; // #if workflow
import { cart } from './cart.ts';
import { order } from './order.ts'; // #if workflow
import { payments } from './payments.ts'; // #if workflow
import { product } from './product.ts';
import { Cart } from './protocol.ts';

const minuteMs = 60_000;

async function start() {
  payments.reset(); // every test gets the same idempotency keys // #if workflow
  const simulation = new Simulation({ seed: 1 });
  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'one',
    runtime: simulation.runtime('one'),
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger,
  });
  // #if postgres
  const db = fakePostgres();
  const storage = { store: db.state };
  const carts = cluster.entities(cart, { ...storage, args: () => ({ db }) });
  // #else
  const storage = { store: memoryStateStore(), stateLoss: 'accepted' as const };
  const carts = cluster.entities(cart, storage);
  // #end
  const products = cluster.entities(product, storage);
  const orders = workflows(cluster, order, { ...storage, args: () => carts }); // #if workflow
  await simulation.settle(cluster.start());
  return {
    simulation,
    db, // #if postgres
    ada: carts.get('ada'),
    tea: products.get('tea'),
    orders, // #if workflow
  };
}

test('a cart keeps its items for 15 minutes', async () => {
  const { simulation, ada } = await start();
  await simulation.settle(ada.ask.add({ product: 'tea' }));

  await simulation.advance(14 * minuteMs); // the idle cart is passivated, and later reloads its state
  assert.deepEqual(await simulation.settle(live(ada).items().get()), [{ product: 'tea' }]);

  await simulation.advance(2 * minuteMs);
  assert.deepEqual(await simulation.settle(live(ada).items().get()), []);
});

test('a full cart refuses another item', async () => {
  const { simulation, ada } = await start();
  const add = () => simulation.settle(ada.ask.add({ product: 'tea' }));
  for (let count = 0; count < 20; count++) await add();

  await assert.rejects(add(), (error) => isRefusal(error, Cart, 'full'));
});

test('a repeated checkout places only one order', async () => { // #if !workflow
test('a repeated checkout places only one order', async (t) => { // #if workflow
  const charge = t.mock.method(payments, 'charge'); // #if workflow
  const { simulation, ada, tea } = await start();
  await simulation.settle(ada.ask.add({ product: 'tea' }));

  const lastReceipt = await simulation.settle(ada.ask.checkOut());
  assert.equal(lastReceipt.cents, 500);
  await assert.rejects(simulation.settle(ada.ask.checkOut()), { details: { lastReceipt } });

  await simulation.advance(5_000); // the outbox delivers its messages in the background
  assert.deepEqual(await simulation.settle(live(tea).sales().get()), { sold: 1 });
  assert.equal(charge.mock.callCount(), 1); // #if workflow
});
// #if workflow

test('a declined card cancels the order, refills the cart and takes back the sale', async () => {
  const { simulation, ada, tea, orders } = await start();
  await simulation.settle(ada.ask.add({ product: 'tea' }));
  const { orderId } = await simulation.settle(ada.ask.checkOut('declined'));

  await assert.rejects(simulation.settle(orders.get(orderId).result()), /The card was declined/);
  await simulation.settle(ada.ask.closeOrder({ orderId, isShipped: false })); // a repeat changes nothing
  await simulation.advance(5_000);
  assert.deepEqual(await simulation.settle(live(ada).items().get()), [{ product: 'tea' }]);
  assert.deepEqual(await simulation.settle(live(tea).sales().get()), { sold: 0 });
});
// #end
// #if postgres

test('adding an item inserts a row into the addition table', async () => {
  const { simulation, db, ada } = await start();
  await simulation.settle(ada.ask.add({ product: 'tea' }));

  assert.deepEqual(db.committed[0].values, ['ada', 'tea']);
});
// #end
