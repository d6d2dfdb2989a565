// A channel that a test controls, for the tests of one protocol between nodes.

import { silentLogger } from '@actor/core';
import type { Channel } from '@actor/core/plugin';
import { Handshakes } from '../src/clustering/remoting/handshakes.ts';
import type { FrameForm, NodeProtocol } from '../src/clustering/remoting/node-protocol.ts';
import { releaseVersion } from '../src/clustering/remoting/versions.ts';

export function fakeChannel<Message>(protocol: NodeProtocol<Message>, frameMaxBytes = 1_000_000) {
  const sent: { readonly to: string; readonly frame: Uint8Array; readonly message: Message }[] = [];
  const handshakes = new Handshakes();
  let listener: Parameters<Channel['receive']>[0] = () => {};
  const channel: Partial<Channel> = {
    frameMaxBytes,
    send: (to, frame) => sent.push({ to, frame, message: protocol.decode(frame, 'self') }) > 0,
    receive: (given) => ((listener = given), () => {}),
  };
  const receiveFrame = (nodeId: string, frame: Uint8Array): void =>
    listener({ nodeId, incarnation: 1, address: { host: nodeId, port: 1 } }, frame);
  return {
    context: { channel: () => channel as Channel, handshakes, logger: silentLogger },
    sent,
    introduce: (nodeId: string, version = releaseVersion): void =>
      handshakes.introduced(nodeId, { version, states: [] }),
    receiveFrame,
    receive: (nodeId: string, message: Message, form: FrameForm = 'current'): void =>
      receiveFrame(nodeId, protocol.encode(message, form)),
  };
}
