// Tests how a client and a gateway agree on a version of the protocol over a WebSocket.
import { reliable } from '@actor/client';
import { live } from '@actor/client/live';
import { previousProtocolVersion, protocolVersion } from '@actor/client/wire';
import type { Protocol, ViewSpec } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { collectStream, World } from './world.ts';

const mismatch = { code: 'ACTOR_PROTOCOL_MISMATCH', retryable: false };
const tooOld = {
  ...mismatch,
  message: expect.stringContaining('Reload the page, or upgrade the client.'),
  details: { reason: 'client-too-old' },
};

test('the client announces its version', async () => {
  const world = await World.of();
  await world.settle(world.client().lobby.ask.me());
  expect(JSON.parse(world.wire.up[0] ?? '')).toMatchObject({ hello: 1, version: protocolVersion });
});

test.each([
  [undefined, 8],
  [previousProtocolVersion, previousProtocolVersion],
  [protocolVersion, protocolVersion],
  [protocolVersion + 1, protocolVersion],
])(
  'a hello with the version %s opens a connection of version %i, also through a relay',
  async (version, used) => {
    const world = await World.of('ab');
    const hello = { hello: 1, token: 'ada', version };
    world.internet.only = 'a';
    const { session, frames } = await world.raw(hello);
    const identity = frames('welcome')[0]?.['identity'];
    world.internet.only = 'b';
    const relayed = await world.raw({ ...hello, session, identity, seen: 0 });
    for (const welcomes of [frames('welcome'), relayed.frames('welcome')])
      expect(welcomes).toMatchObject([{ welcome: session, version: used }]);
  },
);

test.each(['9', 8.5, null, {}])('a hello with the version %j is refused', async (version) => {
  const world = await World.of();
  const { frames } = await world.raw({ hello: 1, token: 'ada', version });
  expect(frames()).toMatchObject([{ refused: 1, code: 'ACTOR_PAYLOAD_INVALID', retryable: false }]);
});

test('a client that is too old fails everything with an error that says to reload, and does not reconnect', async () => {
  const world = await World.of();
  const authenticate = vi.spyOn(world, 'authenticate');
  const runtime = world.simulation.runtime('page');
  const OldSocket = function () {
    const { socket } = world.internet.dial(runtime);
    const send = socket.send.bind(socket);
    socket.send = (text) => send(text.replace(/"version":\d+/, `"version":${previousProtocolVersion - 1}`));
    return socket;
  } as never;
  const { client, lobby } = world.client({ runtime, WebSocket: OldSocket, token: () => 'ada' });
  const view = live(client.ref<Protocol<{ size: ViewSpec<void, number> }>>('room')).size();
  view.subscribe(() => {});
  const lines = collectStream(lobby.stream.lines({ after: 0 }, { resume: () => ({ after: 0 }) }));
  const calls = [
    lobby.ask.say('hi'),
    reliable(lobby).tell.post('pay'),
    client.subscribe('prices', () => {}).ready,
  ];
  const errors = await world.settle(Promise.all(calls.map((call) => call.catch((error: unknown) => error))));
  await world.pass(120_000);
  expect([...errors, lines.error, view.current.error, client.lastError]).toMatchObject(
    Array(6).fill({ ...tooOld, outcome: 'none' }),
  );
  expect([client.status, world.internet.wires.length, world.texts]).toEqual(['refused', 1, []]);
  expect(authenticate).not.toHaveBeenCalled();
});

test.each([
  ['announces an old version', { version: previousProtocolVersion - 1, sent: 0, identity: 'ada' }],
  ['announces none, and lacks a field of version 8', {}],
])('a client sends no call to a gateway that %s, and does not reconnect', async (_, fields) => {
  const world = await World.of();
  const limits = { frameMaxBytes: 65_536, windowBytes: 65_536, beatMs: 25_000 };
  world.service().accept = (connection) =>
    connection.send(JSON.stringify({ welcome: 'old', seen: 0, ...limits, ...fields }));
  const { client, lobby } = world.client();
  expect(await world.failure(lobby.ask.say('pay'))).toMatchObject({
    ...mismatch,
    outcome: 'none',
    message: expect.stringContaining('The gateway is too old'),
  });
  await world.pass(120_000);
  expect([client.status, world.internet.wires.length]).toEqual(['refused', 1]);
  expect(world.wire.up.join()).not.toContain('pay');
});

test('from version 9, a hello that resumes a session must have an identity', async () => {
  const world = await World.of();
  const hello = { hello: 1, token: 'ada', version: 9 };
  const { session } = await world.raw(hello);
  const { frames } = await world.raw({ ...hello, session, seen: 0 });
  expect(frames()).toMatchObject([{ refused: 1, code: 'ACTOR_BAD_FRAME', retryable: false }]);
});
