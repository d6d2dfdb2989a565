// Moves a bank from cluster to cluster while transfers, reminders and workflows are in flight. Each cluster is
// exported while it runs or is killed at a random moment, and each export and import is interrupted several times. The last cluster makes a trial run,
// which `--replace` undoes. No effect may be lost or repeated.

import { ClusterManager, type ImportRequest, replicatedState } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  message,
  protocol,
  refuse,
  reliable,
  silentLogger,
  tell,
  type Undelivered,
} from '@actor/core';
import { FaultNetwork, type RandomStream, SimulatedFiles, Simulation } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { assert, expect } from 'vitest';
import { importRecords } from '../../src/cli/transfer/import-run.ts';
import { exportText } from './files.ts';

interface Payment {
  readonly id: string;
  readonly to: string;
  readonly cents: number;
}

const Log = collection<string>('log');
const Account = protocol('account', {
  pay: tell<Payment>(),
  payLater: tell<Payment & { afterMs: number }>(),
  returned: tell<Undelivered<Payment, { closed: void }>>(),
  read: ask<void, { cents: number; log: string[] }>(),
});
const Savings = protocol('savings', {
  credit: tell<Payment, { closed: void }>(),
  read: ask<void, { cents: number; log: string[] }>(),
});
const Payout = protocol('payout', { run: ask<Payment & { from: string; afterMs: number }, string>() });

const account = durable(Account, {
  state: () => ({ cents: 0 }),
  apply: (state, cents: number) => void (state.cents += cents),
  on: {
    pay(ctx, payment) {
      ctx.collection(Log).append(`paid ${payment.id}`);
      ctx.outbox(Savings, payment.to).tell.credit(payment, { onFailure: 'returned' });
      ctx.record(-payment.cents);
    },
    payLater: (ctx, { afterMs, ...payment }) => ctx.remind(payment.id, { afterMs }, message('pay', payment)),
    returned(ctx, { payload }) {
      ctx.collection(Log).append(`returned ${payload.id}`);
      ctx.record(payload.cents);
    },
    read: async (ctx) => ({
      ...ctx.state,
      log: (await ctx.collection(Log).range({ limit: 1_000 })).items.map(({ value }) => value),
    }),
  },
});
const savings = durable(Savings, {
  state: () => ({ cents: 0, log: [] as string[] }),
  on: {
    credit({ state, entityId }, { id, cents }) {
      if (entityId === 'closed') throw refuse(Savings, 'closed');
      state.cents += cents;
      state.log.push(`credited ${id}`);
    },
    read: ({ state }) => state,
  },
});

const [payers, payees] = [
  ['ann', 'bob', 'cy'],
  ['dee', 'eve', 'closed'],
];

/** One cluster, whose disks survive its processes. */
class Bank {
  readonly #simulation: Simulation;
  readonly #disks: ReadonlyMap<string, SimulatedFiles>;
  readonly #shards: number;
  /** True if accounts and savings share a store. The bank can then be exported while it runs. */
  readonly hasOneStore: boolean;

  constructor(simulation: Simulation, name: string, random: RandomStream) {
    const names = random.pick([[`${name}-1`], [`${name}-1`, `${name}-2`, `${name}-3`]]);
    this.#simulation = simulation;
    this.#shards = random.pick([1, 2, 5]);
    this.hasOneStore = random.chance(0.5);
    this.#disks = new Map(names.map((node) => [node, new SimulatedFiles({ simulation, node })]));
  }

  kill(): void {
    for (const name of this.#disks.keys()) this.#simulation.kill(name);
  }

  /** Kills all processes, and starts new ones. */
  async restart(maintenance: boolean) {
    this.kill();
    const network = new FaultNetwork({ seed: 1, conditions: { delayMinMs: 1, delayMeanMs: 3 } });
    const transport = network.wrap(memory({ fabric: memoryFabric() }));
    const nodes = Array.from(this.#disks, ([nodeName, disk]) => {
      const runtime = this.#simulation.runtime(nodeName);
      const cluster = new ClusterManager({
        clusterName: 'bank',
        nodeName,
        host: nodeName,
        port: 1,
        joinAddresses: Array.from(this.#disks.keys(), (host) => ({ host, port: 1 })),
        transport,
        runtime,
        files: disk.of(runtime),
        consensus: raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) }),
        bootstrapExpect: this.#disks.size,
        logger: silentLogger,
        maintenance,
      });
      const [store, shards] = [replicatedState(), this.#shards];
      const accounts = cluster.entities(account, { store, shards });
      const payout = workflow(Payout, async (run, { from, afterMs, ...payment }) => {
        await run.sleep('wait', afterMs);
        await run.step('pay', ({ key }) => reliable(accounts.get(from)).tell.pay(payment, { key }));
        return payment.id;
      });
      return {
        cluster,
        accounts,
        savings: cluster.entities(savings, {
          store: replicatedState(this.hasOneStore ? {} : { group: 'savings' }),
          shards,
        }),
        payouts: workflows(cluster, payout, { store, shards }),
      };
    });
    await this.#simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
    await this.#simulation.advance(5_000);
    const [first] = nodes;
    assert(first !== undefined);
    return first;
  }
}

