import { type ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, type StateStoreFactory, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { fakePostgres, testCluster } from '../src/index.ts';

const Relay = protocol('relay', {
  send: ask<number>(),
  pass: tell<number>(),
  fill: ask<number>(),
  lose: ask(),
});
const Unhosted = protocol('unhosted', { hello: tell() });

/** Returns an application whose entities pass a message on until it reaches `relay/0`. */
function createRelays(ownStore?: StateStoreFactory) {
  const world = { isBroken: false, arrivals: 0 };
  const relay = durable(Relay, {
    state: () => ({ text: '' }),
    on: {
      send: (ctx, hops) => ctx.outbox(Relay, `${hops}`).tell.pass(hops),
      pass(ctx, hops) {
        if (world.isBroken) throw new Error('a bug');
        if (hops === 0) world.arrivals += 1;
        else ctx.outbox(Relay, `${hops - 1}`).tell.pass(hops - 1);
      },
      fill: (ctx, length) => void (ctx.state.text = 'x'.repeat(length)),
      lose(ctx) {
        for (let id = 0; id < 12; id += 1) ctx.outbox(Unhosted, `${id}`).tell.hello();
      },
    },
  });
  const host = (cluster: ClusterManager, store: StateStoreFactory) =>
    cluster.entities(relay, { store: ownStore ?? store });
  return { world, host };
}

describe.each([
  ['the given store', () => undefined],
  ['fakePostgres()', () => fakePostgres().state],
])('with %s', (_, createStore) => {
  test('drainOutbox() names a failing message, and waits for it and its successors through a crash', async () => {
    const { world, host } = createRelays(createStore());
    await testCluster({ host, nodes: 2, expectedErrors: [/a bug/] }, async (t) => {
      world.isBroken = true;
      await t.app.get('a').ask.send(3);
      await expect(t.drainOutbox({ timeoutMs: 1_000 })).rejects.toThrow(
        'relay/3 has 1 message(s). The oldest is "pass" from relay/a, with 1 failed attempt(s).',
      );
      const restart = t.crash();
      world.isBroken = false;
      await t.drainOutbox();
      expect(world.arrivals).toBe(1);
      await restart;
    });
  });

  test('storedBytes() follows the size of a state, and counts a shared store once', () =>
    testCluster({ host: createRelays(createStore()).host, nodes: 2 }, async (t) => {
      await t.app.get('a').ask.fill(11_000);
      const before = t.storedBytes();
      await t.app.get('a').ask.fill(1_000);
      expect(before - t.storedBytes()).toBeCloseTo(10_000, -2);
    }));
});

test('drainOutbox() gives up after a minute, and lists only the first receivers', async () => {
  const run = testCluster({ host: createRelays().host, nodes: 1 }, async (t) => {
    await expect(t.drainOutbox(5_000 as never)).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    await t.app.get('a').ask.lose();
    await t.drainOutbox();
  });
  await expect(run).rejects.toThrow(
    /after 60000 simulated ms.*unhosted\/\d+ has 1 .*"hello".* 2 more receiver/s,
  );
});

test('a store that the test cannot read is not reported as empty', () =>
  testCluster({ host: createRelays(replicatedState()).host, nodes: 1 }, async (t) => {
    await expect(t.drainOutbox()).rejects.toThrow('Use the store that host() receives');
    expect(t.storedBytes).toThrow('Use the store that host() receives');
  }));
