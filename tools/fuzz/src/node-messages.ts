// Builds the fuzz target for protocols between nodes, with seeds in both forms of a frame.

import { crc32 } from 'node:zlib';
import {
  formOf,
  type NodeProtocol,
} from '../../../packages/cluster/src/clustering/remoting/node-protocol.ts';
import { allDecoders, roundTrip } from './reading.ts';
import type { FuzzTarget } from './target.ts';

const checksumBytes = 4;

/** @param use - runs the code that consumes a valid message */
export function protocolTarget<Message>(
  protocol: NodeProtocol<Message>,
  messages: readonly NoInfer<Message>[],
  use: (message: Message) => void = () => {},
): Required<FuzzTarget> {
  const decode = (input: Uint8Array): Message => protocol.decode(input, 'peer');
  const assertRoundTrip = roundTrip(decode, (message) => protocol.encode(message, 'current'));
  return {
    seeds: messages.flatMap((message) => [
      protocol.encode(message, 'current'),
      protocol.encode(message, 'previous'),
    ]),
    seal: (input) => seal(protocol.channel, input),
    read(input) {
      assertRoundTrip(input);
      use(decode(input));
    },
  };
}

/** Combines the targets of protocols other than `membership`, which all seal their frames as `leases` does. */
export const combinedTarget = (...targets: readonly FuzzTarget[]): FuzzTarget => ({
  seeds: targets.flatMap(({ seeds }) => seeds),
  seal: (input) => seal('leases', input),
  read: allDecoders(...targets.map(({ read }) => read)),
});

function seal(channel: string, input: Uint8Array): Uint8Array {
  const frame = Buffer.from(input);
  const end = frame.length - checksumBytes;
  if (end < 0) return frame;
  if (formOf(channel, frame) === 'current') frame.writeUInt32BE(crc32(frame.subarray(0, end)), end);
  else if (channel === 'membership') frame.writeUInt32BE(crc32(frame.subarray(checksumBytes)));
  return frame;
}
