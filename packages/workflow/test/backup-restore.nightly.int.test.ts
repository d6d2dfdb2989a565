// A seeded simulation of a disaster: a Raft cluster is backed up under load and faults, is lost, and is
// restored. Each payment writes to one Raft group, and causes writes in a second one through the outbox. The
// model is the set of payments in the restored payers: each must have all its consequences exactly once.

import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, message, protocol, silentLogger, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { FaultNetwork, SimulatedFiles, Simulation } from '@actor/core/testkit';
import { fileStorage, raft, restoreBackup } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { workflow, workflows } from '../src/index.ts';
import { Job } from './world.ts';

const Payer = protocol('payer', {
  pay: ask<number, void>(),
  receipt: tell<number>(),
  read: ask<void, { paid: number[]; receipts: number[] }>(),
});
const Payee = protocol('payee', { credit: tell<number>(), read: ask<void, number[]>() });

const accounts = ['0', '1', '2', '3'];
const storage = fileStorage({ dir: 'data', segmentBytes: 262_144 });
const patiently = { timeoutMs: 60_000 };
const hasWorkflow = (payment: number): boolean => payment % 10 === 0;
const sorted = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);

class Bank {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly nodes = new Map<string, ReturnType<Bank['createNode']>>();
  readonly disks = new Map<string, SimulatedFiles>();
  /** The side effects that no caller has asked for. */
  readonly effects: string[] = [];
  readonly #fabric = memoryFabric();

  constructor(seed: number) {
    this.simulation = new Simulation({ seed });
    this.network = new FaultNetwork({ seed, conditions: { delayMinMs: 1, delayMeanMs: 5 } });
  }

  settle<T>(promise: PromiseLike<T>): Promise<T> {
    return this.simulation.settle(promise, { withinMs: 120_000 });
  }

