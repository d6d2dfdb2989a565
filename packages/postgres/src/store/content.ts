// Converts an entity's stored bytes to and from table columns. States are stored as JSON so that they can be
// queried with SQL, and the output of other serializers is stored as bytes. If a row has both, the bytes are exact,
// and the JSON is a copy without the characters that PostgreSQL lacks.

import { Buffer, isUtf8 } from 'node:buffer';

import { readVersion, withVersion } from '@actor/core/plugin';

import type { Row } from '../connection/pool.ts';

export interface ContentColumns {
  /** The application's state version. See the `migrate` option of an actor. */
  readonly program: number;
  readonly json: string | null;
  readonly content: Buffer | null;
}

export const emptyContent: ContentColumns = { program: 1, json: null, content: null };

/**
 * Converts stored bytes to column values.
 * @param isValidJson - Skips JSON validation, which costs more than encoding the value.
 * @param addsCopy - Whether JSON that must be stored as bytes also gets a readable copy.
 */
export function toContentColumns(stored: Uint8Array, isValidJson = false, addsCopy = false): ContentColumns {
  const { version, bytes } = readVersion(stored);
  // Stored bytes may start with a header that holds the state's version. The JSON column omits the header,
  // and a read adds it back only for versions above 1. A version 1 state that has a header would therefore
  // lose it, so store that state as raw bytes instead of JSON.
  const roundTrips = version > 1 || bytes.length === stored.length;
  const text = roundTrips ? toJsonText(bytes, isValidJson) : undefined;
  const json = text?.includes(String.raw`\u`) ? text.replace(unqueryableEscapePattern, '$1\ufffd') : text;
  if (json !== undefined && json === text) return { program: version, json, content: null };
  // Copy the bytes, because the caller may reuse the buffer.
  return { program: 1, json: addsCopy ? (json ?? null) : null, content: Buffer.from(stored) };
}

/** Returns the stored bytes of a row, or undefined if the row has no content. */
export function fromContentColumns({ program, json, bytes }: Row): Uint8Array | undefined {
  if (ArrayBuffer.isView(bytes)) return new Uint8Array(bytes as Uint8Array);
  if (typeof json !== 'string') return undefined;
  return withVersion({ version: Number(program), bytes: new TextEncoder().encode(json) });
}

/**
 * Matches JSON escapes of U+0000 and lone surrogates. PostgreSQL stores them, but then can't extract any
 * field of the value.
 */
const unqueryableEscapePattern = /(?<!\\)((?:\\\\)*)\\u(?:0000|d[89a-f][\da-f]{2})/gi;

/** Returns the bytes as a JSON string if they round-trip exactly, otherwise undefined. */
function toJsonText(bytes: Uint8Array, isValid: boolean): string | undefined {
  // The cluster always stores an entity as a JSON array.
  if (bytes[0] !== 0x5b || !isUtf8(bytes)) return undefined;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  try {
    if (!isValid) JSON.parse(text);
    return text;
  } catch {
    return undefined;
  }
}
