import { expect, test } from 'vitest';
import { LazyResult } from '../src/primitives/lazy-result.ts';

test.each(['before', 'after'])(
  'a promise that is requested %s the result resolves with the first value',
  async (when) => {
    const result = new LazyResult<number>();
    const early = when === 'before' ? result.promise : undefined;
    expect(result.isSettled).toBe(false);
    result.settle(1);
    result.settle(2);
    expect([result.isSettled, await (early ?? result.promise)]).toEqual([true, 1]);
  },
);
