// Counts the writes that a node makes to its store.
import type { StateStore } from '@actor/core';

export class StoreCounter {
  writes = 0;

  /** Makes the store report to this counter, and returns it. */
  attach(store: StateStore): StateStore {
    store.save = this.#counting(store.save.bind(store));
    store.append = this.#counting(store.append.bind(store));
    store.delete = this.#counting(store.delete.bind(store));
    return store;
  }

  #counting<A extends unknown[], R>(write: (...all: A) => R): (...all: A) => R {
    return (...all) => {
      this.writes += 1;
      return write(...all);
    };
  }
}