type Node = Awaited<ReturnType<Bank['restart']>>;

/** Orders a payment in one of three ways. Repeating an order has no further effect. */
function order({ accounts, payouts }: Node, { way, from, afterMs, ...payment }: Order): Promise<unknown> {
  const { tell: send } = reliable(accounts.get(from));
  if (way === 'workflow') return payouts.get(payment.id).start({ ...payment, from, afterMs });
  return way === 'now'
    ? send.pay(payment, { key: payment.id })
    : send.payLater({ ...payment, afterMs }, { key: payment.id });
}

interface Order extends Payment {
  readonly way: 'now' | 'reminder' | 'workflow';
  readonly from: string;
  readonly afterMs: number;
}

const interrupted = new Error('interrupted');

async function* chunksOf(bytes: Buffer): AsyncIterable<Uint8Array> {
  yield bytes;
}

/** Loses some responses, which the caller requests again as an earlier command does, and abandons some attempts. */
async function exportWithInterruptions(
  simulation: Simulation,
  { cluster }: Node,
  random: RandomStream,
): Promise<Buffer> {
  for (let interruptions = 2; ; interruptions -= 1) {
    const fetchPage: ClusterManager['exportPage'] = async (request) => {
      await new Promise<void>((resolve) => simulation.after(random.below(20), resolve));
      const page = await cluster.exportPage({ ...request, limit: 1 + random.below(20) });
      if (interruptions > 0 && random.chance(0.2)) throw interrupted;
      return request.cursor !== undefined && page.cursor !== undefined && random.chance(0.2)
        ? fetchPage(request)
        : page;
    };
    try {
      const cancel = random.chance(0.5) ? async () => {} : cluster.exportPage.bind(cluster);
      const { text, consistent } = await exportText(cluster, { fetchPage, cancel });
      expect(consistent).toBe(true);
      return Buffer.from(text);
    } catch (error) {
      if (error !== interrupted) throw error;
    }
  }
}

const startImport = (
  file: Buffer,
  random: RandomStream,
  sendBatch: ClusterManager['importBatch'],
  replace = false,
) =>
  importRecords({
    attemptId: `attempt-${random.below(1e9)}`,
    open: () => chunksOf(file),
    sendBatch,
    batchLinesMax: 5 + random.below(40),
    onProgress: () => {},
    replace,
    allowsInconsistent: false,
    messages: replace ? 'send' : undefined,
    isDryRun: false,
  });

/**
 * Kills the target in the middle of a few requests, and then imports the file to its end. In between, the target may
 * start without maintenance mode.
 */
async function importWithCrashes(
  simulation: Simulation,
  bank: Bank,
  { file, replace }: { readonly file: Buffer; readonly replace: boolean },
  random: RandomStream,
): Promise<void> {
  for (let crashes = 2; ; crashes -= 1) {
    const { cluster } = await bank.restart(true);
    // The first crash hits any request, and the second one of the last, which sweep and insert the messages.
    let requestsLeft = crashes > 0 ? 1 + random.below(crashes === 2 ? 8 : 4) : Infinity;
    let [isCounting, hasEnded] = [crashes === 2 || !replace, false];
    const phases = new Set<ImportRequest['phase']>();
    const sendBatch = (request: ImportRequest) => {
      if (!request.isCheck) phases.add(request.phase);
      isCounting ||= request.phase === 'sweep';
      if (!request.isCheck && isCounting && (requestsLeft -= 1) === 0)
        simulation.after(random.below(60), () => (hasEnded = true));
      return cluster.importBatch(request);
    };
    const run = startImport(file, random, sendBatch, replace);
    if (crashes === 0)
      return expect(await simulation.settle(run)).toMatchObject({ keptEntities: 0, keptMessages: 0 });
    run.then(
      () => (hasEnded = true),
      () => (hasEnded = true),
    );
    await simulation.runUntil(() => hasEnded);
    if (!phases.has('write') || phases.has('end') || random.chance(0.5)) continue;
    const { accounts } = await bank.restart(false);
    await expect(simulation.settle(accounts.get('ann').ask.read())).rejects.toThrow('is unfinished');
  }
}

