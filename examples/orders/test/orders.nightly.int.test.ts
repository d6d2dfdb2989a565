import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { statistics } from '../src/shop.ts';

const path = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const finder = spawnSync(process.execPath, [path('../../../tools/servers/postgres.mjs')], {
  encoding: 'utf8',
});

describe.skipIf(finder.stdout.includes('"why"'))('the shop on PostgreSQL', () => {
  let output = '';
  beforeAll(async () => {
    const [firstPort] = await freePorts(10);
    const env = { ...process.env, DATABASE_URL: '', PORT: `${firstPort}` };
    const args = [path('../../../tools/with-postgres.mjs'), path('../dist/main.js')];
    output = execFileSync(process.execPath, args, {
      encoding: 'utf8',
      env,
      timeout: 170_000,
    });
  });

  test('the shop ships an order that is approved after its node was killed', () => {
    expect(output).toMatch(/both nodes are killed.*\n\n.*book is shipped as parcel 1\n/);
  });

  test('the shop charges each order once and refunds the declined order', () => {
    expect(output).toContain('piano is cancelled: Bob declined the order');
    const bookings = [...output.matchAll(/order_id: '.*\/(\w+)', cents: (-?\d+)/g)];
    expect(bookings.map(([, id, cents]) => `${id} ${cents}`)).toEqual([
      'book 1900',
      'piano 450000',
      'piano -450000',
    ]);
  });

  test('the shop cancels an order whose card is declined', () => {
    expect(output).toContain('yacht is cancelled: the card was declined');
    expect(output).toContain('yacht: cancelled');
  });

  test('the shop expires an unpaid order, lists the orders of a customer, and counts them in SQL', () => {
    expect(output).toMatch(/the latest orders of .*:\n.*pen: expired\n.*piano: cancelled\n.*book: shipped\n/);
    expect(output).toContain("{ status: 'expired', orders: 1, cents: 150 }");
  });

  test('the statistics exclude the orders of another cluster in the same database', async ({
    onTestFinished,
  }) => {
    const server = spawn(process.execPath, [path('../../../tools/postgres-server.mjs')]);
    const [line] = (await once(createInterface(server.stdout), 'line')) as [string];
    const sql = new pg.Client(JSON.parse(line) as { connectionString: string });
    onTestFinished(async () => {
      await sql.end();
      server.stdin.end();
      await once(server, 'exit');
    });
    await sql.connect();
    await sql.query(`
      create schema actor;
      create view actor.entity_index as select cluster, 'order' as kind, '{"status":"placed","cents":5}'::jsonb as fields
        from unnest(array['shop', 'orders-demo']) as cluster`);
    expect((await sql.query(statistics)).rows).toEqual([{ status: 'placed', orders: 1, cents: 5 }]);
  });
});
