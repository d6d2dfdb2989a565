// Lasting faults with pinned seeds and choices. `seeds.nightly.int.test.ts` draws everything, and holds each fault for
// five minutes.
import { expect, onTestFinished, test, vi } from 'vitest';
import { LinkedDatabase } from '../src/lasting/database.ts';
import { simulateLasting } from '../src/lasting/simulate.ts';
import { testReadyNodesServe } from './ready-nodes.ts';

test('a gossip node behind a very slow link makes no healthy node restart', async () => {
  const size = { fault: 'slow-peers', nodes: 3, faultsMs: 90_000 };
  const job = { simulation: 'lasting', seed: 710_178_740_493, size } as const;
  expect((await simulateLasting(job)).failure).toBeUndefined();
});

test('a replica behind a lossy link doesn’t make its node flap', async () => {
  const job = { simulation: 'lasting', seed: 77, size: { fault: 'lossy-peers', faultsMs: 20_000 } } as const;
  expect((await simulateLasting(job)).failure).toBeUndefined();
});

testReadyNodesServe([
  { backend: 'disk', fault: 'stalled-replica', victim: 'store-leader' },
  { backend: 'database', fault: 'no-receive-database', victim: 'control-leader' },
  { backend: 'database', fault: 'broken-database', victim: 'all' },
  { backend: 'mixed', fault: 'read-only-database', victim: 'follower' },
]);

test.each([
  { backend: 'database', fault: 'broken-peer' },
  { backend: 'database', fault: 'no-send-peer', victim: 'follower' },
  { backend: 'mixed', fault: 'broken-database', victim: 'control-leader' },
])('one of two nodes gives up during the fault $fault, and stays away', async (choices) => {
  const size = { ...choices, nodes: 2, faultsMs: 55_000 };
  expect((await simulateLasting({ simulation: 'lasting', seed: 1, size })).failure).toBeUndefined();
});

test('the leadership of two nodes stays in place over a lossy link, so that one gives up in time', async () => {
  const size = { nodes: 2, backend: 'database', faultsMs: 60_000 };
  expect((await simulateLasting({ simulation: 'lasting', seed: 8_019, size })).failure).toBeUndefined();
});

test('a node that joins over a slow link fails no call, and finishes', async () => {
  const size = { fault: 'slow-join', backend: 'disk', nodes: 3, faultsMs: 30_000 };
  expect((await simulateLasting({ simulation: 'lasting', seed: 7, size })).failure).toBeUndefined();
});

test('no node gives up in a deploy while a row is locked', async () => {
  const size = { backend: 'database', fault: 'locked-row', nodes: 3, deploy: true };
  const { failure, counts } = await simulateLasting({ simulation: 'lasting', seed: 2, size });
  expect(failure).toBeUndefined();
  expect(counts?.['runs without the protection']).toBeGreaterThan(0);
});

test('a locked row spreads to healthy nodes if their probes wait in the pool', async () => {
  const connect = Reflect.get(LinkedDatabase.prototype, 'connect');
  const spy = vi.spyOn(LinkedDatabase.prototype, 'connect');
  spy.mockImplementation(function (this: LinkedDatabase, ...given) {
    return { ...connect.apply(this, given), ping: undefined };
  });
  onTestFinished(() => spy.mockRestore());
  const size = { backend: 'database', fault: 'locked-row', victim: 'follower', nodes: 3 };
  const { failure } = await simulateLasting({ simulation: 'lasting', seed: 1, size });
  expect(failure).toContain('nobody gives up');
  expect(failure).toContain('bystanders fare no worse');
});

test('nodes follow their store through a failover, a deploy and a copy', async () => {
  const { failure, counts } = await simulateLasting({
    simulation: 'lasting',
    seed: 5,
    size: { copies: true },
  });
  expect(failure).toBeUndefined();
  expect(counts).toMatchObject({ failover: 1, copy: 1 });
});

test('nodes that stop while they lose their leader leave the shard table', async () => {
  const size = { fault: 'leaderless-stops', backend: 'log', nodes: 3 };
  expect((await simulateLasting({ simulation: 'lasting', seed: 1, size })).failure).toBeUndefined();
});

test('a node gives up in time if its database link loses a fifth of its packets', async () => {
  const size = { fault: 'lossy-database', faultsMs: 60_000 };
  const { failure, summary } = await simulateLasting({ simulation: 'lasting', seed: 104_570, size });
  expect(summary).toContain('20% of packets');
  expect(failure).toBeUndefined();
});

test.each([
  { fault: 'full-store', backend: 'disk' },
  { fault: 'fan-out', backend: 'database' },
])('the model holds through a $fault and a deploy', async (choices) => {
  const size = { ...choices, nodes: 3, deploy: true };
  expect((await simulateLasting({ simulation: 'lasting', seed: 1, size })).failure).toBeUndefined();
});

test.each(['store-leader', 'all'])(
  'a replica waits for space while the disk of %s is full',
  async (victim) => {
    const size = { fault: 'full-replica', nodes: 3, victim, faultsMs: 60_000 };
    const { failure, story } = await simulateLasting({ simulation: 'lasting', seed: 1, size, isTold: true });
    expect(story).toContainEqual(expect.stringContaining('the replica resumes once it has space'));
    expect(failure).toBeUndefined();
  },
);
