import { ask, protocol, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { type Body, outcomeOf } from './outcome-of.ts';
import { day, Job } from './world.ts';

describe('an order', () => {
  const Parcel = protocol('parcel', { run: ask<string, string>(), lost: tell() });
  const Order = protocol('order', {
    run: ask<{ items: string[] }, string>(),
    price: ask<{ coupon: string }, number>(),
    approved: tell<{ by: string }>(),
  });
  /** The effects by idempotency key, as an external service would store them. */
  const done = new Map<string, string>();
  const effect =
    (text: string) =>
    ({ key }: { key: string }) => (done.set(key, text), text);
  const undo =
    (text: string) =>
    (result: unknown, { undoKey }: { undoKey: string }) =>
      done.set(undoKey, `${text} ${String(result)}`);
  const parcel = workflow(Parcel, async (run, paid) => {
    await run.step('label', effect('label'), { undo: undo('void') });
    if (await run.until('lost', { timeoutMs: day })) throw run.cancel('lost');
    return `shipped, ${paid}`;
  });
  const order = workflow(Order, async (run, { items }) => {
    const { payload, reply } = await run.until('price');
    reply(payload.coupon === 'xmas' ? 900 : 1_000);
    const paid = await run.step('pay', effect('paid'), { undo: undo('refund') });
    await Promise.all(items.map((item) => run.step(`pack ${item}`, effect(item))));
    await run.sleep('cool-off', 7 * day);
    if ((await run.until('approved', { timeoutMs: day })) === undefined) throw run.cancel('nobody approved');
    const shipped = await run.child('parcel', Parcel, paid, { id: 'p', undo: undo('recall') });
    await run.sleep('returns', day);
    return shipped;
  });
  const packed = ['paid', 'ink', 'pen'];

  test.each([
    ['is shipped', 'approve', 'shipped, paid', [...packed, 'label']],
    ['is undone if it is not approved', '', 'nobody approved', [...packed, 'refund paid']],
    [
      'cancels its child before undoing its own steps',
      'approve cancel',
      'changed my mind',
      [...packed, 'label', 'void label', 'refund paid'],
    ],
    [
      'undoes a child that is done',
      'approve wait cancel',
      'changed my mind',
      [...packed, 'label', 'recall shipped, paid', 'refund paid'],
    ],
    [
      'is cancelled when its child is cancelled',
      'approve lose',
      '"parcel" was cancelled: lost',
      [...packed, 'label', 'void label', 'refund paid'],
    ],
  ])('an order workflow %s, even after a crash at any storage write', async (_, plan, end, effects) => {
    const { crashes } = await testWorkflow(
      order,
      async (orders, { sleep, runsOf }) => {
        done.clear();
        const one = orders.get('7');
        await one.start({ items: ['ink', 'pen'] });
        expect(await one.ask.price({ coupon: 'xmas' })).toBe(900);
        if (plan.includes('approve')) await one.tell.approved({ by: 'ann' });
        await sleep(7.5 * day + (plan.includes('wait') ? day : 0));
        if (plan.includes('cancel')) await one.cancel('changed my mind');
        if (plan.includes('lose')) await runsOf(Parcel).get('p').tell.lost();
        expect(await one.result().catch(({ message }) => message)).toContain(end);
        expect([...done.values()]).toEqual(effects);
      },
      { crashes: true, others: [parcel] },
    );
    expect(crashes).toBeGreaterThan(6);
  });
});

describe('a run', () => {
  test('a schedule starts a run at each occurrence, despite crashes, until it is cancelled', async () => {
    const keys = new Map<string, string>();
    const code = workflow(Job, (run, to) =>
      run.step('send', ({ key }) => void keys.set(key, `${to} ${run.scheduledMs}`)),
    );
    await testWorkflow(
      code,
      async (runs, { sleep }) => {
        keys.clear();
        const digest = runs.get('digest');
        const announced: string[] = [];
        for (const to of ['all', 'some']) {
          await digest.every({ cron: '0 9 * * MON', timezone: 'Europe/Berlin' }, to);
          const { input, dueMs = NaN } = await digest.status();
          expect(input).toBe(to);
          announced.push(`${to} ${dueMs}`);
          await sleep(7 * day);
        }
        await expect(digest.start('')).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
        await digest.cancel();
        await sleep(7 * day);
        expect([...keys.values()]).toEqual(announced);
      },
      { crashes: true },
    );
  });
});

describe('size limits and invalid use', () => {
  test.each<[string, Body, string]>([
    [
      'more than 1,000 steps',
      async (run) => {
        for (;;) await run.step('more', () => {}).catch(() => {});
      },
      'exceeds the limit of 1000 steps',
    ],
    [
      'more than 4 MB',
      async (run) => {
        for (;;) await run.step('more', () => 'x'.repeat(90_000)).catch(() => {});
      },
      'limited to 4000000 bytes',
    ],
    [
      'a result that is not plain data',
      (run) => run.step('get', () => () => {}),
      'The result of "get" can\'t be stored',
    ],
    [
      'a nested step',
      (run) => run.step('outer', async () => (await Promise.resolve(), run.sleep('inner', 1))),
      '"inner" was requested inside of a step',
    ],
    ['a step without a name', (run) => run.step('', () => {}), 'name'],
    ['a misspelt option', (run) => run.step('a', () => {}, { retries: 3 } as never), 'retries'],
    [
      'a limit without atOnce or perSecond',
      (run) => run.step('a', () => {}, { limit: { name: 'x' } }),
      'limit.atOnce',
    ],
    [
      'a sleep with an invalid duration',
      (run) => run.sleep('a', Number.NaN),
      'a number of milliseconds or a Date',
    ],
    ['a wait for an unknown message', (run) => run.until('nothing' as never), 'a message of "job"'],
  ])('a run with %s is stuck, and the error says why', async (_, body, message) => {
    expect(await outcomeOf(body, [new RegExp(message)])).toMatchObject({
      state: 'stuck',
      error: { message: expect.stringContaining(message) },
    });
  });
});
