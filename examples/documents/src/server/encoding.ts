// Applies updates to a loaded document, and encodes it. Encoding blocks the node's thread, and nearly all of that time
// would go to turning large images into JSON again. So each is remembered as the bytes in which it arrived.
//
// Sending the stored snapshot and log would need no encoding, but would show deleted content to a new reader.

import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';

const rememberedMinBytes = 16 * 1024;
const bytesByValue = new WeakMap<object, Uint8Array>();
const text = new TextDecoder();

class RememberingDecoder extends Y.UpdateDecoderV1 {
  override readJSON(): unknown {
    const bytes = decoding.readVarUint8Array(this.restDecoder);
    const value: unknown = JSON.parse(text.decode(bytes));
    // The bytes are copied, so that one image doesn't keep a whole snapshot in memory.
    if (bytes.length >= rememberedMinBytes && value instanceof Object)
      bytesByValue.set(value, new Uint8Array(bytes));
    return value;
  }
}

export function applyUpdate(doc: Y.Doc, update: Uint8Array): void {
  Y.applyUpdateV2(doc, update, null, RememberingDecoder);
}

/** Returns what `Y.encodeStateAsUpdate` returns. */
export function encodeDocument(doc: Y.Doc, vector?: Uint8Array): Uint8Array {
  // Yjs compares the encoder's constructor, so a subclass would lose the updates that wait for an earlier one.
  const encoder = new Y.UpdateEncoderV1();
  encoder.writeJSON = (value: object) => {
    const [writer, bytes] = [encoder.restEncoder, bytesByValue.get(value)];
    if (bytes === undefined) return encoding.writeVarString(writer, JSON.stringify(value));
    encoding.writeVarUint(writer, bytes.length);
    // `writeUint8Array` would copy the bytes into ever larger buffers, which takes longer than all the rest.
    writer.bufs.push(writer.cbuf.slice(0, writer.cpos), bytes);
    writer.cpos = 0;
  };
  return Y.encodeStateAsUpdateV2(doc, vector, encoder);
}
