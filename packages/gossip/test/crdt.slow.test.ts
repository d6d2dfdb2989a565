import { strict as assert } from 'node:assert';
import { expect, test, vi } from 'vitest';
import { memory, memoryFabric } from '@actor/transport-memory';
import { simulatedMembers, type MembershipFixture, type SimulatedMember } from '@actor/core/testkit';
import { Entries } from '../src/core/index.ts';
import { SharedStates } from '../src/crdt/shared-states.ts';
import { gossip, GossipConsensus, type GossipOptions } from '../src/index.ts';

// These tests use virtual time. The real timeout only catches hangs, and allows for a busy machine.
const world = (options: GossipOptions = {}): MembershipFixture => {
  const fabric = memoryFabric();
  return simulatedMembers({
    membership: gossip(options),
    transport: memory({ fabric }),
    crash: (address) => void fabric.crash(address),
  });
};

const nodeOf = ({ membership }: SimulatedMember): GossipConsensus => {
  assert(membership instanceof GossipConsensus);
  return membership;
};

async function clusterOf(fixture: MembershipFixture, ...ids: string[]): Promise<SimulatedMember[]> {
  const members: SimulatedMember[] = [];
  for (const nodeId of ids) members.push(await fixture.start({ nodeId }));
  const [first, ...others] = members;
  assert(first !== undefined);
  for (const other of others) await fixture.settle(other.membership.join([first.address]));
  await fixture.eventually(
    () => members.every((member) => member.alive().length === ids.length),
    'all members see each other',
  );
  return members;
}

test('a write to a shared map reaches all nodes, and the later of two writes wins', async () => {
  const fixture = world();
  const [a, b, c] = await clusterOf(fixture, 'a', 'b', 'c');
  assert(a !== undefined && b !== undefined && c !== undefined);
  nodeOf(a).map<number>('prices').set('pen', 3);
  const seen = (member: SimulatedMember): unknown => nodeOf(member).map<number>('prices').get('pen');
  expect(seen(a)).toBe(3);
  await fixture.eventually(() => seen(b) === 3 && seen(c) === 3, 'all nodes have the price');
  nodeOf(b).map<number>('prices').set('pen', 4);
  await fixture.eventually(() => seen(a) === 4 && seen(c) === 4, 'all nodes have the new price');
  nodeOf(c).map<number>('prices').delete('pen');
  await fixture.eventually(
    () => seen(a) === undefined && seen(b) === undefined,
    'all nodes have deleted the price',
  );
  await fixture.close();
});

test('a counter updated on both sides of a partition has the total after the partition heals', async () => {
  const fixture = world();
  const members = await clusterOf(fixture, 'a', 'b', 'c', 'd', 'e');
  fixture.network.partition(['a', 'b'], ['c', 'd', 'e']);
  for (const member of members) nodeOf(member).counter('visits').add(10);
  await fixture.pass(30_000);
  for (const member of members) nodeOf(member).counter('visits').add(-1);
  fixture.network.heal();
  await fixture.eventually(
    () => members.every((member) => nodeOf(member).counter('visits').value === 45),
    'the counter is 45 on all nodes',
  );
  await fixture.close();
});

test('an addition to a set wins over a concurrent removal', async () => {
  const fixture = world();
  const [a, b] = await clusterOf(fixture, 'a', 'b');
  assert(a !== undefined && b !== undefined);
  const tags = (member: SimulatedMember): string => [...nodeOf(member).set<string>('tags').values()].join();
  nodeOf(a).set('tags').add('red');
  await fixture.eventually(() => tags(b) === 'red', 'b has the tag');
  fixture.network.partition(['a'], ['b']);
  nodeOf(a).set('tags').add('red');
  nodeOf(b).set('tags').delete('red');
  await fixture.pass(1_000);
  expect([tags(a), tags(b)]).toEqual(['red', '']);
  fixture.network.heal();
  await fixture.eventually(() => tags(b) === 'red', 'b has the tag again');
  expect(tags(a)).toBe('red');
  await fixture.close();
});

