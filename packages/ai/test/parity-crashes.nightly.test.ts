import { expect, test } from 'vitest';
import { tonightsShare } from '../../testkit/test/rotation.mjs';
import { expectSame, withChat, withPlainSdk } from './parity/sides.ts';
import { rows } from './parity/table.ts';

test.each(rows)('with a crash after each write, %s (%s)', async (_, provider, one) => {
  const plain = await withPlainSdk(one, provider);
  const { writes } = await withChat(one, provider);
  for (const [index, write] of tonightsShare([...writes.entries()])) {
    try {
      const crashed = await withChat(one, provider, { index, writes });
      expect(crashed.writes[index]).toBe(write);
      expectSame(one, { ...plain, ...one.differsAfterCrash?.(plain, crashed.outcome) }, crashed.outcome);
    } catch (error) {
      (error as Error).message = `After write ${index} (${write}): ${(error as Error).message}`;
      throw error;
    }
  }
});
