// Tests of distributed locks in simulated clusters whose nodes crash, pause, leave or are partitioned.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { actor, ask, protocol } from '@actor/core';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { ClusterManager, type Lock, type LockOptions } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);
const startCluster = (names: string): Promise<readonly ClusterManager[]> =>
  world.of(names, {}, Object.fromEntries([...names].map((name) => [name, world.withRaft(name)])));

const lock = (name: string, options?: LockOptions): Promise<Lock> =>
  world.node(name).lock('nightly', options);

/** Requests the lock on each of the named nodes, and appends each lock to `order` when it is granted. */
function queueForLock(names: string, order: Lock[], options: LockOptions = { timeoutMs: Infinity }): void {
  for (const name of names)
    lock(name, options).then(
      (held) => order.push(held),
      () => {},
    );
}

describe('holding a lock', () => {
  test('a lock is granted to one holder at a time, in request order, with increasing tokens', async () => {
    await startCluster('abc');
    const order: Lock[] = [];
    for (const name of 'cabba') {
      queueForLock(name, order);
      await advance(500);
    }
    for (let count = 1; count <= 5; count += 1) {
      expect(order).toHaveLength(count);
      await settle(order[count - 1]?.release() ?? Promise.resolve());
      await advance(500);
    }
    const tokens = order.map(({ token }) => token);
    expect(tokens).toEqual(tokens.toSorted((one, other) => one - other));
    expect(new Set(tokens).size).toBe(5);
  });

  test('locks with different names are independent', async () => {
    const [a] = (await startCluster('abc')) as readonly [ClusterManager];
    const both = await settle(Promise.all([a.lock('nightly'), a.lock('hourly')]));
    expect(both.map(({ isHeld }) => isHeld)).toEqual([true, true]);
  });

  test('a lock that is acquired again after its release has a higher token', async () => {
    await startCluster('abc');
    const tokens: number[] = [];
    for (const name of 'aab') {
      const held = await settle(lock(name));
      tokens.push(held.token);
      await settle(held.release());
      expect(held.isHeld).toBe(false);
      expect(held.signal.aborted).toBe(false);
    }
    expect(tokens[1]).toBeGreaterThan(tokens[0] ?? Infinity);
    expect(tokens[2]).toBeGreaterThan(tokens[1] ?? Infinity);
  });

  test('every node counts held and pending locks in lockClaims', async () => {
    const nodes = await startCluster('abc');
    const claims = (): unknown => nodes.map((node) => node.inspect().ownership?.lockClaims);
    const held = await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('b', order);
    await advance(500);
    expect(claims()).toEqual([2, 2, 2]);
    await settle(held.release());
    await advance(500);
    await settle(order[0]?.release() ?? Promise.resolve());
    await advance(500);
    expect(claims()).toEqual([0, 0, 0]);
    const { hosts, leaseLeftMs } = nodes[0]?.inspect().ownership ?? {};
    expect(hosts?.map(({ nodeId }) => nodeId).toSorted()).toEqual(['a', 'b']);
    expect(leaseLeftMs).toBeGreaterThan(0);
  });

  test('`await using` releases a lock at the end of its scope', async () => {
    await startCluster('abc');
    const scope = async (): Promise<Lock> => {
      await using held = await lock('a');
      expect(held.isHeld).toBe(true);
      return held;
    };
    expect((await settle(scope())).isHeld).toBe(false);
    expect((await settle(lock('b'))).isHeld).toBe(true);
  });

  test('the lock of a crashed node passes to the next waiter after the lease expires', async () => {
    await startCluster('abc');
    await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('bc', order);
    await advance(1_000);
    world.crash('a');
    await advance(1_000);
    expect(order).toEqual([]);
    await advance(9_000);
    expect(order).toHaveLength(1);
  });

  test('an isolated node loses its lock before another node acquires it', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('b', order);
    await advance(1_000);
    const times = { lost: 0, taken: 0 };
    held.signal.addEventListener('abort', () => (times.lost = world.simulation.nowMs));
    world.network.isolate('a');
    await world.simulation.runUntil(
      () => {
        if (order.length > 0) times.taken = world.simulation.nowMs;
        return order.length > 0;
      },
      { what: 'b holds the lock', withinMs: 20_000 },
    );
    expect(times.lost).toBeGreaterThan(0);
    expect(times.lost).toBeLessThan(times.taken);
    expect(held.signal.reason).toMatchObject({ code: 'ACTOR_LEASE_LOST' });
    expect(held.isHeld).toBe(false);
    expect(order[0]?.token).toBeGreaterThan(held.token);
  });

  test('after a long pause, the first read of isHeld already reports that the lock is lost', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('b', order);
    await advance(1_000);
    const observed: boolean[] = [];
    const { runtime } = world.seat('a');
    // This timer fires before the one that detects the expired lease.
    runtime.after(100, () => observed.push(held.isHeld, held.signal.aborted));
    runtime.pause(10_000, { suspended: false });
    await advance(9_000);
    expect(order).toHaveLength(1);
    expect(observed).toEqual([]);
    await advance(5_000);
    expect(observed).toEqual([false, false]);
    expect(held.signal.aborted).toBe(true);
    expect(order[0]?.isHeld).toBe(true);
  });

  test('a lost lock can be acquired by others, even if its former holder regains the lease', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    world.network.isolate('a');
    await world.simulation.runUntil(() => held.signal.aborted, {
      what: 'a has lost the lock',
      withinMs: 5_000,
    });
    world.network.heal();
    await advance(5_000);
    expect((await settle(lock('c'))).token).toBeGreaterThan(held.token);
  });

  test('a node that stops aborts the signal of its lock and waits for the holder to release it', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('b', order);
    let releasedMs = 0;
    held.signal.addEventListener('abort', () => {
      expect(held.isHeld).toBe(true);
      world.simulation.after(200, () => {
        expect(order).toEqual([]);
        releasedMs = world.simulation.nowMs;
        void held.release();
      });
    });
    await settle(world.node('a').stop());
    expect(releasedMs).toBeGreaterThan(0);
    await advance(100);
    expect(order).toHaveLength(1);
  });

  test('a lock passes to the next waiter if its node leaves without releasing it', async () => {
    await startCluster('abc');
    await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('b', order);
    await settle(world.node('a').leave());
    await advance(100);
    expect(order).toHaveLength(1);
  });
});

