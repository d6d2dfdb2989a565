import { test } from 'vitest';
import { expectSame, withChatOnLoopback, withPlainSdk } from './parity/sides.ts';
import { allRows } from './parity/table.ts';

test.each(allRows)('as with the plain SDK over loopback, %s (%s)', async (_, provider, one) => {
  expectSame(one, await withPlainSdk(one, provider, 'loopback'), await withChatOnLoopback(one, provider));
});
