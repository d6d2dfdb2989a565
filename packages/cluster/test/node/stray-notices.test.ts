import { silentLogger } from '@actor/core';
import type { Channel } from '@actor/core/plugin';
import { expect, test, vi } from 'vitest';
import { StrayNotices } from '../../src/node/stray-notices.ts';

test('a notice is repeated at most once a second, because its refusal causes the next one', () => {
  let nowMs = 0;
  const send = vi.fn<Channel['send']>(() => true);
  const notices = new StrayNotices({
    channel: () => ({ send, receive() {} }) as unknown as Channel,
    handshakes: { linkVersion: () => 9 },
    logger: silentLogger,
    runtime: { monotonicMs: () => nowMs },
    peers: () => ['b'],
    onNotice() {},
  });
  for (; nowMs < 2_500; nowMs += 10) notices.send({ foundedMs: 1, address: { host: 'c.test', port: 1 } });
  expect(send).toHaveBeenCalledTimes(3);
});
