// Records the history of a run, and adds each event to the run's trace hash.

import type { Simulation } from '@actor/core/testkit';
import type { Observation, Recorded } from './history.ts';

export class Recorder {
  readonly history: Recorded[] = [];
  readonly #simulation: Simulation;
  #lastId = 0;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  /** Returns an id for a message or a watch that is unique within the run. */
  nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  record(observation: Observation): void {
    const recorded = { ...observation, atMs: this.#simulation.nowMs };
    this.#simulation.note(JSON.stringify(recorded));
    this.history.push(recorded);
  }
}
