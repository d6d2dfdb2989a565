// Tests the guarantees of the outbox with 1,000 senders and a full backlog.

import { ask, durable, memoryStateStore, protocol, tell } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { expect, test } from 'vitest';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { checkCrowd, type CrowdCluster, defineHub, Hub, Spoke, spoke } from './crowd.ts';
import { brokenTenant, Fleet, names } from './fleet.ts';

const minuteMs = 60_000;
const timeoutMs = 900_000;

function runCrowd(fleet: Fleet, deployFix: CrowdCluster['deployFix']): Promise<void> {
  const scenario = checkCrowd({
    hub: () => fleet.node('a').entities(Hub).get('one'),
    spoke: (id) => fleet.node('a').entities(Spoke).get(id),
    sleep: (ms) => new Promise((resolve) => fleet.simulation.after(ms, resolve)),
    deliveryMaxMs: 10_000,
    deployFix,
  });
  return fleet.simulation.settle(scenario, { withinMs: 10 * minuteMs });
}

test.each(['one store', 'two stores'])(
  'messages are atomic, ordered and applied once through crashes, in %s',
  async (layout) => {
    const fleet = new Fleet();
    const ofHub = layout === 'one store' ? fleet.options : new Fleet().options;
    const start = (isBroken: boolean): Promise<void> => {
      const cluster = fleet.make('a', { joinAddresses: [] });
      cluster.entities(spoke, fleet.options);
      cluster.entities(
        defineHub(() => isBroken),
        ofHub,
      );
      return cluster.start();
    };
    await fleet.simulation.settle(start(true));
    await runCrowd(fleet, async () => {
      for (const remaining of [10_000, 7_000, 3_000]) {
        while ((await fleet.store.queue.count('hub/one')) > remaining)
          await new Promise<void>((resolve) => fleet.simulation.after(1, resolve));
        fleet.crash('a');
        await start(false);
      }
    });
  },
  timeoutMs,
);

test(
  'the same holds for a queue that only another node can read',
  async () => {
    const fleet = new Fleet();
    let isBroken = true;
    const options = () => ({ store: memoryStateStore(), stateLoss: 'accepted', shards: 1 }) as const;
    await fleet.of('ab');
    fleet.node('a').entities(spoke, options());
    fleet.node('b').entities(
      defineHub(() => isBroken),
      options(),
    );
    await fleet.pass(3_000);
    await runCrowd(fleet, () => void (isBroken = false));
  },
  timeoutMs,
);

test(
  'the same holds for the replicated store through a rolling restart by crashes',
  async () => {
    const fleet = new Fleet();
    const start = async (name: string, isBroken: boolean): Promise<ClusterManager> => {
      // The default size of a log segment holds the largest write.
      const consensus = raft({ storage: fileStorage({ dir: 'data' }) });
      const cluster = fleet.make(name, { ...fleet.withRaft(name), consensus, bootstrapExpect: 3 });
      const store = replicatedState();
      cluster.entities(spoke, { store, shards: 6 });
      cluster.entities(
        defineHub(() => isBroken),
        { store, shards: 1 },
      );
      await cluster.start();
      return cluster;
    };
    await fleet.simulation.settle(Promise.all([...'abc'].map((name) => start(name, true))));
    await fleet.pass(10_000);
    await runCrowd(fleet, async () => {
      for (const name of 'abc') {
        fleet.crash(name);
        await start(name, false);
        await new Promise<void>((resolve) => fleet.simulation.after(5_000, resolve));
      }
    });
  },
  timeoutMs,
);

test(
  'a full backlog outlasts an outage of a day without using an attempt',
  async () => {
    const fleet = new Fleet();
    const cluster = await fleet.alone();
    await fleet.fillBacklog('d', 1_000);
    expect(new Set(await fleet.report(names('d', 1_000)))).toEqual(new Set(['ACTOR_MAILBOX_FULL']));
    fleet.seat('a').runtime.jump(24 * 60 * minuteMs);
    await fleet.pass(minuteMs);
    cluster.entities(fleet.tenant(), fleet.options);
    await fleet.pass(20_000);
    expect(new Set(Array.from(fleet.readings.values(), String))).toEqual(new Set(['1,2,3,4,5,6,7,8,9,10']));
    expect([fleet.readings.size, new Set(fleet.tries.values()), fleet.returned]).toEqual([
      1_000,
      new Set([10]),
      [],
    ]);
  },
  timeoutMs,
);

