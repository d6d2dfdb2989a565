// Splits frames into pieces and joins them again. Nodes exchange only pieces, so that a large frame doesn't hold up
// the messages of other entities on the same connection.

/** A WebSocket message: a string for a text frame, or the bytes of a binary frame. */
export type Frame = string | Uint8Array;

/** An entity may also send a binary frame as a list of chunks, which saves copying them into one buffer. */
export type OutgoingFrame = Frame | readonly Uint8Array[];

export interface EncodedFrame {
  readonly bytes: Uint8Array;
  readonly isText: boolean;
}

export interface Piece extends EncodedFrame {
  readonly isLast: boolean;
}

export const pieceMaxBytes = 64 * 1024;

/** Returns a piece's weight in a queue. The constant bounds the number of tiny pieces. */
export const weightOf = ({ bytes }: EncodedFrame): number => bytes.length + 256;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export const encodeFrame = (frame: Frame): EncodedFrame =>
  typeof frame === 'string'
    ? { bytes: encoder.encode(frame), isText: true }
    : { bytes: frame, isText: false };

export const decodeFrame = ({ bytes, isText }: EncodedFrame): Frame =>
  isText ? decoder.decode(bytes) : bytes;

/** Returns at least one piece. The pieces share the frame's memory. */
export function split({ bytes, isText }: EncodedFrame): Piece[] {
  const pieces: Piece[] = [];
  for (let start = 0; start === 0 || start < bytes.length; start += pieceMaxBytes) {
    const end = start + pieceMaxBytes;
    pieces.push({ bytes: bytes.subarray(start, end), isText, isLast: end >= bytes.length });
  }
  return pieces;
}

export function splitOutgoing(frame: OutgoingFrame): Piece[] {
  if (typeof frame === 'string' || frame instanceof Uint8Array) return split(encodeFrame(frame));
  const pieces = frame.flatMap((bytes) => split({ bytes, isText: false }));
  if (pieces.length === 0) return splitOutgoing(new Uint8Array());
  return pieces.map((piece, at) => ({ ...piece, isLast: at === pieces.length - 1 }));
}

export class FrameJoiner {
  readonly #parts: Uint8Array[] = [];

  /**
   * Returns the frame once its last piece has arrived. The frame has its own `ArrayBuffer`, so a parser that trusts a
   * forged length can't read the memory of a buffer pool.
   */
  add({ bytes, isText, isLast }: Piece): EncodedFrame | undefined {
    this.#parts.push(bytes);
    if (!isLast) return undefined;
    const joined = new Uint8Array(this.#parts.reduce((sum, { length }) => sum + length, 0));
    let offset = 0;
    for (const part of this.#parts.splice(0)) {
      joined.set(part, offset);
      offset += part.length;
    }
    return { bytes: joined, isText };
  }
}
