import { expect, test } from 'vitest';
import { createWorld, holdsLease, leaseMs } from './same-address-world.ts';

test.each([
  ['the older process', 0],
  ['the newer process, if its clock is behind,', -60_000],
])('%s fails and names the cause, and the other runs the entities', async (_, clockAheadMs) => {
  const { simulation, start } = createWorld();
  const older = await start('older');
  await older.ping();
  const newer = await start('newer', { clockAheadMs });
  for (let elapsedMs = 0; elapsedMs < 8 * leaseMs; elapsedMs += 100) {
    expect(holdsLease(older.cluster) && holdsLease(newer.cluster)).toBe(false);
    await simulation.advance(100);
  }
  const [loser, winner] = clockAheadMs === 0 ? [older, newer] : [newer, older];
  expect(loser.cluster.health()).toMatchObject({
    live: false,
    reasons: [expect.stringMatching(/node id "web" and the same address 127\.0\.0\.1:7000.*nodeName.*host/)],
  });
  expect(winner.cluster.health().ready).toBe(true);
  expect(await winner.ping()).toBe('pong');
});

test('a process does not evict nodes because another process with its node id is the leader', async () => {
  const { simulation, start, warnings } = createWorld();
  await (await start('leader')).ping();
  await start('other', { clockAheadMs: -60_000 });
  await simulation.advance(3 * leaseMs);
  expect(warnings).toEqual([expect.stringContaining('a newer process with this node id is registered')]);
});

test('a newer process whose clock is behind fails even if its slow heartbeats often find no leader', async () => {
  const { simulation, start } = createWorld();
  const older = await start('older', { leaseMs: leaseMs / 2 });
  await older.ping();
  const newer = await start('newer', { clockAheadMs: -2_000, leaseMs: 3 * leaseMs });
  await simulation.advance(30 * leaseMs);
  expect([older.cluster.status(), newer.cluster.status()]).toEqual(['running', 'failed']);
});

test('a process that restarts after a crash is not mistaken for a duplicate', async () => {
  const { simulation, start } = createWorld();
  await (await start('crashed')).ping();
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -60_000 });
  await simulation.advance(8 * leaseMs);
  expect(await restarted.ping()).toBe('pong');
});

test('a restart with a shorter lease and a clock that is behind waits for the lease of the crashed process', async () => {
  const { simulation, start } = createWorld();
  await (await start('crashed', { leaseMs: 10 * leaseMs })).ping();
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -2_000 });
  await simulation.advance(20 * leaseMs);
  expect(restarted.cluster.status()).toBe('running');
  expect(await restarted.ping()).toBe('pong');
});

test('a restart with a clock that is behind survives elections that postpone the eviction of the crashed process', async () => {
  const { simulation, start } = createWorld();
  await (await start('crashed')).ping();
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -2_000 });
  for (let stalls = 0; stalls < 10; stalls += 1) {
    restarted.runtime.pause(0.7 * leaseMs);
    await simulation.advance(1.6 * leaseMs);
  }
  await simulation.advance(3 * leaseMs);
  expect(restarted.cluster.status()).toBe('running');
  expect(await restarted.ping()).toBe('pong');
});

test('a late registration from a crashed process does not stop a restart whose clock is behind', async () => {
  const { simulation, start } = createWorld();
  await start('crashed', { registrationDelayMs: 3 * leaseMs });
  await simulation.advance(100);
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -2_000 });
  await simulation.advance(10 * leaseMs);
  expect(restarted.cluster.status()).toBe('running');
  expect(await restarted.ping()).toBe('pong');
});

test('exactly one of two processes that start in the same millisecond survives', async () => {
  const { simulation, launch } = createWorld();
  const twins = ['one', 'two'].map((process) => launch(process, { registrationDelayMs: 20 }));
  await simulation.advance(10 * leaseMs);
  expect(twins.map(({ cluster }) => cluster.status()).sort()).toEqual(['failed', 'running']);
  expect(await twins.find(({ cluster }) => cluster.status() === 'running')?.ping()).toBe('pong');
});

test('nodes with different ids but the same address name the cause, until one of them is gone', async () => {
  const { simulation, start } = createWorld();
  const leader = await start('one', { nodeName: 'one' });
  await leader.ping();
  const follower = await start('two', { nodeName: 'two' });
  await simulation.advance(leaseMs);
  expect(follower.cluster.health().reasons).toEqual([
    expect.stringContaining('The node "one" also has the address 127.0.0.1:7000'),
  ]);
  expect(leader.cluster.health().ready).toBe(true);
  simulation.kill('one');
  await simulation.advance(5 * leaseMs);
  expect(follower.cluster.health().ready).toBe(true);
  expect(await follower.ping()).toBe('pong');
});

test('the row that a crashed node left at the same address is not reported as a conflict', async () => {
  const { simulation, start, warnings } = createWorld();
  await (await start('one', { nodeName: 'one' })).ping();
  simulation.kill('one');
  await start('two', { nodeName: 'two' });
  await simulation.advance(3 * leaseMs);
  expect(warnings.join()).not.toContain('also has the address');
});