/** Runs the bank with further payments, and leaves it in the middle of them. */
async function runTrial(simulation: Simulation, bank: Bank, random: RandomStream): Promise<void> {
  const node = await bank.restart(false);
  for (let count = 0; count < 30; count += 1) {
    const [from, to, way] = [
      random.pick(payers),
      random.pick(payees),
      random.pick(['now', 'reminder'] as const),
    ];
    order(node, { id: `trial${count}`, way, afterMs: 50, from, to, cents: 7 }).catch(() => {});
    await simulation.advance(random.below(8));
  }
}

export async function moveBank(seed: number): Promise<void> {
  const simulation = new Simulation({ seed });
  const random = simulation.random('test');
  const orders: Order[] = [];
  let bank = new Bank(simulation, 'first', random);
  let node = await bank.restart(false);
  let file: Buffer = Buffer.alloc(0);
  for (const name of ['second', 'third']) {
    let liveExport: Promise<Buffer> | undefined;
    const exportAt = bank.hasOneStore ? 20 + random.below(70) : undefined;
    for (let count = 0; count < 90; count += 1) {
      if (count === exportAt) liveExport = exportWithInterruptions(simulation, node, random);
      const way = random.pick(['now', 'now', 'now', 'reminder', 'workflow'] as const);
      const afterMs = random.pick([1, 50, 30_000, 90_000]);
      orders.push({
        id: `p${orders.length}`,
        way,
        afterMs,
        from: random.pick(payers),
        to: random.pick(payees),
        cents: 1 + random.below(99),
      });
      order(node, orders.at(-1) as Order).catch(() => {});
      await simulation.advance(random.below(8));
    }
    file = await simulation.settle(
      liveExport ?? exportWithInterruptions(simulation, await bank.restart(true), random),
    );
    bank.kill();
    bank = new Bank(simulation, name, random);
    await importWithCrashes(simulation, bank, { file, replace: false }, random);
    if (name === 'third') {
      await runTrial(simulation, bank, random);
      await importWithCrashes(simulation, bank, { file, replace: true }, random);
    }
    node = await bank.restart(false);
    // Callers repeat their orders, because they can't know which ones arrived.
    await simulation.settle(Promise.all(orders.map((one) => order(node, one))));
  }
  await simulation.advance(10_000);
  const { cluster } = await bank.restart(true);
  expect(
    await simulation.settle(startImport(file, random, (request) => cluster.importBatch(request))),
  ).toMatchObject({ imported: 0 });
  node = await bank.restart(false);
  await simulation.advance(100_000);

  const reads = [
    ...payers.map((id) => node.accounts.get(id).ask.read()),
    ...payees.map((id) => node.savings.get(id).ask.read()),
  ];
  const books = await simulation.settle(Promise.all(reads));
  const expected = orders.flatMap(({ id, to }) => [
    `paid ${id}`,
    `${to === 'closed' ? 'returned' : 'credited'} ${id}`,
  ]);
  expect(books.flatMap(({ log }) => log).sort()).toEqual(expected.sort());
  expect(books.reduce((sum, { cents }) => sum + cents, 0)).toBe(0);
  const runs = orders.filter(({ way }) => way === 'workflow').map(({ id }) => id);
  expect(await simulation.settle(Promise.all(runs.map((id) => node.payouts.get(id).result())))).toEqual(runs);
  // The payments from one account to another arrive in the order in which they were made.
  const idsIn = (log: string[] | undefined, from: string, to: string): string[] =>
    (log ?? [])
      .map((line) => line.split(' ')[1] ?? '')
      .filter((id) => orders.some((one) => one.id === id && one.from === from && one.to === to));
  for (const [at, from] of payers.entries())
    expect(idsIn(books[payers.length]?.log, from, 'dee')).toEqual(idsIn(books[at]?.log, from, 'dee'));
}
