// Tests how a running cluster gets the outbox: a rolling deploy from the last release without it, a rollback, a second
// deploy and `upgrade()`. Clients read and write registers all the time. Some registers are accounts that the release
// has stored, and each payer among them pays 1 at a time to its own payee.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkLinearizability, kvRegister } from '@actor/core/testkit';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type Answer,
  EntityWorld,
  slowFailover,
} from '../../../packages/cluster/test/processes/entity-world.int.ts';
import { time } from '../../../packages/cluster/test/processes/process-world.int.ts';
import { released } from '../programs.mjs';

const release = '7561df54';
const folder = mkdtempSync(join(tmpdir(), 'outbox-'));
const releasedProgram = join(folder, `${release}.mjs`);
const currentProgram = fileURLToPath(new URL('./outbox-node.mjs', import.meta.url));
const nodes = [0, 1, 2];
const openingBalance = 1_000_000;
/** For each pair of accounts, the number of transfers that were acknowledged, and of those with an unknown outcome. */
const pairs = Array.from({ length: 4 }, (_, number) => ({
  payer: `payer-${number}`,
  payee: `payee-${number}`,
  acknowledged: 0,
  unknown: 0,
}));
type Pair = (typeof pairs)[number];

let world: EntityWorld;
/** The nodes that can start a transfer, because they run the current program. The payer may be on any node. */
const currentNodes = new Set<number>();

/** Repeats an idempotent request until it succeeds. */
async function ask(operation: string, key: string, value?: unknown): Promise<unknown> {
  for (let attempt = 1; ; attempt += 1) {
    const answer = await world.ask(attempt % nodes.length, operation, key, value);
    if (answer.code === undefined) return answer.value;
    if (attempt === 100)
      throw new Error(`${operation} ${key} keeps failing: ${answer.code} ${answer.message}`);
    await time.pass(50);
  }
}

/** Returns how much each payer has lost and how much its payee has gained. */
const readTotals = (): Promise<{ debited: number; credited: number }[]> =>
  Promise.all(
    pairs.map(async ({ payer, payee }) => ({
      debited: openingBalance - Number(await ask('get', payer)),
      credited: Number(await ask('get', payee)) - openingBalance,
    })),
  );

/** Runs `body` while clients use the registers and each payer tries to pay. Resolves with the replies to the transfers. */
async function underLoad(body: () => Promise<void>): Promise<readonly Answer[]> {
  let isDone = false;
  const replies: Answer[] = [];
  const pay = async (pair: Pair): Promise<void> => {
    for (let count = 0; !isDone; count += 1) {
      const node = count % nodes.length;
      if (!currentNodes.has(node)) {
        await time.pass(20);
        continue;
      }
      const reply = await world.ask(node, 'transfer', pair.payer, pair.payee, 2_000);
      replies.push(reply);
      if (reply.code === undefined) pair.acknowledged += 1;
      else if (reply.outcome !== 'none') pair.unknown += 1;
      await time.pass(reply.code === undefined ? 20 : 200);
    }
  };
  const clients = [...[0, 1, 2].map((client) => world.client(client, () => isDone)), ...pairs.map(pay)];
  try {
    await body();
  } finally {
    isDone = true;
    await Promise.all(clients);
  }
  expect(checkLinearizability(world.history.operations, kvRegister)).toEqual({ verdict: 'linearizable' });
  expect(world.doubles).toEqual([]);
  return replies;
}

async function rollingRestart(program: string, appVersion: string): Promise<void> {
  for (const node of nodes) {
    currentNodes.delete(node);
    await world.stop(node);
    await world.start(node, appVersion, program);
    if (program === currentProgram) currentNodes.add(node);
    await readTotals();
  }
}

async function expectNoTransfer(replies: readonly Answer[]): Promise<void> {
  expect(replies).not.toEqual([]);
  expect(replies.filter(({ code }) => code === undefined)).toEqual([]);
  expect(await readTotals()).toEqual(pairs.map(() => ({ debited: 0, credited: 0 })));
}

async function untilEachPayerHasPaid(count: number): Promise<void> {
  const goals = pairs.map((pair) => ({ pair, goal: pair.acknowledged + count }));
  while (goals.some(({ pair, goal }) => pair.acknowledged < goal)) await time.pass(50);
}

describe(`a cluster of release ${release} under load`, () => {
  beforeAll(async () => {
    writeFileSync(releasedProgram, released(release, 'node.mjs.br'));
    world = await EntityWorld.open(slowFailover);
    await Promise.all(nodes.map((node) => world.start(node, '1.0.0', releasedProgram)));
    for (const { payer, payee } of pairs)
      for (const key of [payer, payee]) await ask('put', key, openingBalance);
  });
  afterAll(async () => {
    await world.close();
    rmSync(folder, { recursive: true });
  });

  test('loses nothing in a rolling deploy, and transfers fail without debiting', async () => {
    await expectNoTransfer(await underLoad(() => rollingRestart(currentProgram, '2.0.0')));
  });

  test('rejects a transfer before upgrade() with an error that says what to do', async () => {
    const reply = await world.ask(0, 'transfer', 'payer-0', 'payee-0');
    expect(reply.message).toContain('cluster.upgrade()');
    await expectNoTransfer([reply]);
  });

  test('loses nothing in a rollback before upgrade()', async () => {
    await expectNoTransfer(await underLoad(() => rollingRestart(releasedProgram, '1.0.0')));
  });

  test('loses nothing in a second deploy', async () => {
    await expectNoTransfer(await underLoad(() => rollingRestart(currentProgram, '2.0.0')));
  });

  test('applies each transfer exactly once from upgrade() on, even if a node is killed', async () => {
    // The checks above have shown that no earlier transfer took effect.
    for (const pair of pairs) pair.unknown = 0;
    await underLoad(async () => {
      expect(await ask('upgrade', '')).not.toHaveProperty('blockedBy');
      await untilEachPayerHasPaid(20);
      await world.kill(1);
      await world.start(1, '2.0.0', currentProgram);
      await untilEachPayerHasPaid(20);
    });
    const readUndelivered = async (): Promise<number[]> =>
      (await readTotals()).map(({ debited, credited }) => debited - credited);
    await expect.poll(readUndelivered, { timeout: 60_000 }).toEqual(pairs.map(() => 0));
    const totals = await readTotals();
    for (const [number, { acknowledged, unknown }] of pairs.entries()) {
      expect(totals[number]?.credited).toBeGreaterThanOrEqual(acknowledged);
      expect(totals[number]?.credited).toBeLessThanOrEqual(acknowledged + unknown);
    }
  });
});
