// The wire format of lease requests and replies between an owner and the leader. Each message has 18 bytes.

import { ActorError } from '@actor/core';
import { isNonNegativeInteger } from './table-command.ts';

export type LeaseMessage =
  | { readonly kind: 'renew'; readonly host: number; readonly number: number }
  | { readonly kind: 'granted'; readonly host: number; readonly number: number }
  /** The host has been removed from the shard table, and its shards may have new owners. */
  | { readonly kind: 'evicted'; readonly host: number; readonly number: number };

const wireFormatVersion = 1;
const leaseMessageKinds: readonly LeaseMessage['kind'][] = ['renew', 'granted', 'evicted'];
const messageBytes = 18;

export function encodeLease({ kind, host, number }: LeaseMessage): Uint8Array {
  const bytes = new Uint8Array(messageBytes);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, wireFormatVersion);
  view.setUint8(1, leaseMessageKinds.indexOf(kind));
  view.setFloat64(2, host);
  view.setFloat64(10, number);
  return bytes;
}

/** Decodes a lease message. @throws {@link ActorError} ACTOR_BAD_FRAME if the bytes are malformed. */
export function decodeLease(bytes: Uint8Array): LeaseMessage {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const kind = bytes.length === messageBytes ? leaseMessageKinds[view.getUint8(1)] : undefined;
  if (kind !== undefined && view.getUint8(0) === wireFormatVersion) {
    const [host, number] = [view.getFloat64(2), view.getFloat64(10)];
    if (isNonNegativeInteger(host) && isNonNegativeInteger(number)) return { kind, host, number };
  }
  throw new ActorError('ACTOR_BAD_FRAME', 'The frame is not a valid lease message.');
}
