// Limits the dials that a node starts at once. If all nodes of a cluster dial each other together and CPU is scarce,
// every handshake times out before any completes, and the retries keep it that way.
//
// A dial holds a slot until it ends, but only for a few checks, so that unreachable addresses don't delay the others.
// Each check takes a turn of the event loop, so a busy node waits for longer.

import type { Runtime, Timer } from '@actor/core';
import type { Route } from './route.ts';

type QueuedRoute = Pick<Route, 'isDialing' | 'isEnded'>;

/** The number of concurrent dials. Fewer would delay the link to the leader in a small cluster whose nodes are busy. */
const slotCount = 8;
const checkIntervalMs = 2;
/** The checks after which a dial loses its slot. Opening a link takes about half as many turns of the event loop. */
const checksPerDialMax = 25;

export class DialQueue<R extends QueuedRoute> {
  readonly #runtime: Pick<Runtime, 'after' | 'random'>;
  readonly #dial: (route: R) => void;
  /** The dialer has one route for each address, which bounds this set. */
  readonly #waiting = new Set<R>();
  /** The routes that hold a slot, each with the number of checks that it has left. */
  readonly #slots = new Map<R, number>();
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'after' | 'random'>, dial: (route: R) => void) {
    this.#runtime = runtime;
    this.#dial = dial;
  }

  /** Dials the route as soon as a slot is free, unless the route has ended by then. */
  add(route: R): void {
    this.#waiting.add(route);
    this.#fillSlots();
  }

  stop(): void {
    this.#waiting.clear();
    this.#slots.clear();
    this.#timer?.cancel();
  }

  #fillSlots(): void {
    for (const route of this.#slots.keys()) if (!route.isDialing) this.#slots.delete(route);
    while (this.#slots.size < slotCount) {
      // Pick at random, because all nodes have the same list of peers, and would otherwise dial the same one first.
      const route = [...this.#waiting][Math.floor(this.#runtime.random() * this.#waiting.size)];
      if (route === undefined) break;
      this.#waiting.delete(route);
      if (route.isEnded || route.isDialing) continue;
      this.#slots.set(route, checksPerDialMax);
      this.#dial(route);
    }
    if (this.#slots.size > 0) this.#timer ??= this.#runtime.after(checkIntervalMs, () => this.#check());
  }

  #check(): void {
    this.#timer = undefined;
    for (const [route, checksLeft] of this.#slots) {
      if (checksLeft > 1) this.#slots.set(route, checksLeft - 1);
      else this.#slots.delete(route);
    }
    this.#fillSlots();
  }
}
