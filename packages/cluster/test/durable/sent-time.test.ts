import { expect, test } from 'vitest';
import { Box, open } from './harness.ts';

test('each attempt of an outbox message has the time at which it was sent, and a call has none', async () => {
  const { act, register, simulation } = await open();
  const times: (number | undefined)[] = [];
  const failingOnce = register((ctx) => {
    if (times.push(ctx.sentMs) === 1) throw new Error('not yet');
  });
  let sentMs = 0;
  await act((ctx) => {
    sentMs = Math.floor(ctx.now());
    ctx.outbox(Box, 'x').tell.run(failingOnce);
  }, 'sender');
  await simulation.advance(30_000);
  await act((ctx) => void times.push(ctx.sentMs));
  expect(times).toEqual([sentMs, sentMs, undefined]);
});
