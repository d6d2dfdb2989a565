import { expect, test } from 'vitest';
import { CallProgress, isLate } from '../src/primitives/progress.ts';

test('an operation that hangs is late although later ones end', () => {
  const calls = new CallProgress();
  const hanging = calls.start();
  const before = calls.progress;
  calls.end(calls.start());
  expect(isLate(calls.progress, before)).toBe(true);
  calls.end(hanging);
  expect(isLate(calls.progress, before)).toBe(false);
});
