// Encodes and decodes member records. Later versions may append fields to a record, which older readers skip.
import type { CapacityUsage } from '../runtime/capacity.ts';
import { configError } from '../errors.ts';
import type { Member, MemberStatus } from '../plugin/membership.ts';
import type { Metadata, NodeAddress, NodeId } from '../runtime/node.ts';
import { bad, ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';

const idMaxBytes = 255;
const statuses: readonly MemberStatus[] = ['alive', 'suspect', 'left', 'dead'];

export function encodeMember(member: Member): Uint8Array {
  return new ByteWriter()
    .text(member.nodeId)
    .whole(member.incarnation)
    .whole(member.version)
    .text(member.address.host)
    .whole(member.address.port)
    .byte(statuses.indexOf(member.status))
    .bytes(encodeMetadata(member.metadata))
    .finish();
}

/**
 * Reads a member record.
 * @throws {@link ActorError} ACTOR_BAD_FRAME if the record is malformed or exceeds the limit.
 */
export function readMember(input: ByteReader, metadataMaxBytes: number): Member {
  const record = new ByteReader(input.bytes(metadataMaxBytes + 1_024));
  const nodeId = readNodeId(record);
  const incarnation = readCount(record);
  const version = readCount(record);
  const address = readAddress(record);
  const status = statuses[record.byte()];
  if (status === undefined) throw bad('a member has an unknown status');
  const metadata = readMetadata(record, metadataMaxBytes);
  return { nodeId, incarnation, version, address, status, metadata };
}

export function readNodeId(input: ByteReader): NodeId {
  const id = input.text(idMaxBytes);
  if (id === '') throw bad('a node id is empty');
  return id;
}

export function readAddress(input: ByteReader): NodeAddress {
  const [host, port] = [input.text(idMaxBytes), input.whole()];
  if (port > 65_535) throw bad('a port is out of range');
  return { host, port };
}

/**
 * Reads a member's incarnation number or version counter. It rejects the largest safe integer, because the
 * counter could not be incremented any further.
 */
export function readCount(input: ByteReader): number {
  const value = input.whole();
  if (value === Number.MAX_SAFE_INTEGER) throw bad('a number is too large');
  return value;
}

/**
 * Returns the usage of `membersMax` and `metadataMaxBytes`, for the `capacity` method of a membership plugin.
 */
export function membershipCapacity(
  { metadata }: Member,
  members: number,
  { membersMax, metadataMaxBytes }: { readonly membersMax: number; readonly metadataMaxBytes: number },
): readonly CapacityUsage[] {
  return [
    { limit: 'membership.membersMax', used: members, max: membersMax },
    { limit: 'membership.metadataMaxBytes', used: encodeMetadata(metadata).length, max: metadataMaxBytes },
  ];
}

/**
 * Checks the encoded size of a member's metadata.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if it exceeds `metadataMaxBytes`.
 */
export function checkMetadata(metadata: Metadata, metadataMaxBytes: number): void {
  const bytes = encodeMetadata(metadata).length;
  if (bytes <= metadataMaxBytes) return;
  throw configError(`metadata takes ${bytes} bytes; metadataMaxBytes is ${metadataMaxBytes}.`, {
    path: 'metadata',
    bytes,
    limitBytes: metadataMaxBytes,
  });
}

export function encodeMetadata(metadata: Metadata): Uint8Array {
  const out = new ByteWriter();
  out.list(Object.entries(metadata), ([key, value]) => {
    out.text(key);
    if (typeof value === 'string') out.byte(0).text(value);
    else if (typeof value === 'number') out.byte(1).float(value);
    else out.byte(value ? 3 : 2);
  });
  return out.finish();
}

export function readMetadata(from: ByteReader, maxBytes: number): Metadata {
  const bytes = from.bytes(maxBytes);
  const input = new ByteReader(bytes);
  const entries = input.list(bytes.length, () => [
    input.text(bytes.length),
    decodeValue(input, bytes.length),
  ]);
  // `fromEntries` defines properties instead of assigning them, so `__proto__` is treated as an ordinary key.
  return Object.freeze(Object.fromEntries(entries) as Metadata);
}

function decodeValue(input: ByteReader, maxBytes: number): string | number | boolean {
  const kind = input.byte();
  if (kind === 0) return input.text(maxBytes);
  if (kind === 1) return input.float();
  if (kind > 3) throw bad('a metadata value has an unknown type');
  return kind === 3;
}
