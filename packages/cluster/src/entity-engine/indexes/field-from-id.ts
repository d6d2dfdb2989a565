// An indexed field that a package derives from the entity id. A row in which it is null is "incomplete": a release that
// doesn't convert the state has computed it. Such a row can carry today's stamp, so only the null value marks it.

import { type IndexRange, type IndexRow, isRowStamp } from '@actor/core/plugin';
import type { AnyFields } from './query.ts';
import { checksumOf, withoutStamps } from './row-stamp.ts';
import { sortKeyRange } from './sort-keys.ts';

export class FieldFromId {
  /** The range of the incomplete rows, at the start of the list that begins with the field. */
  readonly incompleteRange: Pick<IndexRange, 'list' | 'from' | 'before'>;
  readonly #name: string;
  readonly #valueOf: (id: string) => string;

  constructor(name: string, valueOf: (id: string) => string, list: string) {
    this.#name = name;
    this.#valueOf = valueOf;
    this.incompleteRange = { list, ...sortKeyRange([null]) };
  }

  isMissingIn(fields: AnyFields): boolean {
    return fields[this.#name] === null;
  }

  /** Returns the fields of a row with this field filled in, and without the stamps. */
  completeFields(id: string, fields: AnyFields): AnyFields {
    return { ...withoutStamps(fields), [this.#name]: this.#valueOf(id) };
  }

  /**
   * Fills in the field, and updates the checksum in each valid stamp. The release that has computed the row then accepts
   * it as its own. Otherwise it would write null again, and the two releases would keep overwriting each other.
   */
  completeRow(id: string, row: IndexRow): IndexRow {
    if (!this.isMissingIn(row.fields)) return row;
    const fields = this.completeFields(id, row.fields);
    const checksum = checksumOf(withoutStamps(row.fields));
    const stamps = Object.keys(row.fields).filter(
      (name) => isRowStamp(name) && row.fields[name] === checksum,
    );
    const renewed = Object.fromEntries(stamps.map((name) => [name, checksumOf(fields)]));
    return { ...row, fields: { ...fields, ...renewed } };
  }
}
