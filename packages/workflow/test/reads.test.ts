// A run reads the view of an entity, and stores the value with its next write.

import { ActorError, ask, durable, isRefusal, protocol, refuse, type StateStore, view } from '@actor/core';
import { expect, test } from 'vitest';
import { fits, type Workflow } from '../src/index.ts';
import { createWallet, jobOf, type JobRun, pay, WalletWorld } from './wallet-world.ts';
import { type Job, never } from './world.ts';

const Shop = protocol('shop', {
  setPrice: ask<number>(),
  price: view<void, number, { closed: void }>(),
  askPrice: ask<void, number>(),
  text: view<number, string>(),
});

const shop = durable(Shop, {
  state: () => ({ cents: 10 }),
  views: {
    price({ state }) {
      if (state.cents === 0) throw refuse(Shop, 'closed');
      return state.cents;
    },
    text: (_, length) => 'x'.repeat(length),
  },
  on: { setPrice: ({ state }, cents) => void (state.cents = cents), askPrice: ({ state }) => state.cents },
});

const shopOf = (run: JobRun) => run.entities(Shop).get('main');

async function payPrice(run: JobRun): Promise<number> {
  const cents = await shopOf(run).read.price();
  await pay(run, cents);
  return cents;
}

const buy = jobOf(payPrice);

class ShopWorld extends WalletWorld {
  open(code: Workflow<(typeof Job)['messages']>) {
    return this.start('a', () => {
      this.hostWallet();
      this.hostShop();
      return this.host('a', code);
    });
  }

  hostShop(): void {
    this.cluster('a').entities(shop, { store: this.store('a'), shards: 1 });
  }

  setPrice(cents: number): Promise<void> {
    return this.settle(this.cluster('a').entities(Shop).get('main').ask.setPrice(cents));
  }

  async reopen(code: Workflow<(typeof Job)['messages']>) {
    this.kill('a');
    return this.open(code);
  }
}

