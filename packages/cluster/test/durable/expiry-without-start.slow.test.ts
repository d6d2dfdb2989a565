// Tests the expiry of an entity that can't start while earlier work waits for it.

import { message } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Box, type Context, open, type Setup } from './harness.ts';

type Opened = Awaited<ReturnType<typeof open>>;

describe('an entity that cannot start', () => {
  const hourMs = 3_600_000;
  const earlierWork: [string, (box: Opened) => Promise<unknown>][] = [
    ['a reminder', (box) => box.act((ctx) => ctx.remind('add', { afterMs: 30_000 }, message('add', 1)))],
    [
      'an outbox message',
      async (box) => {
        const send = box.register((ctx: Context) => ctx.outbox(Box, 'x').tell.add(1));
        await box.act((ctx) => ctx.remind('send', { afterMs: 30_000 }, message('run', send)), 'sender');
      },
    ],
  ];
  const faults: [string, (fail: () => void) => Setup['definition']][] = [
    ['its onStart throws', (fail) => ({ onStart: (ctx) => void (ctx.state.n >= 100 && fail()) })],
    [
      'its state is unreadable',
      (fail) => ({ apply: (state, n) => void (n === 100 && fail(), (state.n += n)) }),
    ],
  ];

  describe.each(faults)('because %s', (_fault, define) => {
    async function openBroken(addWork: (box: Opened) => Promise<unknown>) {
      const fault = { isActive: false };
      const fail = (): void => {
        if (fault.isActive) throw new Error('broken');
      };
      const box = await open({ definition: define(fail)! });
      await box.act((ctx) => ctx.deleteAfter(60_000));
      box.boxes.get('x').tell.add(100);
      await addWork(box);
      await box.simulation.advance(20_000);
      fault.isActive = true;
      return { box, fault };
    }

    test.each(earlierWork)('expires after an hour although %s waits', async (work, addWork) => {
      const { box } = await openBroken(addWork);
      await box.simulation.advance(hourMs - 60_000);
      expect(await box.settle(box.boxes.expiresAt('x'))).toBeDefined();
      await box.simulation.advance(300_000);
      expect(await box.settle(box.boxes.expiresAt('x'))).toBeUndefined();
      // An outbox message is never dropped: it reaches the fresh entity.
      expect((await box.stored()).n).toBe(work === 'a reminder' ? 0 : 1);
      expect(box.warnings.filter((line) => /expired entity/.test(String(line['message'])))).toHaveLength(1);
    });
  });

  test('is renewed by an earlier reminder if it recovers within the hour', async () => {
    let isBroken = false;
    const onStart = (): void => {
      if (isBroken) throw new Error('broken');
    };
    const box = await open({ definition: { onStart } });
    const renew = box.register((ctx: Context) => ctx.deleteAfter(null));
    await box.act((ctx) => {
      ctx.state.n = 5;
      ctx.deleteAfter(60_000);
      ctx.remind('renew', { afterMs: 30_000 }, message('run', renew));
    });
    await box.simulation.advance(20_000);
    isBroken = true;
    await box.simulation.advance(hourMs - 60_000);
    isBroken = false;
    await box.simulation.advance(300_000);
    expect((await box.stored()).n).toBe(5);
  });
});
