// A load test whose three nodes share one event loop, so they lose their leases if other tests take the processor.
import { ClusterManager } from '@actor/cluster';
import { durable, isActorError, message, protocol, silentLogger, systemRuntime, tell } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const count = 10_000;

const Order = protocol('order', { ring: tell() });
const order = durable(Order, {
  state: () => ({ rings: 0, lateMs: 0 }),
  on: {
    ring(ctx) {
      ctx.state = { rings: ctx.state.rings + 1, lateMs: ctx.now() - dueMs };
    },
  },
});
let dueMs = 0;

/** Retries setting a reminder after retryable errors, which is safe because the call is idempotent. */
const retryUntilSet = async (set: () => Promise<unknown> | undefined): Promise<void> => {
  for (let attempt = 1; ; attempt += 1)
    try {
      await set();
      return;
    } catch (error) {
      if (!isActorError(error) || !error.retryable || attempt === 300) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
};

test.skipIf(!hasPostgres)(
  '10,000 reminders due within one second are each handled once while a node shuts down',
  async () => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    // The nodes' wall clock jumps towards the due time once all reminders are set. It must not stop meanwhile,
    // because a node treats that as a clock that was set back, and gives up its lease.
    let aheadMs = 0;
    const wallMs = (): number => Date.now() + aheadMs;
    const fabric = memoryFabric();
    const nodes = ['a', 'b', 'c'].map((nodeName, at) => {
      const db = postgres({ connectionString: server.connectionString });
      const plugins = { transport: memory({ fabric }), discovery: db.discovery, consensus: db.consensus };
      const node = new ClusterManager({
        clusterName: 'shop',
        nodeName,
        port: 7_000 + at,
        logger: silentLogger,
        runtime: { ...systemRuntime(), wallMs },
        ...plugins,
      });
      return { node, orders: node.entities(order, { store: db.state }) };
    });
    onTestFinished(async () => void (await Promise.all(nodes.map(({ node }) => node.stop()))));
    await Promise.all(nodes.map(({ node }) => node.start()));

    dueMs = wallMs() + 3_600_000;
    const ids = Array.from({ length: count }, (_, number) => `${number}`);
    await Promise.all(
      ids.map((id, at) =>
        retryUntilSet(() =>
          nodes[at % 3]?.orders.remind(id, 'ring', { at: dueMs + (at % 1_000) }, message('ring'), {
            timeoutMs: 25_000,
          }),
        ),
      ),
    );
    aheadMs = dueMs - 15_000 - Date.now();

    const client = new Client({ connectionString: server.connectionString });
    await client.connect();
    onTestFinished(() => client.end());
    const told = `select count(*)::int as handled, max((state->0->>'rings')::int) as most, max((state->0->>'lateMs')::int) as late
      from actor.entity where key like 'order/%' and state is not null`;
    const look = async () => (await client.query(told)).rows[0];
    await expect.poll(async () => (await look()).handled, { timeout: 60_000 }).toBeGreaterThan(count / 10);
    await nodes[2]?.node.stop();
    await expect.poll(async () => (await look()).handled, { timeout: 60_000 }).toBe(count);
    const { most, late } = await look();
    console.log(`The last of ${count} reminders was handled ${late} ms after the first was due.`);
    expect(most).toBe(1);
  },
);
