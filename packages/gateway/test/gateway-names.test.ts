import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import type { GatewayOptions } from '../src/index.ts';
import { SimulatedGateway } from './internet.ts';
import { World } from './world.ts';

/** Opens another gateway on a node, and registers it with the load balancer as `id`. */
async function open(world: World, node: string, id: string, options: Partial<GatewayOptions>): Promise<void> {
  const web = new SimulatedGateway(node, { authenticate: world.authenticate, ...options });
  world.internet.gateways.set(id, web);
  await world.settle(world.node(node).open(web));
  await world.pass(500);
}

function helloAt(world: World, id: string, session?: string) {
  world.internet.only = id;
  return world.raw({ hello: 1, token: 'eve', session, seen: 0 });
}

test.each([{ name: 'staff' }, { path: '/staff' }, {}])(
  'a second gateway with the options %j keeps its sessions separate from those of the first gateway',
  async (options) => {
    const world = await World.of('ab');
    for (const node of 'ab') await open(world, node, `staff-${node}`, options);
    const { session } = await helloAt(world, 'staff-a');
    for (const id of 'ab') expect((await helloAt(world, id, session)).session).not.toBe(session);
    expect((await helloAt(world, 'staff-b', session)).session).toBe(session);
    await world.settle(world.service('b').end('eve'));
    expect(['a', 'staff-a'].map((id) => world.service(id).inspect()['sessions'])).toEqual([0, 1]);
    await world.settle(world.service('staff-b').end('eve'));
    expect(world.service('staff-a').inspect()['sessions']).toBe(0);
    const warnings = world.log.filter((line) => line.includes('give each a name'));
    expect(warnings).toHaveLength(Object.keys(options).length === 0 ? 2 : 0);
  },
);

/**
 * Returns a world with two gateways on the same path, where only node a's gateway also exposes the office
 * protocol.
 */
async function withOffice(options: Partial<GatewayOptions>): Promise<World> {
  const world = await World.of('ab', options);
  const Office = protocol('office', { refund: ask() });
  world.internet.gateways.get('a')!.exposures.add(Office, { messages: ['refund'], to: () => undefined });
  return world;
}

test('an unnamed gateway refuses to resume a session from a gateway that exposes more messages', async () => {
  const world = await withOffice({});
  const staff = await helloAt(world, 'a');
  expect((await helloAt(world, 'b', staff.session)).session).not.toBe(staff.session);
  expect(world.log).toEqual([expect.stringContaining('set the name option')]);
  const customer = await helloAt(world, 'b');
  expect((await helloAt(world, 'a', customer.session)).session).toBe(customer.session);
});

test('gateways with the same explicit name forward sessions to each other, even if they expose different messages', async () => {
  const world = await withOffice({ name: 'shop' });
  const { session } = await helloAt(world, 'a');
  expect((await helloAt(world, 'b', session)).session).toBe(session);
});

test('gateways with the same name are replicas, even under different paths', async () => {
  const world = await World.of('a', { name: 'shop' });
  await open(world, 'a', 'v2', { name: 'shop', path: '/v2' });
  const { session } = await helloAt(world, 'a');
  expect((await helloAt(world, 'v2', session)).session).toBe(session);
});