test('an event reaches every member once', async () => {
  const fixture = world();
  const members = await clusterOf(fixture, 'a', 'b', 'c', 'd');
  const heard: string[] = [];
  for (const member of members) {
    const feed = nodeOf(member).listen('deploy');
    void (async () => {
      for await (const { payload, by } of feed) heard.push(`${member.nodeId} ${String(payload)} ${by}`);
    })();
  }
  const [, b] = members;
  assert(b !== undefined);
  nodeOf(b).emit('deploy', 'v2');
  await fixture.pass(10_000);
  expect(heard.toSorted()).toEqual(['a v2 b', 'b v2 b', 'c v2 b', 'd v2 b']);
  await fixture.close();
});

test('a node partitioned for longer than graceMs discards its replica, and its map handles stay valid', async () => {
  const fixture = world({ graceMs: 60_000 });
  const members = await clusterOf(fixture, 'a', 'b', 'c', 'd');
  const [a, , , d] = members;
  assert(a !== undefined && d !== undefined);
  const [ours, theirs] = [nodeOf(a).map<number>('prices'), nodeOf(d).map<number>('prices')];
  ours.set('pen', 3);
  await fixture.eventually(() => theirs.get('pen') === 3, 'd has the price');
  fixture.network.isolate('d');
  await fixture.eventually(() => a.log().includes('member-dead d#1'), 'd is declared dead');
  ours.delete('pen');
  theirs.set('ink', 5);
  await fixture.pass(90_000);
  expect(theirs.get('pen')).toBe(3);
  fixture.network.heal();
  await fixture.eventually(() => a.alive().length === 4, 'd has rejoined');
  ours.set('nib', 1);
  await fixture.eventually(() => theirs.get('nib') === 1, 'd has the new entry');
  expect([theirs.get('pen'), ours.get('pen'), theirs.get('ink')]).toEqual([undefined, undefined, undefined]);
  await fixture.close();
});

test('a node paused for longer than graceMs discards its replica', async () => {
  const fixture = world({ graceMs: 60_000 });
  const members = await clusterOf(fixture, 'a', 'b', 'c', 'd');
  const [a, , , d] = members;
  assert(a !== undefined && d !== undefined);
  const [ours, theirs] = [nodeOf(a).map<number>('prices'), nodeOf(d).map<number>('prices')];
  ours.set('pen', 3);
  await fixture.eventually(() => theirs.get('pen') === 3, 'd has the price');
  fixture.simulation.pause('d', 100_000);
  await fixture.pass(1_000);
  ours.delete('pen');
  await fixture.pass(110_000);
  await fixture.eventually(() => a.alive().length === 4, 'd has rejoined');
  await fixture.pass(10_000);
  expect([ours.get('pen'), theirs.get('pen')]).toEqual([undefined, undefined]);
  await fixture.close();
});

test('a value too large for a packet reaches all nodes even during continuous writes', async () => {
  const fixture = world();
  const [a, b, c] = await clusterOf(fixture, 'a', 'b', 'c');
  assert(a !== undefined && b !== undefined && c !== undefined);
  nodeOf(a).map<string>('notes').set('long', 'x'.repeat(20_000));
  for (let turn = 0; turn < 200; turn += 1) {
    nodeOf(c).counter('visits').add(1);
    await fixture.pass(100);
  }
  expect(nodeOf(b).map<string>('notes').get('long')).toHaveLength(20_000);
  await fixture.close();
});

test('two sides of a partition that have forgotten each other reconnect through their seeds', async () => {
  const fixture = world({ membersMax: 4 });
  const [a, b, c, d] = await clusterOf(fixture, 'a', 'b', 'c', 'd');
  assert(a !== undefined && b !== undefined && c !== undefined && d !== undefined);
  const guests = ['0', '1', '2', '3'];
  const sides = [a, c].map((host) => ({ host, ids: guests.map((guest) => `${host.nodeId}${guest}`) }));
  fixture.network.partition(['a', 'b', ...(sides[0]?.ids ?? [])], ['c', 'd', ...(sides[1]?.ids ?? [])]);
  const see = (count: number) => (): boolean =>
    [a, b, c, d].every(({ membership }) => membership.members().length === count);
  await fixture.eventually(see(2), 'the cluster has split in two');
  // Each node retains four tombstones, so these crashes evict those of the other side.
  for (const { host, ids } of sides) {
    for (const nodeId of ids) {
      const guest = await fixture.start({ nodeId });
      await fixture.settle(guest.membership.join([host.address]));
      guest.crash();
      await fixture.eventually(() => host.log().includes(`member-dead ${nodeId}#1`), `${nodeId} is dead`);
    }
  }
  await fixture.pass(60_000);
  fixture.network.heal();
  await fixture.eventually(see(4), 'the cluster has merged');
  await fixture.close();
});

