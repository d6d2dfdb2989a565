// Prepares payloads for structured cloning between threads. It covers what Node.js doesn't: refs, errors and
// Buffers keep their type, a small view of a large buffer copies only its own bytes, and memory marked by
// `move` is transferred.

import { classSurvivesStructuredClone, isSharedArrayBuffer, copyViewBytes } from '../values/cloning.ts';
import type { Headers } from '../contract/envelope.ts';
import { type ErrorData, errorFrom, serializeErrorWithAllCauses } from '../values/error-data.ts';
import { wouldLoseFieldData } from '../values/hidden-content.ts';
import { objectKind, usesToJson } from '../values/object-kind.ts';
import type { ActorRef } from '../contract/ref.ts';
import { consumeMoveMark } from '../values/move.ts';
import { isError } from '../thrown.ts';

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
export type PlaceholderFixup = readonly [place: object, kind: 'ref' | 'error' | 'buffer', data?: unknown];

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

const estimateBytes = (primitive: unknown): number => (typeof primitive === 'string' ? primitive.length : 8);

/**
 * A stand-in for a payload whose getter threw while the payload was being prepared for another thread. It
 * deliberately contains a function, which can't be cloned, so that the send fails like that of any other
 * uncloneable payload.
 */
export class UnreadablePayload {
  readonly error: unknown;
  readonly value = (): void => {};

  constructor(error: unknown) {
    this.error = error;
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
  #isPackingLogFields = false;
  // The buffers to transfer with the payload that is being packed. The next three fields also describe that
  // payload.
  #transferList: ArrayBuffer[] | undefined;
  #estimatedBytes = 0;
  #fixups: PlaceholderFixup[] | undefined;
  /** The containers that were already visited, so that cyclic payloads terminate. */
  #visitedContainers: Map<object, unknown> | undefined;

  constructor(toData: (ref: ActorRef) => RefData = serializeRef) {
    this.serializeRef = toData;
  }

  /**
   * Prepares a payload for cloning. It never throws: if reading the payload throws, the result is a value
   * that can't be cloned.
   */
  pack(value: unknown): PackedPayload {
    if (typeof value === 'object' && value !== null) return this.#pack(value);
    this.needsFlush = typeof value === 'function' || typeof value === 'symbol';
    this.lastPayloadBytes = estimateBytes(value);
    return { value, changes: undefined };
  }

  /**
   * Like `pack`, but for the fields of a log line. An object whose data is all private becomes an empty
   * object instead of failing, so that the line keeps its other fields.
   */
  packForLog(fields: object): PackedPayload {
    const wasLenient = this.#isPackingLogFields;
    this.#isPackingLogFields = true;
    const packed = this.#pack(fields);
    this.#isPackingLogFields = wasLenient;
    return packed;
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

  #pack(value: object): PackedPayload {
    // Packing a payload runs its getters, and a getter can send a message, which calls this method again. The
    // state of the outer call is therefore saved here and restored afterwards.
    const [moved, bytes, changes, seen] = [
      this.#transferList,
      this.#estimatedBytes,
      this.#fixups,
      this.#visitedContainers,
    ];
    this.#transferList = this.#fixups = this.#visitedContainers = undefined;
    this.#estimatedBytes = 0;
    try {
      const packed = this.#packObject(value);
      this.buffersToTransfer = this.#transferList ?? this.buffersToTransfer;
      return { value: packed, changes: this.#fixups };
    } catch (error) {
      return { value: new UnreadablePayload(error), changes: undefined };
    } finally {
      this.needsFlush = true;
      this.lastPayloadBytes = this.#estimatedBytes;
      this.#transferList = moved;
      this.#estimatedBytes = bytes;
      this.#fixups = changes;
      this.#visitedContainers = seen;
    }
  }

  #packValue(value: unknown): unknown {
    if (typeof value === 'object' && value !== null) return this.#packObject(value);
    this.#addEstimatedSize(value);
    return value;
  }

  #addEstimatedSize(value: unknown): void {
    this.#estimatedBytes += estimateBytes(value);
  }

