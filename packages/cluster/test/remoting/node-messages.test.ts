// Tests of the requests and control messages between nodes: their two forms, and the choice between them.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { peerLoadProtocol } from '../../src/clustering/load/peer-loads.ts';
import { membershipProtocol } from '../../src/clustering/membership/messages.ts';
import { NodeChannel } from '../../src/clustering/remoting/node-channel.ts';
import { formOf } from '../../src/clustering/remoting/node-protocol.ts';
import { previousReleaseVersion } from '../../src/clustering/remoting/versions.ts';
import { frameMarker } from '../../src/codec/message-frame.ts';
import { fakeChannel } from '../fake-channel.ts';
import { samples } from './node-message-samples.ts';

/** The frames that the code of 4187d223 has written for the samples, as JSON or in hexadecimal. */
const recorded = JSON.parse(
  readFileSync(new URL('previous-release-frames.json', import.meta.url), 'utf8'),
) as Readonly<Record<string, readonly string[]>>;

describe.each(samples)('the protocol $protocol.channel', ({ protocol, messages }) => {
  test.each(['current', 'previous'] as const)('each message survives a round trip in the %s form', (form) => {
    for (const message of messages) {
      const frame = protocol.encode(message, form);
      expect(formOf(protocol.channel, frame)).toBe(form);
      expect(protocol.decode(frame, 'a')).toEqual(message);
    }
  });

  test('the previous form has the bytes that 4187d223 writes', () => {
    const frames = recorded[protocol.channel]?.map((text) =>
      Buffer.from(text, text[0] === '{' ? 'utf8' : 'hex'),
    );
    expect(messages.map((message) => Buffer.from(protocol.encode(message, 'previous')))).toEqual(frames);
  });
});

test('a membership frame of the previous release is recognized even if its checksum starts with the marker', () => {
  const protocol = membershipProtocol({ membersMax: 1, metadataMaxBytes: 1 });
  const message =
    Array.from({ length: 2_000 }, (_, at) => ({
      type: 'heartbeat' as const,
      intervalMs: at + 1,
      heard: [],
      digest: '',
      members: [],
    })).find((one) => protocol.encode(one, 'previous')[0] === frameMarker) ?? expect.unreachable();
  expect(protocol.decode(protocol.encode(message, 'previous'), 'a')).toEqual(message);
});

describe('the form in which a node sends', () => {
  function createChannel() {
    const fake = fakeChannel(peerLoadProtocol);
    const channel = new NodeChannel(fake.context, peerLoadProtocol);
    fake.introduce('new');
    fake.introduce('old', previousReleaseVersion);
    const forms = (): string[] =>
      fake.sent.splice(0).map(({ to, frame }) => `${to} ${formOf('peer-loads', frame)}`);
    return { ...fake, channel, forms };
  }

  test('only a link of version 9 gets MessagePack', () => {
    const { channel, forms } = createChannel();
    for (const to of ['new', 'old', 'pending']) channel.send(to, {});
    expect(forms()).toEqual(['new current', 'old previous', 'pending previous']);
  });

  test('an immediate reply has the form of its request, and other messages that of their link', () => {
    const { channel, receive, forms } = createChannel();
    channel.receive(() => ['new', 'pending'].forEach((to) => channel.send(to, { load: 0 })));
    // The node has restarted with the previous release, and its former session has not ended yet.
    receive('new', {}, 'previous');
    expect(forms()).toEqual(['new previous', 'pending previous']);
    receive('pending', {}, 'current');
    expect(forms()).toEqual(['new current', 'pending current']);
    channel.send('pending', {});
    expect(forms()).toEqual(['pending previous']);
  });
});