test('a node that rejoins after a short partition keeps the writes it made meanwhile', async () => {
  const fixture = world();
  const members = await clusterOf(fixture, 'a', 'b', 'c', 'd');
  const [a, , , d] = members;
  assert(a !== undefined && d !== undefined);
  const theirs = nodeOf(d).map<number>('prices');
  fixture.network.isolate('d');
  await fixture.eventually(() => a.log().includes('member-dead d#1'), 'd is declared dead');
  theirs.set('ink', 5);
  fixture.network.heal();
  await fixture.eventually(() => nodeOf(a).map<number>('prices').get('ink') === 5, 'a has the write');
  expect(d.lives.length).toBe(2);
  theirs.set('ink', 6);
  await fixture.eventually(() => nodeOf(a).map<number>('prices').get('ink') === 6, 'a has the next write');
  await fixture.close();
});

test('using one name for a map and a set on different nodes does not affect other names', async () => {
  const fixture = world();
  const [a, b] = await clusterOf(fixture, 'a', 'b');
  assert(a !== undefined && b !== undefined);
  const names = nodeOf(b).set<string>('x').watch();
  const prices = nodeOf(b).map<number>('y').watch();
  nodeOf(a).map<number>('x').set('no JSON', 1);
  nodeOf(a).map<number>('y').set('pen', 3);
  expect((await fixture.settle(prices.next())).value).toEqual({ key: 'pen', value: 3 });
  nodeOf(a).map<number>('x').set('"red"', 1);
  expect([...nodeOf(b).set<string>('x').values()]).toEqual([]);
  await names.return?.();
  await fixture.close();
});

test('a node whose clock is ten days ahead does not delay tombstone expiry on other nodes', async () => {
  const wallMs = Date.UTC(2030, 0);
  const clocks = { a: 10 * 86_400_000, b: 0 };
  const states = (['a', 'b'] as const).map(
    (nodeId) =>
      new SharedStates({
        nodeId,
        nameMaxBytes: 255,
        valueMaxBytes: 1_000,
        entriesMax: 100,
        graceMs: 1_000,
        runtime: { wallMs: () => wallMs + clocks[nodeId] },
      }),
  );
  const [ahead, right] = states;
  assert(ahead !== undefined && right !== undefined);
  ahead.attach((entry) => {
    right.entries.merge(entry);
    right.changed([entry]);
  });
  ahead.map<number>('m').set('far', 1);
  right.map<number>('m').set('far', 2);
  right.map<number>('m').set('near', 1);
  right.map<number>('m').delete('near');
  expect([...right.map('m').entries()]).toEqual([['far', 2]]);
  clocks.b += 2_000;
  right.entries.forget();
  expect(right.entries.count).toBe(1);
});

test('two full replicas with different entries do not keep resending them to each other', async () => {
  const fixture = world({ entriesMax: 100 });
  const [a, b] = [await fixture.start({ nodeId: 'a' }), await fixture.start({ nodeId: 'b' })];
  for (const member of [a, b])
    for (let key = 0; key < 100; key += 1)
      nodeOf(member).map('m').set(`${member.nodeId}${key}`, 'x'.repeat(100));
  await fixture.settle(b.membership.join([a.address]));
  await fixture.pass(60_000);
  const sent = vi.spyOn(Entries.prototype, 'in');
  await fixture.pass(60_000);
  expect(sent.mock.calls.length).toBeLessThan(20);
  sent.mockRestore();
  await fixture.close();
});
