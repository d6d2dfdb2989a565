// A view of one commit that verifies every record that it reads, and that several readers can share.

import { snapshotReleased } from '@actor/core/plugin';

import { assertRecordCount, verifyPart } from '../record-count.ts';
import type { KeyRange } from '../record-file.ts';
import { readRequiredRecordData } from '../record.ts';
import type { CommitView } from './committed-records.ts';

type CommitReader = CommitView['file'];

export class VerifiedView implements CommitReader {
  readonly #view: CommitView;
  readonly #fail: (error: unknown) => never;
  #userCount = 1;

  /** @param fail - is called with each read error, and throws */
  constructor(view: CommitView, fail: (error: unknown) => never) {
    this.#view = view;
    this.#fail = fail;
  }

  get isOpen(): boolean {
    return this.#userCount > 0;
  }

  /** Adds a user, who must call `release` once. */
  retain(): this {
    this.#userCount += 1;
    return this;
  }

  release(): void {
    if (this.#userCount === 1) this.close();
    else if (this.isOpen) this.#userCount -= 1;
  }

  /** Ends the view for all of its users. */
  close(): void {
    if (this.isOpen) this.#view.release();
    this.#userCount = 0;
  }

  get(key: Buffer): Buffer | undefined {
    return this.#read((file) => {
      const record = file.get(key);
      if (record !== undefined) verify(key, record);
      return record;
    });
  }

  lengthOf(key: Buffer): number | undefined {
    return this.#read((file) => file.lengthOf(key));
  }

  countUpTo(range: KeyRange, max: number): number {
    return this.#read((file) => file.countUpTo(range, max));
  }

  countKeysInRange(range: KeyRange): number {
    return this.#read((file) => file.countKeysInRange(range));
  }

  *range(range: KeyRange, isDescending = false): Iterable<{ key: Buffer; value: Buffer }> {
    const records = this.#read((file) => file.range(range, isDescending));
    try {
      for (const record of records) {
        verify(record.key, record.value);
        yield record;
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  verifyPart(cursor: string | undefined): string | undefined {
    return this.#read((file) => verifyPart(file, this.#view.recordCount, cursor));
  }

  /** Fails unless the commit consists of `count` records and those of `otherKeys` that exist. */
  assertRecordCount(count: number, otherKeys: readonly Buffer[]): void {
    const otherCount = otherKeys.filter((key) => this.lengthOf(key) !== undefined).length;
    this.#read(() => assertRecordCount(count + otherCount, this.#view.recordCount));
  }

  #read<T>(read: (file: CommitReader) => T): T {
    if (!this.isOpen) throw snapshotReleased();
    try {
      return read(this.#view.file);
    } catch (error) {
      return this.#fail(error);
    }
  }
}

const verify = (key: Buffer, record: Buffer): void => void readRequiredRecordData(key, record, 'a record');
