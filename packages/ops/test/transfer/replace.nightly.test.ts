// Tests what `--replace` does with the data that a store has gained since the export, and what the summary says about it.

import { ClusterManager, type EntityTypeHooks } from '@actor/cluster';
import {
  ask,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  silentLogger,
  type StateStore,
  type StateStoreFactory,
  tell,
  type Undelivered,
} from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { abandonImport, type ImportOptions, importRecords } from '../../src/cli/transfer/import-run.ts';

const Payee = protocol('payee', { credit: tell<number, { closed: void }>(), cents: ask<void, number>() });
const Payer = protocol('payer', {
  pay: ask<{ to: string; cents: number }>(),
  refund: tell<Undelivered<number, { closed: void }>>(),
  cents: ask<void, number>(),
});
const state = (): { cents: number; parts?: string[] } => ({ cents: 0 });
const payee = durable(Payee, {
  state,
  on: {
    credit(ctx, cents) {
      if (ctx.entityId === 'closed') throw refuse(Payee, 'closed');
      ctx.state.cents += cents;
    },
    cents: (ctx) => ctx.state.cents,
  },
});
const payer = durable(Payer, {
  state,
  on: {
    pay(ctx, { to, cents }) {
      ctx.state.cents -= cents;
      ctx.outbox(Payee, to).tell.credit(cents, { onFailure: 'refund' });
    },
    refund: (ctx, { payload }) => void (ctx.state.cents += payload),
    cents: (ctx) => ctx.state.cents,
  },
});

const account = (key: string, cents: number, parts?: string[]): object => {
  const [type, id] = key.split('/');
  return { record: 'entity', type, id, state: { value: { cents, parts } } };
};
const credit = (from: string, to: string, cents: number, messageId = `${from}-${to}`): object => ({
  ...{ record: 'message', type: 'payer', id: from, messageId, sender: `payer/${from}` },
  ...{ receiver: `payee/${to}`, sentMs: 1, value: { name: 'credit', payload: cents, onFailure: 'refund' } },
});

/** A node whose stores outlast its restarts. */
class Bank {
  readonly #simulation = new Simulation({ seed: 1 });
  readonly #runtime = this.#simulation.runtime('a');
  readonly #stores: readonly [StateStoreFactory, StateStoreFactory];
  #cluster: ClusterManager | undefined;
  #imports = 0;
  /** True if the stores fail to remove handled messages from their queues. */
  isQueueStuck = false;
  payeeHooks: EntityTypeHooks | undefined;

  constructor(layout = 'one store') {
    const create = (): StateStoreFactory => {
      let store: StateStore | undefined;
      return (context) => (store ??= this.#wrap(memoryStateStore()({ ...context, onCreated: undefined })));
    };
    const first = create();
    const twin: StateStoreFactory = (context) => first(context);
    this.#stores = [first, layout === 'one store' ? first : layout === 'two stores' ? create() : twin];
  }

  #wrap(store: StateStore): StateStore {
    const { queue } = store;
    const update = queue?.update.bind(queue);
    Object.assign(queue ?? {}, {
      update: (...all: Parameters<NonNullable<typeof update>>) =>
        this.isQueueStuck ? Promise.reject(new Error('unavailable')) : update?.(...all),
    });
    return Object.assign(store, { stop: () => Promise.resolve() });
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.#simulation.settle(promise);
  }

