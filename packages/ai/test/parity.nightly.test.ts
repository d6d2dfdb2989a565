import { test } from 'vitest';
import { expectSame, withChat, withPlainSdk } from './parity/sides.ts';
import { rows } from './parity/table.ts';

test.each(rows)('as with the plain SDK, %s (%s)', async (_, provider, one) => {
  expectSame(one, await withPlainSdk(one, provider), (await withChat(one, provider)).outcome);
});
