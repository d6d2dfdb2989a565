import { ActorError, isActorError } from '@actor/core';
import { pluginHost, type PluginHost } from '@actor/core/plugin';
import { type Channel, PendingRequests } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { RaftRpc, type RpcHandler } from '../../src/driver/rpc.ts';
import { bytes, text } from './world.ts';

const timeout = { timeoutMs: 1_000 };

/** Connects two nodes, of which node b serves node a's requests with `handler`. */
async function connectPair(
  handler: RpcHandler,
  frameMaxBytes = 1_048_576,
): Promise<[Simulation, RaftRpc, PluginHost]> {
  const simulation = new Simulation();
  const transport = memory({ fabric: memoryFabric(), frameMaxBytes });
  const [a, b] = ['a', 'b'].map((nodeId) => {
    const runtime = simulation.runtime(nodeId);
    const host = pluginHost({
      nodeId,
      runtime,
      transport,
      clusterName: 'test',
      listen: { host: nodeId, port: 1 },
    });
    return {
      host,
      rpc: new RaftRpc(host.context.channel('calls', 'user'), new PendingRequests(runtime), runtime),
    };
  }) as [{ host: PluginHost; rpc: RaftRpc }, { host: PluginHost; rpc: RaftRpc }];
  b.rpc.serve('propose', handler);
  await simulation.settle(Promise.all([a.host.start(), b.host.start()]));
  await simulation.settle(a.host.addresses.connect(b.host.address()));
  return [simulation, a.rpc, b.host];
}

test('each RPC request resolves with its own response', async () => {
  const [simulation, rpc] = await connectPair(async (request) => bytes(text(request).toUpperCase()));
  const answers = ['one', 'two'].map((request) => rpc.call('b', 'propose', bytes(request), timeout));
  expect((await simulation.settle(Promise.all(answers))).map(text)).toEqual(['ONE', 'TWO']);
});

test.for<[string, () => unknown, string]>([
  [
    'an ActorError',
    () => new ActorError('ACTOR_NOT_LEADER', 'No.', { details: { place: 'c' } }),
    'ACTOR_NOT_LEADER none c',
  ],
  ['any other error', () => new TypeError('oh'), 'ACTOR_REMOTE unknown undefined'],
  // The caller must not mistake the peer's shutdown for its own.
  [
    'a node-stopped error',
    () => new ActorError('ACTOR_NODE_STOPPED', 'Bye.', { outcome: 'unknown' }),
    'ACTOR_LEADERSHIP_LOST unknown undefined',
  ],
])(
  '%s from an RPC handler reaches the caller with a code, an outcome and details',
  async ([, error, expected]) => {
    const [simulation, rpc] = await connectPair(() => Promise.reject(error()));
    const asked = rpc.call('b', 'propose', bytes('one'), timeout).catch((reason: unknown) => reason);
    const rejection = await simulation.settle(asked);
    expect(
      isActorError(rejection) &&
        `${rejection.code} ${rejection.outcome} ${String(rejection.details['place'])}`,
    ).toBe(expected);
  },
);

test('an RPC response that is too large to send rejects with an unknown outcome', async () => {
  const [simulation, rpc] = await connectPair(async () => new Uint8Array(2_000), 1_500);
  const asked = rpc.call('b', 'propose', bytes('one'), timeout).catch((reason: unknown) => reason);
  expect(await simulation.settle(asked)).toMatchObject({ code: 'ACTOR_REMOTE', outcome: 'unknown' });
});

test('an RPC request rejects when it times out or its connection is lost', async () => {
  const [simulation, rpc, b] = await connectPair(() => new Promise(() => {}));
  const late = rpc.call('b', 'propose', bytes('one'), { timeoutMs: 50 }).catch((reason: unknown) => reason);
  expect(await simulation.settle(late)).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'unknown' });
  const lost = rpc.call('b', 'propose', bytes('one'), timeout).catch((reason: unknown) => reason);
  await simulation.settle(b.stop({ deadlineMs: 10 }));
  expect(await simulation.settle(lost)).toMatchObject({ code: 'ACTOR_LINK_LOST', outcome: 'unknown' });
  expect(rpc.linked).toEqual([]);
});

test('a restarted node ignores the response to a request from its previous incarnation', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const sent: Uint8Array[] = [];
  let receive: Parameters<Channel['receive']>[0] = () => {};
  const channel = {
    headBytes: 0,
    sendInPlace: (_: string, head: Uint8Array) => sent.push(head) > 0,
    receive: (listener: typeof receive) => ((receive = listener), () => {}),
    onLink: () => () => {},
  } as unknown as Channel;
  const start = (): RaftRpc => new RaftRpc(channel, new PendingRequests(runtime), runtime);
  const before = start();
  before.call('b', 'propose', bytes('old'), timeout).catch(() => {});
  before.close();
  await simulation.advance(1);
  const answer = start().call('b', 'propose', bytes('new'), timeout);
  const b = { nodeId: 'b', incarnation: 1, address: { host: 'b', port: 1 } };
  for (const [at, head] of sent.entries()) {
    const frame = Buffer.concat([Uint8Array.of(1), head.subarray(1), bytes(at === 0 ? 'late' : 'right')]);
    receive(b, frame);
    // Without `ownFrames`, a transport may reuse its buffer.
    frame.fill(0);
  }
  expect(text(await simulation.settle(answer))).toBe('right');
});
