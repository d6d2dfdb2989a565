import { expect, onTestFinished, test, vi } from 'vitest';
import { open } from './harness.ts';

test('under fake timers, a simulated entity stores a date and sends it in a message', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { act, stored, settle, witness } = await open();
  await act((ctx) => ctx.state.list.push(new Date(7)));
  expect((await stored()).list).toEqual([new Date(7)]);
  expect(await settle(witness.ask.echo(new Date(8)))).toEqual(new Date(8));
});
