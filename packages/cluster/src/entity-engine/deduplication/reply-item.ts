// Encodes the item that holds a reply. These are stored formats. An item that is named by its entity holds a
// `ReplyItem` and the entity type as one payload. An item that is named by its window is compact:
//
// ```
// flags 1 | hash of the request 6 | hash of the user 9, if there is one | value or refusal as a payload, if there is one
// ```
//
// A compact item that a deletion has erased is empty.

import type { ActorErrorOptions } from '@actor/core';
import type { StateFormat } from '../persistence/state-format.ts';

export interface ReplyItem {
  /** The entity type, which an export needs if the item's name has only a hash of the entity's key. */
  readonly type?: string;
  /** The hash of the request's payload, its start, or {@link erasedRequest}. */
  readonly request: string;
  /** The hash of the request's `subject` header, its start, or empty if it had none. If it is missing, the user is unknown. */
  readonly user?: string;
  /** Present if the item records only the key, because another item has the reply. */
  readonly isKeyOnly?: true;
  readonly value?: unknown;
  readonly refusal?: ActorErrorOptions & { readonly message: string };
}

export interface EncodedItem {
  readonly bytes: Uint8Array;
  readonly isCompact: boolean;
}

/** The `request` of a reply that a deletion has erased. It equals no hash, so every release rejects a repeat. */
export const erasedRequest = '';

const flag = { hasUser: 1, isUserUnknown: 2, isRefusal: 4, isKeyOnly: 8 } as const;
const userOffset = 7;
const userBytes = 9;
const noBytes = new Uint8Array();

export function encodeReplyItem(format: StateFormat, item: ReplyItem, isCompact: boolean): Uint8Array {
  if (!isCompact) return format.encodePayload(item);
  const { request, user, isKeyOnly, refusal, value } = item;
  if (request === erasedRequest) return noBytes;
  const content = refusal ?? value;
  const payload = content === undefined ? noBytes : format.encodePayload(content);
  const userFlag = user === undefined ? flag.isUserUnknown : user === '' ? 0 : flag.hasUser;
  const payloadOffset = userOffset + (userFlag === flag.hasUser ? userBytes : 0);
  const bytes = Buffer.allocUnsafe(payloadOffset + payload.length).fill(0, 0, payloadOffset);
  bytes[0] = userFlag | (refusal === undefined ? 0 : flag.isRefusal) | (isKeyOnly ? flag.isKeyOnly : 0);
  bytes.write(request.slice(0, 8), 1, 'base64url');
  if (user) bytes.write(user.slice(0, 12), userOffset, 'base64url');
  bytes.set(payload, payloadOffset);
  return bytes;
}

/** @throws if the payload can't be decoded. */
export function decodeReplyItem(format: StateFormat, { bytes, isCompact }: EncodedItem): ReplyItem {
  if (!isCompact) return format.decodeEvent(bytes) as ReplyItem;
  const [flags] = bytes;
  if (flags === undefined) return { request: erasedRequest };
  const has = (name: keyof typeof flag): boolean => (flags & flag[name]) !== 0;
  const hashAt = (start: number, end: number): string =>
    Buffer.from(bytes.subarray(start, end)).toString('base64url');
  const payloadOffset = userOffset + (has('hasUser') ? userBytes : 0);
  const content = bytes.length > payloadOffset && {
    [has('isRefusal') ? 'refusal' : 'value']: format.decodeEvent(bytes.subarray(payloadOffset)),
  };
  return {
    request: hashAt(1, userOffset),
    ...(!has('isUserUnknown') && { user: hashAt(userOffset, payloadOffset) }),
    ...(has('isKeyOnly') && { isKeyOnly: true }),
    ...content,
  };
}

/** Compares a whole hash with a stored one, which may be only its start. */
export const isSameHash = (hash: string, stored: string): boolean =>
  stored === '' ? hash === '' : hash.startsWith(stored);