  #packObject(value: object): unknown {
    const kind = objectKind(value);
    if (kind === 'view') return this.#packView(value as ArrayBufferView);
    if (kind === 'array-buffer') return this.#packArrayBuffer(value as ArrayBuffer);
    if (kind === 'ref') return this.#addFixup({}, 'ref', this.serializeRef(value as ActorRef));
    if (kind === 'other' && classSurvivesStructuredClone(value)) return value;
    // In a log line, an error's `toJSON` is ignored, because the logger needs the stack trace.
    if (usesToJson(value, kind) && !(this.#isPackingLogFields && kind === 'error')) {
      const json = value.toJSON();
      if (json !== value) return this.#packValue(json);
    }
    if (kind === 'error') return this.#addFixup({}, 'error', packError(value));
    if (this.#visitedContainers?.has(value) === true) return this.#visitedContainers.get(value);
    if (kind === 'array') return this.#packArray(value as unknown[]);
    if (kind === 'map' || kind === 'set') return this.#packCollection(value as Set<unknown>);
    return kind === 'other' && wouldLoseFieldData(value)
      ? this.#rejectObjectWithPrivateData(value)
      : this.#packRecord(value);
  }

  /**
   * Throws for an object whose data is all private, because it would arrive empty. Messages between nodes
   * follow the same rule. For a log line, it returns an empty object instead.
   */
  #rejectObjectWithPrivateData(value: object): unknown {
    if (this.#isPackingLogFields) return {};
    throw new TypeError(
      `this ${value.constructor.name} keeps its content private; send plain data instead, or give the class a toJSON()`,
    );
  }

  #addFixup(placeholder: object, kind: PlaceholderFixup[1], data?: unknown): object {
    (this.#fixups ??= []).push([placeholder, kind, data]);
    return placeholder;
  }

  #markVisited(value: object): void {
    (this.#visitedContainers ??= new Map()).set(value, value);
  }

  #finishContainer(value: object, copy: object | undefined): object {
    if (copy !== undefined) this.#visitedContainers?.set(value, copy);
    return copy ?? value;
  }

  #packArray(values: readonly unknown[]): object {
    let copy: unknown[] | undefined;
    let isVisited = false;
    for (let at = 0; at < values.length; at += 1) {
      const value = values[at];
      if (typeof value !== 'object' || value === null) {
        this.#addEstimatedSize(value);
        continue;
      }
      if (!isVisited) this.#markVisited(values);
      isVisited = true;
      const packed = this.#packObject(value);
      if (packed !== value) (copy ??= [...values])[at] = packed;
    }
    return this.#finishContainer(values, copy);
  }

  #packRecord(record: object): object {
    let copy: Record<string, unknown> | undefined;
    let isVisited = false;
    for (const key of Object.keys(record)) {
      const value = (record as Record<string, unknown>)[key];
      if (typeof value !== 'object' || value === null) {
        this.#addEstimatedSize(value);
        continue;
      }
      if (!isVisited) this.#markVisited(record);
      isVisited = true;
      const packed = this.#packObject(value);
      if (packed !== value) (copy ??= { ...record })[key] = packed;
    }
    return this.#finishContainer(record, copy);
  }

  #packCollection(all: ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>): object {
    this.#markVisited(all);
    if (objectKind(all) === 'map') {
      const map = all as ReadonlyMap<unknown, unknown>;
      const entries = [...map].map(([key, value]) => [this.#packValue(key), this.#packValue(value)] as const);
      const isSame = entries.every(([key, value]) => map.has(key) && map.get(key) === value);
      return this.#finishContainer(all, isSame ? undefined : new Map(entries));
    }
    const values = [...all.keys()].map((value) => this.#packValue(value));
    return this.#finishContainer(all, values.every((value) => all.has(value)) ? undefined : new Set(values));
  }

  #packArrayBuffer(memory: ArrayBuffer): ArrayBuffer {
    this.#estimatedBytes += memory.byteLength;
    if (consumeMoveMark(memory) && memory.byteLength > alwaysCopiedMaxBytes) this.#transfer(memory);
    return memory;
  }

  #transfer(memory: ArrayBuffer): void {
    this.#transferList ??= [];
    if (!this.#transferList.includes(memory)) this.#transferList.push(memory);
  }

  #packView(view: ArrayBufferView): ArrayBufferView {
    const { buffer, byteLength } = view;
    this.#estimatedBytes += byteLength;
    const coversMostOfBuffer = 2 * byteLength >= buffer.byteLength;
    const transfers = consumeMoveMark(view) && coversMostOfBuffer && buffer.byteLength > alwaysCopiedMaxBytes;
    if (transfers && !isSharedArrayBuffer(buffer)) this.#transfer(buffer as ArrayBuffer);
    // Cloning a view copies its whole buffer, so a small view is copied out first.
    const isWhole = coversMostOfBuffer || isSharedArrayBuffer(buffer);
    if (Buffer.isBuffer(view)) {
      const bytes = isWhole ? new Uint8Array(buffer, view.byteOffset, byteLength) : new Uint8Array(view);
      return this.#addFixup(bytes, 'buffer') as Uint8Array;
    }
    return isWhole ? view : copyViewBytes(view);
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
    else if (kind === 'error') replacements.set(placeholder, unpackError(data as PackedError));
    else replacements.set(placeholder, toBuffer(placeholder as Uint8Array));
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
