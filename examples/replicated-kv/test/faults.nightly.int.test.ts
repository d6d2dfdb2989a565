// Tests the store while its processes are killed, paused and partitioned.
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { systemRuntime } from '@actor/core';
import { checkLinearizability, kvRegister, OperationRecorder, writeOperations } from '@actor/core/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client } from './client.int.ts';
import { names, Store } from './store.int.ts';

const rounds = Number(process.env['ROUNDS'] ?? 1);
const historyFile = process.env['HISTORY'] ?? join(tmpdir(), 'replicated-kv.jsonl');
const nodes = [...names.keys()];
/**
 * The duration of each fault: long enough to elect a new leader and commit writes that the old leader hasn't
 * seen.
 */
const outageMs = 3_000;

let store: Store;
beforeAll(async () => {
  store = await Store.open();
  await store.leader();
}, 300_000);
afterAll(() => store.close());

interface Fault {
  readonly begin: (leader: number, followers: readonly number[]) => void;
  readonly end: (leader: number) => void;
}

const faults: readonly Fault[] = [
  { begin: (leader) => store.signal(leader, 'SIGKILL'), end: (leader) => store.start(leader) },
  { begin: (leader) => store.signal(leader, 'SIGSTOP'), end: (leader) => store.signal(leader, 'SIGCONT') },
  // Clients can still reach the leader while it is partitioned from both followers.
  {
    begin: (leader, followers) => followers.forEach((follower) => store.cut(leader, follower)),
    end: () => store.heal(),
  },
  { begin: (leader, [follower = 0]) => store.cut(leader, follower), end: () => store.heal() },
  {
    begin: () => nodes.forEach((node) => store.signal(node, 'SIGKILL')),
    end: () => nodes.forEach((node) => store.start(node)),
  },
];

const history = new OperationRecorder(systemRuntime());
const connect = (process: number): Promise<Client> =>
  Client.open({ store, history, process, hasSession: process % 2 === 0 });

test(
  'a write succeeds through the next leader after the current leader is killed',
  async () => {
    const client = await connect(0);
    const waitsMs: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const leader = await store.leader();
      const startMs = performance.now();
      store.signal(leader, 'SIGKILL');
      expect(await client.call('put', 'round')).toBe(true);
      waitsMs.push(performance.now() - startMs);
      store.start(leader);
    }
    waitsMs.sort((a, b) => a - b);
    const [p50, p99] = [0.5, 0.99].map((part) => Math.round(waitsMs[Math.floor(part * rounds)] ?? 0));
    console.log(`from kill -9 of the leader to the next write: p50 ${p50} ms, p99 ${p99} ms, of ${rounds}`);
  },
  180_000 * rounds,
);

test(
  'the history is linearizable despite crashes, pauses and partitions',
  async () => {
    const clients = await Promise.all(Array.from({ length: 24 }, (_, process) => connect(process)));
    let isOver = false;
    const running = clients.map((client) => client.run(() => isOver));
    for (let round = 0; round < rounds; round += 1) {
      for (const { begin, end } of faults) {
        const leader = await store.leader();
        const followers = nodes.filter((node) => node !== leader);
        begin(leader, followers);
        await pause(outageMs);
        end(leader);
      }
    }
    await store.leader();
    isOver = true;
    await Promise.all(running);
    // Read every key from every node, to check that no acknowledged write was lost.
    const keys = new Set(history.operations.map(({ key }) => key));
    for (const key of keys)
      for (const node of nodes) while (!(await clients[node]?.call('get', key, node))) await pause(100);
    writeFileSync(historyFile, writeOperations(history.operations));
    const result = checkLinearizability(history.operations, kvRegister);
    const why = result.verdict === 'illegal' ? result.explanation : result.verdict;
    expect(why, `the history is in ${historyFile}`).toBe('linearizable');
  },
  300_000 * rounds,
);
