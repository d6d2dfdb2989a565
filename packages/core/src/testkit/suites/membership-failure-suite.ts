// The membership cases about real and apparent failures: crashes, restarts, stalls and partitions.

import { strict as assert } from 'node:assert';

import type { SimulatedMember } from './membership-fixture.ts';
import type { MembershipHarness, MembershipCase } from './membership-harness.ts';

const hasEvent = (observer: SimulatedMember, entry: string): boolean => observer.log().includes(entry);
const deathEvents = (observer: SimulatedMember): string[] =>
  observer.log().filter((entry) => entry.startsWith('member-dead') || entry.startsWith('declared-dead'));

export const membershipFailureCases: readonly MembershipCase[] = [
  {
    name: 'a crashed member is suspected by all, then declared dead, and stays listed until then',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      b.crash();
      for (const observer of [a, c]) {
        await harness.waitForEvent(observer, 'member-suspect b#1');
        if (!hasEvent(observer, 'member-dead b#1')) assert.equal(observer.find('b')?.status, 'suspect');
        await harness.waitForEvent(observer, 'member-dead b#1');
        assert.equal(observer.find('b'), undefined);
        assert.equal(observer.log('b').at(-2), 'member-suspect b#1');
        const event = observer.events.find(({ kind }) => kind === 'member-dead');
        assert.equal(event?.kind === 'member-dead' ? event.reason : undefined, 'unreachable');
      }
      await harness.waitForConvergence([a, c]);
    },
  },
  {
    name: 'a crash causes no other member to be declared dead',
    run: async (harness) => {
      const members = await harness.startCluster('a', 'b', 'c', 'd', 'e');
      const [a, b, ...others] = members;
      b.crash();
      const survivors = [a, ...others];
      for (const observer of survivors) await harness.waitForEvent(observer, 'member-dead b#1');
      await harness.fixture.pass(30_000);
      for (const observer of survivors) assert.deepEqual(deathEvents(observer), ['member-dead b#1']);
      await harness.waitForConvergence(survivors);
    },
  },
  {
    name: 'two of five members keep working when the other three crash simultaneously',
    run: async (harness) => {
      const [a, b, ...others] = await harness.startCluster('a', 'b', 'c', 'd', 'e');
      for (const member of others) member.crash();
      await harness.waitForConvergence([a, b]);
    },
  },
  {
    name: 'a member that restarts at the same address replaces its old incarnation before that is declared dead',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      const listen = b.address;
      b.crash();
      const restarted = await harness.start('b', { incarnation: 2, listen });
      await harness.join(restarted, a);
      await harness.waitForConvergence([a, restarted, c]);
      for (const observer of [a, c]) {
        assert.equal(observer.log('b').at(-1), 'member-up b#2');
        const replaced = observer.events.find(({ kind }) => kind === 'member-dead');
        assert.equal(replaced?.kind === 'member-dead' ? replaced.reason : undefined, 'replaced');
      }
    },
  },
  {
    name: 'a member that restarts at another address replaces its old incarnation',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      b.crash();
      const restarted = await harness.start('b', { incarnation: 2 });
      await harness.join(restarted, c);
      await harness.waitForConvergence([a, restarted, c]);
      assert.deepEqual(a.find('b')?.address, restarted.address);
      assert.equal(a.find('b')?.incarnation, 2);
    },
  },
  {
    name: 'a member that restarts at another address stays reachable while a join still waits for its old incarnation',
    run: async (harness) => {
      const [a, b] = await harness.startCluster('a', 'b');
      await harness.settle(b.membership.leave());
      await harness.settle(b.membership.stop());
      // The transport of `b` still responds, so the join repeats its request.
      const join = a.membership.join([b.address]).catch(() => {});
      await harness.fixture.pass(100);
      b.crash();
      const restarted = await harness.start('b', { incarnation: 2 });
      await harness.join(restarted, a);
      await harness.settle(join);
      await harness.fixture.pass(30_000);
      assert.deepEqual(restarted.log(), ['member-up a#1']);
    },
  },
  {
    name: 'a stall of three heartbeats causes no member to be declared dead',
    run: async (harness) => {
      const members = await harness.startCluster('a', 'b', 'c');
      await harness.fixture.pass(10_000);
      harness.fixture.simulation.pause('b', harness.fixture.timing.heartbeatIntervalMs * 3);
      await harness.fixture.pass(30_000);
      for (const observer of members) assert.deepEqual(deathEvents(observer), []);
      await harness.waitForConvergence(members);
    },
  },
  {
    name: 'a member that resumes after a long stall suspects no other member',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      await harness.fixture.pass(10_000);
      harness.fixture.simulation.pause('b', 60_000);
      await harness.fixture.pass(90_000);
      await harness.waitForConvergence([a, b, c]);
      const accused = b.log().filter((entry) => /^member-(suspect|dead)/.test(entry));
      assert.deepEqual(accused, []);
      for (const observer of [a, c])
        assert.ok(!hasEvent(observer, `member-dead ${observer === a ? 'c' : 'a'}#1`));
    },
  },
  {
    name: 'a suspicion that is refuted in time ends with a member-reachable event',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      harness.fixture.network.isolate('b');
      await harness.waitForEvent(a, 'member-suspect b#1');
      harness.fixture.network.heal();
      await harness.waitForEvent(a, 'member-reachable b#1');
      await harness.waitForConvergence([a, b, c]);
      assert.deepEqual(deathEvents(a), []);
    },
  },
  ...[
    ['a', 'b'],
    ['a', 'b', 'c'],
  ].map((ids) => ({
    name: `after a short outage of all links among ${ids.length} members, every member becomes reachable and stays so`,
    run: async (harness: MembershipHarness) => {
      const members = await harness.startCluster(...ids);
      const [a] = members;
      assert.ok(a !== undefined);
      await harness.fixture.pass(5_000);
      harness.fixture.network.partition(...ids.map((id) => [id]));
      for (const observer of members) {
        await harness.waitForEvent(observer, `member-suspect ${observer === a ? 'b' : 'a'}#1`);
      }
      harness.fixture.network.heal();
      await harness.waitForConvergence(members);
      await harness.fixture.pass(5_000);
      const logs = members.map((member) => member.log());
      await harness.fixture.pass(30_000);
      assert.deepEqual(
        members.map((member) => member.log()),
        logs,
      );
      for (const observer of members) assert.deepEqual(deathEvents(observer), []);
    },
  })),
  {
    name: 'a one-way partition between two members causes no member to be declared dead',
    run: async (harness) => {
      const members = await harness.startCluster('a', 'b', 'c', 'd');
      await harness.fixture.pass(5_000);
      harness.fixture.network.oneWay(['a'], ['b']);
      await harness.fixture.pass(60_000);
      for (const observer of members) assert.deepEqual(deathEvents(observer), []);
      harness.fixture.network.heal();
      await harness.waitForConvergence(members);
    },
  },
  {
    name: 'two members whose link is cut are not declared dead if both can reach a third',
    run: async (harness) => {
      const members = await harness.startCluster('a', 'b', 'c');
      await harness.fixture.pass(5_000);
      harness.fixture.network.partition(['a'], ['b']);
      await harness.fixture.pass(60_000);
      for (const observer of members) assert.deepEqual(deathEvents(observer), []);
      harness.fixture.network.heal();
      await harness.waitForConvergence(members);
    },
  },
  {
    name: 'a member that was declared dead during a partition learns of it and rejoins with a new incarnation',
    run: async (harness) => {
      const [a, b, c, d] = await harness.startCluster('a', 'b', 'c', 'd');
      harness.fixture.network.isolate('d');
      for (const observer of [a, b, c]) await harness.waitForEvent(observer, 'member-dead d#1');
      await harness.fixture.pass(10_000);
      harness.fixture.network.heal();
      await harness.waitForConvergence([a, b, c, d]);
      assert.equal(d.log().filter((entry) => entry.startsWith('declared-dead')).length, 1);
      assert.ok((a.find('d')?.incarnation ?? 0) > 1);
      for (const observer of [a, b, c])
        assert.equal(observer.lives.length, 1, 'members of the majority side must keep their incarnation');
    },
  },
  {
    name: 'a declared-dead event names the accuser and the incarnation that the next one must exceed',
    run: async (harness) => {
      const [a, b] = await harness.startCluster('a', 'b', 'c');
      const d = await harness.start('d', { incarnation: 9, isReborn: false });
      await harness.join(d, a);
      harness.fixture.network.isolate('d');
      await harness.waitForEvent(a, 'member-dead d#9');
      await harness.waitForEvent(b, 'member-dead d#9');
      harness.fixture.network.heal();
      const accusation = (): boolean => d.events.some(({ kind }) => kind === 'declared-dead');
      await harness.eventually(accusation, 'declared-dead');
      const event = d.events.find(({ kind }) => kind === 'declared-dead');
      assert.ok(event?.kind === 'declared-dead' && event.incarnation >= 9 && event.by !== 'd');
    },
  },
  {
    name: 'the two sides of a partition merge automatically when it heals',
    run: async (harness) => {
      const members = await harness.startCluster('a', 'b', 'c', 'd', 'e');
      harness.fixture.network.partition(['a', 'b'], ['c', 'd', 'e']);
      const [a, b, c, d, e] = members;
      await harness.waitForConvergence([a, b]);
      await harness.waitForConvergence([c, d, e]);
      await harness.fixture.pass(30_000);
      harness.fixture.network.heal();
      await harness.waitForConvergence(members);
    },
  },
  {
    name: 'a member that is cut off by one-way partitions in both directions is declared dead, and rejoins when they heal',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      harness.fixture.network.oneWay(['c'], ['a', 'b']);
      harness.fixture.network.oneWay(['a', 'b'], ['c']);
      await harness.waitForEvent(a, 'member-dead c#1');
      await harness.fixture.pass(10_000);
      harness.fixture.network.heal();
      await harness.waitForConvergence([a, b, c]);
    },
  },
  {
    name: 'a member that can send but not receive causes no other member to be declared dead',
    run: async (harness) => {
      const [a, b, c, d] = await harness.startCluster('a', 'b', 'c', 'd');
      await harness.fixture.pass(5_000);
      harness.fixture.network.oneWay(['a', 'b', 'c'], ['d']);
      await harness.fixture.pass(60_000);
      for (const observer of [a, b, c]) {
        const others = deathEvents(observer).filter((entry) => !entry.startsWith('member-dead d#'));
        assert.deepEqual(
          others,
          [],
          `${observer.nodeId} declared a healthy member dead on the word of a member that cannot receive`,
        );
      }
      harness.fixture.network.heal();
      await harness.waitForConvergence([a, b, c, d]);
    },
  },
];
