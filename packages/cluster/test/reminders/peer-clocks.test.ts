import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { clockProtocol, PeerClocks } from '../../src/entity-engine/reminders/peer-clocks.ts';
import { fakeChannel } from '../fake-channel.ts';
import type { EngineContext } from '../../src/entity-engine/context/engine-context.ts';

test('a node without peers trusts its clock only once the shard table lists no other node', () => {
  let hasOtherHosts = true;
  const clocks = new PeerClocks({
    ...({} as EngineContext),
    nodeId: 'a',
    ...fakeChannel(clockProtocol).context,
    peers: () => [],
    hasOtherHosts: () => hasOtherHosts,
    runtime: new Simulation().runtime('a'),
  });
  clocks.markJoined();
  expect(clocks.view().status).toBe('unknown');
  hasOtherHosts = false;
  expect(clocks.view().status).toBe('agreed');
});
