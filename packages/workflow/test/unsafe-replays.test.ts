// Tests that a run becomes stuck where a replay could swap results or compute another value.

import { randomUUID } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { workflow } from '../src/index.ts';
import { jobOf, type JobRun, Wallet, WalletWorld } from './wallet-world.ts';
import { Job, World } from './world.ts';

const unsafe = { code: 'WORKFLOW_STUCK', cause: { code: 'WORKFLOW_UNSAFE' } };
const buyers = ['ann', 'bob'];

describe('a repeated name', () => {
  test.each<[string, (run: JobRun, buyer: string) => unknown]>([
    ['step', (run, buyer) => run.step('pay', () => buyer)],
    ['wait', (run) => run.until('note')],
    ['random id', (run) => run.uuid('order')],
  ])(
    'of a %s makes the run stuck after an await outside run, even if errors are caught',
    async (_, request) => {
      const world = new World();
      const code = jobOf((run) =>
        Promise.allSettled(
          buyers.map(async (buyer, at) => (await world.sleep(10 + at), request(run, buyer))),
        ),
      );
      await expect(world.settle((await world.node('a', code)).get('1').run(''))).rejects.toMatchObject(
        unsafe,
      );
      expect(await world.stored('1')).toContain('unsafe-replays.test.ts');
    },
  );

  test('makes the run stuck if only its replay has to wait, and a retry gives the right results', async () => {
    const world = new World();
    let isCold = false;
    const code = jobOf(async (run) => {
      const paid = await Promise.all(
        buyers.map(async (buyer) => {
          if (isCold && buyer === 'ann') await world.sleep(10);
          return run.step('pay', () => buyer);
        }),
      );
      await run.until('note');
      return paid;
    });
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(1_000);
    isCold = true;
    const one = (await world.deploy(code)).get('1');
    await expect(world.settle(one.tell.note('').then(() => one.result()))).rejects.toMatchObject(unsafe);
    isCold = false;
    expect(await world.settle(one.retry().then(() => one.result()))).toEqual(buyers);
  });

  test('works in a Promise.all and a loop that follow such an await', async () => {
    const world = new World();
    const code = jobOf(async (run) => {
      await world.sleep(10);
      const paid = await Promise.all(buyers.map((buyer) => run.step('pay', () => buyer)));
      for (const buyer of buyers) paid.push(await run.step('pay', () => buyer));
      await run.until('note');
      return paid;
    });
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(1_000);
    const one = (await world.deploy(code)).get('1');
    expect(await world.settle(one.tell.note('').then(() => one.result()))).toEqual([...buyers, ...buyers]);
  });
});

test.each(['has its reply', 'is in flight'])('a changed loop is stuck at a call that %s', async (where) => {
  const world = new WalletWorld();
  const paying = (amounts: number[]) =>
    jobOf(async (run) => {
      for (const cents of amounts) await run.entities(Wallet).get('ann').ask.pay(cents);
      await run.until('note');
    });
  const before = await (where === 'is in flight'
    ? world.node('a', paying([1, 2]))
    : world.boot(paying([1, 2])));
  await world.settle(before.get('1').start(''));
  await world.pass(1_000);
  world.kill('a');
  const changed = (await world.boot(paying([2, 1]))).get('1');
  await expect(world.settle(changed.tell.note('').then(() => changed.result()))).rejects.toMatchObject({
    cause: { code: 'WORKFLOW_CHANGED', message: expect.stringContaining('with another payload') },
  });
  world.kill('a');
  const one = (await world.boot(paying([1, 2]))).get('1');
  await world.settle(one.retry().then(() => one.result()));
  expect(await world.log()).toEqual([-1, -2]);
});

test('a call matches its record although an error in its payload has changed', async () => {
  const world = new WalletWorld();
  const reporting = (message: string) =>
    jobOf(async (run) => {
      const payload = new Error(message) as never;
      await run
        .entities(Wallet)
        .get('ann')
        .ask.pay(payload)
        .catch(() => {});
      return (await run.until('note')).payload;
    });
  await world.settle((await world.boot(reporting('old'))).get('1').start(''));
  await world.pass(1_000);
  world.kill('a');
  const one = (await world.boot(reporting('new'))).get('1');
  expect(await world.settle(one.tell.note('yes').then(() => one.result()))).toBe('yes');
});

describe('the clock and randomness', () => {
  const sources = Object.entries<() => unknown>({
    'Date.now()': () => Date.now(),
    'new Date()': () => new Date(),
    'performance.now()': () => performance.now(),
    'Math.random()': () => Math.random(),
    'crypto.randomUUID()': () => crypto.randomUUID(),
    'randomUUID()': () => randomUUID(),
  });
  const useAll = (): void => sources.forEach(([, use]) => use());

  test.each(sources)(
    '%s outside a step makes the run stuck, even if the error is caught',
    async (name, use) => {
      const world = new World();
      const code = jobOf((run) =>
        run
          .step('first', () => {})
          .then(use)
          .catch(() => {}),
      );
      await expect(world.settle((await world.node('a', code)).get('1').run(''))).rejects.toMatchObject({
        cause: { ...unsafe.cause, message: expect.stringContaining(`calls ${name}`) },
      });
    },
  );

  test("work in steps, in args and in the node's logger, and the globals are restored", async () => {
    const [world, before] = [new World(), [Date, Date.now, Math.random, new Date().constructor]];
    let lines = 0;
    world.logger = { ...world.logger, info: () => (useAll(), void (lines += 1)), child: () => world.logger };
    const code = workflow(Job, async (run) => {
      await run.step('draw', useAll);
      const linesBefore = lines;
      world.cluster('a').system.logger.info('drawn');
      return [lines - linesBefore, new Date(0).constructor === Date];
    });
    const one = (await world.node('a', code, { args: useAll } as never)).get('1');
    expect(await world.settle(one.run(''))).toEqual([1, true]);
    expect([Date, Date.now, Math.random, new Date().constructor]).toEqual(before);
  });

  test('work in the console, as that of a test runner needs', async () => {
    const [world, log] = [new World(), vi.spyOn(console, 'log').mockImplementation(useAll)];
    const code = jobOf(() => console.log('started'));
    await expect(world.settle((await world.node('a', code)).get('1').run(''))).resolves.toBeUndefined();
    expect(log).toHaveBeenCalledExactlyOnceWith('started');
    log.mockRestore();
  });

  test('are not checked in production', async () => {
    const world = new World();
    const runs = await world.node('a', jobOf(useAll));
    Object.assign(world.cluster('a').system.runtime, { isDevelopment: false });
    await expect(world.settle(runs.get('1').run(''))).resolves.toBeUndefined();
  });
});
