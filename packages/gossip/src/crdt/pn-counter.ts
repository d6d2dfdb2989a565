// A counter that goes up and down.
import { ActorError, FeedSource, type Feed, type FeedOptions } from '@actor/core';
import { escapeSurrogates } from '@actor/core/plugin';
import type { SharedState, Shared } from './shared-state.ts';
import type { Tally } from '../core/index.ts';

/** A number that every node adds to and takes from; nothing is lost, whatever the order in which they hear of it. */
export class PNCounter implements Shared {
  readonly name: string;
  /** The name as entries have it. */
  readonly #map: string;
  readonly #state: SharedState;
  readonly #changes = new FeedSource<number>();

  /** @internal */
  constructor(name: string, state: SharedState) {
    this.name = name;
    this.#map = escapeSurrogates(name);
    this.#state = state;
  }

  get value(): number {
    let value = 0;
    for (const entry of this.#state.entries.of(this.#map)) {
      if (entry.type === 'tally') value += entry.up - entry.down;
    }
    return value;
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID when the amount is not a whole number, or 2⁵³ is near. */
  add(amount: number): void {
    const { entries, replica } = this.#state;
    const own = entries.find(this.#map, '', replica);
    const { up, down } = own?.type === 'tally' ? own : { up: 0, down: 0 };
    const next = amount > 0 ? { up: up + amount, down } : { up, down: down - amount };
    if (!Number.isInteger(amount) || Math.max(next.up, next.down) >= Number.MAX_SAFE_INTEGER) {
      const why = `A counter counts in whole numbers below 2^53 in all; ${amount} can't be added.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'amount', value: amount } });
    }
    const tally: Tally = { kind: 'entry', type: 'tally', map: this.#map, key: '', by: replica, ...next };
    this.#state.write(tally);
  }

  /** The value after each change from now on, own ones included. */
  watch(options: FeedOptions = {}): Feed<number> {
    return this.#changes.open(options);
  }

  changed(): void {
    if (this.#changes.readers > 0) this.#changes.publish(this.value);
  }

  close(): void {
    this.#changes.close();
  }
}
