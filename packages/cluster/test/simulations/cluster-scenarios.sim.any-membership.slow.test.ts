// Simulations of typical production scenarios, on virtual time.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { actor, ask, protocol, tell } from '@actor/core';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Counter = protocol('counter', { add: tell<number>(), total: ask<void, number>() });
const counter = actor(Counter, {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => void (ctx.state.total += amount), total: (ctx) => ctx.state.total },
});

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const sixteen = 'abcdefghijklmnop';
const counterOf = (sender: ClusterManager, name: string) =>
  sender.ref(Counter, `memory://${name}.test:1/counter`);
const failureEvents = (name: string): string[] =>
  world.eventLog(name).filter((each) => /suspect|dead/.test(each));

describe('starting', () => {
  test('sixteen nodes that start together can reach every member they see, and form one cluster without suspecting any node', async () => {
    const clusters = [...sixteen].map((name) => world.make(name));
    const results = new Map<string, number>();
    const starting = clusters.map(async (cluster) => {
      cluster.registerActor(counter, { name: 'counter' });
      await cluster.start();
      const others = cluster.members().filter((member) => member.nodeId !== cluster.self().nodeId);
      expect(others.length).toBeGreaterThan(0);
      for (const { nodeId } of others) {
        const result = counterOf(cluster, nodeId).tell.add(1);
        results.set(result, (results.get(result) ?? 0) + 1);
      }
    });
    await world.simulation.settle(Promise.all(starting));
    expect([...results.keys()]).toEqual(['accepted']);
    await world.agree(sixteen, 5_000);
    await world.simulation.advance(5_000);
    for (const name of sixteen) expect(failureEvents(name)).toEqual([]);
    for (const name of sixteen) {
      const ups = world.eventLog(name).filter((each) => each.startsWith('up '));
      expect(new Set(ups).size).toBe(ups.length);
    }
  });

  test('a node that joins fifteen others can reach all of them as soon as it is running', async () => {
    await world.of(sixteen.slice(0, 15));
    const p = world.make('p');
    // Send in the same event loop turn in which `start()` resolves.
    const telling = p.start().then(() => {
      const others = p.members().filter((member) => member.nodeId !== 'p');
      return others.map(({ nodeId }) => counterOf(p, nodeId).tell.add(1));
    });
    expect(await world.simulation.settle(telling)).toEqual(Array.from({ length: 15 }, () => 'accepted'));
  });

  test('nodes run alone while all seeds are down, and form one cluster once the seeds are up', async () => {
    for (const name of 'def') await world.start(name);
    expect([...'def'].map((name) => world.view(name))).toEqual(['d', 'e', 'f']);
    await world.simulation.advance(60_000);
    for (const name of 'abc') await world.start(name);
    await world.agree('abcdef', 10_000);
  });

  test('a node with a one-second network delay joins the cluster, and no node is declared dead', async () => {
    await world.of('ab');
    world.network.setDelay({ delayMinMs: 900, delayMeanMs: 200 }, { to: 'c' });
    world.network.setDelay({ delayMinMs: 900, delayMeanMs: 200 }, { from: 'c' });
    await world.start('c');
    await world.agree('abc', 60_000);
    await world.simulation.advance(60_000);
    for (const name of 'abc')
      expect(failureEvents(name).filter((each) => each.startsWith('dead'))).toEqual([]);
    expect(world.view('a')).toBe('abc');
  });
});

describe('pauses and network faults', () => {
  /**
   * Sends a burst of tells from one node to another every 20 ms. Returns a function that stops the traffic.
   */
  function startTraffic(from: string, to: string): () => void {
    const { cluster, runtime } = world.seat(from);
    const ref = counterOf(cluster, to);
    let isStopped = false;
    const sendBurst = (): void => {
      if (isStopped) return;
      for (let count = 0; count < 20; count += 1) ref.tell.add(1);
      runtime.after(20, sendBurst);
    };
    sendBurst();
    return () => (isStopped = true);
  }

  test('a node blocked for ten seconds under load rejoins with its actors, and no other node is suspected', async () => {
    for (const cluster of await world.of('abc')) cluster.registerActor(counter, { name: 'counter' });
    const stops = [
      startTraffic('b', 'c'),
      startTraffic('c', 'b'),
      startTraffic('b', 'a'),
      startTraffic('a', 'c'),
    ];
    await world.simulation.advance(3_000);
    world.simulation.pause('a', 10_000);
    await world.simulation.advance(15_000);
    await world.agree('abc', 30_000);
    for (const stop of stops) stop();
    for (const name of 'bc') {
      expect(failureEvents(name).filter((each) => !each.endsWith(' a'))).toEqual([]);
    }
    // The node does not blame its peers for the silence during its own pause.
    expect(failureEvents('a').filter((each) => each !== 'declared-dead')).toEqual([]);
    await world.simulation.advance(10_000);
    expect(await world.simulation.settle(counterOf(world.node('b'), 'a').ask.total())).toBeGreaterThan(0);
  });

  test('in a two-node cluster, a node blocked for five seconds is suspected but not declared dead', async () => {
    await world.of('ab');
    await world.simulation.advance(5_000);
    world.simulation.pause('b', 5_000);
    await world.simulation.advance(30_000);
    expect(failureEvents('a')).toEqual(['suspect b']);
    expect(world.eventLog('a').at(-1)).toBe('reachable b');
    expect(failureEvents('b')).toEqual([]);
  });

  test('a node whose event loop is blocked every other second is not declared dead', async () => {
    await world.of('abc');
    for (let round = 0; round < 30; round += 1) {
      world.simulation.pause('b', 1_000);
      await world.simulation.advance(2_000);
    }
    for (const name of 'abc') expect(failureEvents(name).filter((each) => /dead/.test(each))).toEqual([]);
  });

  test.each([
    ['a', 'b'],
    ['b', 'a'],
  ])(
    'a two-node cluster recovers after its link has worked only in the direction from %s',
    async (from, to) => {
      await world.of('ab');
      await world.simulation.advance(5_000);
      const heal = world.network.oneWay([to], [from]);
      await world.waitForEvent(from, `dead ${to}`);
      await world.simulation.advance(20_000);
      heal();
      await world.agree('ab', 30_000);
    },
  );

  test('no node is suspected when one link in a three-node cluster delivers in only one direction', async () => {
    await world.of('abc');
    await world.simulation.advance(5_000);
    const heal = world.network.oneWay(['a'], ['b']);
    await world.simulation.advance(60_000);
    for (const name of 'abc') expect(failureEvents(name)).toEqual([]);
    heal();
    await world.agree('abc', 10_000);
  });

  test('a cluster recovers from a total network outage of two seconds without new incarnations', async () => {
    await world.of('abcd');
    await world.simulation.advance(5_000);
    const heal = world.network.partition(['a'], ['b'], ['c'], ['d']);
    await world.simulation.advance(2_000);
    heal();
    await world.agree('abcd', 2_000);
    // Suspicions from the outage may still be propagating.
    await world.simulation.advance(5_000);
    const eventLogs = [...'abcd'].map((name) => world.eventLog(name));
    await world.simulation.advance(30_000);
    expect([...'abcd'].map((name) => world.eventLog(name))).toEqual(eventLogs);
    expect(eventLogs.flat()).not.toContain('declared-dead');
  });

  test('wall clock jumps of hours in either direction cause no suspicion', async () => {
    await world.of('abc');
    for (const [name, hours] of [
      ['a', 5],
      ['b', -7],
      ['c', 26],
      ['a', -11],
    ] as const) {
      world.seat(name).runtime.jump(hours * 3_600_000);
      await world.simulation.advance(5_000);
    }
    for (const name of 'abc') expect(failureEvents(name)).toEqual([]);
  });
});

