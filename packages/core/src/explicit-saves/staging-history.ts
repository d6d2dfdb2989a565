// Remembers which handlers of a definition have used the outbox or a collection, and predicts from that whether a
// running handler will. The prediction is a guess. It exists only for explicit-save-cell.ts, where it is
// documented behaviour of `entity()` and `actor()`. Don't use it for anything else.

const histories = new WeakMap<object, StagingHistory>();

export class StagingHistory {
  readonly #isEntity: boolean;
  /** The names of the messages whose handlers have staged in this system. All timer callbacks share the entry `undefined`. */
  readonly #messageNames = new Set<string | undefined>();

  constructor(isEntity: boolean) {
    this.#isEntity = isEntity;
  }

  /** Returns the history that all entities of one definition share in a system. */
  static of(blueprint: { readonly isEntity: boolean }): StagingHistory {
    const history = histories.get(blueprint) ?? new StagingHistory(blueprint.isEntity);
    histories.set(blueprint, history);
    return history;
  }

  get isEmpty(): boolean {
    return this.#messageNames.size === 0;
  }

  /**
   * True if a handler is expected to use the outbox or a collection. A definition made with `actor()` counts only once
   * it has done so, which leaves the writes of all other actors undelayed.
   */
  get mayStage(): boolean {
    return this.#isEntity || !this.isEmpty;
  }

  add(messageName: string | undefined): void {
    this.#messageNames.add(messageName);
  }

  has(messageName: string | undefined): boolean {
    return this.#messageNames.has(messageName);
  }
}
