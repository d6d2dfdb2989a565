// Decides which parts of an answer belong to failed attempts of its steps.
//
// The SDK's stream doesn't say who has written a chunk, so a chunk's authors are all attempts that were running when it
// arrived. A part is discarded if all of them have failed, or if one has failed and its retry writes the same part again.

import { isDeepStrictEqual } from 'node:util';
import type { UIMessageChunk } from 'ai';

/** The start or the failure of an attempt. A start also means that the step's earlier attempts have failed, as in a crash. */
export type AttemptEvent = { step: string; id: number; hasFailed?: true };

type Part = {
  readonly chunk: UIMessageChunk;
  readonly authors: readonly number[];
  readonly hasPosition: boolean;
};

/** Tool calls and the bounds of the SDK's steps are never discarded, because other chunks depend on them. */
const startsPart = ({ type }: UIMessageChunk): boolean =>
  /^(data-|source-|(reasoning-)?file$|custom$|(text|reasoning)-start$)/.test(type);

export class AttemptParts {
  readonly #parts = new Set<Part>();
  readonly #replaced = new Set<UIMessageChunk>();
  readonly #stepOfAttempt = new Map<number, string>();
  readonly #failed = new Set<number>();
  /** The executions of the run, in the order of their first items. */
  readonly #writers = new Set<number>();
  readonly #showsRepeats: boolean;

  /** @param showsRepeats - True if the reader calls `withoutFailed`. A page can't remove a part from an answer in progress. */
  constructor({ showsRepeats = false }: { showsRepeats?: boolean } = {}) {
    this.#showsRepeats = showsRepeats;
  }

  record(writer: number, events: readonly AttemptEvent[]): void {
    const isLate = [...this.#writers.add(writer)].at(-1) !== writer;
    for (const { step, id, hasFailed } of events) {
      if (!this.#stepOfAttempt.has(id) && !isLate)
        for (const [earlier, its] of this.#stepOfAttempt) if (its === step) this.#failed.add(earlier);
      this.#stepOfAttempt.set(id, step);
      if (hasFailed) this.#failed.add(id);
    }
  }

  /**
   * Returns false if the reader already has this part from a failed attempt.
   * @param hasPosition - True if the workflow function may be the author too.
   */
  add(chunk: UIMessageChunk, authors: readonly number[], hasPosition: boolean): boolean {
    if (authors.length === 0 || !startsPart(chunk)) return true;
    const isRetried = (earlier: number): boolean =>
      this.#failed.has(earlier) &&
      authors.some(
        (id) => id !== earlier && this.#stepOfAttempt.get(id) === this.#stepOfAttempt.get(earlier),
      );
    const repeated = [...(this.#failed.size > 0 ? this.#parts : [])].find(
      (part) => part.authors.some(isRetried) && isDeepStrictEqual(part.chunk, chunk),
    );
    this.#parts.add({ chunk, authors, hasPosition });
    if (repeated === undefined) return true;
    this.#parts.delete(repeated);
    this.#replaced.add(repeated.chunk);
    // A chunk with an id changes its part, or starts a text whose deltas follow.
    return this.#showsRepeats || ('id' in chunk && chunk.id !== undefined);
  }

  withoutFailed(chunks: readonly UIMessageChunk[]): UIMessageChunk[] {
    const discarded = new Set(this.#replaced);
    for (const { chunk, authors, hasPosition } of this.#parts)
      if (!hasPosition && authors.every((id) => this.#failed.has(id))) discarded.add(chunk);
    const isTextKept = new Map<string, boolean>();
    return chunks.filter((chunk) => {
      const [, kind, phase] = /^(text|reasoning)-(start|delta|end)$/.exec(chunk.type) ?? [];
      if (kind === undefined || !('id' in chunk)) return !discarded.has(chunk);
      if (phase === 'start') isTextKept.set(`${kind} ${chunk.id}`, !discarded.has(chunk));
      return isTextKept.get(`${kind} ${chunk.id}`) !== false;
    });
  }
}
