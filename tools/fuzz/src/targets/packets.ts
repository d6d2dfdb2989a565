// Fuzzes the packets of `basicTransport()`: their decoder, and the handshake and the link that receive them.
import { isDeepStrictEqual } from 'node:util';
import { FrameSplitter } from '../../../../packages/core/src/basic/frame-stream.ts';
import { LinkTable } from '../../../../packages/core/src/basic/link-table.ts';
import {
  decodePacket,
  encodePacket,
  type Hello,
  type Packet,
} from '../../../../packages/core/src/basic/packets.ts';
import { assertThat, roundTrip } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const traits = { clusterName: 'shop', clusterId: 'a1', parts: 'consensus, no gossip', frameMaxBytes: 65_536 };
const identityOf = (nodeId: string) => ({
  nodeId,
  incarnation: 1_763_942_400_000,
  address: { host: nodeId, port: 8_081 },
});
const tokens = { from: 9, to: 1 };
const step = { kind: 'hello', isUp: false, dial: 0, repliesTo: 0, refusal: '' } as const;
const hello: Hello = { ...step, ...tokens, ...traits, identity: identityOf('b') };
const limits = {
  packetMaxBytes: 1_200,
  frameMaxBytes: 65_536,
  queueMaxBytes: 65_536,
  windowMaxBytes: 65_536,
  retransmitMinMs: 100,
  retransmitMaxMs: 1_000,
};

function segmentOf(...sizes: readonly number[]): Uint8Array {
  const splitter = new FrameSplitter();
  for (const size of sizes) splitter.add(new Uint8Array(size).fill(7));
  return splitter.take(100);
}

/** Passes the packet to a node that has a link with segments in flight. Whatever the node sends must be valid. */
function deliver(packet: Packet): void {
  const send = (_: unknown, sent: Packet): void =>
    assertThat(isDeepStrictEqual(decodePacket(encodePacket(sent)), sent), 'The node sent an invalid packet.');
  let lastToken = 0;
  const table = new LinkTable({
    linksMax: 4,
    keepAliveMissesMax: 2,
    self: () => ({ ...traits, identity: identityOf('a') }),
    limits: () => limits,
    newToken: () => (lastToken += 1),
    send,
    onUp: () => {},
    onDown: () => {},
    onRefusal: () => {},
  });
  table.receiveHello({ ...hello, to: 0 });
  const link = table.receiveHello(hello);
  if (link === undefined) throw new Error('The handshake failed.');
  link.queues.push(new Uint8Array(3_000), 'user');
  link.poll(0);

  if (packet.kind === 'hello') table.receiveHello(packet);
  else if (packet.kind === 'data') table.find(packet)?.receive(packet, 1);
  const isOwn = packet.from === tokens.from && packet.to === tokens.to;
  assertThat(isOwn || table.find(tokens) === link, 'A packet of another link closed this one.');
  for (const sent of link.poll(1_000)) send(undefined, sent);
  table.tick();
}

const seeds: readonly Packet[] = [
  hello,
  { ...hello, from: 0, to: 0, dial: 77, identity: identityOf('c') },
  { ...hello, from: 0, to: 0, repliesTo: 77, refusal: 'old-incarnation' },
  { kind: 'data', ...tokens, lane: 'user', sequence: 1, ack: 2, segment: segmentOf(3, 0, 500), probeBits: 0 },
  { kind: 'data', ...tokens, lane: 'bulk', sequence: 3, ack: 0, segment: segmentOf(20), probeBits: 5 },
  { kind: 'close', ...tokens },
];

export const packets: FuzzTarget = {
  seeds: seeds.map(encodePacket),
  read: (input) => {
    roundTrip(decodePacket, encodePacket)(input);
    deliver(decodePacket(input));
  },
};
