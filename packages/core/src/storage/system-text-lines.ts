// Splits the bytes of a file into lines, as editors and shells save them: in UTF-8 or UTF-16, with or without a byte
// order mark, with any line break, with blank lines, and compressed with gzip or not.

import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { isError } from '../thrown.ts';
import { ExportFileError, lineError } from './export-file.ts';

export interface TextLine {
  /** The number that an editor shows, starting at 1. */
  readonly number: number;
  /** The text without surrounding whitespace. It is never empty. */
  readonly text: string;
}

const lineMaxBytes = 100_000_000;
const utf8 = new TextDecoder('utf-8', { fatal: true });

export async function* readTextLines(chunks: AsyncIterable<Uint8Array>): AsyncIterable<TextLine> {
  let number = 0;
  const decode = (bytes: Buffer): TextLine[] => {
    number += 1;
    try {
      // `trim` also removes a byte order mark.
      const text = utf8.decode(bytes).trim();
      return text === '' ? [] : [{ number, text }];
    } catch {
      throw lineError(number, 'the text is not valid UTF-8. Save the file as UTF-8');
    }
  };
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  let afterReturn = false;
  for await (const chunk of toUtf8(decompress(chunks))) {
    let start = 0;
    for (const { index } of chunk.toString('latin1').matchAll(/[\r\n]/g)) {
      const isEndOfCrLf = afterReturn && chunk[index] === 0x0a && index === start && pendingBytes === 0;
      if (!isEndOfCrLf) yield* decode(Buffer.concat([...pending, chunk.subarray(start, index)]));
      [pending, pendingBytes, start, afterReturn] = [[], 0, index + 1, chunk[index] === 0x0d];
    }
    pending.push(chunk.subarray(start));
    pendingBytes += chunk.length - start;
    if (pendingBytes > lineMaxBytes)
      throw lineError(number + 1, `the line is longer than ${lineMaxBytes} bytes`);
  }
  yield* decode(Buffer.concat(pending));
}

/** Decompresses gzip, which it recognizes by its first two bytes, and passes anything else through. */
async function* decompress(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const rest = chunks[Symbol.asyncIterator]();
  const first = await rest.next();
  if (first.done === true) return;
  async function* all(): AsyncIterable<Uint8Array> {
    yield first.value;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  try {
    const isGzip = first.value[0] === 0x1f && first.value[1] === 0x8b;
    // The pipeline's errors reach the reader of its last stream.
    yield* isGzip ? pipeline(all(), createGunzip(), () => {}) : all();
  } catch (error) {
    if (!isError(error) || !('code' in error) || !String(error.code).startsWith('Z_')) throw error;
    const why = `The gzip file is cut off or damaged (${error.message}). Copy or export it again.`;
    throw new ExportFileError(why);
  } finally {
    await rest.return?.();
  }
}

/** Converts UTF-16, which Windows PowerShell writes, and passes anything else through. */
async function* toUtf8(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Buffer> {
  let utf16: InstanceType<typeof TextDecoder> | false | undefined;
  for await (const chunk of chunks) {
    const mark = Buffer.from(chunk.subarray(0, 2)).toString('hex');
    utf16 ??=
      (mark === 'fffe' || mark === 'feff') && new TextDecoder(mark === 'fffe' ? 'utf-16le' : 'utf-16be');
    yield utf16 === false
      ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
      : Buffer.from(utf16.decode(chunk, { stream: true }));
  }
}
