// Tests a rollback after current nodes have created the PostgreSQL schema and log: the release uses both, and honours `restored()`.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { ShopNode } from '../../../packages/postgres/test/shop-node.int.ts';
import { released } from '../programs.mjs';

const currentProgram = fileURLToPath(new URL('../store-node.mjs', import.meta.url));
const leaseMs = 2_000;

test.skipIf(!hasPostgres)(
  'a node of release 7561df54 runs on the current schema, and waits for one lease after restored()',
  async () => {
    const [server, folder] = [new PostgresServer(), mkdtempSync(join(tmpdir(), 'restore-'))];
    await server.start();
    const { connectionString } = server;
    const sql = new pg.Client(connectionString);
    const nodes: ShopNode[] = [];
    onTestFinished(async () => {
      await Promise.all([sql.end(), ...nodes.map((node) => node.end())]);
      await server.remove();
      rmSync(folder, { recursive: true });
    });
    await sql.connect();
    const releasedProgram = join(folder, 'node.mjs');
    writeFileSync(releasedProgram, released('7561df54', 'store-node.mjs.br'));
    const runOnce = async (program: string) => {
      const spawnedMs = performance.now();
      const node = new ShopNode({ nodeName: 'a', connectionString, leaseMs }, program);
      nodes.push(node);
      await node.started;
      const startMs = performance.now() - spawnedMs;
      const result = {
        startMs,
        ...(await node.ask('pay', 'till')),
        token: await node.ask<number>('token', 'door'),
      };
      await node.ask('stop');
      return result;
    };

    const first = await runOnce(currentProgram);
    await sql.query('select actor.restored()');
    const second = await runOnce(releasedProgram);
    expect(second.startMs).toBeGreaterThan(leaseMs);
    expect(second.paid).toBe(2);
    expect(second.token).toBeGreaterThan(first.token);
    expect(second.epoch).toBeGreaterThan(first.token);
  },
);
