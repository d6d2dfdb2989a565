import { actor, ask, protocol, tell } from '@actor/core';
import { type Inbound, Nobody, type Recipient } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { TestSystem } from './test-system.ts';

const Box = protocol('box', { put: tell<number>(), name: ask<void, string>() });

/** Creates a system with a bridge whose recipients record the messages that they receive. */
function createBridgedSystem() {
  const world = new TestSystem();
  const received: string[] = [];
  const created: { isStale: boolean }[] = [];
  const recipient = (name: string, address: string): Recipient & { isStale: boolean } => ({
    address,
    uid: undefined,
    isStale: false,
    watch() {},
    unwatch() {},
    send: ({ payload }) => (received.push(`${name} ${String(payload)}`), 'accepted'),
  });
  const bridge = {
    origin: 'tcp://a:1',
    isAlone: false,
    recipient(address: string): Recipient {
      if (this.isAlone) return new Nobody(address, undefined, port.discard, () => undefined as never);
      const session = recipient(`session ${created.length + 1}`, address);
      created.push(session);
      return session;
    },
  };
  const port = world.system.attach(bridge);
  return { world, bridge, port, received, created, recipient };
}

const put = (path: string): Inbound => ({
  path,
  uid: undefined,
  kind: 'tell',
  method: 'put',
  payload: 1,
  sender: undefined,
  reply: undefined,
  headers: undefined,
});

test('a ref resolves a remote address once, and again only after the session with that node has ended', () => {
  const { world, received, created } = createBridgedSystem();
  const ref = world.system.ref(Box, 'tcp://b:1/box');
  ref.tell.put(1);
  ref.tell.put(2);
  for (const session of created) session.isStale = true;
  ref.tell.put(3);
  expect(received).toEqual(['session 1 1', 'session 1 2', 'session 2 3']);
});

test('a ref to an unresolvable address reaches the actor once the address resolves', () => {
  const { world, bridge, received } = createBridgedSystem();
  const ref = world.system.ref(Box, 'tcp://b:1/box');
  bridge.isAlone = true;
  expect(ref.tell.put(1)).toBe('no-route');
  bridge.isAlone = false;
  expect(ref.tell.put(2)).toBe('accepted');
  expect(received).toEqual(['session 1 2']);
  expect(world.system.stats()).toMatchObject({ sent: 2, deadLettered: 1 });
});

test('a custom address resolver routes messages until the actor system disconnects from the cluster', () => {
  const { world, port, received, recipient } = createBridgedSystem();
  const ref = world.system.ref(Box, 'shelf://7');
  ref.tell.put(0);
  port.register({
    atAddress: (address) => (address.startsWith('shelf://') ? recipient('shelf', address) : undefined),
    atPath: (path) => (path === 'shelf:7' ? recipient('arrived', path) : undefined),
  });
  ref.tell.put(1);
  port.deliver(put('shelf:7'));
  expect(received).toEqual(['session 1 0', 'shelf 1', 'arrived 1']);
  port.detach();
  expect([ref.tell.put(2), port.deliver(put('shelf:7'))]).toEqual(['no-route', 'no-route']);
});

test('an incoming path that looks like a remote address is not forwarded to another node', () => {
  const { port, received } = createBridgedSystem();
  expect(port.deliver(put('tcp://b:1/box'))).toBe('no-route');
  expect(received).toEqual([]);
});

test('a ref that uses a host name alias of its own node still reaches its actor after the node leaves the cluster', async () => {
  const world = new TestSystem();
  world.system.spawn(actor(Box, { on: { put() {}, name: (ctx) => ctx.path } }), { name: 'box' });
  const ref = world.system.ref(Box, 'tcp://another-name:1/box');
  const port = world.system.attach({
    origin: 'tcp://a:1',
    recipient: (): Recipient => port.local('box', undefined),
  });
  expect(await world.value(ref.ask.name())).toBe('box');
  port.detach();
  expect(await world.value(ref.ask.name())).toBe('box');
});
