// The client's side of WebSocket framing (RFC 6455, section 5.2). A gateway neither fragments nor compresses its frames.

export const opcodes = { text: 1, close: 8, ping: 9, pong: 10 } as const;

export interface WebSocketFrame {
  readonly opcode: number;
  readonly payload: Buffer;
}

/** Encodes a final frame. Its mask is zero, which leaves the payload as it is. */
export function encodeFrame({ opcode, payload }: WebSocketFrame): Buffer {
  const { length } = payload;
  const [marker, lengthBytes] = length < 126 ? [length, 0] : length < 65_536 ? [126, 2] : [127, 8];
  const head = Buffer.alloc(2 + lengthBytes + 4);
  head.set([0x80 | opcode, 0x80 | marker]);
  if (marker === 126) head.writeUInt16BE(length, 2);
  if (marker === 127) head.writeUInt32BE(length, 6);
  return Buffer.concat([head, payload]);
}

/** Returns the first frame and the bytes after it, or undefined if the frame is incomplete. */
export function decodeFrame(bytes: Buffer): (WebSocketFrame & { readonly rest: Buffer }) | undefined {
  const [first = 0, marker = 0] = bytes;
  const start = marker < 126 ? 2 : marker === 126 ? 4 : 10;
  if (bytes.length < start) return undefined;
  const end =
    start + (marker < 126 ? marker : marker === 126 ? bytes.readUInt16BE(2) : bytes.readUInt32BE(6));
  if (bytes.length < end) return undefined;
  return { opcode: first & 0x0f, payload: bytes.subarray(start, end), rest: bytes.subarray(end) };
}
