import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { encodeFrame } from '../../src/codec/message-frame.ts';
import { ConsoleChannel, consoleProtocol } from '../../src/node/console-channel.ts';
import { fakeChannel } from '../fake-channel.ts';

/** Creates a console channel with the peers `b` and `c`. The reply to a request is a string whose length is the request's name. */
function createChannel(simulation = new Simulation({ seed: 1 }), name = 'a') {
  const channel = fakeChannel(consoleProtocol, 1_024);
  for (const nodeId of 'bc') channel.introduce(nodeId);
  const answer = async (name: string) => 'x'.repeat(Number(name));
  const consoleChannel = new ConsoleChannel({
    ...channel.context,
    runtime: simulation.runtime(name),
    answer,
  });
  const firstRequestId = (): number => channel.sent[0]?.message.id ?? expect.unreachable();
  return { ...channel, consoleChannel, simulation, firstRequestId };
}

test('a restarted node ignores the reply to a request of its previous incarnation', async () => {
  const before = createChannel();
  before.consoleChannel.ask('b', 'kind', {}, 1_000).catch(() => {});
  before.consoleChannel.stop();
  await before.simulation.advance(1);
  const { consoleChannel, receive, firstRequestId } = createChannel(before.simulation, 'a again');
  const reply = consoleChannel.ask('b', 'kind', {}, 1_000);
  receive('b', { id: before.firstRequestId(), reply: { answer: 'late' } });
  receive('b', { id: firstRequestId(), reply: { answer: 'right' } });
  expect(await reply).toBe('right');
});

test('no console request is sent to a node before its handshake', async () => {
  const { consoleChannel, sent } = createChannel();
  await expect(consoleChannel.ask('unknown', 'kind', {}, 1_000)).rejects.toMatchObject({
    code: 'ACTOR_NO_ROUTE',
  });
  expect(sent).toEqual([]);
});

test('a console channel ignores malformed frames and replies from a node that it did not ask', async () => {
  const { consoleChannel, receive, receiveFrame, sent, firstRequestId } = createChannel();
  const reply = consoleChannel.ask('b', 'kind', {}, 1_000);
  const id = firstRequestId();
  for (const text of ['', '[', 'null', `{"ask":${id}}`]) receiveFrame('b', Buffer.from(text));
  for (const message of [[], { id }, { id, request: {} }, { id, reply: 1 }])
    receiveFrame('b', encodeFrame(message));
  receive('b', { id: id + 1, reply: { answer: 'other' } });
  receive('c', { id, reply: { answer: 'stranger' } });
  receive('b', { id, reply: { answer: 'right' } });
  expect(await reply).toBe('right');
  expect(sent).toHaveLength(1);
});

test('an oversized reply becomes an error, and stopping the channel rejects pending requests', async () => {
  const { consoleChannel, receive, sent, simulation } = createChannel();
  receive('b', { id: 7, request: { name: '2000', question: {} } });
  await simulation.advance(1);
  expect(sent).toMatchObject([
    { to: 'b', message: { id: 7, reply: { fault: { code: 'ACTOR_FRAME_TOO_LARGE' } } } },
  ]);
  const reply = consoleChannel.ask('b', 'call', {}, 1_000);
  consoleChannel.stop();
  await expect(reply).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED', outcome: 'unknown' });
});
