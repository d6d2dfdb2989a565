// Per-session string tables. Frequent strings, such as paths and message names, are sent in full once and as
// ids afterwards. Both sides number the strings in the order of the session, so their ids agree.

import { Buffer } from 'node:buffer';
import { ActorError } from '@actor/core';
import { escapeSurrogates } from '@actor/core/plugin';
import {
  addressMaxBytes,
  badFrameError,
  type BatchReader,
  type BatchWriter,
  stringTableEntriesMax,
} from '../../codec/wire.ts';

export class OutboundStringTable {
  readonly #writer: BatchWriter;
  /** The maximum size of a path or an address, in bytes. */
  readonly #maxBytes: number;
  readonly #ids = new Map<string, number>();

  constructor(writer: BatchWriter, maxBytes: number) {
    this.#writer = writer;
    this.#maxBytes = maxBytes;
  }

  get size(): number {
    return this.#ids.size;
  }

  /**
   * Writes a string and returns its id, or 0 if it was written in full.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE if the string is too long.
   */
  write(text: string): number {
    const known = this.#ids.get(text);
    if (known !== undefined) {
      this.#writer.integer(known);
      return known;
    }
    this.assertLength(text);
    this.#writer.byte(0);
    this.#writer.text(text);
    if (this.#ids.size < stringTableEntriesMax) this.#ids.set(text, this.#ids.size + 1);
    return 0;
  }

  /**
   * Checks a string's encoded length. @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE if it is too long.
   */
  assertLength(text: string, maxBytes: number = Infinity): void {
    const bytes = Buffer.byteLength(escapeSurrogates(text));
    const limitBytes = Math.min(maxBytes, this.#maxBytes);
    if (bytes <= limitBytes) return;
    throw new ActorError(
      'ACTOR_NOT_SERIALIZABLE',
      `A path, name or header has ${bytes} bytes, but at most ${limitBytes} can be sent to another node.`,
      { details: { path: `${text.slice(0, 64)}…`, bytes, limitBytes } },
    );
  }

  /** Removes the strings that were added since the table had `size` entries. */
  truncate(size: number): void {
    if (this.#ids.size === size) return;
    for (const text of [...this.#ids.keys()].slice(size)) this.#ids.delete(text);
  }
}

export class InboundStringTable {
  /** The id of the most recently read string, or 0 if it has none because the table is full. */
  lastReadId = 0;
  readonly #strings: string[] = [];

  read(reader: BatchReader): string {
    this.lastReadId = reader.integer();
    if (this.lastReadId > 0) return this.#lookUp(this.lastReadId);
    const text = reader.text(addressMaxBytes);
    if (this.#strings.length < stringTableEntriesMax) this.lastReadId = this.#strings.push(text);
    return text;
  }

  #lookUp(number: number): string {
    const text = this.#strings[number - 1];
    if (text === undefined) throw badFrameError('it refers to a string that was never sent');
    return text;
  }
}