test(
  'each message fails once after ten attempts, and its sender is told',
  async () => {
    const fleet = new Fleet();
    await fleet.alone(brokenTenant);
    await fleet.fillBacklog('bad', 1_000);
    await fleet.pass(41 * minuteMs);
    expect([new Set(fleet.tries.values()), fleet.returned]).toEqual([new Set([9]), []]);
    expect(await fleet.report(['good'])).toEqual(['ok']);
    await fleet.pass(100);
    expect(fleet.readings.get('good')).toEqual([1]);
    await fleet.pass(3 * minuteMs);
    expect(fleet.returned.map(String).toSorted()).toEqual(
      names('bad', 1_000)
        .map((id) => `${id},1`)
        .toSorted(),
    );
  },
  timeoutMs,
);

test(
  'two entities with full backlogs that send to each other work them off',
  async () => {
    const fleet = new Fleet();
    const Player = protocol('player', { pass: tell<number>() });
    const Coach = protocol('coach', { serve: ask<string>() });
    let finished = 0;
    const player = durable(Player, {
      on: {
        pass(ctx, left) {
          if (left === 0) finished += 1;
          else ctx.outbox(Player, ctx.entityId === 'left' ? 'right' : 'left').tell.pass(left - 1);
        },
      },
    });
    const coach = durable(Coach, {
      on: {
        serve(ctx, to) {
          for (let left = 10; left > 0; left -= 1) ctx.outbox(Player, to).tell.pass(2);
        },
      },
    });
    const cluster = await fleet.alone();
    const coaches = cluster.entities(coach, fleet.options);
    for (const to of ['left', 'right']) {
      for (const id of names('c', 1_000)) await fleet.simulation.settle(coaches.get(id).ask.serve(to));
      await fleet.pass(1_000);
      await expect(fleet.simulation.settle(coaches.get('late').ask.serve(to))).rejects.toMatchObject({
        code: 'ACTOR_MAILBOX_FULL',
      });
    }
    cluster.entities(player, fleet.options);
    await fleet.pass(minuteMs);
    expect(finished).toBe(20_000);
  },
  timeoutMs,
);

test(
  'a node that does not reply leaves the queues of other nodes readable',
  async () => {
    const fleet = new Fleet();
    const Box = protocol('box', { note: tell() });
    const sender = (name: string) =>
      durable(protocol(name, { send: ask<number>() }), {
        on: {
          send(ctx, count) {
            for (const id of names(name, count)) ctx.outbox(Box, id).tell.note();
          },
        },
      });
    const options = () => ({ store: memoryStateStore(), stateLoss: 'accepted', shards: 1 }) as const;
    const noted: string[] = [];
    await fleet.of('abc');
    fleet
      .node('a')
      .entities(durable(Box, { on: { note: (ctx) => void noted.push(ctx.entityId) } }), options());
    const silentStore = memoryStateStore()();
    const silent = fleet.node('b').entities(sender('silent'), { ...options(), store: () => silentStore });
    const healthy = fleet.node('c').entities(sender('healthy'), options());
    await fleet.pass(3_000);
    await fleet.simulation.settle(silent.get('1').ask.send(1));
    await fleet.pass(500);
    silentStore.queue.read = () => new Promise(() => {});
    await fleet.simulation.settle(silent.get('1').ask.send(1_000));
    await fleet.pass(500);
    await fleet.simulation.settle(healthy.get('1').ask.send(1));
    await fleet.pass(500);
    expect(noted).toEqual(['silent0', 'healthy0']);
  },
  timeoutMs,
);
