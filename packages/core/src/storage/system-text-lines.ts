// Opens an export file, and splits it into lines of UTF-8. A byte order mark, any line break and blank lines are allowed.

import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { pipeline, Readable } from 'node:stream';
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

/** Yields the content of a file, and decompresses it if its name ends with `.gz`. */
export async function* openExportFile(path: string, signal?: AbortSignal): AsyncIterable<Uint8Array> {
  const file = createReadStream(path, { signal });
  try {
    // The pipeline's errors reach the reader of its last stream.
    yield* /\.gz$/i.test(path) ? pipeline(file, createGunzip(), () => {}) : file;
  } catch (error) {
    if (!isError(error) || !('code' in error) || !String(error.code).startsWith('Z_')) throw error;
    const why = `The file's name ends with .gz, but it is cut off, damaged or not compressed (${error.message}).`;
    throw new ExportFileError(why);
  }
}

export async function* readTextLines(chunks: AsyncIterable<Uint8Array>): AsyncIterable<TextLine> {
  let number = 0;
  // `readline` gets one character for each byte. It would otherwise replace invalid bytes, and newer versions of
  // Node.js would split a line at U+2028, which JSON doesn't escape.
  async function* asLatin1(): AsyncIterable<string> {
    let lineBytes = 0;
    for await (const chunk of chunks) {
      lineBytes = chunk.includes(0x0a) || chunk.includes(0x0d) ? 0 : lineBytes + chunk.length;
      if (lineBytes > lineMaxBytes) throw new ExportFileError(`A line is longer than ${lineMaxBytes} bytes.`);
      yield Buffer.from(chunk).toString('latin1');
    }
  }
  const input = Readable.from(asLatin1());
  try {
    for await (const line of createInterface({ input, crlfDelay: Infinity })) {
      const text = decodeLine(line, (number += 1));
      if (text !== '') yield { number, text };
    }
  } finally {
    input.destroy();
  }
}

function decodeLine(latin1: string, number: number): string {
  try {
    // `trim` also removes a byte order mark.
    return utf8.decode(Buffer.from(latin1, 'latin1')).trim();
  } catch {
    throw lineError(number, 'the text is not valid UTF-8. Save it as UTF-8, or name a gzip file FILE.gz');
  }
}
