import { expect, test } from 'vitest';
import { protocol } from '@actor/core';
import { Envelope, Method, type Recipient, type ReplySink } from '@actor/core/internal';
import { Simulation } from '@actor/core/testkit';
import { EntityRouter } from '../../src/entity-engine/entities/entity-router.ts';
import type { Ownership } from '../../src/clustering/ownership/ownership.ts';

const ownership: Ownership = {
  setAcceptsShards() {},
  isHeld: true,
  outage: undefined,
  shardsOf: () => 1,
  ownerOf: () => ({ nodeId: 'a', origin: 'memory://a:1', epoch: 3, isHere: true, isLeaving: false }),
  host: () => Promise.resolve(),
  reportUnreadableState: () => false,
  release: () => true,
  surpass: () => Promise.resolve(),
  onChange: () => () => {},
  handOver: () => {},
  leave: () => Promise.resolve(),
  stop: () => {},
};

const host = {
  protocol: protocol('cart', {}),
  find: () => undefined,
  localPayloads: { receive: (_entity: unknown, envelope: Envelope) => envelope },
  holdsLeavingShard: () => true,
};

/** Creates a router whose entities have no owner until `assignOwner` is called. */
function routerWithoutOwner() {
  const runtime = new Simulation().runtime('a');
  const seen = { owners: 0, refused: 0, taken: [] as string[], discarded: [] as string[] };
  let shards: number | undefined;
  const router = new EntityRouter({
    ownerships: {
      of() {
        seen.owners += 1;
        return { ...ownership, shardsOf: () => shards };
      },
    },
    runtime,
    isAwaited: () => false,
    isReached: () => true,
    local: () => ({ ...host, deliver: (id) => void seen.taken.push(id) }),
    resolve: () => undefined as unknown as Recipient,
    discard: (_, address, reason) => void seen.discarded.push(`${address} ${reason}`),
  });
  const total = new Method('total', 'ask');
  const ask = (id: string): ReplySink => {
    const deadlineMs = runtime.monotonicMs() + 5_000;
    const reject = (): void => void (seen.refused += 1);
    const reply = { kind: 'ask', deadlineMs, closed: false, reject } as unknown as ReplySink;
    router.send({ type: 'cart', id }, new Envelope(total, undefined, undefined, reply));
    return reply;
  };
  const assignOwner = (): void => {
    shards = 1;
    router.invalidateRoutes();
    router.retryBuffered();
  };
  return { seen, ask, router, found: assignOwner };
}

test('the cost of buffering an ask does not grow with the number of buffered asks', () => {
  const { seen, ask, found: assignOwner } = routerWithoutOwner();
  for (let count = 0; count < 2_000; count += 1) ask(`cart-${count}`);
  assignOwner();
  expect(seen.owners).toBeLessThan(20_000);
  expect(seen.taken).toHaveLength(2_000);
  expect(seen.taken.slice(0, 2)).toEqual(['cart-0', 'cart-1']);
});

test('messages that a stopped entity has left in its mailbox are delivered before those that were buffered meanwhile', () => {
  const { seen, ask, router, found: assignOwner } = routerWithoutOwner();
  ask('third');
  for (const id of ['first', 'second'])
    router.resend({ type: 'cart', id }, new Envelope(new Method('add', 'tell'), 1, undefined));
  assignOwner();
  expect(seen.taken).toEqual(['first', 'second', 'third']);
});

test('an aborted ask frees its slot in the router’s buffer', () => {
  const { seen, ask, found: assignOwner } = routerWithoutOwner();
  const early = Array.from({ length: 10_000 }, (_, count) => ask(`early-${count}`));
  ask('refused');
  expect(seen.refused).toBe(1);
  for (const reply of early) {
    Object.assign(reply, { closed: true, withdrawn: 'cancelled' });
    reply.onAbort?.(undefined);
  }
  expect(seen.discarded.filter((one) => one.endsWith(' cancelled'))).toHaveLength(10_000);
  ask('late');
  assignOwner();
  expect(seen.taken).toEqual(['late']);
});

test('an entity type without an owner leaves space in the buffer for the other types', () => {
  const { seen, ask, router, found: assignOwner } = routerWithoutOwner();
  const fill = (kind: string) =>
    Array.from({ length: 10_001 }, () =>
      router.send({ type: kind, id: 'one' }, new Envelope(new Method('add', 'tell'), 1, undefined)),
    ).filter((result) => result === 'accepted').length;
  expect(fill('unhosted')).toBe(10_000);
  expect(router.bufferQuota.capacity()).toMatchObject({ used: 10_000, max: 10_000 });
  expect([router.bufferQuota.isCongested('unhosted'), router.bufferQuota.isCongested('cart')]).toEqual([
    true,
    false,
  ]);
  ask('moving');
  expect(seen.refused).toBe(0);

  expect(['b', 'c', 'd', 'e', 'f'].map(fill)).toEqual([10_000, 10_000, 10_000, 9_999, 0]);
  assignOwner();
  expect(seen.taken).toContain('moving');
  expect(router.bufferQuota.capacity()).toMatchObject({ used: 0 });
});

test('a stopped router delivers no message, even if the node owns the entity again', () => {
  const taken: string[] = [];
  const discarded: string[] = [];
  const router = new EntityRouter({
    ownerships: { of: () => ownership },
    runtime: new Simulation().runtime('a'),
    local: () => ({ ...host, deliver: (id) => void taken.push(id) }),
    isAwaited: () => false,
    resolve: () => undefined as unknown as Recipient,
    isReached: () => true,
    discard: (_, address, reason) => void discarded.push(`${address} ${reason}`),
  });
  const add = new Method('add', 'tell');
  const send = () => router.send({ type: 'cart', id: 'one' }, new Envelope(add, 1, undefined));
  expect(send()).toBe('accepted');
  router.stop();
  expect(send()).toBe('no-route');
  expect(taken).toEqual(['one']);
  expect(discarded).toEqual(['entity://cart/one terminated']);
});
