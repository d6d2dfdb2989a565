// Tests routers and topics across operating system processes, over TCP.

import { ask, protocol, topic } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ProcessWorld, startNode, time } from '../processes/process-world.int.ts';

const Cart = protocol('cart', { echo: ask<string, string>() });

let world: ProcessWorld;
beforeEach(async () => (world = await ProcessWorld.open()));
afterEach(() => world.close());

const finds = (...addresses: readonly string[]): Promise<void> =>
  time.eventually(() => {
    const refs = world.observer.receptionist.find('carts', Cart);
    return refs.map(({ address }) => address).join() === addresses.toSorted().join();
  }, `the observer finds ${addresses.length}`);

test('a router tracks processes as they start, are killed, and restart at the same address', async () => {
  const carts = world.observer.router(Cart, { service: 'carts', policy: 'round-robin' });
  await expect(carts.ask.echo('nobody')).rejects.toMatchObject({ code: 'ACTOR_NO_ROUTE' });
  const [b, c] = [world.spawn({ nodeName: 'b' }), world.spawn({ nodeName: 'c' })];
  const [{ address: one, self }, { address: two }] = [await b.running(), await c.running()];
  await time.eventually(() => world.observer.receptionist.find('carts', Cart).length === 2, 'both are found');
  expect(await Promise.all([carts.ask.echo('x'), carts.ask.echo('y')])).toEqual(['x', 'y']);

  b.process.kill('SIGKILL');
  await finds(`${two}/cart`);
  expect(await carts.ask.echo('z')).toBe('z');
  await world.spawn({ nodeName: 'b', port: self.address.port }).running();
  await time.eventually(() => world.observer.receptionist.find('carts', Cart).length === 2, 'both are back');
  const addresses = world.observer.receptionist.find('carts', Cart).map(({ address }) => address);
  expect(addresses).toEqual([`${one}/cart`, `${two}/cart`]);
});

test('a subscriber receives the values published on another node, in order, over TCP', async () => {
  const prices = topic<number>('prices');
  const feed = world.observer.subscribe(prices);
  const other = await startNode({ nodeName: 'other', joinAddresses: [world.observer.address] });
  await time.eventually(() => other.publish(prices, -1) === 'accepted', 'the subscription is known');
  for (let price = 0; price < 100; price += 1) other.publish(prices, price);
  const seen: number[] = [];
  for await (const price of feed) if (seen.push(price) === 101) break;
  expect(seen).toEqual([-1, ...Array(100).keys()]);
  await other.stop();
});
