// Encodes and decodes the hello, the first message in each direction of a connection, which identifies the
// sender and its protocol versions. It has a fixed binary layout and a size limit, because its bytes are
// untrusted in insecure mode. The magic, size and version range keep their offsets in all future versions, so
// that a refusal can be read across versions.

import { formatAddress, type NodeAddress, parseAddress } from '@actor/core';
import type { Lane, PeerIdentity } from '@actor/core/plugin';

/**
 * The range of wire versions that this package supports. `wireFeatures` is the bit set of its optional
 * features.
 */
const wireVersions = { min: 1, max: 1 } as const;
const wireFeatures = 0;

export const helloMaxBytes = 2048;

/** The reasons for refusing a connection. A reason's index is its byte on the wire. */
export const refusalReasons = [
  'none',
  'malformed',
  'version',
  'foreign-cluster',
  'foreign-cluster-id',
  'identity',
  'self',
  'node-id-taken',
  'old-incarnation',
  'duplicate',
  'too-many-links',
  'no-such-link',
  'other-parts',
] as const;
export type RefusalReason = (typeof refusalReasons)[number];

export interface Hello extends LocalNode {
  /** The dialer sends `hello`, and the listener replies with `welcome` or `refusal`. */
  readonly kind: 'hello' | 'welcome' | 'refusal';
  readonly versionMin: number;
  readonly versionMax: number;
  /** The reason for a refusal, or `none` in other messages. */
  readonly reason: RefusalReason;
  /** The claim that goes with a refusal. See `ClusterTraits.onForeignNode`. */
  readonly claimMs?: number | undefined;
  /** In a refusal of an unknown link, the address of the node with the dialer's id to which the sender has a link. */
  readonly linkedAddress?: NodeAddress | undefined;
  readonly features: number;
  readonly lane: Lane;
  /**
   * Whether the dialer asks for a replacement link, because it has no working link to the receiver. The
   * receiver must then replace any link that it still has to the dialer.
   */
  readonly isFresh: boolean;
  /** An id of 16 hex digits, chosen by the dialer, that groups the connections of one link. */
  readonly linkId: string;
}

/** The description of the local node that is sent in every hello. */
export interface LocalNode {
  /** The largest frame that the sender accepts, in bytes. */
  readonly frameMaxBytes: number;
  readonly clusterName: string;
  /** The id assigned when the cluster was bootstrapped, or an empty string if it is not known yet. */
  readonly clusterId: string;
  /**
   * A description of the setup that all nodes of the cluster must share, such as `consensus, no gossip` (see
   * `ClusterTraits`). It is empty if unspecified.
   */
  readonly parts: string;
  readonly identity: PeerIdentity;
}

/** The fields that differ between the hellos of one node. */
export type HelloFields = Pick<Hello, 'kind' | 'lane' | 'linkId'> &
  Partial<Pick<Hello, 'reason' | 'isFresh' | 'claimMs' | 'linkedAddress'>>;

export function createHello(self: LocalNode, part: HelloFields): Hello {
  return {
    versionMin: wireVersions.min,
    versionMax: wireVersions.max,
    features: wireFeatures,
    reason: 'none',
    isFresh: false,
    ...self,
    ...part,
  };
}

export type HelloResult =
  /** The hello is incomplete, and more bytes are needed. */
  | { readonly kind: 'partial' }
  /** The bytes are not a valid hello of any version. */
  | { readonly kind: 'malformed' }
  /** The sender supports none of this node's versions, so the rest was not decoded. */
  | { readonly kind: 'version'; readonly versionMin: number; readonly versionMax: number }
  | { readonly kind: 'complete'; readonly hello: Hello; readonly bytes: number };

const magic = Buffer.from('ACTR', 'latin1');
const helloKinds = ['hello', 'welcome', 'refusal'] as const;
const laneOrder: readonly Lane[] = ['control', 'user', 'bulk'];
const stringMaxBytes = 255;
// The size of the part of a hello that is the same in all versions. Its fields in bytes: magic 4, remaining
// size 2, kind 1, versionMin 2, versionMax 2.
const preludeBytes = 11;
// The size of the fixed-length fields after the prelude. In bytes: reason 1, features 4, lane 1, isFresh 1,
// linkId 8, frameMaxBytes 4, incarnation 8, port 2.
const fixedFieldsBytes = 29;

/**
 * Returns whether the string is a valid node or cluster name: it fits in a hello and has no characters that
 * would break a log line.
 */
export function isValidName(text: string): boolean {
  return (
    text !== '' && Buffer.byteLength(text) <= stringMaxBytes && !/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(text)
  );
}

/** Returns whether the address is syntactically valid for dialing. */
export function isDialable(address: NodeAddress): boolean {
  if (!isValidName(address.host) || address.port === 0) return false;
  try {
    parseAddress(formatAddress(address));
    return true;
  } catch {
    return false;
  }
}

/**
 * Encodes a hello. Its names and numbers are known to fit, because they were validated when the transport was
 * created.
 */