  async start(config: { maintenance?: boolean } = {}) {
    await this.settle(this.#cluster?.stop() ?? Promise.resolve());
    const cluster = (this.#cluster = new ClusterManager({
      ...{ clusterName: 'bank', nodeName: 'a', logger: silentLogger, runtime: this.#runtime },
      transport: memory({ fabric: memoryFabric() }),
      ...config,
    }));
    const options = { shards: 1, stateLoss: 'accepted' } as const;
    const payers = cluster.entities(payer, {
      ...options,
      store: this.#stores[0],
      parts: { list: ({ parts = [] }) => parts.map((id) => ({ type: 'payee', id })) },
    });
    const payees = cluster.entities(payee, { ...options, store: this.#stores[1], hooks: this.payeeHooks });
    await this.settle(cluster.start());
    await this.#simulation.advance(10_000);
    return { cluster, payers, payees };
  }

  /** Imports records in maintenance mode. Files with equal lengths count as the same export. */
  async import(records: readonly object[], options: Partial<ImportOptions> = {}, failsToWrite = false) {
    const { cluster } = await this.start({ maintenance: true });
    this.isQueueStuck = false;
    const header = { record: 'header', format: 'actor-export', version: 1, consistent: true };
    const lines = [
      { ...header, exportId: `e${records.length}`, createdAt: new Date(this.#runtime.wallMs() - 90_000_000) },
      ...records,
      { record: 'end', records: records.length },
    ];
    return this.settle(
      importRecords({
        ...{ replace: false, allowsInconsistent: false, messages: undefined, isDryRun: false },
        attemptId: `attempt-${(this.#imports += 1)}`,
        async *open() {
          yield Buffer.from(lines.map((line) => JSON.stringify(line)).join('\n'));
        },
        sendBatch: (request) =>
          failsToWrite && request.lines.length > 0 && !request.isCheck
            ? Promise.reject(new Error('interrupted'))
            : cluster.importBatch(request),
        onProgress: () => {},
        ...options,
      }),
    );
  }

  /** Runs the bank, and resolves with the balances of these accounts. */
  async balances(...keys: readonly string[]): Promise<readonly number[]> {
    const { payers, payees } = await this.start();
    const read = (key: string) => (key.startsWith('payer') ? payers : payees).get(key.slice(6)).ask.cents();
    return this.settle(Promise.all(keys.map(read)));
  }
}

const replace = { replace: true, messages: 'send' } as const;
const [ann, bob] = ['payer/ann', 'payee/bob'];
const atRest = [account(ann, 100), account(bob, 0)];
const inFlight = [account(ann, 70), account(bob, 0), credit('ann', 'bob', 30)];

describe.each(['one store', 'two stores', 'two objects for one store'])('with %s', (layout) => {
  test('a message that was delivered since the first import is sent again, once', async () => {
    const bank = new Bank(layout);
    await bank.import(inFlight);
    expect(await bank.balances(ann, bob)).toEqual([70, 30]);
    await bank.import(inFlight, replace);
    expect(await bank.import(inFlight, replace)).toMatchObject({
      imported: 3,
      removedMessages: 1,
      keptMessages: 0,
    });
    expect(await bank.balances(ann, bob)).toEqual([70, 30]);
  });

  test('a newer message of a replaced entity is removed, and that of a kept entity stays', async () => {
    const bank = new Bank(layout);
    await bank.import([...inFlight, account('payer/cy', 0), credit('cy', 'bob', 5)]);
    expect(await bank.import(atRest, { replace: true })).toMatchObject({
      ...{ removedMessages: 1, keptMessages: 1, keptEntities: 1 },
    });
    expect(await bank.balances(ann, bob)).toEqual([100, 5]);
  });
});

test('a receiver that remembers a message as handled gets it again', async () => {
  const bank = new Bank('two stores');
  await bank.import(inFlight);
  bank.isQueueStuck = true;
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
  await bank.import(inFlight, replace);
  const { cluster } = await bank.start({ maintenance: true });
  expect((await bank.settle(cluster.exportPage({}))).lines.join()).toContain('"messageId":"ann-bob"');
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
});

test('a message is not sent again to an entity that it has created, which the file lacks', async () => {
  const bank = new Bank();
  const file = [account(ann, 70), credit('ann', 'bob', 30)];
  await bank.import(file);
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
  await expect(bank.import(file, replace)).rejects.toThrow('a message for payee/bob, but lacks that entity');
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
});

test('the refund of an undone payment is removed, although the file lacks the entity that refused', async () => {
  const bank = new Bank();
  const value = { name: 'refund', payload: { to: 'closed', payload: 30 } };
  const refund = {
    ...credit('ann', 'closed', 30),
    type: 'payee',
    id: 'closed',
    sender: 'payee/closed',
    receiver: ann,
    value,
  };
  await bank.import([account(ann, 70), account(bob, 0), refund]);
  await bank.import(atRest, replace);
  expect(await bank.balances(ann)).toEqual([100]);
});

test('the messages of a deleted sender are not doubled, also in a long queue', async () => {
  const bank = new Bank();
  const many = Array.from({ length: 2_100 }, (_, at) => credit('gone', 'new', 1, `m${at}`));
  const records = [...many, credit('ann', 'new', 1), account(ann, 0)];
  await bank.import(records);
  expect(await bank.import(records, replace)).toMatchObject({ removedMessages: 2_101, keptMessages: 0 });
});

test('--messages skip and the restore of one entity keep the waiting messages, and count them', async () => {
  const bank = new Bank();
  await bank.import(inFlight);
  for (const options of [{ messages: 'skip' }, { type: 'payer', id: 'ann' }] as const)
    expect(await bank.import(atRest, { replace: true, ...options })).toMatchObject({ keptMessages: 1 });
  expect(await bank.import(atRest, { ...replace, type: 'payer', id: 'ann' })).toMatchObject({
    removedMessages: 1,
  });
  expect(await bank.balances(ann, bob)).toEqual([100, 0]);
});

test.each([{}, { type: 'payer', id: 'ann' }])(
  'the parts that an entity has gained are removed, with %j',
  async (selection) => {
    const bank = new Bank();
    const parts = ['old', 'absent', 'new'].map((id) => account(`payee/${id}`, 1));
    await bank.import([account(ann, 1, ['old', 'absent', 'new']), ...parts]);
    const file = [account(ann, 2, ['old', 'absent']), account('payee/old', 2)];
    expect(await bank.import(file, { replace: true, ...selection })).toMatchObject({
      ...{ imported: 2, removedParts: 1, keptEntities: 1 },
    });
    expect(await bank.balances('payee/old', 'payee/absent', 'payee/new')).toEqual([2, 1, 0]);
  },
);

test('the summary counts expired and repeated entities', async () => {
  const bank = new Bank();
  await bank.import([account('payer/cy', 1)]);
  const expiring = (key: string, dueMs: number): object => ({
    ...account(key, 1),
    reminders: { value: [{ name: '', token: 't', message: '$delete', bytes: 1, course: { dueMs } }] },
  });
  const file = [account(ann, 1), expiring(ann, 5), expiring(bob, 9e12)];
  expect(await bank.import(file, { ...replace, isDryRun: true })).toMatchObject({ expiredEntities: 1 });
  expect(await bank.import(file, replace)).toMatchObject({
    ...{ imported: 2, expiredEntities: 1, keptEntities: 1, omitted: { 'repeated records of an entity': 1 } },
  });
});

test('an interrupted import closes only its types, which get their messages once it is abandoned', async () => {
  const bank = new Bank();
  await bank.import(inFlight);
  const payees = { replace: true, messages: 'skip', type: 'payee' } as const;
  await expect(bank.import(atRest, payees, true)).rejects.toThrow('interrupted');
  expect(await bank.balances(ann)).toEqual([70]);
  await expect(bank.balances(bob)).rejects.toThrow('An import of "payee" is unfinished');
  const { cluster } = await bank.start({ maintenance: true });
  const abandon = abandonImport({ attemptId: 'a', sendBatch: (request) => cluster.importBatch(request) });
  expect(await bank.settle(abandon)).toEqual(['payee']);
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
});

test('an interrupted import that replaces the messages of one type also closes their receivers', async () => {
  const bank = new Bank();
  const payers = { ...replace, type: 'payer' };
  const failAtEnd = (pass: string, records: number, total: number): void => {
    if (pass === 'write' && records === total) throw new Error('interrupted');
  };
  await expect(bank.import(inFlight, { ...payers, onProgress: failAtEnd })).rejects.toThrow('interrupted');
  await expect(bank.balances(bob)).rejects.toThrow('An import of "payee" is unfinished');
  await bank.import(inFlight, payers);
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
});

test('an import that its check rejects, and an interrupted restore of one entity, close nothing', async () => {
  const bank = new Bank();
  await bank.import(inFlight);
  await expect(bank.import(atRest)).rejects.toThrow('already exists');
  const restore = { replace: true, type: 'payer', id: 'ann' };
  await expect(bank.import(atRest, restore, true)).rejects.toThrow('interrupted');
  expect(await bank.balances(ann, bob)).toEqual([70, 30]);
});

test('the hook `refuseReplace` stops an import of many entities before it writes anything', async () => {
  const bank = new Bank();
  await bank.import([account(ann, 5), account(bob, 1)]);
  bank.payeeHooks = {
    refuseReplace: (exported, stored) =>
      JSON.stringify(exported) === JSON.stringify(stored) ? undefined : 'no',
  };
  await expect(bank.import([account(ann, 6), account(bob, 2)], replace)).rejects.toThrow(
    "can't be replaced: no",
  );
  expect(await bank.balances(ann, bob)).toEqual([5, 1]);
  await bank.import([account(ann, 6), account(bob, 1)], replace);
  expect(await bank.balances(ann, bob)).toEqual([6, 1]);
});

test('the binary data of an imported message counts its own length', async () => {
  const withData = (length: number): object => ({
    ...credit('ann', 'bob', 0),
    value: { name: 'credit', payload: { $bytes: Buffer.alloc(length).toString('base64') } },
  });
  expect(await new Bank().import([account(ann, 0), withData(990_000)])).toMatchObject({ imported: 2 });
  await expect(new Bank().import([account(ann, 0), withData(1_000_002)])).rejects.toThrow(
    /valueMaxBytes of 10000\d\d, but it has 1000000/,
  );
});
