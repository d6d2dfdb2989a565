// What the steps of trips have done to the world, as someone sees it who stands outside of all nodes. It judges that against what workflows promise.

/** A step, by its trip and its name. */
export interface Act {
  readonly trip: string;
  readonly name: string;
  /** Steps of a higher stage begin only when those of a lower one are kept. */
  readonly stage: number;
  readonly key: string;
}

interface Trip {
  stage: number;
  /** By name. */
  readonly keys: Map<string, string>;
  /** The names of the steps that have begun, and were not undone since. */
  readonly standing: Set<string>;
}

export class World {
  readonly wrong: string[] = [];
  readonly #trips = new Map<string, Trip>();
  /** When each step under the limit began and ended, as places in the order of all such moments. */
  readonly #spans: { readonly from: number; readonly to: number }[] = [];
  #moments = 0;

  began({ trip: id, name, stage, key }: Act): void {
    const trip = this.#trip(id);
    if (stage < trip.stage) this.wrong.push(`"${name}" of ${id} has run again after it was kept.`);
    if ((trip.keys.get(name) ?? key) !== key) this.wrong.push(`"${name}" of ${id} has had two keys.`);
    trip.stage = Math.max(trip.stage, stage);
    trip.keys.set(name, key);
    trip.standing.add(name);
  }

  /** Somebody has been told that the trip has ended. */
  ended(id: string): void {
    this.#trip(id).stage = Infinity;
  }

  undone(id: string, name: string): void {
    this.#trip(id).standing.delete(name);
  }

  standing(id: string): string {
    return [...this.#trip(id).standing].sort().join();
  }

  /** Gives what ends the span. One that a crash cuts off never ends, and doesn't count. */
  enter(): () => void {
    const from = this.#moments++;
    return () => void this.#spans.push({ from, to: this.#moments++ });
  }

  get mostAtOnce(): number {
    const during = (moment: number): number =>
      this.#spans.filter(({ from, to }) => from <= moment && moment < to).length;
    return Math.max(0, ...this.#spans.map(({ from }) => during(from)));
  }

  #trip(id: string): Trip {
    const trip = this.#trips.get(id) ?? { stage: 0, keys: new Map(), standing: new Set() };
    this.#trips.set(id, trip);
    return trip;
  }
}
