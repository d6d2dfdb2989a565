// Tests entities under continuous client load while their nodes' processes are killed, suspended, partitioned
// and upgraded.

import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkLinearizability, kvRegister, writeOperations } from '@actor/core/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EntityWorld } from './entity-world.int.ts';
import { time } from './process-world.int.ts';

const rounds = Number(process.env['ROUNDS'] ?? 1);
const historyFile = process.env['HISTORY'] ?? join(tmpdir(), 'entities.jsonl');
const clients = 12;
/** The duration of each fault: long enough for the other nodes to take over the affected shards. */
const outageMs = 2_500;
const graceMs = 2_000;

let world: EntityWorld;
beforeAll(async () => {
  world = await EntityWorld.open();
  await world.begin();
});
afterAll(() => world.close());

interface Fault {
  readonly inject: (nodes: readonly number[]) => void;
  readonly recover: (nodes: readonly number[], version: string) => Promise<void> | void;
}

const signalAll = (nodes: readonly number[], signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void => {
  for (const node of nodes) world.signal(node, signal);
};

const faults: readonly Fault[] = [
  {
    inject: (nodes) => signalAll(nodes, 'SIGKILL'),
    recover: async (nodes, version) => {
      await Promise.all(nodes.map((node) => world.start(node, version)));
    },
  },
  { inject: (nodes) => signalAll(nodes, 'SIGSTOP'), recover: (nodes) => signalAll(nodes, 'SIGCONT') },
  { inject: (nodes) => world.network.split(nodes), recover: () => world.network.heal() },
];

/** Picks two adjacent nodes of the five, so that every node is affected in turn and a majority remains. */
const victims = (turn: number): readonly number[] => [turn % 5, (turn + 1) % 5];

async function injectFaults(round: number): Promise<void> {
  const version = `${round + 1}.0.0`;
  for (const [turn, { inject, recover }] of faults.entries()) {
    const nodes = victims(round * faults.length + 2 * turn);
    inject(nodes);
    await time.pass(outageMs);
    await recover(nodes, version);
    await time.pass(graceMs);
  }
  await world.serving();
  for (const node of world.nodes) {
    let isBack = false;
    const asked = askUntil((node + 1) % 5, () => isBack);
    await world.stop(node);
    await world.start(node, `${round + 2}.0.0`);
    isBack = true;
    await asked;
  }
}

/** The asks that failed during a graceful rolling restart, where none may fail. */
const failedDuringRestart: unknown[] = [];

async function askUntil(node: number, isDone: () => boolean): Promise<void> {
  for (let count = 0; !isDone(); count += 1) {
    const answer = await world.ask(node, 'get', `asked-${count % 50}`);
    if (answer.code !== undefined) failedDuringRestart.push(answer);
    await time.pass(5);
  }
}

test(
  'entities stay linearizable with a single owner, and every ask settles, under process and network faults',
  async () => {
    let isDone = false;
    const running = Array.from({ length: clients }, (_, client) => world.client(client, () => isDone));
    for (let round = 0; round < rounds; round += 1) await injectFaults(round);
    isDone = true;
    let isSettled = false;
    void Promise.all(running).then(() => (isSettled = true));
    await time.eventually(() => isSettled, 'every ask is settled');
    // Read every key through every node, so that the history shows whether an acknowledged write was lost.
    const keys = [...new Set(world.history.operations.map(({ key }) => key))];
    for (const node of world.nodes)
      await Promise.all(
        Array.from({ length: clients }, async (_, client) => {
          for (const [at, key] of keys.entries())
            while (at % clients === client && (await world.call(client, 'get', key, undefined, node)).code)
              await time.pass(100);
        }),
      );
    writeFileSync(historyFile, writeOperations(world.history.operations));
    const result = checkLinearizability(world.history.operations, kvRegister);
    const explanation = result.verdict === 'illegal' ? result.explanation : result.verdict;
    console.log(
      `${world.history.operations.length / 2} calls; failures:`,
      Object.fromEntries(world.failures),
    );
    expect(explanation, `the history is in ${historyFile}`).toBe('linearizable');
    expect(world.doubles).toEqual([]);
    expect(failedDuringRestart).toEqual([]);
  },
  180_000 * rounds,
);
