// What shared maps, counters and sets stand on: entries by name, changed here at once and everywhere soon.
import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { Entries, Entry } from '../core/index.ts';

/** A value that survives JSON. */
export type JsonValue =
  | string
  | number
  | boolean
  | null
  | readonly JsonValue[]
  | { readonly [key: string]: JsonValue };

export interface SharedState {
  readonly entries: Entries;
  /** Names this node's share of counters and sets. Another memory has another name. */
  readonly replica: string;
  /** A time for a new write, later than the one that it replaces. */
  now(replaced?: Entry): number;
  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID when the entry is too large, or there are too many; ACTOR_NODE_STOPPED. */
  write(entry: Entry): void;
}

/** A typed view of the entries of one name. */
export interface Shared {
  /** One of its entries is another now, by a write here or elsewhere. */
  changed(entry: Entry): void;
  close(): void;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE for what others would get as something else, or not at all. */
export function encodeValue(value: JsonValue): Uint8Array {
  try {
    // Programs without types share functions, and nothing at all.
    const text = JSON.stringify(value, onlyJson) as string | undefined;
    if (text !== undefined) return encoder.encode(text);
  } catch (cause) {
    // A cycle, or what `onlyJson` has refused.
    throw unshareable(messageOf(cause), cause);
  }
  throw unshareable(`not ${typeof value}; delete what should be gone`);
}

function onlyJson(_key: string, value: unknown): unknown {
  const isNumber = typeof value !== 'number' || Number.isFinite(value);
  const isPlain = typeof value !== 'object' || value === null || Array.isArray(value) || isRecord(value);
  if (isNumber && isPlain && typeof value !== 'bigint') return value;
  throw new TypeError(`not ${typeof value === 'object' ? (value?.constructor.name ?? '') : String(value)}`);
}

/** True for an object literal of any realm. */
function isRecord(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function unshareable(why: string, cause?: unknown): ActorError {
  return new ActorError('ACTOR_NOT_SERIALIZABLE', `A shared value must be one that JSON can hold: ${why}.`, {
    cause,
  });
}

/** Undefined for what is no JSON: a peer chose the bytes. */
export const decodeValue = (bytes: Uint8Array): unknown => parseValue(decoder.decode(bytes));

export function parseValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
