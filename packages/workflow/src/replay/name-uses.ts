// Numbers the uses of each name. A replay repeats the order of the uses only while the workflow function reacts to its
// history. After an `await` outside `run`, two branches may continue in either order, and would swap their numbers.
// A library that knows the order of its steps can still repeat their name, with an `OrderCheck`.

/**
 * Returns true if every replay requests this step at the same position among the steps with its name.
 * @param readResults - Returns the results of the earlier steps with that name, except the first `from`. It returns
 * undefined if one of them was requested before its predecessor had ended. The result of a failed step is undefined.
 * @experimental
 */
export type OrderCheck = (readResults: (from: number) => readonly unknown[] | undefined) => boolean;

/**
 * The key of a step's option that has an {@link OrderCheck}.
 * @experimental
 */
export const isInOrder: unique symbol = Symbol.for('@actor/workflow isInOrder');

export class NameUses {
  /** `stretch` is that of the name's first use. */
  readonly #uses = new Map<string, { count: number; readonly stretch: number }>();
  /** Counts the stretches in which the function has run without a pause. */
  #stretch = 0;
  #cause: 'history' | 'other' | undefined = 'history';

  /** Call it when the function receives an outcome. */
  startReaction(): void {
    this.#stretch += 1;
    this.#cause = 'history';
  }

  /** Call it when the function has run all its microtasks. */
  pause(): void {
    this.#cause = undefined;
  }

  /** True while the function is reacting to an outcome. */
  get isReaction(): boolean {
    return this.#cause === 'history';
  }

  countOf(name: string): number {
    return this.#uses.get(name)?.count ?? 0;
  }

  /** Returns the number of this use, from 1, and whether every replay gives it that number. */
  use(name: string): { readonly nth: number; readonly isStable: boolean } {
    if (this.#cause === undefined) [this.#stretch, this.#cause] = [this.#stretch + 1, 'other'];
    const uses = this.#uses.get(name) ?? { count: 0, stretch: this.#stretch };
    this.#uses.set(name, uses);
    return { nth: (uses.count += 1), isStable: this.isReaction || uses.stretch === this.#stretch };
  }
}