export function encodeHello(hello: Hello): Buffer {
  const { identity } = hello;
  const { clusterName, clusterId, parts, claimMs, linkedAddress } = hello;
  const optional = [parts, claimMs ?? '', linkedAddress?.host ?? '', linkedAddress?.port ?? ''].map(String);
  const strings = [
    clusterName,
    clusterId,
    identity.nodeId,
    identity.address.host,
    ...optional.slice(0, optional.findLastIndex((text) => text !== '') + 1),
  ].map((text) => Buffer.from(text));
  const size = preludeBytes + fixedFieldsBytes + strings.reduce((sum, text) => sum + 1 + text.length, 0);
  const bytes = Buffer.alloc(size);
  magic.copy(bytes);
  let at = bytes.writeUInt16LE(size - 6, 4);
  at = bytes.writeUInt8(helloKinds.indexOf(hello.kind), at);
  at = bytes.writeUInt16LE(hello.versionMin, at);
  at = bytes.writeUInt16LE(hello.versionMax, at);
  at = bytes.writeUInt8(refusalReasons.indexOf(hello.reason), at);
  at = bytes.writeUInt32LE(hello.features, at);
  at = bytes.writeUInt8(laneOrder.indexOf(hello.lane), at);
  at = bytes.writeUInt8(hello.isFresh ? 1 : 0, at);
  at += bytes.write(hello.linkId, at, 8, 'hex');
  at = bytes.writeUInt32LE(hello.frameMaxBytes, at);
  at = bytes.writeBigUInt64LE(BigInt(identity.incarnation), at);
  at = bytes.writeUInt16LE(identity.address.port, at);
  for (const text of strings) {
    at = bytes.writeUInt8(text.length, at);
    at += text.copy(bytes, at);
  }
  return bytes;
}

/** Decodes a hello from the start of the bytes received so far. Any bytes after the hello are ignored. */
export function decodeHello(bytes: Buffer): HelloResult {
  const start = bytes.subarray(0, magic.length);
  if (!start.equals(magic.subarray(0, start.length))) return { kind: 'malformed' };
  if (bytes.length < 6) return { kind: 'partial' };
  const size = bytes.readUInt16LE(4) + 6;
  if (size > helloMaxBytes || size < preludeBytes) return { kind: 'malformed' };
  if (bytes.length < size) return { kind: 'partial' };
  const [versionMin, versionMax] = [bytes.readUInt16LE(7), bytes.readUInt16LE(9)];
  if (commonVersion({ versionMin, versionMax }) === undefined)
    return { kind: 'version', versionMin, versionMax };
  const hello = decodeBody(bytes.subarray(0, size), versionMin, versionMax);
  return hello === undefined ? { kind: 'malformed' } : { kind: 'complete', hello, bytes: size };
}

/** Returns the highest wire version that both sides support, or undefined if there is none. */
export function commonVersion(other: Pick<Hello, 'versionMin' | 'versionMax'>): number | undefined {
  const highest = Math.min(wireVersions.max, other.versionMax);
  return highest >= Math.max(wireVersions.min, other.versionMin) ? highest : undefined;
}

// Decodes the fields of a complete hello, or returns undefined if they are invalid. Bytes after the last
// known field belong to a later, compatible version and are ignored.
function decodeBody(bytes: Buffer, versionMin: number, versionMax: number): Hello | undefined {
  if (bytes.length < preludeBytes + fixedFieldsBytes) return undefined;
  const kind = helloKinds[bytes[6] as number];
  // An unknown reason from a later version still counts as a refusal.
  const reason = refusalReasons[bytes[11] as number] ?? 'malformed';
  const lane = laneOrder[bytes[16] as number];
  const incarnation = Number(bytes.readBigUInt64LE(30));
  const strings = readStrings(bytes, preludeBytes + fixedFieldsBytes, 8);
  const [clusterName, clusterId, nodeId, host, parts = '', claim = '', linkedHost = '', linkedPort = ''] =
    strings;
  if (kind === undefined || lane === undefined || !Number.isSafeInteger(incarnation)) return undefined;
  if (clusterName === undefined || clusterId === undefined || nodeId === undefined || host === undefined) {
    return undefined;
  }
  const address = { host, port: bytes.readUInt16LE(38) };
  const linkedAddress = { host: linkedHost, port: Number(linkedPort) };
  if (!isValidName(clusterName) || !isValidName(nodeId) || !isDialable(address)) return undefined;
  return {
    kind,
    versionMin,
    versionMax,
    reason,
    features: bytes.readUInt32LE(12),
    lane,
    isFresh: bytes[17] === 1,
    linkId: bytes.toString('hex', 18, 26),
    frameMaxBytes: bytes.readUInt32LE(26),
    clusterName,
    clusterId,
    parts,
    identity: { nodeId, incarnation, address },
    ...(/^\d{1,15}$/.test(claim) && { claimMs: Number(claim) }),
    ...(isDialable(linkedAddress) && { linkedAddress }),
  };
}

function readStrings(bytes: Buffer, from: number, count: number): readonly string[] {
  const strings: string[] = [];
  let at = from;
  while (strings.length < count && at < bytes.length) {
    const end = at + 1 + (bytes[at] as number);
    if (end > bytes.length) break;
    strings.push(bytes.toString('utf8', at + 1, end));
    at = end;
  }
  return strings;
}
