// Tests that the usual mistakes of a first program are explained by a warning or an error.

import { actor, ask, type Logger, message, type NodeInfo, protocol, silentLogger, tell } from '@actor/core';
import { afterEach, beforeEach, expect, expectTypeOf, test, vi } from 'vitest';
import type { DiscoveryFactory } from '@actor/core/plugin';
import { type ClusterConfig, ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Greeter = protocol('greeter', { greet: tell<string>(), count: ask<void, number>() });
const greeter = actor(Greeter, { on: { greet() {}, count: () => 0 } });
const warn = vi.fn();
const logger: Logger = { ...silentLogger, warn, child: () => logger };
const alone = { logger, joinAddresses: [] };
const warnings = (): unknown[] => warn.mock.calls.map(([fields]) => fields);

let world: World;
beforeEach(() => {
  world = new World();
  warn.mockClear();
});
afterEach(() => world.stop());

test.each([
  ['greter', 'greet', 'no-such-actor'],
  ['greeter', 'gret', 'unknown-message'],
])('sends to %s of %s cause a throttled warning', async (name, method, reason) => {
  const [a, b] = [await world.start('a', alone), await world.start('b', alone)];
  await world.simulation.settle(b.join(a.address));
  a.registerActor(greeter, { name: 'greeter' });
  const recipient = `${a.address}/${name}`;
  for (const waitMs of [100, 100, 10_000, 100]) {
    void b.send(recipient, message(method, 'Ada'));
    await world.simulation.advance(waitMs);
  }
  expect(warnings()).toEqual([0, 2].map((suppressed) => ({ recipient, method, reason, suppressed })));
});

test.each([
  ['before start()', 'memory://b.test:1/greeter', 'await start()'],
  ['to an address without a scheme', 'b.test:1/greeter', 'tcp://'],
])('a send %s causes a warning', async (_, address, advice) => {
  expect(await world.make('a', alone).send(address, message('greet', 'Ada'))).toBe('no-route');
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.anything(), expect.stringContaining(advice));
});

test('a failed ask, a tell to a stopped actor and a send after stop() cause no warning', async () => {
  const a = await world.start('a', alone);
  await expect(a.ref(Greeter, 'greter').ask.count()).rejects.toThrow('greter');
  const ref = a.registerActor(greeter, { name: 'greeter' });
  await world.simulation.settle(a.system.stopActor(ref));
  ref.tell.greet('Ada');
  await world.simulation.settle(a.stop());
  for (const to of ['greeter', 'memory://b.test:1/greeter']) await a.send(to, message('greet', 'Ada'));
  expect(warnings()).toEqual([]);
});

test('a failed join says why the last connection to each address failed', async () => {
  const a = await world.start('a', alone);
  const joining = world.simulation.settle(a.join(['b.test:1', 'c.test:1']));
  await expect(joining).rejects.toThrow(/connection failed: [^.]*b\.test/);
  await expect(joining).rejects.toThrow(/connection failed: [^.]*c\.test/);
});

const nothing = async (): Promise<void> => {};
const nodeThatDiscovers = (listed: readonly NodeInfo[]): ClusterManager =>
  new ClusterManager({
    ...world.config('a', alone),
    discovery: () => ({
      start: nothing,
      stop: nothing,
      discover: async () => listed,
      register: nothing,
      deregister: nothing,
    }),
  });

test('a discovery with five methods is polled, without a warning', async () => {
  const listed: NodeInfo[] = [];
  const a = nodeThatDiscovers(listed);
  await world.simulation.settle(a.start());
  listed.push({ address: (await world.start('b', alone)).self().address });
  await world.simulation.runUntil(() => a.members().length === 2);
  await world.simulation.settle(a.stop());
  expect(warnings()).toEqual([]);
  // Applications may call every member of the discovery in a config.
  expectTypeOf<ClusterConfig['discovery']>().toEqualTypeOf<DiscoveryFactory | undefined>();
});

test('a discovery that lists an address as a string is told the right form', async () => {
  const a = nodeThatDiscovers([{ address: 'b.test:1' as never }]);
  await world.simulation.settle(a.start());
  await world.simulation.settle(a.stop());
  expect(warnings()).toMatchObject([{ err: { message: expect.stringContaining('{ host, port }') } }]);
});
