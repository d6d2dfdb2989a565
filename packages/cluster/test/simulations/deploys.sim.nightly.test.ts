// Tests of rolling deploys under client load. A simulated load balancer follows the health of the nodes with
// a short delay.

import { ask, durable, protocol } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ClusterConfig, type ClusterManager, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const requestsPerSecond = 10;
const carts = 97;
const healthCheckDelayMs = 2_000;
const drainMs = 5_000;

const Cart = protocol('cart', { add: ask<number, number>() });
const cart = durable(Cart, {
  state: () => ({ things: [] as number[] }),
  apply: (state, item: number) => void state.things.push(item),
  on: {
    add(ctx, item) {
      ctx.record(item);
      return ctx.state.things.length;
    },
  },
});

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

class Customers {
  readonly failures: string[] = [];
  longestMs = 0;
  #readyNodes: readonly ClusterManager[] = [];
  #count = 0;
  #inFlight = 0;
  #isStopped = false;

  constructor() {
    this.#pollHealth();
    this.#scheduleRequest();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await world.simulation.runUntil(() => this.#inFlight === 0, { withinMs: 60_000 });
  }

  #pollHealth(): void {
    const waitUntilReady = [...world.seats.values()]
      .map(({ cluster }) => cluster)
      .filter((node) => node.health().ready);
    world.simulation.after(healthCheckDelayMs, () => {
      this.#readyNodes = waitUntilReady;
      if (!this.#isStopped) this.#pollHealth();
    });
  }

  #scheduleRequest(): void {
    world.simulation.after(1_000 / requestsPerSecond, () => {
      if (this.#isStopped) return;
      this.#scheduleRequest();
      const node = this.#readyNodes[this.#count % this.#readyNodes.length];
      if (node !== undefined) void this.#add(node, (this.#count += 1));
    });
  }

  async #add(node: ClusterManager, item: number): Promise<void> {
    const startMs = world.simulation.nowMs;
    this.#inFlight += 1;
    try {
      await node
        .entities(Cart)
        .get(`cart${item % carts}`)
        .ask.add(item);
    } catch (error) {
      this.failures.push(`${Math.round(startMs)} ms, ${String(error)}`);
    }
    this.#inFlight -= 1;
    this.longestMs = Math.max(this.longestMs, world.simulation.nowMs - startMs);
  }
}

async function start(name: string, config: Partial<ClusterConfig>): Promise<ClusterManager> {
  const joinAddresses = [...'abcdef'].map((other) => `${other}.test:1`);
  const node = world.make(name, { ...config, joinAddresses, bootstrapExpect: 3 });
  node.entities(cart, { shards: 32, store: replicatedState() });
  await node.start();
  return node;
}

const waitUntilReady = (name: string): Promise<void> =>
  world.simulation.runUntil(() => world.node(name).health().ready, {
    what: `${name} is ready`,
    withinMs: 60_000,
  });

test.each<readonly [string, (name: string) => Partial<ClusterConfig>, boolean]>([
  ['restarts nodes with their disks', (name) => world.withRaft(name), false],
  ['replaces diskless nodes with new ones', () => ({ consensus: raft({ storage: memoryStorage() }) }), true],
])('no request fails during a rolling deploy that %s', { timeout: 240_000 }, async (_, config, isNew) => {
  await world.simulation.settle(Promise.all([...'abc'].map((name) => start(name, config(name)))));
  for (const name of 'abc') await waitUntilReady(name);
  const customers = new Customers();
  await world.simulation.advance(2 * healthCheckDelayMs);
  for (const [last = '', next = ''] of isNew ? ['ad', 'be', 'cf'] : ['aa', 'bb', 'cc']) {
    const node = world.node(last);
    if (!isNew) await world.simulation.settle(node.stop({ drainMs, deadlineMs: 20_000 }));
    await world.simulation.settle(start(next, config(next)));
    await waitUntilReady(next);
    // The next replacement starts while this node is still stopping.
    if (isNew) void node.stop({ drainMs, deadlineMs: 20_000, leave: true });
  }
  await world.simulation.advance(10_000);
  await customers.stop();
  expect(customers.failures).toEqual([]);
  expect(customers.longestMs).toBeLessThan(500);
});