test('a read costs no write of the run or of the entity', async () => {
  const world = new ShopWorld();
  world.watchedTypes.push('shop');
  const run = (await world.open(buy)).get('1');
  expect(await world.settle(run.run(''))).toBe(10);
  expect(world.writes).toEqual(['job/1', 'job/1']);
  expect(await fits(buy, await world.settle(run.history()))).toEqual({ ok: true });
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'a run pays the price that it returns, if the price changes during a crash at point %i',
  async (point) => {
    const world = new ShopWorld();
    const code = jobOf(async (run) => {
      await run.until('note');
      return payPrice(run);
    });
    const run = (await world.open(code)).get('1');
    await world.settle(run.start(''));
    world.watchedTypes.push('wallet');
    let changes = 0;
    world.onChange = () => void ((changes += 1) === point && world.kill('a'));
    run.tell.note('go', { key: 'once' }).catch(() => {});
    await world.pass(1_000);
    world.onChange = undefined;
    const again = (await world.reopen(code)).get('1');
    await world.setPrice(20);
    await world.settle(again.tell.note('go', { key: 'once' }).catch(() => {}));
    // Only the first crash is between the read and the next write.
    const cents = point === 1 ? 20 : 10;
    expect([await world.settle(again.result()), await world.log()]).toEqual([cents, [-cents]]);
  },
);

test('no step or reply that depends on a read leaves before the read is stored', async () => {
  const world = new ShopWorld();
  const seen: unknown[] = [];
  const code = jobOf(async (run) => {
    const { reply } = await run.until('price');
    const cents = await shopOf(run).read.price();
    reply(cents);
    await run.step('show', () => void seen.push(cents));
  });
  const run = (await world.open(code)).get('1');
  await world.settle(run.start(''));
  world.losesWrite = () => true;
  const replied = run.ask.price('').then((cents) => seen.push(cents));
  await world.pass(1_000);
  await world.setPrice(20);
  await world.pass(1_000);
  world.losesWrite = () => false;
  await world.settle(Promise.all([replied, run.result()]));
  expect(seen).toEqual([20, 20]);
});

test.each(['acknowledged', 'lost'])(
  "a read sees the run's own call, whose write is stored long before its reply from the store is %s",
  async (fate) => {
    const world = new ShopWorld();
    const code = jobOf(async (run) => {
      await Promise.all([shopOf(run).ask.setPrice(20), pay(run, 1)]);
      return shopOf(run).read.price();
    });
    let isSlow = true;
    // The wallet's reply makes the run read its queue, which then has the shop's reply too.
    const runs = await world.start('a', (cluster) => {
      const inner = world.store('a')();
      const save: StateStore['save'] = async (key, ...rest) => {
        if (key === 'wallet/ann') await world.sleep(100);
        await inner.save(key, ...rest);
        if (key !== 'shop/main' || !isSlow) return;
        isSlow = false;
        await world.sleep(3_000);
        if (fate === 'lost') throw new ActorError('ACTOR_STORAGE_IO', 'lost', { outcome: 'unknown' });
      };
      const store = (): StateStore => ({ ...inner, save });
      cluster.entities(shop, { store, shards: 1 });
      cluster.entities(createWallet(), { store, shards: 1 });
      return world.host('a', code, { store });
    });
    expect(await world.settle(runs.get('1').run(''))).toBe(20);
  },
);

test('a read lets no handler see a change whose statements can still fail', async () => {
  const world = new ShopWorld();
  const Till = protocol('till', {
    invoice: ask<number>(),
    add: ask<number, number>(),
    total: view<void, number>(),
  });
  const till = durable(Till, {
    state: () => ({ total: 0 }),
    views: { total: ({ state }) => state.total },
    on: {
      invoice(ctx, cents) {
        ctx.state.total += cents;
        ctx.joinCommit(
          (body) => body(undefined, undefined),
          () => world.sleep(1_000).then(() => Promise.reject(new Error('duplicate invoice'))),
        );
      },
      add: ({ state }, cents) => (state.total += cents),
    },
  });
  const runs = await world.start('a', (cluster) => {
    const store = (): StateStore => ({ ...world.otherStore('a')(), saveWithin: never });
    cluster.entities(till, { store, shards: 1 });
    return world.host(
      'a',
      jobOf((run) => run.entities(Till).get('1').read.total()),
    );
  });
  const calls = world.cluster('a').entities(Till).get('1').ask;
  await world.settle(calls.add(1));
  const failure = calls.invoice(100).catch((error: unknown) => error);
  await world.settle(runs.get('1').start(''));
  expect(await world.settle(calls.add(1))).toBe(2);
  expect(await failure).toMatchObject({ cause: { message: 'duplicate invoice' } });
  expect(await world.settle(runs.get('1').result())).toBeOneOf([1, 2]);
});

test('a run that starts with a read is rejected by a full store, like any other', async () => {
  const world = new ShopWorld();
  const run = (await world.open(buy)).get('1');
  world.isStoreFull = true;
  const error = await world.settle(run.start('').catch((thrown: unknown) => thrown));
  world.isStoreFull = false;
  await world.pass(5_000);
  expect([error, await world.settle(run.status()), await world.log()]).toMatchObject([
    { code: 'ACTOR_STORAGE_FULL', outcome: 'none' },
    { state: 'new' },
    [],
  ]);
});

test('a refusal is final, and a value that is too large makes the run stuck', async () => {
  const world = new ShopWorld();
  const runs = await world.open(
    jobOf((run, input) =>
      input === 'large'
        ? shopOf(run).read.text(200_000)
        : shopOf(run)
            .read.price()
            .catch((error: unknown) => isRefusal(error, Shop, 'closed')),
    ),
  );
  await world.setPrice(0);
  expect(await world.settle(runs.get('1').run(''))).toBe(true);
  await expect(world.settle(runs.get('2').run('large'))).rejects.toMatchObject({
    code: 'WORKFLOW_STUCK',
    cause: { code: 'WORKFLOW_TOO_LARGE' },
  });
});

test('while the entity is down, a run starts, is found and can be cancelled, and it never becomes stuck', async () => {
  const world = new ShopWorld();
  const runs = await world.boot(buy);
  await world.settle(Promise.all(['1', '2'].map((id) => runs.get(id).start(''))), 300);
  await world.settle(runs.get('2').cancel());
  await expect(world.settle(runs.get('2').result(), 100)).rejects.toMatchObject({
    code: 'WORKFLOW_CANCELLED',
  });
  await world.pass(150_000);
  // The run is `running` during an attempt, and the jitter of its backoff decides when those are.
  const isBackingOff = async () => (await world.settle(runs.get('1').status())).state === 'sleeping';
  for (let seconds = 0; seconds < 60 && !(await isBackingOff()); seconds += 1) await world.pass(1_000);
  const { items } = await world.settle(runs.find({ where: { state: 'sleeping' } }));
  expect(items).toMatchObject([{ id: '1', step: 'shop.price main' }]);
  world.hostShop();
  expect(await world.settle(runs.get('1').result({ timeoutMs: 100_000 }))).toBe(10);
});

test('a read that loses a race delays neither the end nor the next round', async () => {
  const world = new ShopWorld();
  const runs = await world.boot(
    jobOf(async (run, input) => {
      await Promise.race([shopOf(run).read.price(), run.sleep('patience', 50)]);
      return input === 'first' ? run.again('second') : 'gave up';
    }),
  );
  expect(await world.settle(runs.get('1').run('first'), 200)).toBe('gave up');
});

test('jobs of a batch can read', async () => {
  const world = new ShopWorld();
  const runs = await world.open(buy);
  const runIds = await world.settle(runs.startAll(['', '']));
  expect(await world.settle(Promise.all(runIds.map((id) => runs.get(id).result())))).toEqual([10, 10]);
  expect(await world.log()).toEqual([-10, -10]);
});

test.each([true, false])('a deploy can exchange a read and an ask (reads first: %s)', async (readsFirst) => {
  const world = new ShopWorld();
  const codeThat = (reads: boolean) =>
    jobOf(async (run) => {
      const { ask: calls, read } = shopOf(run);
      const cents = await (reads ? read.price : calls.askPrice)(undefined, { name: 'price' });
      await run.until('note');
      return cents;
    });
  await world.settle((await world.open(codeThat(readsFirst))).get('1').start(''));
  await world.pass(1_000);
  await world.setPrice(20);
  const run = (await world.reopen(codeThat(!readsFirst))).get('1');
  await world.settle(run.tell.note(''));
  expect(await world.settle(run.result())).toBe(10);
});

test('a run is stuck if changed code reads with other parameters than the history has', async () => {
  const world = new ShopWorld();
  const reading = (lengths: number[]) =>
    jobOf(async (run) => {
      for (const length of lengths) await shopOf(run).read.text(length);
      await run.until('note');
    });
  await world.settle((await world.open(reading([1, 2]))).get('1').start(''));
  await world.pass(1_000);
  const run = (await world.reopen(reading([2, 1]))).get('1');
  expect(await fits(reading([2, 1]), await world.settle(run.history()))).toMatchObject({ ok: false });
  await expect(world.settle(run.tell.note('').then(() => run.result()))).rejects.toMatchObject({
    cause: { code: 'WORKFLOW_CHANGED', message: expect.stringContaining('other parameters') },
  });
});