describe('waiting for a lock', () => {
  test('a lock request that times out rejects with ACTOR_LOCK_TIMEOUT and leaves the queue', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    const failure = { code: 'ACTOR_LOCK_TIMEOUT', retryable: true, outcome: 'none' };
    const sinceMs = world.simulation.nowMs;
    await expect(settle(lock('b', { timeoutMs: 300 }))).rejects.toMatchObject(failure);
    expect(world.simulation.nowMs - sinceMs).toBeCloseTo(300, 0);
    await expect(settle(lock('a'))).rejects.toMatchObject(failure);
    const order: Lock[] = [];
    queueForLock('c', order);
    await settle(held.release());
    await advance(100);
    expect(order).toHaveLength(1);
  });

  test('an aborted lock request rejects with the reason of its signal', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    const controller = new AbortController();
    const call = lock('b', { signal: controller.signal });
    const reason = new Error('enough');
    world.simulation.after(20_000, () => controller.abort(reason));
    await expect(settle(call)).rejects.toBe(reason);
    await expect(lock('b', { signal: controller.signal })).rejects.toBe(reason);
    await settle(held.release());
    expect((await settle(lock('c'))).isHeld).toBe(true);
  });

  test('a lock request that times out early or during a partition is removed from the lock’s queue', async () => {
    const nodes = await startCluster('abc');
    const held = await settle(lock('a'));
    const attempts = [1, 2, 3, 5, 8, 13].map((timeoutMs) => lock('b', { timeoutMs }).catch(() => {}));
    await settle(Promise.all(attempts));
    world.network.partition(['b.test:1'], ['a.test:1', 'c.test:1']);
    const partitionedAttempt = lock('b', { timeoutMs: 50 }).catch(() => {});
    await settle(partitionedAttempt);
    world.network.heal();
    await advance(20_000);
    expect(held.isHeld).toBe(true);
    expect(nodes.map((node) => node.inspect().ownership?.lockClaims)).toEqual([1, 1, 1]);
  });

  test('a lock request keeps waiting through a partition and a new incarnation of its node', async () => {
    await startCluster('abc');
    const held = await settle(lock('a'));
    const order: Lock[] = [];
    queueForLock('b', order);
    await advance(1_000);
    world.network.isolate('b');
    await advance(30_000);
    world.network.heal();
    await world.agree('abc');
    expect(order).toEqual([]);
    await settle(held.release());
    await advance(5_000);
    expect(order).toHaveLength(1);
    expect(order[0]?.isHeld).toBe(true);
  });

  test('a lock request rejects with ACTOR_NO_QUORUM after the quorum is lost', async () => {
    await startCluster('abc');
    for (const name of 'bc') world.crash(name);
    await world.waitForEvent('a', 'quorum-lost', 30_000);
    await expect(settle(lock('a'))).rejects.toMatchObject({ code: 'ACTOR_NO_QUORUM', outcome: 'none' });
  });

  test('a lock request that no quorum has confirmed times out with ACTOR_NO_QUORUM, not ACTOR_LOCK_TIMEOUT', async () => {
    await startCluster('abc');
    for (const name of 'bc') world.crash(name);
    await expect(settle(lock('a', { timeoutMs: 300 }))).rejects.toMatchObject({
      code: 'ACTOR_NO_QUORUM',
      retryable: true,
      outcome: 'none',
      details: { lock: 'nightly' },
    });
  });

  test('a pending lock request rejects with ACTOR_NODE_STOPPED when its node stops', async () => {
    await startCluster('abc');
    await settle(lock('a'));
    const calls = Promise.allSettled([lock('b', { timeoutMs: Infinity })]);
    await settle(world.node('b').stop());
    expect(await settle(calls)).toMatchObject([{ reason: { code: 'ACTOR_NODE_STOPPED' } }]);
    await expect(lock('b')).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  });
});

