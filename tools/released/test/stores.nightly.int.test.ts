// Tests that the data of the latest release in PostgreSQL and in a Raft log survives a rolling upgrade to the current version, and a rollback.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { time } from '../../../packages/cluster/test/processes/process-world.int.ts';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { ShopNode } from '../../../packages/postgres/test/shop-node.int.ts';
import { latestRelease, released } from '../programs.mjs';

const currentProgram = fileURLToPath(new URL('../store-node.mjs', import.meta.url));
const names = ['a', 'b', 'c'];
const keys = Array.from({ length: 12 }, (_, key) => `till-${key}`);

interface Till {
  readonly paid: number;
  readonly due: number;
  readonly epoch: number;
}

describe.skipIf(!hasPostgres).each(['PostgreSQL', 'Raft'])(
  'a released cluster with %s consensus',
  (consensus) => {
    const folder = mkdtempSync(join(tmpdir(), 'stores-'));
    const releasedProgram = join(folder, 'node.mjs');
    const nodes = new Map<string, ShopNode>();
    let server: PostgresServer;
    let paid = 0;
    let due = 0;
    let lastToken = 0;

    const start = async (nodeName: string, program: string): Promise<void> => {
      const dir = consensus === 'Raft' ? join(folder, nodeName) : undefined;
      const node = new ShopNode({ nodeName, dir, connectionString: server.connectionString }, program);
      nodes.set(nodeName, node);
      await node.started;
    };
    const ask = <T = Till>(name: string, request: string, payload?: unknown): Promise<T> => {
      const node = nodes.get(name);
      if (node === undefined) throw new Error(`Node ${name} has not been started.`);
      return node.ask<T>(request, payload);
    };

    const waitForReminders = async (): Promise<void> => {
      for (const key of keys) while ((await ask('b', 'look', key)).due < due) await time.pass(50);
      for (const key of keys) expect((await ask('c', 'look', key)).due).toBe(due);
    };
    /** Exercises states, locks and deletion through each node, and then sets new reminders. */
    const exerciseCluster = async (): Promise<void> => {
      for (const name of names) {
        paid += 1;
        const tills = await Promise.all(keys.map((key) => ask(name, 'pay', key)));
        expect(tills.map((till) => till.paid)).toEqual(keys.map(() => paid));
        const token = await ask<number>(name, 'token', 'door');
        expect(token).toBeGreaterThan(lastToken);
        lastToken = token;
        await ask(name, 'pay', 'gone');
        await ask(name, 'delete', 'gone');
        expect(await ask(name, 'look', 'gone')).toMatchObject({ paid: 0 });
      }
      // Setting a reminder again would replace a pending one, so wait for the previous round first.
      await waitForReminders();
      due += 1;
      const [name = ''] = names;
      await Promise.all(keys.map((key) => ask(name, 'remind', { key, afterMs: 3_000 })));
    };
    const rollingRestart = async (program: string): Promise<void> => {
      for (const name of names) {
        await ask(name, 'stop');
        await nodes.get(name)?.end();
        await start(name, program);
        await exerciseCluster();
      }
    };

    beforeAll(async () => {
      writeFileSync(releasedProgram, released(latestRelease(), 'store-node.mjs.br'));
      server = new PostgresServer();
      await server.start();
      await Promise.all(names.map((name) => start(name, releasedProgram)));
      // A node that has waited long for the others rejects calls at once, until the cluster has formed.
      for (const name of names)
        while (!(await ask<{ ready: boolean }>(name, 'health')).ready) await time.pass(50);
    });
    afterAll(async () => {
      await Promise.all([...nodes.values()].map((node) => node.end()));
      await server.remove();
      rmSync(folder, { recursive: true });
    });

    test('states, reminders and locks survive a rolling upgrade', async () => {
      await exerciseCluster();
      await rollingRestart(currentProgram);
      await waitForReminders();
    });

    test('after a rolling rollback, the release continues from the data that current nodes stored', async () => {
      await rollingRestart(releasedProgram);
      await waitForReminders();
    });
  },
);