  createNode(name: string, seeds: string) {
    const { effects, simulation } = this;
    const runtime = simulation.runtime(name);
    const disk = this.disks.get(name) ?? new SimulatedFiles({ simulation, node: name });
    this.disks.set(name, disk);
    const cluster = new ClusterManager({
      clusterName: 'bank',
      nodeName: name,
      host: `${name}.test`,
      port: 1,
      joinAddresses: [...seeds].map((seed) => `${seed}.test:1`),
      transport: this.network.wrap(memory({ fabric: this.#fabric })),
      consensus: raft({ storage, snapshotAfterBytes: 16_384 }),
      files: disk.of(runtime),
      runtime,
      logger: silentLogger,
    });
    const payer = durable(Payer, {
      state: () => ({ paid: [] as number[], receipts: [] as number[] }),
      on: {
        pay(ctx, payment) {
          ctx.state.paid.push(payment);
          ctx.outbox(Payee, `${payment % accounts.length}`).tell.credit(payment);
          if (hasWorkflow(payment)) ctx.outbox(Job, `${payment}`).start(`${payment}`);
          ctx.remind(`${payment}`, { afterMs: 500 }, message('receipt', payment));
        },
        receipt(ctx, payment) {
          effects.push(`receipt ${payment}`);
          ctx.state.receipts.push(payment);
        },
        read: ({ state }) => state,
      },
    });
    const payee = durable(Payee, {
      state: () => ({ credited: [] as number[] }),
      on: {
        credit({ state }, payment) {
          effects.push(`credit ${payment}`);
          state.credited.push(payment);
        },
        read: ({ state }) => state.credited,
      },
    });
    const job = workflow(Job, async (run, payment) => {
      await run.sleep('wait', 500);
      await run.step('mail', () => void effects.push(`mail ${payment}`));
      return payment;
    });
    const [first, second] = [replicatedState(), replicatedState({ group: 'second' })];
    return {
      cluster,
      payers: cluster.entities(payer, { store: first, shards: 3 }),
      payees: cluster.entities(payee, { store: second, shards: 3 }),
      jobs: workflows(cluster, job, { store: second, shards: 3 }),
    };
  }

  async start(names: string, seeds: string): Promise<void> {
    for (const name of names) this.nodes.set(name, this.createNode(name, seeds));
    await this.settle(Promise.all([...names].map((name) => this.node(name).cluster.start())));
    const isReady = (name: string): boolean => this.node(name).cluster.health().ready;
    await this.simulation.runUntil(() => [...names].every(isReady), { what: `${names} are ready` });
  }

  node(name: string): ReturnType<Bank['createNode']> {
    return this.nodes.get(name)!;
  }

  crash(names: string): void {
    for (const name of names) {
      this.simulation.kill(name);
      this.#fabric.crash({ host: `${name}.test`, port: 1 });
      this.disks.get(name)?.losePower();
    }
  }

  async read(name: string) {
    const { payers, payees } = this.node(name);
    const states = await this.settle(
      Promise.all(accounts.map((id) => payers.get(id).ask.read(undefined, patiently))),
    );
    const credits = await this.settle(
      Promise.all(accounts.map((id) => payees.get(id).ask.read(undefined, patiently))),
    );
    return {
      paid: sorted(states.flatMap(({ paid }) => paid)),
      receipts: sorted(states.flatMap(({ receipts }) => receipts)),
      credited: sorted(credits.flat()),
    };
  }

  async lockToken(name: string): Promise<number> {
    const lock = await this.settle(this.node(name).cluster.lock('audit', patiently));
    await this.settle(lock.release());
    return lock.token;
  }
}

/** Backs up a random node while clients pay, and then destroys the cluster. */
async function backUpAndLoseCluster(bank: Bank, pick: (names: string) => string) {
  const { simulation, network } = bank;
  await bank.start('abc', 'abc');
  const source = pick('abc');
  const { cluster, payers } = bank.node(source);
  await bank.read(source);
  const acknowledged: number[] = [];
  let issued = 0;
  for (const id of accounts)
    void (async () => {
      for (;;) {
        const payment = (issued += 1);
        await payers
          .get(id)
          .ask.pay(payment)
          .then(
            () => acknowledged.push(payment),
            () => pause(cluster.system.runtime, 100),
          );
      }
    })();
  await simulation.advance(800 + 100 * Number(pick('0123456789')));
  const [fault, other] = [pick('-cis'), pick('abc'.replace(source, ''))];
  if (fault === 'c') bank.crash(other);
  if (fault === 'i') simulation.after(20, () => void network.isolate(other));
  if (fault === 's') network.clog([source], 300);
  const mustContain = [...acknowledged];
  await bank.settle(cluster.backup('bank.backup', patiently));
  const lastPossible = issued;
  await simulation.runUntil(() => acknowledged.some((payment) => payment > lastPossible));
  const token = await bank.lockToken(source);
  bank.crash('abc');
  network.heal();
  return { source, mustContain, lastPossible, token };
}

test.each(seeds({ first: 1, count: 12 }))(
  'a restored backup is complete, stays quiet, and finishes its work (seed %i)',
  async (seed) => {
    const bank = new Bank(seed);
    const { simulation, effects, disks } = bank;
    const random = simulation.runtime('test');
    const pick = (names: string): string => names.charAt(Math.floor(random.random() * names.length));
    const { source, mustContain, lastPossible, token } = await backUpAndLoseCluster(bank, pick);

    // The new cluster has either the old machines or new ones.
    const [first, others] = pick('on') === 'o' ? [source, 'abc'.replace(source, '')] : ['x', 'yz'];
    const disk = disks.get(source)!.image(first);
    disks.clear();
    disks.set(first, disk);
    const runtime = simulation.runtime('restore');
    const files = disk.of(runtime);
    await bank.settle(files.rename('data', 'lost'));
    await bank.settle(restoreBackup({ file: 'bank.backup', storage, runtime, files }));
    disk.losePower();
    effects.length = 0;
    await bank.start(first, first + others);
    const restored = await bank.read(first);
    expect(restored.paid).toEqual(expect.arrayContaining(mustContain));
    expect(Math.max(...restored.paid)).toBeLessThanOrEqual(lastPossible);
    expect(restored.paid).toEqual(expect.arrayContaining(restored.credited));
    expect(await bank.lockToken(first)).toBeGreaterThan(token);

    await bank.start(others, first + others);
    const runs = restored.paid.filter(hasWorkflow).map(String);
    const statuses = runs.map((id) => bank.node(first).jobs.get(id).status(patiently));
    const unfinished = (await bank.settle(Promise.all(statuses))).flatMap(({ state }, at) =>
      state === 'done' ? [] : `mail ${runs[at]}`,
    );
    const restarted = pick('1a') === 'a' ? first + others : pick(first + others);
    bank.crash(restarted);
    await bank.start(restarted, first + others);
    await simulation.advance(5_000);
    const operator = pick(first + others);
    expect([await bank.read(operator), effects]).toEqual([restored, []]);

    expect(await bank.settle(bank.node(operator).cluster.resume())).toEqual({ wasPaused: true, pending: [] });
    const results = runs.map((id) => bank.node(operator).jobs.get(id).result(patiently));
    expect(await bank.settle(Promise.all(results))).toEqual(runs);
    await simulation.advance(5_000);
    const { paid } = restored;
    expect(await bank.read(operator)).toEqual({ paid, receipts: paid, credited: paid });
    const mails = effects.filter((effect) => effect.startsWith('mail'));
    expect(unfinished).toEqual(expect.arrayContaining(mails));
  },
);
