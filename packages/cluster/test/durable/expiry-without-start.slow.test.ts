// Tests that an entity past its deadline keeps its data for as long as a fault holds up the work that may renew it.

import { message } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Box, type Context, open, type Setup } from './harness.ts';

const hourMs = 3_600_000;

async function openBroken(fault: 'start' | 'state' | 'handler', work: 'reminder' | 'cron' | 'outbox') {
  const code = { isBroken: false };
  const failIn = (place: typeof fault): void => {
    if (code.isBroken && place === fault) throw new Error('broken');
  };
  const definition: Setup['definition'] =
    fault === 'state'
      ? { apply: (state, n) => void (n === 100 && failIn('state'), (state.n += n)) }
      : { onStart: (ctx) => void (ctx.state.n >= 100 && failIn('start')) };
  const box = await open({ definition });
  const renew = box.register((ctx: Context) => {
    failIn('handler');
    ctx.deleteAfter(null);
  });
  await box.act((ctx) => ctx.deleteAfter(100_000));
  box.boxes.get('x').tell.add(100);
  const send = box.register((ctx: Context) => ctx.outbox(Box, 'x').tell.run(renew));
  const time = work === 'cron' ? { cron: '0 * * * * *' } : { afterMs: 30_000 };
  await box.act(
    (ctx) => ctx.remind('renew', time, message('run', work === 'outbox' ? send : renew)),
    work === 'outbox' ? 'sender' : 'x',
  );
  await box.simulation.advance(20_000);
  code.isBroken = true;
  await box.simulation.advance(1.5 * hourMs);
  return { box, code };
}

describe.each([
  ['start', 'reminder'],
  ['start', 'outbox'],
  ['state', 'reminder'],
  ['state', 'outbox'],
  ['handler', 'reminder'],
  ['handler', 'cron'],
] as const)('with a faulty %s and a waiting renewal by %s, an entity past its deadline', (fault, work) => {
  test('is renewed after the fix', async () => {
    const { box, code } = await openBroken(fault, work);
    code.isBroken = false;
    await resolveFailed(box, false);
    await box.simulation.advance(120_000);
    expect([(await box.stored()).n, await box.settle(box.boxes.expiresAt('x'))]).toEqual([100, undefined]);
  });

  test('can be deleted', async () => {
    const { box } = await openBroken(fault, work);
    await box.settle(box.boxes.delete('x'));
    expect(await box.settle(box.boxes.expiresAt('x'))).toBeUndefined();
  });

  if (work !== 'reminder') return;
  test('expires once the reminder is discarded', async () => {
    const { box } = await openBroken(fault, work);
    expect(await resolveFailed(box, true)).toBe(1);
    await box.simulation.advance(60_000);
    expect(await box.settle(box.boxes.exists('x'))).toBe(false);
  });
});

/** Retries or discards the failed reminders as an operator does, and resolves with their number. */
async function resolveFailed(box: Awaited<ReturnType<typeof open>>, discards: boolean): Promise<number> {
  const { cluster } = box;
  const { items } = await box.settle(cluster.askConsole('findWork', { isFailed: true }));
  for (const item of items) {
    if (!('id' in item) || item.kind !== 'reminder') continue;
    const request = { kind: item.type, id: item.id, name: item.name, occurrence: item.failure?.key ?? '' };
    await box.settle(cluster.askConsole('resolveReminder', { ...request, discards }));
  }
  return items.length;
}
