// Applies updates to a loaded document, and encodes it. Both block the node's thread, and nearly all of that time would
// go to parsing, printing and copying images. The server never looks into an image, so the loaded document holds each
// large JSON value as its bytes. Only this file's encoder can encode such a document.
//
// Sending the stored snapshot and log would need no encoding, but would show deleted content to a new reader.

import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';

const largeMinBytes = 16 * 1024;
const text = new TextDecoder();

/** Large values share the memory of the input. */
class SharingDecoder extends Y.UpdateDecoderV1 {
  override readJSON(): unknown {
    const bytes = decoding.readVarUint8Array(this.restDecoder);
    return bytes.length >= largeMinBytes ? bytes : JSON.parse(text.decode(bytes));
  }
}

/** Copies large values, so that one image doesn't keep all of its update in memory. */
class CopyingDecoder extends SharingDecoder {
  override readJSON(): unknown {
    const value = super.readJSON();
    return value instanceof Uint8Array ? new Uint8Array(value) : value;
  }
}

class SharingEncoder extends Y.UpdateEncoderV1 {
  override writeJSON(value: unknown): void {
    if (!(value instanceof Uint8Array)) return super.writeJSON(value);
    const writer = this.restEncoder;
    encoding.writeVarUint(writer, value.length);
    // `writeUint8Array` would copy the bytes.
    writer.bufs.push(writer.cbuf.slice(0, writer.cpos), value);
    writer.cpos = 0;
  }
}

/** Leaves its output in chunks. */
export class ChunkEncoder extends SharingEncoder {
  get chunks(): Uint8Array[] {
    const { bufs, cbuf, cpos } = this.restEncoder;
    return [...bufs, cbuf.subarray(0, cpos)];
  }

  override toUint8Array(): Uint8Array<ArrayBuffer> {
    return new Uint8Array();
  }
}

/** The document keeps the snapshot in memory for as long as it has one of its images. */
export function applySnapshot(doc: Y.Doc, snapshot: Uint8Array): void {
  Y.applyUpdateV2(doc, snapshot, null, SharingDecoder);
}

export function applyUpdate(doc: Y.Doc, update: Uint8Array): void {
  Y.applyUpdateV2(doc, update, null, CopyingDecoder);
}

/** Estimates the size of an item's content, which its length doesn't show: an image is one character. */
export function contentBytesOf(struct: Y.AbstractStruct): number {
  if (!(struct instanceof Y.Item) || struct.content instanceof Y.ContentDeleted) return 0;
  const { content, length } = struct;
  if (content instanceof Y.ContentBinary) return content.content.length;
  if (!(content instanceof Y.ContentEmbed)) return length;
  return (content.embed instanceof Uint8Array ? content.embed : JSON.stringify(content.embed)).length;
}

/** Returns the updates that wait for an earlier one. Yjs omits them if the encoder isn't its own. */
export const waitingUpdates = (doc: Y.Doc, vector: Uint8Array): Uint8Array[] =>
  [doc.store.pendingDs, doc.store.pendingStructs?.update].flatMap((update) =>
    update ? [Y.diffUpdateV2(update, vector, Y.UpdateDecoderV2, SharingEncoder)] : [],
  );

/** Returns the result of `Y.encodeStateAsUpdate` in chunks, which share the memory of the document's images. */
export function encodeDocument(doc: Y.Doc, vector: Uint8Array = Uint8Array.of(0)): Uint8Array[] {
  const encoder = new ChunkEncoder();
  Y.encodeStateAsUpdateV2(doc, vector, encoder);
  const waiting = waitingUpdates(doc, vector);
  if (waiting.length === 0) return encoder.chunks;
  return [Y.mergeUpdatesV2([Buffer.concat(encoder.chunks), ...waiting], SharingDecoder, SharingEncoder)];
}