test('entities that work under a lock finish their work before their node stops', async () => {
  const Night = protocol('night', { work: ask<void, number>() });
  const nodes = await startCluster('abc');
  for (const node of nodes) {
    const work = async (): Promise<number> => {
      await using held = await node.lock('nightly', { timeoutMs: Infinity });
      await new Promise<void>((resolve) => void world.simulation.after(20, resolve));
      return held.token;
    };
    node.entities(actor(Night, { on: { work } }), { shards: 16 });
  }
  await advance(3_000);
  const nights = world.node('b').entities(Night);
  const asks = Array.from({ length: 20 }, (_, id) => nights.get(`${id}`).ask.work());
  await advance(100);
  await settle(world.node('a').stop());
  const tokens = await settle(Promise.all(asks));
  expect(new Set(tokens).size).toBe(20);
});

describe('invalid lock requests', () => {
  test('lock() is rejected on a node without a consensus', async () => {
    const alone = await world.start('a', { joinAddresses: [] });
    await expect(alone.lock('nightly')).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      details: { path: 'consensus' },
    });
  });

  test('lock() is rejected before start(), and for an invalid name or timeout', async () => {
    const node = world.make('a', { ...world.withRaft('a'), joinAddresses: [] });
    await expect(node.lock('nightly')).rejects.toMatchObject({ code: 'ACTOR_NODE_NOT_STARTED' });
    await settle(node.start());
    for (const name of ['', 'x'.repeat(1_025)])
      await expect(node.lock(name)).rejects.toMatchObject({ details: { path: 'name' } });
    for (const timeoutMs of [0, NaN])
      await expect(node.lock('x', { timeoutMs })).rejects.toMatchObject({ details: { path: 'timeoutMs' } });
  });
});
