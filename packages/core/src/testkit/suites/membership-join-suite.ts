// The membership cases without failures: joining, metadata and leaving.

import { strict as assert } from 'node:assert';

import { isActorError } from '../../errors.ts';
import { rejection } from '../case.ts';
import type { MembershipCase } from './membership-harness.ts';

export const membershipJoinCases: readonly MembershipCase[] = [
  {
    name: 'a single member lists only itself, alive and with its configured fields',
    run: async (harness) => {
      const a = await harness.start('a', { incarnation: 7, metadata: { zone: 'x', spot: true, cores: 4 } });
      const self = a.membership.self();
      assert.equal(self.nodeId, 'a');
      assert.equal(self.incarnation, 7);
      assert.equal(self.status, 'alive');
      assert.deepEqual(self.address, a.address);
      assert.deepEqual(self.metadata, { zone: 'x', spot: true, cores: 4 });
      assert.deepEqual(a.membership.members(), [self]);
    },
  },
  {
    name: "two members that join see each other's incarnation, address and metadata",
    run: async (harness) => {
      const a = await harness.start('a', { incarnation: 3, metadata: { zone: 'x' } });
      const b = await harness.start('b', { incarnation: 5, metadata: { zone: 'y' } });
      await harness.join(b, a);
      assert.ok(b.find('a') !== undefined, 'join must resolve only after the member lists have been merged');
      await harness.waitForConvergence([a, b]);
      await harness.waitForEvent(a, 'member-up b#5');
      await harness.waitForEvent(b, 'member-up a#3');
      assert.deepEqual(a.find('b')?.metadata, { zone: 'y' });
      assert.deepEqual(a.find('b')?.address, b.address);
      assert.deepEqual(b.find('a')?.metadata, { zone: 'x' });
    },
  },
  {
    name: 'members that join through one seed all see each other, with one member-up event each',
    run: async (harness) => {
      const members = await harness.startCluster('c', 'a', 'e', 'b', 'd');
      await harness.fixture.pass(5_000);
      await harness.waitForConvergence(members);
      for (const observer of members) {
        for (const { nodeId } of members) {
          if (nodeId === observer.nodeId) continue;
          assert.deepEqual(observer.log(nodeId), [`member-up ${nodeId}#1`]);
        }
      }
    },
  },
  {
    name: 'members() is sorted by id and returns the same array until something changes',
    run: async (harness) => {
      const [c] = await harness.startCluster('c', 'a', 'b');
      const before = c.membership.members();
      assert.deepEqual(
        before.map(({ nodeId }) => nodeId),
        ['a', 'b', 'c'],
      );
      await harness.fixture.pass(3_000);
      assert.equal(c.membership.members(), before);
      c.membership.setMetadata({ changed: true });
      const after = c.membership.members();
      assert.notEqual(after, before);
      assert.deepEqual(
        before.find(({ nodeId }) => nodeId === 'c')?.metadata,
        {},
        'an array returned earlier must not change',
      );
      assert.deepEqual(after.find(({ nodeId }) => nodeId === 'c')?.metadata, { changed: true });
    },
  },
  {
    name: "join skips the member's own address and unreachable addresses",
    run: async (harness) => {
      const [a, stopped, b] = [
        await harness.start('a'),
        await harness.start('gone'),
        await harness.start('b'),
      ];
      const unreachable = stopped.address;
      await harness.settle(stopped.stop());
      await harness.settle(b.membership.join([b.address, unreachable, a.address]));
      await harness.waitForConvergence([a, b]);
    },
  },
  {
    name: 'join rejects with ACTOR_NO_ROUTE if no seed responds, and the member keeps running alone',
    run: async (harness) => {
      const [a, stopped] = [await harness.start('a'), await harness.start('gone')];
      const unreachable = stopped.address;
      await harness.settle(stopped.stop());
      await harness.assertFails(a.membership.join([unreachable]), 'ACTOR_NO_ROUTE', 'the join');
      assert.deepEqual(a.alive(), ['a']);
      const b = await harness.start('b');
      await harness.join(a, b);
      await harness.waitForConvergence([a, b]);
    },
  },
  {
    name: 'join rejects with ACTOR_PROTOCOL_MISMATCH or ACTOR_UNAUTHENTICATED if the seed belongs to another cluster',
    run: async (harness) => {
      const a = await harness.start('a');
      const foreign = await harness.start('foreign', { clusterName: 'another' });
      const error = await harness.settle(
        rejection(a.membership.join([foreign.address]), 'joining another cluster'),
      );
      const isRefusal =
        isActorError(error, 'ACTOR_PROTOCOL_MISMATCH') || isActorError(error, 'ACTOR_UNAUTHENTICATED');
      assert.ok(isRefusal, String(error));
      assert.deepEqual([a.alive(), foreign.alive()], [['a'], ['foreign']]);
    },
  },
  {
    name: "an aborted join rejects with the signal's reason",
    run: async (harness) => {
      const [a, stopped] = [await harness.start('a'), await harness.start('gone')];
      const unreachable = stopped.address;
      await harness.settle(stopped.stop());
      const reason = new RangeError('enough');
      const early = a.membership.join([unreachable], { signal: AbortSignal.abort(reason) });
      assert.equal(await harness.settle(rejection(early, 'the join')), reason);
      const controller = new AbortController();
      const join = rejection(a.membership.join([unreachable], { signal: controller.signal }), 'the join');
      controller.abort(reason);
      assert.equal(await harness.settle(join), reason);
    },
  },
  {
    name: 'two clusters with the same name merge when a member of one joins the other',
    run: async (harness) => {
      const left = await harness.startCluster('a', 'b');
      const right = await harness.startCluster('c', 'd');
      await harness.join(left[0], right[0]);
      await harness.waitForConvergence([...left, ...right]);
    },
  },
  {
    name: 'new metadata reaches all members with a higher version, and oversized metadata is rejected',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      const version = b.find('a')?.version ?? 0;
      a.membership.setMetadata({ load: 3 });
      for (const observer of [b, c]) {
        await harness.waitForEvent(observer, 'member-updated a#1');
        assert.deepEqual(observer.find('a')?.metadata, { load: 3 });
        assert.ok((observer.find('a')?.version ?? 0) > version);
      }
      assert.throws(
        () => a.membership.setMetadata({ large: 'x'.repeat(4 * 1_048_576) }),
        (error: unknown) => isActorError(error, 'ACTOR_CONFIG_INVALID'),
      );
      assert.deepEqual(a.membership.self().metadata, { load: 3 });
    },
  },
  {
    name: 'a member that leaves is reported as left by all members, and never as dead',
    run: async (harness) => {
      const [a, b, c] = await harness.startCluster('a', 'b', 'c');
      await harness.settle(b.membership.leave());
      await harness.settle(b.stop());
      for (const observer of [a, c]) {
        await harness.waitForEvent(observer, 'member-left b#1');
        assert.equal(observer.find('b'), undefined);
      }
      await harness.fixture.pass(60_000);
      for (const observer of [a, c]) {
        assert.deepEqual(observer.log('b'), ['member-up b#1', 'member-left b#1']);
        assert.deepEqual(observer.alive(), ['a', 'c']);
      }
    },
  },
  {
    name: 'a member that left can rejoin with a new incarnation',
    run: async (harness) => {
      const [a, b] = await harness.startCluster('a', 'b');
      const listen = b.address;
      await harness.settle(b.membership.leave());
      await harness.settle(b.stop());
      const restarted = await harness.start('b', { incarnation: 2, listen });
      await harness.join(restarted, a);
      await harness.waitForConvergence([a, restarted]);
      assert.deepEqual(a.log('b'), ['member-up b#1', 'member-left b#1', 'member-up b#2']);
    },
  },
  {
    name: 'aborting a signal ends only its own watch, and stop ends all watches',
    run: async (harness) => {
      const a = await harness.start('a');
      const controller = new AbortController();
      const seen: string[] = [];
      const watch = async (name: string, signal?: AbortSignal): Promise<void> => {
        for await (const { kind } of a.membership.watch(signal === undefined ? {} : { signal })) {
          seen.push(`${name} ${kind}`);
        }
        seen.push(`${name} ended`);
      };
      const watching = [watch('one', controller.signal), watch('two')];
      const b = await harness.start('b');
      await harness.join(b, a);
      await harness.eventually(() => seen.length >= 2, 'both watchers see member-up');
      controller.abort();
      await harness.eventually(() => seen.includes('one ended'), 'the first watch ends');
      await harness.settle(a.stop());
      await harness.settle(Promise.all(watching));
      assert.equal(seen.filter((entry) => entry === 'two ended').length, 1);
    },
  },
  {
    name: 'a membership can be stopped twice and before any join, and emits no events afterwards',
    run: async (harness) => {
      const a = await harness.start('a');
      await harness.settle(Promise.all([a.membership.stop(), a.membership.stop()]));
      await harness.settle(a.membership[Symbol.asyncDispose]());
      const events = a.events.length;
      await harness.fixture.pass(5_000);
      assert.equal(a.events.length, events);
    },
  },
];
