import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { PeerClocks } from '../../src/entity-engine/reminders/peer-clocks.ts';
import type { EngineContext } from '../../src/entity-engine/context/engine-context.ts';

test('a node without peers trusts its clock only once the shard table lists no other node', () => {
  let hasOtherHosts = true;
  const clocks = new PeerClocks({
    ...({} as EngineContext),
    nodeId: 'a',
    channel: { send: () => true, receive: () => () => {} },
    features: { offer() {}, onIntroduced() {} } as never,
    peers: () => [],
    hasOtherHosts: () => hasOtherHosts,
    runtime: new Simulation().runtime('a'),
    logger: silentLogger,
  });
  clocks.markJoined();
  expect(clocks.view().status).toBe('unknown');
  hasOtherHosts = false;
  expect(clocks.view().status).toBe('agreed');
});
