// Encodes array parameters for SQL statements. By default, `pg` sends an array as an escaped string that the
// server must parse, which takes about 10% of the time of a write. `pg` sends a Buffer unchanged, so this
// file encodes text and bytea arrays in PostgreSQL's binary array format.

import { Buffer } from 'node:buffer';

export type ElementType = 'bigint' | 'boolean' | 'bytea' | 'text';
export type ArrayElement = Uint8Array | boolean | number | string | null | undefined;
/** Adds a parameter to a statement and returns its placeholder, such as `$1`. */
export type AddParameter = (value: unknown) => string;

const elementTypeOids = { bytea: 17, text: 25 };
/**
 * The size of the array header: five integers for the dimensions, flags, element type, length and lower
 * bound.
 */
const arrayHeaderBytes = 20;

/** Encodes items as a parameter of the SQL type `type[]`. */
export function encodeArray(type: ElementType, items: readonly ArrayElement[]): Buffer | string {
  if (type === 'bigint' || type === 'boolean') return `{${JSON.stringify(items).slice(1, -1)}}`;
  const parts = items as readonly (Uint8Array | string | null | undefined)[];
  let end = arrayHeaderBytes;
  for (const part of parts)
    end += 4 + (typeof part === 'string' ? Buffer.byteLength(part) : (part?.length ?? 0));
  const list = Buffer.allocUnsafe(end);
  let at = 0;
  for (const number of [1, 0, elementTypeOids[type], parts.length, 1]) at = list.writeInt32BE(number, at);
  for (const part of parts) {
    if (typeof part === 'object' && part !== null) list.set(part, at + 4);
    const length = typeof part === 'string' ? list.write(part, at + 4) : part?.length;
    at = list.writeInt32BE(length ?? -1, at) + (length ?? 0);
  }
  return list;
}

/** Encodes one item as a parameter of its SQL type. As in an array, a string of the type `bytea` stands for its UTF-8 bytes. */
export const encodeScalar = (type: ElementType, item: ArrayElement): ArrayElement =>
  type === 'bytea' && typeof item === 'string' ? Buffer.from(item) : item;

/**
 * Returns SQL for an array parameter whose length is hidden from the planner. Otherwise a short batch looks cheaper
 * than the cached plan, which assumes ten rows, and the server plans each one again.
 */
export const opaqueArraySql = (placeholder: string, type: ElementType): string =>
  `(select ${placeholder}::${type}[])`;

/** Formats strings as a `text[]` literal. */
export const textArrayLiteral = (texts: readonly string[]): string =>
  `{${texts.map((text) => `"${text.replaceAll(/["\\]/g, String.raw`\$&`)}"`).join()}}`;
