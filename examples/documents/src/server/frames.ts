// Reads and writes the frames of y-websocket: the sync protocol, and the awareness protocol, which carries cursors.

import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';
import { messageTypes } from '../contract.ts';

const [sync, awareness] = [0, 1];
const [stateVector, missingUpdates, update] = [0, 1, 2];

/** A client's awareness state. Other clients keep the one with the highest clock, and `null` removes it. */
export interface Cursor {
  readonly client: number;
  readonly clock: number;
  readonly state: object | null;
}

export type Message =
  | { readonly kind: 'stateVector'; readonly vector: Uint8Array }
  | {
      /** A client sends `missingUpdates` after each connect, usually with nothing new. */
      readonly kind: 'missingUpdates' | 'update';
      readonly update: Uint8Array;
    }
  | { readonly kind: 'cursors'; readonly cursors: readonly Cursor[] }
  | { readonly kind: 'flush' }
  | { readonly kind: 'unknown' };

const cursorMaxLength = 2_000;
/** The provider echoes the cursors of all other sockets in one frame. */
const cursorsMax = 2_000;
/** A vector has about seven bytes for each tab that has ever edited the document. */
const vectorMaxBytes = 2 ** 20;

/** Returns undefined if the frame is malformed. It doesn't read an update, which is left to `inspectUpdate`. */
export function parseFrame(frame: Uint8Array): Message | undefined {
  try {
    const reader = decoding.createDecoder(frame);
    const type = decoding.readVarUint(reader);
    if (type === awareness)
      return { kind: 'cursors', cursors: readCursors(decoding.readVarUint8Array(reader)) };
    if (type !== sync) return { kind: type === messageTypes.flush ? 'flush' : 'unknown' };
    const step = decoding.readVarUint(reader);
    const body = decoding.readVarUint8Array(reader);
    if (step === stateVector && body.length > vectorMaxBytes) return undefined;
    if (step === stateVector) return Y.decodeStateVector(body) && { kind: 'stateVector', vector: body };
    if (step !== missingUpdates && step !== update) return undefined;
    return { kind: step === update ? 'update' : 'missingUpdates', update: body };
  } catch {
    return undefined;
  }
}

/** Skips a cursor that is too large. It may be the echo of one to which the server has added a name. */
function readCursors(bytes: Uint8Array): Cursor[] {
  const reader = decoding.createDecoder(bytes);
  const cursors: Cursor[] = [];
  const count = decoding.readVarUint(reader);
  if (count > cursorsMax) throw new RangeError(`A frame has ${count} cursors.`);
  for (let index = 0; index < count; index++) {
    const [client, clock] = [decoding.readVarUint(reader), decoding.readVarUint(reader)];
    const json = decoding.readVarString(reader);
    if (json.length > cursorMaxLength || !Number.isSafeInteger(clock)) continue;
    const state: unknown = JSON.parse(json);
    if (typeof state !== 'object') throw new TypeError('A cursor is not an object.');
    cursors.push({ client, clock, state });
  }
  return cursors;
}

function chunksOf(header: readonly number[], body: readonly Uint8Array[]): Uint8Array[] {
  const length = body.reduce((sum, chunk) => sum + chunk.length, 0);
  const start = encoding.encode((writer) => {
    for (const number of [...header, length]) encoding.writeVarUint(writer, number);
  });
  return [start, ...body];
}

const frameOf = (header: readonly number[], body: Uint8Array): Uint8Array =>
  Buffer.concat(chunksOf(header, [body]));

export const stateVectorFrame = (doc: Y.Doc): Uint8Array =>
  frameOf([sync, stateVector], Y.encodeStateVector(doc));

/** Returns the frame of each update, in chunks. The last one tells the provider that it is synced. */
export const missingUpdatesFrames = (parts: readonly Uint8Array[][]): Uint8Array[][] =>
  parts.map((part, index) => chunksOf([sync, index === parts.length - 1 ? missingUpdates : update], part));

export const flushFrame = Uint8Array.of(messageTypes.flush);

export const pieceFrame = (bytes: Uint8Array, isLast: boolean): Uint8Array =>
  Buffer.concat([Uint8Array.of(isLast ? messageTypes.lastPiece : messageTypes.piece), bytes]);

export const updateFrame = (bytes: Uint8Array): Uint8Array => frameOf([sync, update], bytes);

export const cursorsFrame = (cursors: readonly Cursor[]): Uint8Array =>
  frameOf(
    [awareness],
    encoding.encode((writer) => {
      encoding.writeVarUint(writer, cursors.length);
      for (const { client, clock, state } of cursors) {
        encoding.writeVarUint(writer, client);
        encoding.writeVarUint(writer, clock);
        encoding.writeVarString(writer, JSON.stringify(state));
      }
    }),
  );
