// An in-memory overlay of the next commit's changes to the state file. Nothing is written before `flush`, so
// a failed change leaves no trace, and a record that several changes touch is written once.

import { assert, storageCorrupt } from '@actor/core/plugin';

import { keyMaxBytes, type RecordReader, type RecordWriter } from './record-file.ts';
import { readJson, encodeJsonRecord } from './record.ts';

/** A pending change to one key. If it has neither a binary `record` nor a JSON value, the key is removed. */
interface PendingChange {
  readonly key: Buffer;
  readonly record?: Buffer;
  readonly text?: object;
}

export class WriteBatch {
  readonly #file: RecordReader;
  readonly #changes = new Map<string, PendingChange>();
  /**
   * The undo log of the current `runWithRollback()` call: each key that it modified, with the change that was pending
   * for that key before.
   */
  #undoLog: (readonly [string, PendingChange | undefined])[] = [];
  readonly #commitCallbacks: (() => void)[] = [];

  constructor(file: RecordReader) {
    this.#file = file;
  }

  /** The number of records that the batch changes. */
  get size(): number {
    return this.#changes.size;
  }

  get(key: Buffer): Buffer | undefined {
    const change = this.#changeOf(key);
    return change === undefined ? this.#file.get(key) : change.record;
  }

  /**
   * Returns the value of a JSON record, or undefined if the record doesn't exist.
   * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, with `what` in the message.
   */
  text(key: Buffer, what: string): unknown {
    const change = this.#changeOf(key);
    if (change !== undefined) return change.text;
    const record = this.#file.get(key);
    return record && requireJson(key, record, what);
  }

  put(key: Buffer, record: Buffer): void {
    this.#setChange({ key, record });
  }

  putJson(key: Buffer, text: object): void {
    this.#setChange({ key, text });
  }

  remove(key: Buffer): void {
    this.#setChange({ key });
  }

  /** Calls `callback` once the batch is durable, unless the current change is rolled back. */
  afterCommit(callback: () => void): void {
    this.#commitCallbacks.push(callback);
  }

  /** Runs the callbacks of `afterCommit` in order. Must be called before any change of the batch is acknowledged. */
  confirmCommit(): void {
    for (const callback of this.#commitCallbacks) callback();
  }

  /** Runs `body`, and undoes its changes if it throws. */
  runWithRollback<T>(body: () => T): T {
    this.#undoLog = [];
    const callbackCount = this.#commitCallbacks.length;
    try {
      return body();
    } catch (error) {
      for (const [name, change] of this.#undoLog.toReversed()) {
        if (change === undefined) this.#changes.delete(name);
        else this.#changes.set(name, change);
      }
      this.#commitCallbacks.length = callbackCount;
      throw error;
    }
  }

  /** Writes the changes to `target`. For a file, it must be called inside a commit. */
  flush(target: RecordWriter): void {
    for (const { key, text, record = text && encodeJsonRecord(key, text) } of this.#changes.values()) {
      if (record === undefined) target.remove(key);
      else target.put(key, record);
    }
  }

  #changeOf(key: Buffer): PendingChange | undefined {
    return this.#changes.size === 0 ? undefined : this.#changes.get(key.toString('latin1'));
  }

  #setChange(change: PendingChange): void {
    assert(change.key.length <= keyMaxBytes, 'an index sort key must not exceed placeMaxBytes');
    const name = change.key.toString('latin1');
    this.#undoLog.push([name, this.#changes.get(name)]);
    this.#changes.set(name, change);
  }
}

/**
 * Parses a JSON record.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, with `what` in the message.
 */
export function requireJson(key: Buffer, record: Buffer, what: string): unknown {
  const text = readJson(key, record);
  if (text === undefined) throw storageCorrupt(`${what} does not match its checksum`);
  return text;
}
