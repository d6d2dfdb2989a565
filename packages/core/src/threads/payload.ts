// Prepares payloads for structured cloning between threads. It covers what Node.js doesn't: refs, errors and
// Buffers keep their type, a small view of a large buffer copies only its own bytes, and memory marked by
// `move` is transferred.

import type { Headers } from '../contract/envelope.ts';
import type { ActorRef } from '../contract/ref.ts';
import { isError, stackOf } from '../thrown.ts';
import { copySpecial } from '../values/copies.ts';
import { convertError, errorFromParts, type ErrorParts } from '../values/error-parts.ts';
import { type ErrorData, errorFrom, serializeErrorWithAllCauses } from '../values/error-data.ts';
import { copyLeaf } from '../values/leaves.ts';
import { consumeMoveMark, isMarkedToMove } from '../values/move.ts';
import { typeTag } from '../values/object-kind.ts';
import {
  convertValue,
  type SpecialKind,
  type ValueFormat,
  valueLimits,
  ValueWalk,
} from '../values/value-rule.ts';

/** The serialized form of a ref. */
export interface RefData {
  readonly address: string;
  readonly uid: number | undefined;
  readonly protocol: string | undefined;
}

export interface PackedError {
  readonly data: ErrorData;
  /** The stack traces of the error and its causes, which point to the code in the other thread. */
  readonly stacks: readonly (string | undefined)[];
}

/**
 * An instruction to replace a placeholder object with a ref, an error or a Buffer after the payload is
 * cloned. Cloning preserves object identity within a message, so the receiver finds the placeholder by
 * identity.
 */
export type PlaceholderFixup = readonly [
  place: object,
  kind: 'ref' | 'error' | 'logged-error' | 'buffer',
  data?: unknown,
];

export interface PackedPayload {
  readonly value: unknown;
  /** The placeholders to replace after cloning, or undefined if the payload has none. */
  readonly changes: readonly PlaceholderFixup[] | undefined;
}

/**
 * Buffers up to this size are always copied. That is faster than a transfer, and small Buffers share their
 * memory.
 */
const alwaysCopiedMaxBytes = 65_536;

/** No frame limits a message to a thread, and memory of any size can be moved or shared. */
const threadLimits = { ...valueLimits, bytesMax: Infinity };

/** The estimated size of a value, apart from its text or bytes. */
const partBytes = 8;

const isSharedMemory = (value: object): boolean => typeTag(value) === 'SharedArrayBuffer';

const snapshotFormat: ValueFormat = {
  encode(value, kind) {
    const isShared = kind === 'view' && isSharedMemory((value as ArrayBufferView).buffer);
    const isKept =
      isShared || ((kind === 'view' || kind === 'array-buffer') && isMarkedToMove(value as object));
    return isKept ? value : copySpecial(value, kind);
  },
  // An error is converted when it is packed, so that its stack trace arrives too.
  passes: (value) => isSharedMemory(value) || isError(value),
};

/** Returns a copy of a payload that waits for a thread. Shared memory and bytes marked by `move` are not copied. */
export function snapshotForThread(payload: unknown): unknown {
  if (typeof payload !== 'object') return payload;
  try {
    return convertValue(payload, snapshotFormat, threadLimits);
  } catch {
    // Packing the payload fails too, and reports this to the sender.
    return payload;
  }
}

/**
 * A stand-in for a payload that can't be sent to another thread. It deliberately contains a function, which
 * can't be cloned, so that posting its frame fails.
 */
export class UnreadablePayload {
  readonly error: unknown;
  readonly value = (): void => {};

  constructor(error: unknown) {
    this.error = error;
  }
}

/** The format of one payload, which collects what has to travel beside it. */
class ThreadFormat implements ValueFormat {
  fixups: PlaceholderFixup[] | undefined;
  transferList: ArrayBuffer[] | undefined;
  readonly passes = isSharedMemory;
  readonly convertError = convertError;
  readonly #serializeRef: (ref: ActorRef) => RefData;

