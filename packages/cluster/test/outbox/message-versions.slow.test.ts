// Tests outbox messages and reminders that one application version stores and another receives.

import {
  durable,
  type Logger,
  memoryStateStore,
  message,
  protocol,
  silentLogger,
  type StandardSchema,
  tell,
  type Undelivered,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';
import { observedStore } from './bank.ts';
import { defineShop, first, second, third, type Version } from './versioned-shop.ts';

const hourMs = 3_600_000;

/** One node that is deployed repeatedly on the same store. */
class Deploys extends World {
  readonly store = observedStore().store;
  readonly warnings: string[] = [];
  readonly settle = <T>(promise: Promise<T>): Promise<T> => this.simulation.settle(promise);
  #cluster: ClusterManager | undefined;

  constructor() {
    super();
    this.store.stop = () => Promise.resolve();
  }

  /** @param hosted - `sender` knows the shops' protocol without hosting them, and `blind sender` doesn't know it */
  async deploy(version: Version, hosted: 'both' | 'sender' | 'blind sender' | 'receiver' = 'both') {
    if (this.#cluster !== undefined) await this.settle(this.#cluster.stop());
    const warn = (fields: object | string, text = ''): void =>
      void this.warnings.push(`${text} ${JSON.stringify(fields)}`);
    const logger: Logger = { ...silentLogger, warn, child: () => logger };
    const cluster = (this.#cluster = await this.start('a', { joinAddresses: [], logger }));
    const { Shop, Payer, shop, payer } = defineShop(version);
    const options = { store: () => this.store, stateLoss: 'accepted', shards: 1 } as const;
    if (hosted === 'both' || hosted === 'receiver') cluster.entities(shop, options);
    if (hosted === 'sender') cluster.entities(Shop);
    if (hosted !== 'receiver') cluster.entities(payer, options);
    const payers = cluster.entities(Payer);
    return {
      cluster,
      shops: () => cluster.entities(Shop),
      pay: (to: string, sum: number, { from = 'ada', isAnonymous = false } = {}) =>
        this.settle(payers.get(from).ask.pay({ to, sum, isAnonymous })),
      payerBalance: () => this.settle(payers.get('ada').ask.balance()),
      shopBalance: () => this.settle(cluster.entities(Shop).get('open').ask.balance()),
    };
  }

  read(receiver: string) {
    return this.settle(this.store.queue.read(receiver, { limit: 1_000, maxBytes: 1e6 }));
  }

  async contents(receiver: string): Promise<string[]> {
    return (await this.read(receiver)).map(({ content }) => Buffer.from(content).toString());
  }

  /** Leaves a refund of 30 in the queue. */
  async storeRefund(version: Version): Promise<void> {
    await (await this.deploy(version, 'sender')).pay('closed', 30);
    await this.deploy(version, 'receiver');
    await this.simulation.advance(10_000);
  }
}

const schemaOf = (validate: StandardSchema['~standard']['validate']): StandardSchema => ({
  '~standard': { version: 1, vendor: 'test', validate },
});
const amountSchema = schemaOf((value) =>
  typeof value === 'object' ? { value } : { issues: [{ message: 'expected an object' }] },
);
const migrate = (amount: number) => ({ amount });
const broken: Version = { ...second, credit: tell({ version: 2, migrate: (): unknown => JSON.parse('{') }) };

describe('an outbox message', () => {
  test('is stored with its version from version 2 on, and is migrated from every earlier version', async () => {
    const world = new Deploys();
    await (await world.deploy(first, 'sender')).pay('open', 1);
    await (await world.deploy(second, 'sender')).pay('open', 10);
    expect(await world.contents('shop/open')).toEqual([
      '{"name":"credit","payload":1,"onFailure":"refund","isNormalized":true}',
      '{"name":"credit@2","payload":{"amount":10},"onFailure":"refund:credit@2","isNormalized":true}',
    ]);
    const app = await world.deploy(third);
    await app.pay('open', 100);
    await world.simulation.advance(10_000);
    expect(await app.shopBalance()).toBe(111);
  });

  test('is migrated before the schema runs', async () => {
    const world = new Deploys();
    await (await world.deploy(first, 'sender')).pay('open', 1);
    const app = await world.deploy({ ...second, credit: tell(amountSchema, { version: 2, migrate }) });
    await world.simulation.advance(10_000);
    expect(await app.shopBalance()).toBe(1);
  });

  test('of a newer version waits visibly, uses no attempt and holds up only its own sender', async () => {
    const world = new Deploys();
    const newer = await world.deploy(second, 'sender');
    // More than a page of messages wait.
    for (let count = 0; count < 120; count += 1) await newer.pay('open', 1);
    const older = await world.deploy(first);
    await older.pay('open', 1_000);
    await older.pay('open', 5, { from: 'bob' });
    await world.simulation.advance(hourMs);
    expect(await older.shopBalance()).toBe(5);
    expect((await world.read('shop/open')).map(({ attempts }) => attempts)).toEqual(Array(121).fill(0));
    expect(world.warnings.filter((line) => line.includes('was stored as version 2'))).toHaveLength(1);
    expect(older.cluster.health().warnings?.join()).toContain('shop/open');
    const app = await world.deploy(second);
    await world.simulation.advance(10_000);
    expect(await app.shopBalance()).toBe(1_125);
  });

  test('whose migrate throws is retried, and becomes a dead letter with its stored payload', async () => {
    const world = new Deploys();
    await (await world.deploy(first, 'sender')).pay('open', 1, { isAnonymous: true });
    const app = await world.deploy(broken);
    await world.simulation.advance(60_000);
    expect(await world.read('shop/open')).toHaveLength(1);
    await world.simulation.advance(hourMs);
    expect(await app.shopBalance()).toBe(0);
    const [letter] = await world.contents('$dead');
    expect(letter).toContain('{"name":"credit","payload":1,');
    expect(letter).toContain("shop.credit can't be migrated from version 1");
  });

  test('keeps its version as a dead letter, and is migrated when the console retries it', async () => {
    const world = new Deploys();
    await (await world.deploy(second, 'sender')).pay('open', 1, { isAnonymous: true });
    await world.deploy({ ...second, toSum: () => expect.unreachable() });
    await world.simulation.advance(hourMs);
    const { cluster, shopBalance } = await world.deploy(third);
    const store = 'payer@a';
    const { messages } = await world.settle(cluster.askConsole('deadLetters', { store }));
    expect(messages).toMatchObject([{ message: { name: 'credit@2', payload: { amount: 1 } } }]);
    await world.settle(
      cluster.askConsole('retryDeadLetter', { store, messageId: messages[0]?.messageId ?? '' }),
    );
    await world.simulation.advance(10_000);
    expect(await shopBalance()).toBe(1);
  });

  test('whose migrate returns a promise never reaches the handler', async () => {
    const world = new Deploys();
    await (await world.deploy(first, 'sender')).pay('open', 1);
    const credit: Version['credit'] = tell({ version: 2, migrate: () => Promise.reject(new Error('late')) });
    const app = await world.deploy({ ...second, credit });
    await world.simulation.advance(10_000);
    expect(await app.shopBalance()).toBe(0);
    expect(await world.read('shop/open')).toHaveLength(1);
  });
});

describe('the payload inside Undelivered', () => {
  const converting = schemaOf((value) => ({ value: typeof value === 'number' ? { amount: value } : value }));

  test.each([
    ['migrate, from version 1', first, third, 'both'],
    ['migrate, from version 2', second, third, 'both'],
    ['migrate, on a node that does not host the receiver', first, second, 'sender'],
    ['the schema', first, { ...second, credit: tell(converting) }, 'both'],
    ['nothing, on a node without the protocol', first, first, 'blind sender'],
  ] as [string, Version, Version, 'both'][])('is converted by %s', async (_, before, after, hosted) => {
    const world = new Deploys();
    await world.storeRefund(before);
    const app = await world.deploy(after, hosted);
    await world.simulation.advance(10_000);
    expect(await app.payerBalance()).toBe(0);
  });

  test('is not converted again by the migrate of the onFailure message', async () => {
    const world = new Deploys();
    await world.storeRefund(first);
    const refund: Version['refund'] = tell({ version: 5, migrate: () => expect.unreachable() });
    const app = await world.deploy({ ...second, refund });
    await app.pay('closed', 7);
    await world.simulation.advance(10_000);
    expect(await app.payerBalance()).toBe(0);
  });

  const toCents = schemaOf((value) => ({ value: 100 * Number(value) }));
  const capped = schemaOf((value) => ({ value: Math.min(Number(value), 10) }));
  test.each([
    ['computes another unit', toCents, toCents],
    ['normalizes it', capped, capped],
    ['has started to compute another unit', undefined, toCents],
    ['has started to reject it', undefined, amountSchema],
  ])('stays as sent if the schema %s', async (_, before, after) => {
    const world = new Deploys();
    await world.storeRefund({ ...first, credit: tell(before) });
    const app = await world.deploy({ ...first, credit: tell(after) });
    await world.simulation.advance(10_000);
    expect(await app.payerBalance()).toBe(0);
  });

  test('becomes a dead letter if migrate throws', async () => {
    const world = new Deploys();
    await world.storeRefund(first);
    const app = await world.deploy(broken);
    await world.simulation.advance(hourMs);
    expect(await app.payerBalance()).toBe(-30);
    expect(await world.contents('$dead')).toEqual([expect.stringContaining('"failedName":"credit"')]);
  });

  test.each(['both', 'blind sender'] as const)('of a newer version waits (%s)', async (hosted) => {
    const world = new Deploys();
    await world.storeRefund(second);
    const older = await world.deploy(first, hosted);
    await world.simulation.advance(hourMs);
    expect(await older.payerBalance()).toBe(-30);
    const app = await world.deploy(second);
    await world.simulation.advance(10_000);
    expect(await app.payerBalance()).toBe(0);
  });

  test('needs the protocol of a versioned message on the node that stages it', async () => {
    const app = await new Deploys().deploy(second, 'blind sender');
    await expect(app.pay('open', 1)).rejects.toThrow('Pass that protocol to cluster.entities()');
    await app.pay('open', 1, { isAnonymous: true });
    expect(await app.payerBalance()).toBe(-1);
  });

  test('of an earlier release, which names no message, needs the migrate of the onFailure message', async () => {
    const world = new Deploys();
    await world.storeRefund(first);
    for (const { sequence, id, content, ...rest } of await world.read('payer/ada')) {
      const released = Buffer.from(Buffer.from(content).toString().replace(',"failedName":"credit"', ''));
      const replacement = { ...rest, id: 'released', content: released };
      await world.settle(
        world.store.queue.update('payer/ada', [{ kind: 'replace', sequence, id, message: replacement }]),
      );
    }
    const unaware = await world.deploy(second);
    await world.simulation.advance(10_000);
    expect(await unaware.payerBalance()).toBe(-30);
    const refund: Version['refund'] = tell({
      version: 2,
      migrate: (old: Undelivered<number>) => ({ ...old, payload: migrate(old.payload) }),
    });
    const app = await world.deploy({ ...second, refund });
    await world.simulation.advance(60_000);
    expect(await app.payerBalance()).toBe(0);
  });
});

test('a payload with the fields `to` and `failure` is not taken for an Undelivered', async () => {
  const world = new World();
  const cluster = await world.start('a', { joinAddresses: [] });
  const Mailer = protocol('mailer', { send: second.credit, report: tell<object>() });
  const reports: object[] = [];
  const mailer = durable(Mailer, {
    on: {
      send: (ctx) => ctx.outbox(Mailer, 'log').tell.report({ to: ctx.entityId, failure: 'bounced' }),
      report: (_, report) => void reports.push(report),
    },
  });
  cluster.entities(mailer, { store: memoryStateStore(), stateLoss: 'accepted' }).get('ada').tell.send(1);
  await world.simulation.advance(10_000);
  expect(reports).toEqual([{ to: 'ada', failure: 'bounced' }]);
});

describe('a reminder', () => {
  test('is migrated, whether a handler or a handle has set it', async () => {
    const world = new Deploys();
    for (const [version, sum, id] of [
      [first, 1, 'open'],
      [second, 10, 'other'],
    ] as const) {
      const shops = (await world.deploy(version)).shops();
      await world.settle(shops.get(id).ask.creditLater(sum));
      await world.settle(
        shops.remind(id, 'a', { afterMs: 60_000 }, message('credit', version.toPayload(sum))),
      );
    }
    const app = await world.deploy(third);
    await world.simulation.advance(120_000);
    expect(await app.shopBalance()).toBe(3);
    expect(await world.settle(app.shops().get('other').ask.balance())).toBe(30);
    expect(await world.settle(app.shops().reminders('other'))).toEqual([]);
  });

  test('that recurs is migrated once for each occurrence', async () => {
    const world = new Deploys();
    const shops = (await world.deploy(second)).shops();
    await world.settle(shops.remind('open', 'a', { cron: '* * * * *' }, message('credit', { amount: 1 })));
    const app = await world.deploy(third);
    await world.simulation.advance(181_000);
    expect(await app.shopBalance()).toBe(3);
  });

  test('of a newer version is listed as failed, and fires after the next upgrade', async () => {
    const world = new Deploys();
    await world.settle((await world.deploy(second)).shops().get('open').ask.creditLater(1));
    const older = await world.deploy(first);
    await world.simulation.advance(hourMs);
    expect(await older.shopBalance()).toBe(0);
    expect((await world.settle(older.shops().reminders('open')))[0]).toMatchObject({
      message: { name: 'credit@2', payload: { amount: 1 } },
      failures: 0,
      failure: '"credit" was stored as version 2, and this application reads only up to version 1',
    });
    const app = await world.deploy(second);
    await world.simulation.advance(20_000);
    expect(await app.shopBalance()).toBe(2);
  });

  test.each([
    ['a newer version', first, second, { name: 'credit', payload: { amount: 1 } }],
    ['an older version', second, first, { name: 'credit@2', payload: { amount: 1 } }],
    ['a version whose migrate throws', first, broken, { name: 'credit@1', payload: 1 }],
  ])('keeps its meaning if %s lists it and sets it again', async (_, setter, lister, listed) => {
    const world = new Deploys();
    await world.settle((await world.deploy(setter)).shops().get('open').ask.creditLater(1));
    const shops = (await world.deploy(lister)).shops();
    const setAgain = async (): Promise<void> => {
      for await (const { id, name, message: stored } of shops.allReminders()) {
        expect(stored).toEqual(listed);
        await shops.remind(id, name, { afterMs: 60_000 }, stored);
      }
    };
    await world.settle(setAgain());
    const app = await world.deploy(third);
    await world.simulation.advance(120_000);
    expect(await app.shopBalance()).toBe(2);
  });

  test('whose migrate throws is retried like one whose handler throws', async () => {
    const world = new Deploys();
    await world.settle((await world.deploy(first)).shops().get('open').ask.creditLater(1));
    const app = await world.deploy(broken);
    await world.simulation.advance(hourMs);
    expect(await app.shopBalance()).toBe(0);
    const [reminder] = await world.settle(app.shops().reminders('open'));
    expect(reminder).toMatchObject({ failures: 10, failure: expect.stringContaining("can't be migrated") });
  });
});

test('an entity receives the reminders and outbox messages of several earlier versions', async () => {
  const world = new Deploys();
  const older = await world.deploy(second, 'receiver');
  await world.settle(older.shops().get('open').ask.creditLater(1));
  await (await world.deploy(first, 'sender')).pay('open', 10);
  const app = await world.deploy(third);
  await app.pay('closed', 100);
  await world.simulation.advance(120_000);
  expect([await app.shopBalance(), await app.payerBalance()]).toEqual([12, -10]);
  expect(await world.settle(app.shops().reminders('open'))).toEqual([]);
});
