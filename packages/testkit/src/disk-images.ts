// Disk images that an operator takes at random moments of a run, and restores when a node is replaced.

import type { NodeId } from '@actor/core';
import type { FaultKind, FaultSchedule, RandomStream, SimulatedFiles, Simulation } from '@actor/core/testkit';

export interface DiskImage {
  /** The node whose disk it was. */
  readonly nodeId: NodeId;
  /** How many names that node had had by then. */
  readonly names: number;
  readonly disk: SimulatedFiles;
}

/** Faults that don't keep a starting node from reaching the others. */
const harmless: readonly FaultKind[] = ['resets', 'clock-drift', 'clock-jump', 'duplication', 'reordering'];
/** A restored node has reached the others after this long. */
const contactMs = 1_000;
/** The share of restores that use the oldest image, in which the first node is the only voter. */
const oldestShare = 0.4;

export class DiskImages {
  readonly #simulation: Simulation;
  readonly #schedule: FaultSchedule;
  readonly #random: RandomStream;
  readonly #images: DiskImage[] = [];

  constructor(simulation: Simulation, schedule: FaultSchedule) {
    this.#simulation = simulation;
    this.#schedule = schedule;
    this.#random = simulation.random('images');
  }

  add(image: DiskImage): void {
    this.#images.push(image);
  }

  /**
   * Returns an image to restore now, or undefined while a fault could cut the node off. An image of a sole voter that reaches no peer
   * leads on its own, which nothing can prevent.
   */
  pick(): DiskImage | undefined {
    const { nowMs } = this.#simulation;
    const isCutOff = this.#schedule.faults.some(
      ({ kind, atMs, forMs }) =>
        !harmless.includes(kind) && atMs < nowMs + contactMs && atMs + forMs > nowMs + 1,
    );
    if (isCutOff || this.#images.length === 0) return undefined;
    return this.#random.chance(oldestShare) ? this.#images[0] : this.#random.pick(this.#images);
  }
}
