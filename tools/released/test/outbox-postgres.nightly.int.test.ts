// Tests how a running cluster on PostgreSQL gets the outbox: a rolling deploy from the last release without it, a
// rollback, a second deploy and `upgrade()`. Clients pay into tills all the time, and try to transfer between them.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { time } from '../../../packages/cluster/test/processes/process-world.int.ts';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { ShopNode } from '../../../packages/postgres/test/shop-node.int.ts';
import { released } from '../programs.mjs';

const release = '7561df54';
const currentProgram = fileURLToPath(new URL('../store-node.mjs', import.meta.url));
const names = ['a', 'b', 'c'];

/** The number of calls that were acknowledged, and of those that failed and may have taken effect. */
const newTally = () => ({ acknowledged: 0, unknown: 0 });
type Tally = ReturnType<typeof newTally>;

/** Clients pay into `from`, and transfer from there to `to`. */
const pairs = Array.from({ length: 4 }, (_, number) => ({
  from: `from-${number}`,
  to: `to-${number}`,
  payments: newTally(),
  transfers: newTally(),
}));
type Pair = (typeof pairs)[number];

describe.skipIf(!hasPostgres)(`a PostgreSQL cluster of release ${release} under load`, () => {
  const folder = mkdtempSync(join(tmpdir(), 'outbox-postgres-'));
  const releasedProgram = join(folder, 'node.mjs');
  const nodes = new Map<string, ShopNode>();
  /** The nodes that clients may call. A node leaves this list before it stops, as it would leave a load balancer. */
  const serving = new Map<string, { node: ShopNode; program: string; calls: Set<Promise<unknown>> }>();
  const transferErrors: string[] = [];
  let server: PostgresServer;

  async function start(nodeName: string, program: string): Promise<void> {
    const node = new ShopNode({ nodeName, connectionString: server.connectionString }, program);
    nodes.set(nodeName, node);
    await node.started;
    serving.set(nodeName, { node, program, calls: new Set() });
  }

  async function drain(name: string): Promise<void> {
    const calls = [...(serving.get(name)?.calls ?? [])];
    serving.delete(name);
    await Promise.all(calls);
  }

  async function rollingRestart(program: string): Promise<void> {
    for (const name of names) {
      await drain(name);
      await nodes.get(name)?.ask('stop');
      await nodes.get(name)?.end();
      await start(name, program);
      await untilEachPairHas('payments', 10);
    }
  }

  async function untilEachPairHas(tally: 'payments' | 'transfers', more: number): Promise<void> {
    const goals = pairs.map((pair) => ({ pair, goal: pair[tally].acknowledged + more }));
    while (goals.some(({ pair, goal }) => pair[tally].acknowledged < goal)) await time.pass(50);
  }

  /** Runs `body` while each pair has one client that pays and one that transfers. */
  async function underLoad(body: () => Promise<void>): Promise<void> {
    let isDone = false;
    const client = async (request: 'pay' | 'transfer', payload: unknown, tally: Tally): Promise<void> => {
      for (let count = 0; !isDone; count += 1) {
        await time.pass(20);
        const target = serving.get(names[count % names.length] ?? '');
        if (target === undefined || (request === 'transfer' && target.program !== currentProgram)) continue;
        const call = target.node.ask(request, payload).then(
          () => (tally.acknowledged += 1),
          (error: Error) => {
            tally.unknown += 1;
            if (request === 'transfer') transferErrors.push(error.message);
            return time.pass(200);
          },
        );
        target.calls.add(call);
        await call;
        target.calls.delete(call);
      }
    };
    const clients = pairs.flatMap(({ from, to, payments, transfers }) => [
      client('pay', from, payments),
      client('transfer', { from, to }, transfers),
    ]);
    try {
      await body();
    } finally {
      isDone = true;
      await Promise.all(clients);
    }
  }

  const balanceOf = async (key: string): Promise<number> =>
    (await nodes.get('a')?.ask('look', key))?.paid ?? NaN;
  const isWithin = (count: number, { acknowledged, unknown }: Tally): boolean =>
    count >= acknowledged && count <= acknowledged + unknown;

  async function readResult({ from, to, payments, transfers }: Pair): Promise<object> {
    const credited = await balanceOf(to);
    const total = credited + (await balanceOf(from));
    return { paymentsAddUp: isWithin(total, payments), transfersAddUp: isWithin(credited, transfers) };
  }

  async function expectBalancesToAddUp(): Promise<void> {
    await expect
      .poll(() => Promise.all(pairs.map(readResult)), { timeout: 60_000 })
      .toEqual(pairs.map(() => ({ paymentsAddUp: true, transfersAddUp: true })));
  }

  async function expectOnlyPayments(): Promise<void> {
    for (const pair of pairs) {
      expect(pair.transfers.acknowledged).toBe(0);
      // A transfer that failed before the upgrade must have had no effect.
      pair.transfers.unknown = 0;
    }
    await expectBalancesToAddUp();
  }

  beforeAll(async () => {
    writeFileSync(releasedProgram, released(release, 'store-node.mjs.br'));
    server = new PostgresServer();
    await server.start();
    await Promise.all(names.map((name) => start(name, releasedProgram)));
  });
  afterAll(async () => {
    await Promise.all([...nodes.values()].map((node) => node.end()));
    await server.remove();
    rmSync(folder, { recursive: true });
  });

  test('loses nothing in a rolling deploy, and transfers fail with an error that says what to do', async () => {
    await underLoad(async () => {
      await rollingRestart(currentProgram);
      while (!transferErrors.some((error) => error.includes('cluster.upgrade()'))) await time.pass(50);
    });
    await expectOnlyPayments();
  });

  test('loses nothing in a rollback before upgrade()', async () => {
    await underLoad(() => rollingRestart(releasedProgram));
    await expectOnlyPayments();
  });

  test('loses nothing in a second deploy', async () => {
    await underLoad(() => rollingRestart(currentProgram));
    await expectOnlyPayments();
  });

  test('applies each transfer exactly once from upgrade() on, even if a node is killed', async () => {
    await underLoad(async () => {
      expect(await nodes.get('a')?.ask('upgrade')).not.toHaveProperty('blockedBy');
      await untilEachPairHas('transfers', 20);
      await drain('b');
      await nodes.get('b')?.end();
      await start('b', currentProgram);
      await untilEachPairHas('transfers', 20);
    });
    await expectBalancesToAddUp();
  });
});
