// Serializes inputs, results and errors to the JSON strings that a history stores. Stored values therefore
// can't be mutated, every reader gets a copy, and the workflow function sees the same value in its original
// execution as in a replay.

import { Buffer } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import { ActorError, type ActorSystem, isActorError } from '@actor/core';
import {
  type ErrorData,
  errorData,
  errorFrom,
  refBrand,
  upgradeHintFor,
  type ValueRejection,
  valueLimits,
} from '@actor/core/internal';
import { errorHead, messageOf, reduceError, TaggedJson, toTaggedJson } from '@actor/core/plugin';
import { FinalError } from '../contract/final-error.ts';
import type { RunError } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';

/** A value as a JSON string. The value undefined is represented as undefined. */
export type Serialized = string | undefined;

const valueMaxBytes = 100_000;
/** Bounds the text that is built before its size is known. */
const textMaxBytes = 33_554_432;
const boundedText = { limits: { ...valueLimits, bytesMax: textMaxBytes } };
const messageMaxChars = 1_000;

export class ValueCodec {
  readonly #json: TaggedJson;

  /**
   * @param system - The actor system that recreates actor refs in deserialized values. It looks up each ref's
   * protocol by name, as it does for a message payload.
   */
  constructor(system: Pick<ActorSystem, 'ref'>) {
    this.#json = new TaggedJson((address, { uid, protocol }) =>
      system.ref(protocol as never, address, { uid }),
    );
  }

  /**
   * Serializes a value.
   * @param what - The subject of error messages, such as `The result of "pay"`.
   * @param option - The name of the option that sets `maxBytes`, if there is one.
   * @throws WORKFLOW_TOO_LARGE, ACTOR_NOT_SERIALIZABLE
   */
  write(value: unknown, what: string, maxBytes: number = valueMaxBytes, option?: string): Serialized {
    if (value === undefined) return undefined;
    let text: string;
    try {
      text = toTaggedJson(value, maxBytes <= textMaxBytes ? boundedText : undefined);
    } catch (cause) {
      const why = `${what} can't be stored: ${messageOf(cause)}${upgradeHintFor(cause as ValueRejection)}.`;
      throw new ActorError('ACTOR_NOT_SERIALIZABLE', why, {
        cause,
        details: { path: `value${(cause as ValueRejection).path}` },
      });
    }
    const bytes = serializedByteLength(text);
    if (bytes <= maxBytes) return text;
    const alternative = option === undefined ? '' : `, or raise ${option}`;
    const why = `${what} has ${bytes} bytes, but the limit is ${maxBytes}. It counts as JSON, with binary data as Base64. Store the data elsewhere and pass a reference to it${alternative}.`;
    throw new WorkflowError('WORKFLOW_TOO_LARGE', why);
  }

  read(serialized: Serialized): unknown {
    if (serialized === undefined) return undefined;
    return serialized.includes('"$') ? this.#json.decode(Buffer.from(serialized)) : JSON.parse(serialized);
  }

  /** Returns true if two serialized values are equal, ignoring the order of fields, and undefined ones. */
  areSame(one: Serialized, other: Serialized): boolean {
    return one === other || isDeepStrictEqual(this.read(normalize(one)), this.read(normalize(other)));
  }

  /** Serializes any thrown value. Never throws. */
  writeError(error: unknown): Serialized {
    try {
      const reduced = errorData(reduceError(error, { isForCaller: true }));
      const data = { ...truncateMessages(reduced), ...finalErrorFlag(error) };
      return this.#writeRefusal(error, data) ?? this.write(data, 'The error');
    } catch {
      return writeShortError(error);
    }
  }

  /** Serializes a refusal with its details as a value. Returns undefined for other errors, or if that fails. */
  #writeRefusal(error: unknown, data: ErrorData): Serialized {
    if (!isActorError(error, 'ACTOR_REFUSED')) return undefined;
    const { details, refusal } = error;
    try {
      return this.write({ ...data, fields: { ...data.fields, details, refusal } }, 'The refusal');
    } catch {
      return undefined;
    }
  }

  readError(serialized: Serialized): Error {
    return restoreError(this.read(serialized)) ?? new Error('The step failed.');
  }
}

const finalErrorFlag = (error: unknown): Pick<RunError, 'isFinalError'> | undefined =>
  error instanceof FinalError ? { isFinalError: true } : undefined;

/** Serializes an error without its fields and causes. */
export const writeShortError = (error: unknown, maxChars?: number): string =>
  JSON.stringify({ ...toRunError(error, maxChars), ...finalErrorFlag(error) });

/** Rebuilds an error from the data that `writeError` has stored. Returns undefined for other data. */
export function restoreError(data: unknown): Error | undefined {
  const error = errorFrom(data);
  if (error === undefined || (data as RunError).isFinalError !== true) return error;
  return Object.setPrototypeOf(error, FinalError.prototype) as FinalError;
}

/** The refs of a value that is only encoded again. */
const detachedJson = new TaggedJson(
  (address, { uid, protocol }) => ({ [refBrand]: true, address, uid, protocolName: protocol }) as never,
);

/** Returns the form of a value that is hashed and compared. A repeated call may have an undefined field or lack it. */
export function withoutUndefinedFields(serialized: string): string {
  if (!serialized.includes(':{"$undefined":true}')) return serialized;
  return toTaggedJson(detachedJson.decode(Buffer.from(serialized)), { omitsUndefinedFields: true });
}

/**
 * Normalizes a value for comparison. A stored input may hold a Buffer as a Uint8Array and -0 as 0, and a
 * repeated start must still match it.
 */
function normalize(serialized: Serialized): Serialized {
  const plainBytes = (key: string, value: unknown): unknown =>
    key === '$bytes' && typeof value === 'string' ? value.trimEnd() : value;
  return serialized === undefined
    ? undefined
    : JSON.stringify(JSON.parse(withoutUndefinedFields(serialized), plainBytes));
}

const truncateMessages = ({ cause, ...data }: ErrorData): ErrorData => ({
  ...data,
  message: truncate(data.message, messageMaxChars),
  ...(cause && { cause: truncateMessages(cause) }),
});

export function toRunError(error: unknown, maxChars: number = messageMaxChars): RunError {
  const { name, message, code } = errorHead(error);
  return {
    ...(code !== undefined && { code: typeof code === 'string' ? truncate(code, 100) : code }),
    name: truncate(name, 100),
    message: truncate(message, maxChars),
  };
}

export const serializedByteLength = (serialized: Serialized): number =>
  serialized === undefined ? 0 : Buffer.byteLength(serialized);

/** Truncates a string to at most `chars` UTF-16 code units, without splitting a surrogate pair. */
export const truncate = (text: string, chars: number): string =>
  text.length <= chars ? text : text.slice(0, chars).replace(/\p{Surrogate}$/u, '');
