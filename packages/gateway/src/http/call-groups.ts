// Lets the HTTP calls that reach a busy gateway in one iteration of the event loop start together.
//
// Node.js runs each request as far as it can before it reads the next one, so every request walks through all layers
// alone. A group passes each layer together, while that code is in the CPU's cache, and shares the writes to the store.

import type { Runtime } from '@actor/core';

/** A burst forms several groups, so that the CPU can work on one while the disk stores another. */
const groupCallsMax = 16;

interface Group {
  readonly started: Promise<void>;
  readonly start: () => void;
  size: number;
}

export class CallGroups {
  readonly #runtime: Pick<Runtime, 'macrotask'>;
  readonly #sizeMax: number;
  #openCalls = 0;
  #waiting: Group | undefined;

  /** @param callsMax - the lowest limit on concurrent calls, which a group alone must not exceed */
  constructor(runtime: Pick<Runtime, 'macrotask'>, callsMax: number) {
    this.#runtime = runtime;
    this.#sizeMax = Math.min(groupCallsMax, callsMax);
  }

  /**
   * Counts a call as open until `leave`. Returns undefined if no other call is open. Otherwise, it returns a promise that
   * resolves when the call's group is full, or at the end of this iteration of the event loop.
   */
  enter(): Promise<void> | undefined {
    this.#openCalls += 1;
    if (this.#openCalls === 1) return undefined;
    const group = (this.#waiting ??= this.#createGroup());
    group.size += 1;
    if (group.size === this.#sizeMax) group.start();
    return group.started;
  }

  leave(): void {
    this.#openCalls -= 1;
  }

  #createGroup(): Group {
    let resolve: () => void;
    const group: Group = {
      started: new Promise((onStart) => (resolve = onStart)),
      start: () => {
        if (this.#waiting === group) this.#waiting = undefined;
        resolve();
      },
      size: 0,
    };
    this.#runtime.macrotask(group.start);
    return group;
  }
}
