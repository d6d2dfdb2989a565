// Tests that failed outbox messages and reminders on PostgreSQL survive a migration of the schema, a deploy and a rollback.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const eventually = { timeout: 90_000 };

test.skipIf(!hasPostgres)(
  'nodes of 0b41224a skip and retry failing senders in the current schema',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'failing-senders-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const released = await releasedPackages('0b41224a', folder);
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    const [handled, failed]: [string[], string[]] = [[], []];

    async function start(packages: typeof current, clusterName: string, isBroken: boolean) {
      const { ask, durable, message, protocol, silentLogger, tell } = packages.core;
      const Box = protocol('box', { send: ask(), arm: ask(), note: tell<string>() });
      const box = durable(Box, {
        on: {
          send: (ctx) => ctx.outbox(Box, 'hub').tell.note(ctx.entityId),
          arm: (ctx) => ctx.remind('note', { afterMs: 0 }, message('note', 'bad reminder')),
          note(_, text) {
            const fails = isBroken && text.startsWith('bad');
            (fails ? failed : handled).push(text);
            if (fails) throw new TypeError('a bug');
          },
        },
      });
      const transport = packages.transportMemory.memory({ fabric: packages.transportMemory.memoryFabric() });
      const node = new packages.cluster.ClusterManager({
        clusterName,
        nodeName: 'one',
        transport,
        logger: silentLogger,
        askTimeoutMs: 60_000,
      });
      const store = packages.postgres.postgres({ connectionString: server.connectionString }).state;
      const boxes = node.entities(box, { store, stateLoss: 'accepted', shards: 1 });
      onTestFinished(() => node.stop());
      await node.start();
      return { node, boxes };
    }

    const before = await start(released, 'shop', true);
    await before.boxes.get('bad').ask.send();
    await before.boxes.get('bell').ask.arm();
    await expect.poll(() => new Set(failed).size, eventually).toBe(2);

    // A node of another cluster migrates the schema while the released node runs.
    await (await start(current, 'other', false)).boxes.get('bell').ask.send();
    await before.boxes.get('good').ask.send();
    await expect.poll(() => handled.toSorted(), eventually).toEqual(['bell', 'good']);
    await before.node.stop();

    failed.length = 0;
    const deployed = await start(current, 'shop', true);
    await expect.poll(() => new Set(failed).size, eventually).toBe(2);
    await deployed.node.stop();

    await start(released, 'shop', false);
    await expect.poll(() => handled.toSorted(), eventually).toEqual(['bad', 'bad reminder', 'bell', 'good']);
  },
  300_000,
);