  constructor(toData: (ref: ActorRef) => RefData) {
    this.#serializeRef = toData;
  }

  encode(value: unknown, kind: SpecialKind): unknown {
    if (kind === 'ref') return this.addFixup({}, 'ref', this.#serializeRef(value as ActorRef));
    if (kind === 'view') return this.#packView(value as ArrayBufferView);
    if (kind === 'error') {
      const { original, ...parts } = value as ErrorParts;
      return this.addFixup(parts, 'error', stackOf(original));
    }
    if (kind !== 'array-buffer') return copySpecial(value, kind);
    if (consumeMoveMark(value as ArrayBuffer)) this.#transfer(value as ArrayBuffer);
    return value;
  }

  addFixup(placeholder: object, kind: PlaceholderFixup[1], data?: unknown): object {
    (this.fixups ??= []).push([placeholder, kind, data]);
    return placeholder;
  }

  #transfer(memory: ArrayBuffer): void {
    if (memory.byteLength > alwaysCopiedMaxBytes && this.transferList?.includes(memory) !== true)
      (this.transferList ??= []).push(memory);
  }

  #packView(view: ArrayBufferView): object {
    const { buffer, byteLength } = view;
    const isShared = isSharedMemory(buffer);
    const coversMostOfBuffer = 2 * byteLength >= buffer.byteLength;
    if (consumeMoveMark(view) && coversMostOfBuffer && !isShared) this.#transfer(buffer as ArrayBuffer);
    // Cloning a view copies its whole buffer, so a small view is copied out first.
    const own = coversMostOfBuffer || isShared ? view : (copyLeaf(view) as ArrayBufferView);
    if (!Buffer.isBuffer(view)) return own;
    return this.addFixup(new Uint8Array(own.buffer, own.byteOffset, byteLength), 'buffer');
  }
}

/** Packs the payloads of one batch. */
export class PayloadPacker {
  /** The buffers to transfer with the batch. */
  buffersToTransfer: ArrayBuffer[] = [];
  /** The approximate size of the last payload, in bytes. */
  lastPayloadBytes = 0;
  /**
   * True if the last payload must be posted immediately instead of waiting in a batch. That is the case if
   * its sender could still change it, or if cloning it may fail.
   */
  needsFlush = false;
  /** Serializes a ref for the other thread. */
  readonly serializeRef: (ref: ActorRef) => RefData;

  constructor(toData: (ref: ActorRef) => RefData = serializeRef) {
    this.serializeRef = toData;
  }

  /** Prepares a payload for cloning. It never throws: for a rejected payload, the result is a value that can't be cloned. */
  pack(value: unknown): PackedPayload {
    if (
      value === null ||
      (typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'symbol')
    ) {
      this.needsFlush = false;
      this.lastPayloadBytes = typeof value === 'string' ? value.length : partBytes;
      return { value, changes: undefined };
    }
    return this.#packWith((format) => {
      const walk = new ValueWalk(format, threadLimits);
      const packed = walk.run(value);
      this.lastPayloadBytes = walk.size + partBytes * walk.count;
      return packed;
    });
  }

  /**
   * Like `pack`, but for the fields of a log line. A field that the rule for values rejects is cloned as far as
   * possible, so that the line keeps its other fields.
   */
  packForLog(fields: object): PackedPayload {
    const packField = (field: unknown, format: ThreadFormat): unknown => {
      // The logger needs the stack trace, even if the error has a `toJSON`.
      if (isError(field)) return format.addFixup({}, 'logged-error', packError(field));
      try {
        return convertValue(field, format);
      } catch {
        return structuredClone(field);
      }
    };
    return this.#packWith((format) =>
      Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, packField(field, format)])),
    );
  }

  /**
   * Copies headers so that they can wait in a batch. Untyped code may pass non-string values, which force an
   * immediate flush. Call this after `pack`.
   */
  packHeaders(headers: Headers): Headers {
    try {
      const copy = { ...headers };
      this.needsFlush ||= Object.values(copy).some((text) => typeof text !== 'string');
      return copy;
    } catch (error) {
      this.needsFlush = true;
      return new UnreadablePayload(error) as unknown as Headers;
    }
  }

  /** Sets this packer's fields last, because a getter can send a message, which packs another payload. */
  #packWith(convert: (format: ThreadFormat) => unknown): PackedPayload {
    const format = new ThreadFormat(this.serializeRef);
    try {
      const value = convert(format);
      this.buffersToTransfer = format.transferList ?? this.buffersToTransfer;
      return { value, changes: format.fixups };
    } catch (error) {
      return { value: new UnreadablePayload(error), changes: undefined };
    } finally {
      this.needsFlush = true;
    }
  }
}

