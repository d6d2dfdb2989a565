// The record format. Each log entry is stored under its group and index, and the group's metadata at index 0.
// LMDB has no checksums, so each record has its own. The header has a separate one, so the term of an entry
// with corrupt data is still readable.
//
// Layout, with sizes in bytes: header CRC 4 | data CRC 4 | term 8 | kind 1 | data. Numbers are little-endian,
// except in keys, which sort bytewise.

import { crc32 } from 'node:zlib';

import { isActorError } from '@actor/core';
import { type LogDamage, type LogEntry, storageCorrupt } from '@actor/core/plugin';

export const recordHeaderBytes = 17;

export interface RecordHeader {
  readonly term: number;
  readonly kind: number;
}

export function entryKey(group: number, index: number): Buffer {
  const key = Buffer.allocUnsafe(12);
  key.writeUInt32BE(group, 0);
  // Store the index as a big-endian double. For non-negative numbers, the bytes then sort in numeric order,
  // and every safe integer fits.
  key.writeDoubleBE(index, 4);
  return key;
}

export function parseEntryKey(key: Buffer): { readonly group: number; readonly index: number } {
  return { group: key.readUInt32BE(0), index: key.readDoubleBE(4) };
}

export function writeRecord(key: Buffer, { term, kind }: RecordHeader, data: Uint8Array): Buffer {
  const record = Buffer.allocUnsafe(recordHeaderBytes + data.length);
  record.set(data, recordHeaderBytes);
  record.writeUInt32LE(crc32(data), 4);
  record.writeDoubleLE(term, 8);
  record[16] = kind;
  record.writeUInt32LE(headerCrc(key, record), 0);
  return record;
}

/** Parses a record's header. Returns undefined if the checksum doesn't match the header and key. */
export function readHeader(key: Buffer, record: Buffer): RecordHeader | undefined {
  if (record.length < recordHeaderBytes || record.readUInt32LE(0) !== headerCrc(key, record))
    return undefined;
  return { term: record.readDoubleLE(8), kind: record.readUInt8(16) };
}

/** Returns a view of the data of a record with a valid header, or undefined if the checksum doesn't match. */
export function readData(record: Buffer): Uint8Array | undefined {
  const data = new Uint8Array(
    record.buffer,
    record.byteOffset + recordHeaderBytes,
    record.length - recordHeaderBytes,
  );
  return record.readUInt32LE(4) === crc32(data) ? data : undefined;
}

/** Returns a view of a record's data, or undefined if the record is missing or corrupt. */
export const tryReadData = (key: Buffer, record: Buffer | undefined): Uint8Array | undefined =>
  record && readHeader(key, record) && readData(record);

/** Returns the length of a record's data, without verifying the record. */
export const dataBytesOf = (record: Buffer): number => record.length - recordHeaderBytes;

/** Encodes a record that has only data, with no term or kind. */
export const encodeDataRecord = (key: Buffer, data: Uint8Array): Buffer =>
  writeRecord(key, { term: 0, kind: 0 }, data);

/**
 * Returns the data of a record that must exist.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, with `what` in the message.
 */
export function readRequiredRecordData(key: Buffer, record: Buffer | undefined, what: string): Buffer {
  const data = tryReadData(key, record);
  if (data === undefined) throw storageCorrupt(`${what} is missing or does not match its checksum`);
  return Buffer.from(data.buffer, data.byteOffset, data.length);
}

/** Encodes a value as a JSON record. */
export const encodeJsonRecord = (key: Buffer, value: unknown): Buffer =>
  encodeDataRecord(key, Buffer.from(JSON.stringify(value)));

/** Parses a JSON record. Returns undefined if it is corrupt. */
export function readJson(key: Buffer, record: Buffer): unknown {
  const data = tryReadData(key, record);
  try {
    return data && JSON.parse(Buffer.from(data).toString());
  } catch {
    return undefined;
  }
}

/** Returns whether the given fields of a value are all non-negative integers. */
export function hasIntegerFields<K extends string>(
  value: unknown,
  ...fields: readonly K[]
): value is Readonly<Record<K, number>> {
  if (typeof value !== 'object' || value === null) return false;
  return fields.every((field) => {
    const count: unknown = Reflect.get(value, field);
    return Number.isSafeInteger(count) && Number(count) >= 0;
  });
}

export function undefinedIfCorrupt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!isActorError(error, 'ACTOR_STORAGE_CORRUPT')) throw error;
    return undefined;
  }
}

/** Decodes a log entry, or returns a description of the damage. */
export function readEntry(key: Buffer, record: Buffer | undefined): LogEntry | LogDamage {
  const { group, index } = parseEntryKey(key);
  if (record === undefined) return { group, index, why: 'an entry is missing' };
  const head = readHeader(key, record);
  if (head === undefined) return { group, index, why: 'an entry does not match its checksum' };
  const { term, kind } = head;
  const data = readData(record);
  if (data === undefined)
    return { group, index, term, why: 'the data of an entry does not match its checksum' };
  return { index, term, kind, data };
}

const headerCrc = (key: Buffer, record: Buffer): number =>
  crc32(record.subarray(4, recordHeaderBytes), crc32(key));
