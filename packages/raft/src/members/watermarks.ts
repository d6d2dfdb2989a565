// Watermarks record the log position that each voter has acknowledged to a leader, and every node stores
// them. A disk that is behind its watermark was restored from an older image, and has lost votes and entries
// that other nodes rely on.
import type { PeerId } from '../core/peer.ts';
import { isListOfCounts } from '../checks.ts';

/** The term and the committed index that a member is known to have stored on its disk. */
export interface Watermark {
  readonly id: PeerId;
  readonly group: number;
  readonly term: number;
  readonly index: number;
}

/**
 * The maximum number of watermarks (acknowledged log positions, one per voter and group) that a node stores.
 * The most recently updated ones are kept.
 */
const watermarksMax = 1_024;

export class Watermarks {
  readonly #byGroupAndMember = new Map<string, Watermark>();

  constructor(known: readonly Watermark[] = []) {
    this.merge(known);
  }

  get list(): readonly Watermark[] {
    return [...this.#byGroupAndMember.values()];
  }

  /**
   * Merges watermarks and returns those that changed. The highest term and index win, because terms only grow
   * and committed entries are never lost.
   */
  merge(marks: readonly Watermark[]): readonly Watermark[] {
    return marks.flatMap(({ id, group, term, index }) => {
      const key = `${group} ${id}`;
      const known = this.#byGroupAndMember.get(key) ?? { term: 0, index: 0 };
      if (term <= known.term && index <= known.index) return [];
      const mark = { id, group, term: Math.max(term, known.term), index: Math.max(index, known.index) };
      this.#byGroupAndMember.delete(key);
      this.#byGroupAndMember.set(key, mark);
      for (const oldest of this.#byGroupAndMember.keys()) {
        if (this.#byGroupAndMember.size <= watermarksMax) break;
        this.#byGroupAndMember.delete(oldest);
      }
      return [mark];
    });
  }
}

/** Returns whether an untrusted value is a valid array of watermarks. */
export const areWatermarks = (value: unknown): value is readonly Watermark[] =>
  isListOfCounts(value, watermarksMax, ['id', 'group', 'term', 'index']);