export function serializeRef({ address, uid, protocolName }: ActorRef): RefData {
  return { address, uid, protocol: protocolName };
}

/** Restores a cloned payload in place by applying its fixups. */
export function unpack(
  value: unknown,
  changes: readonly PlaceholderFixup[] | undefined,
  refOf: (data: RefData) => ActorRef,
): unknown {
  if (changes === undefined) return value;
  const replacements = new Map<unknown, unknown>();
  for (const [placeholder, kind, data] of changes) {
    if (kind === 'ref') replacements.set(placeholder, refOf(data as RefData));
    else if (kind === 'logged-error') replacements.set(placeholder, unpackError(data as PackedError));
    else if (kind === 'buffer') replacements.set(placeholder, toBuffer(placeholder as Uint8Array));
    else {
      // The fixups of an error's parts precede its own.
      const error = errorFromParts(applyReplacements(placeholder, replacements) as ErrorParts);
      replacements.set(placeholder, Object.assign(error, { stack: data }));
    }
  }
  return applyReplacements(value, replacements);
}

const toBuffer = ({ buffer, byteOffset, byteLength }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, byteLength);

/**
 * Replaces the placeholders in a value. `replacements` also records the objects that were already visited.
 */
function applyReplacements(value: unknown, replacements: Map<unknown, unknown>): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value))
    return replacements.get(value) ?? value;
  const known = replacements.get(value);
  if (known !== undefined) return known;
  replacements.set(value, value);
  if (value instanceof Map) {
    const entries = [...value];
    value.clear();
    for (const [key, part] of entries)
      value.set(applyReplacements(key, replacements), applyReplacements(part, replacements));
  } else if (value instanceof Set) {
    const parts = [...value];
    value.clear();
    for (const part of parts) value.add(applyReplacements(part, replacements));
  } else {
    for (const key of Object.keys(value)) {
      const part: unknown = Reflect.get(value, key);
      if (typeof part === 'object' && part !== null)
        Reflect.set(value, key, applyReplacements(part, replacements));
    }
  }
  return value;
}

/**
 * The maximum number of stack traces: one for the error, and one for each cause that `errorData` includes.
 */
const stackTracesMax = 5;

export function packError(error: unknown): PackedError {
  const stacks: (string | undefined)[] = [];
  try {
    for (let current = error; isError(current) && stacks.length < stackTracesMax; current = current.cause) {
      stacks.push(typeof current.stack === 'string' ? current.stack : undefined);
    }
  } catch {
    // Reading the error threw, so it is sent without the remaining stack traces.
  }
  return { data: serializeErrorWithAllCauses(error), stacks };
}

export function unpackError({ data, stacks }: PackedError): Error {
  const error = errorFrom(data) ?? new Error('An error from another thread could not be decoded.');
  let current: unknown = error;
  for (const stack of stacks) {
    if (!isError(current)) break;
    if (stack !== undefined)
      Object.defineProperty(current, 'stack', { value: stack, writable: true, configurable: true });
    current = current.cause;
  }
  return error;
}
