// The packets of `basicTransport()`. Each starts with a version, its kind and two tokens. A token is a random
// number by which one node names its end of a link, so packets of an earlier link can't reach a later one.
// A decoder ignores bytes after the fields that it knows.

import { bad, ByteReader } from '../membership/byte-reader.ts';
import { ByteWriter } from '../membership/byte-writer.ts';
import type { Lane } from '../plugin/lane.ts';
import { lanes } from '../plugin/lane-queues.ts';
import type { NodeTraits } from '../plugin/peer-mismatch.ts';
import { formatAddress, parseAddress, type PeerIdentity } from '../runtime/node.ts';

/** The tokens of the sender and of the receiver. 0 stands for a token that doesn't exist or isn't known yet. */
export interface Tokens {
  readonly from: number;
  readonly to: number;
}

/** What a node states about itself. */
export interface Introduction extends NodeTraits {
  readonly identity: PeerIdentity;
  readonly frameMaxBytes: number;
}

/** A dial, a step of the handshake, a refusal or a keep-alive. */
export interface Hello extends Tokens, Introduction {
  readonly kind: 'hello';
  /** True if the sender's end of the link is up. */
  readonly isUp: boolean;
  /** The token of the sender's dial, which the reply must repeat in `repliesTo`, or 0. */
  readonly dial: number;
  readonly repliesTo: number;
  /** The reason why the sender refuses the dial, or an empty string. */
  readonly refusal: string;
  /** The claim that goes with a refusal. See `ClusterTraits.onForeignNode`. */
  readonly claimMs?: number | undefined;
}

/** A segment of one lane's byte stream, and the acknowledgement for the opposite direction. */
export interface Data extends Tokens {
  readonly kind: 'data';
  readonly lane: Lane;
  /** The number of the segment, or 0 if the packet only acknowledges. */
  readonly sequence: number;
  readonly ack: number;
  readonly segment: Uint8Array;
  /** The session's bits for telling lost segments from late ones. */
  readonly probeBits: number;
}

export type Packet = Hello | Data | (Tokens & { readonly kind: 'close' });

/** An upper bound for the size of a data packet without its segment. */
export const dataHeaderMaxBytes = 40;

const version = 1;
const kinds = ['hello', 'data', 'close'] as const;
const textMaxBytes = 1_024;

export function encodePacket(packet: Packet): Uint8Array {
  const writer = new ByteWriter().byte(version).byte(kinds.indexOf(packet.kind));
  writer.whole(packet.from).whole(packet.to);
  if (packet.kind === 'data') {
    writer.byte(lanes.indexOf(packet.lane)).whole(packet.sequence).whole(packet.ack).bytes(packet.segment);
    writer.byte(packet.probeBits);
  } else if (packet.kind === 'hello') {
    const { nodeId, incarnation, address } = packet.identity;
    writer.byte(Number(packet.isUp)).whole(packet.dial).whole(packet.repliesTo).text(packet.refusal);
    writer.text(packet.clusterName).text(packet.clusterId).text(packet.parts).whole(packet.frameMaxBytes);
    writer.text(nodeId).whole(incarnation).text(formatAddress(address));
    if (packet.claimMs !== undefined) writer.whole(packet.claimMs);
  }
  return writer.finish();
}

/** @throws {@link ActorError} if the packet is malformed. */
export function decodePacket(bytes: Uint8Array): Packet {
  const reader = new ByteReader(bytes);
  if (reader.byte() !== version) throw bad('its version is unknown');
  const [kind, from, to] = [kinds[reader.byte()], reader.whole(), reader.whole()];
  if (kind === undefined) throw bad('its kind is unknown');
  if (kind === 'close') return { kind, from, to };
  if (kind === 'data') {
    const [lane, sequence, ack] = [lanes[reader.byte()], reader.whole(), reader.whole()];
    if (lane === undefined) throw bad('its lane is unknown');
    const segment = reader.bytes(bytes.length);
    // A node that is too old omits the byte. Its handshake must still arrive, so that it can be refused by name.
    const probeBits = reader.isDone ? 0 : reader.byte();
    return { kind, from, to, lane, sequence, ack, segment, probeBits };
  }
  const text = (): string => reader.text(textMaxBytes);
  const step = {
    isUp: reader.byte() === 1,
    dial: reader.whole(),
    repliesTo: reader.whole(),
    refusal: text(),
  };
  const traits = { clusterName: text(), clusterId: text(), parts: text(), frameMaxBytes: reader.whole() };
  const identity = { nodeId: text(), incarnation: reader.whole(), address: parseAddress(text()) };
  const claim = step.refusal === '' || reader.isDone ? {} : { claimMs: reader.whole() };
  return { kind, from, to, ...step, ...traits, identity, ...claim };
}