describe('address changes', () => {
  test('two nodes that swap their addresses are both found at their new ones', async () => {
    await world.of('abc');
    for (const name of 'ab') world.crash(name);
    await world.start('a', { host: 'b.test' });
    await world.start('b', { host: 'a.test' });
    await world.agree('abc', 5_000);
    const addresses = world
      .node('c')
      .members()
      .map((member) => `${member.nodeId} ${member.address.host}`);
    expect(addresses).toEqual(['a b.test', 'b a.test', 'c c.test']);
    for (const name of 'ab') world.node(name).registerActor(counter, { name: 'counter' });
    counterOf(world.node('c'), 'b').tell.add(5);
    await world.simulation.advance(100);
    expect(await world.simulation.settle(counterOf(world.node('a'), 'b').ask.total())).toBe(5);
  });

  test('a node can join at the address of a crashed node, even if its clock is an hour behind', async () => {
    await world.of('abc');
    world.crash('c');
    const runtime = world.simulation.runtime('d', { offsetMs: -3_600_000 });
    await world.start('d', { host: 'c.test', runtime });
    await world.agree('abd', 20_000);
  });
});

describe('the application’s view of the membership', () => {
  test('members() includes the local node while it is joining or running, and is empty otherwise', async () => {
    const a = world.make('a');
    expect(a.members()).toEqual([]);
    const seen: number[] = [];
    void (async () => {
      for await (const event of a.events()) {
        if (event.kind === 'status-changed') seen.push(a.members().length);
      }
    })();
    await world.simulation.settle(a.start());
    expect(a.members().map((member) => member.nodeId)).toEqual(['a']);
    await world.simulation.settle(a.stop());
    expect(a.members()).toEqual([]);
    expect(seen).toEqual([1, 1, 0, 0]);
  });

  test('after many rapid metadata changes, the other nodes end up with the latest value', async () => {
    await world.of('abc');
    const a = world.node('a');
    for (let load = 1; load <= 50; load += 1) {
      a.reconfigure({ metadata: { load } });
      await world.simulation.advance(7);
    }
    await world.simulation.advance(1_000);
    for (const name of 'bc') {
      const seen = world
        .node(name)
        .members()
        .find((member) => member.nodeId === 'a');
      expect(seen?.metadata).toEqual({ load: 50 });
    }
  });

  test('the membership events of each incarnation are ordered: up, alternating suspect and reachable, then dead or left', async () => {
    await world.of('abc');
    for (let round = 0; round < 4; round += 1) {
      world.simulation.pause('c', round % 2 === 0 ? 3_000 : 20_000);
      await world.simulation.advance(40_000);
      if (round === 2) {
        world.crash('c');
        await world.start('c');
      }
    }
    const eventsByIncarnation = new Map<number, string[]>();
    for (const event of world.seat('a').events) {
      if (!('member' in event) || event.member.nodeId !== 'c') continue;
      const { incarnation } = event.member;
      eventsByIncarnation.set(incarnation, [
        ...(eventsByIncarnation.get(incarnation) ?? []),
        event.kind.slice(7),
      ]);
    }
    const incarnations = [...eventsByIncarnation.keys()];
    expect(incarnations).toEqual(incarnations.toSorted((x, y) => x - y));
    expect(incarnations.length).toBeGreaterThanOrEqual(3);
    for (const kinds of eventsByIncarnation.values()) {
      expect(kinds.join(' ')).toMatch(/^up( suspect reachable)*( suspect)?( dead| left)?$/);
    }
  });
});
