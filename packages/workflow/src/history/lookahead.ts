// A replay that continues past the end of the history, to learn which steps the function would ask for. It runs no step and records nothing:
// each further step and wait ends at once, with a placeholder as its result.

import type { HistoryEntry } from '../status.ts';
import type { Bounds } from './bounds.ts';
import { Replay, type Replayed } from './replay.ts';

const outcomesMax = 1_000;
/** Ends a synchronous loop such as `while (node.next)`. */
const readsMax = 100_000;

export class Lookahead extends Replay {
  readonly #entries: HistoryEntry[];
  readonly #recorded: number;
  readonly #lastAt: number;
  readonly #placeholder = createPlaceholder();
  #isOver = false;

  constructor(history: Replayed, version: number, bounds: Bounds, changed: () => void) {
    const entries = [...history.entries];
    super({ ...history, entries }, version, bounds, changed);
    this.#entries = entries;
    this.#recorded = entries.length;
    this.#lastAt = entries.length + history.spares.length + outcomesMax;
  }

  override get isBehind(): boolean {
    return !this.#isOver;
  }

  /** True if it has seen the function through to its end. A placeholder may make the function throw, or loop forever. */
  get isComplete(): boolean {
    return this.end !== undefined && this.end.is !== 'threw';
  }

  placeholderAt(at: number): unknown {
    return at < this.#recorded ? undefined : this.#placeholder;
  }

  /** Also called when the function stays in an `await` outside of steps. */
  stop(): void {
    this.#isOver = true;
  }

  override play(): boolean {
    if (this.end !== undefined || this.cursor >= this.#lastAt) {
      this.stop();
      return true;
    }
    const [step] = this.open.values();
    if (step !== undefined && this.cursor === this.#entries.length) {
      const { kind, name, nth } = step.began ?? step;
      this.#entries.push({ kind, name, nth, is: 'done', atMs: this.lastMs ?? 0 });
    }
    return super.play();
  }
}

/** Returns a value that tolerates most uses: its properties and calls return itself, and it converts to an empty list or string. */
function createPlaceholder(): unknown {
  let reads = 0;
  const placeholder: unknown = new Proxy(() => {}, {
    apply: () => placeholder,
    get(_, key) {
      if ((reads += 1) > readsMax) throw new RangeError('The function has read a placeholder too often.');
      if (key === Symbol.iterator) return () => [].values();
      if (key === Symbol.toPrimitive) return () => '';
      return key === 'then' || typeof key === 'symbol' ? undefined : placeholder;
    },
  });
  return placeholder;
}
