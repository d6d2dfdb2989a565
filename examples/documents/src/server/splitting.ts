// Splits what a client lacks of a document into small updates, so that each arrives in time over a slow link.
//
// Yjs deletes format markers that look redundant after each update, and sends that deletion to everyone. A client must
// therefore never see some of the markers without the others. So each author's first item that isn't plain content
// goes into the last update, and Yjs holds back the author's later items until it arrives.

import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';
import { ChunkEncoder, contentBytesOf, encodeDocument, waitingUpdates } from './encoding.ts';

type Struct = Y.Item | Y.GC | Y.Skip;
type Clocks = ReadonlyMap<number, number>;

/** Yjs copies all that it holds back for each update that arrives, so the updates grow with their number. */
const updateMaxBytes = (count: number): number => Math.max(8, count) * 32 * 1024;
const itemOverheadBytes = 20;

const isPlainContent = (struct: Struct): boolean =>
  struct instanceof Y.Item && struct.countable && !struct.deleted;

/** Returns each update in chunks. An item is never split, so an image may make its update larger than the others. */
export function splitDocument(doc: Y.Doc, vector: Uint8Array): Uint8Array[][] {
  const known = Y.decodeStateVector(vector);
  const batches: Struct[][] = [];
  const withheld: Struct[] = [];
  let bytes = Infinity;
  // Yjs expects the authors in descending order.
  for (const [client, structs] of [...doc.store.clients].toSorted(([a], [b]) => b - a)) {
    const missing = structs.filter(({ id, length }) => id.clock + length > (known.get(client) ?? 0));
    const first = missing.find((struct) => !isPlainContent(struct));
    if (first) withheld.push(first);
    for (const struct of missing) {
      const structBytes = itemOverheadBytes + contentBytesOf(struct);
      if ((bytes += structBytes) > updateMaxBytes(batches.length)) {
        batches.push([]);
        bytes = structBytes;
      }
      batches.at(-1)?.push(struct === first ? new Y.Skip(struct.id, struct.length) : struct);
    }
  }
  if (batches.length <= 1) return [encodeDocument(doc, vector)];
  return [
    ...batches.map((batch) => [...encodeStructs(batch, known), noDeletions]),
    [...encodeStructs(withheld, known), encodeDeletions(doc)],
    ...waitingUpdates(doc, vector).map((update) => [update]),
  ];
}

/** Writes the first section of an update. The structs of each author must be consecutive. */
function encodeStructs(structs: readonly Struct[], known: Clocks): Uint8Array[] {
  const byClient = new Map<number, Struct[]>(structs.map(({ id }) => [id.client, []]));
  for (const struct of structs) byClient.get(struct.id.client)?.push(struct);
  const encoder = new ChunkEncoder();
  encoding.writeVarUint(encoder.restEncoder, byClient.size);
  for (const [client, own] of byClient) {
    const clock = Math.max(own[0]?.id.clock ?? 0, known.get(client) ?? 0);
    for (const number of [own.length, client, clock]) encoding.writeVarUint(encoder.restEncoder, number);
    for (const struct of own) struct.write(encoder, Math.max(0, clock - struct.id.clock));
  }
  return encoder.chunks;
}

const noDeletions = Uint8Array.of(0);

/** Writes the second section of an update. For a client that lacks no item, the first section is one byte. */
function encodeDeletions(doc: Y.Doc): Uint8Array {
  const encoder = new ChunkEncoder();
  Y.encodeStateAsUpdateV2(doc, Y.encodeStateVector(doc), encoder);
  return Buffer.concat(encoder.chunks).subarray(1);
}
