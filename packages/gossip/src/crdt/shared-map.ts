// A map of registers, of which the last writer wins.
import { FeedSource, type Feed, type FeedOptions } from '@actor/core';
import { escapeSurrogates, unescapeSurrogates } from '@actor/core/plugin';
import type { Entry, Register } from '../core/index.ts';
import { decodeValue, encodeValue, type JsonValue, type Shared, type SharedState } from './shared-state.ts';

export interface SharedMapChange<V> {
  readonly key: string;
  /** Undefined once deleted. */
  readonly value: V | undefined;
}

/**
 * A map that all nodes have. Each writes at once, without asking anybody; of two writes to one key the later one stays,
 * by clocks that are close to the time and never contradict causes.
 */
export class SharedMap<V extends JsonValue> implements Shared {
  readonly name: string;
  /** The name as entries have it. */
  readonly #map: string;
  readonly #state: SharedState;
  readonly #changes = new FeedSource<SharedMapChange<V>>();

  /** @internal */
  constructor(name: string, state: SharedState) {
    this.name = name;
    this.#map = escapeSurrogates(name);
    this.#state = state;
  }

  get(key: string): V | undefined {
    const entry = this.#state.entries.find(this.#map, escapeSurrogates(key), '');
    return entry === undefined ? undefined : this.#valueOf(entry);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID when key or value are too large, or there are too many. */
  set(key: string, value: V): void {
    this.#write(escapeSurrogates(key), encodeValue(value));
  }

  delete(key: string): void {
    if (this.has(key)) this.#write(escapeSurrogates(key), undefined);
  }

  *entries(): Iterable<[key: string, value: V]> {
    for (const entry of this.#state.entries.of(this.#map)) {
      const value = this.#valueOf(entry);
      if (value !== undefined) yield [unescapeSurrogates(entry.key), value];
    }
  }

  /** Changes from now on, own ones included. */
  watch(options: FeedOptions = {}): Feed<SharedMapChange<V>> {
    return this.#changes.open(options);
  }

  changed(entry: Entry): void {
    if (entry.type !== 'register' || this.#changes.readers === 0) return;
    this.#changes.publish({ key: unescapeSurrogates(entry.key), value: this.#valueOf(entry) });
  }

  close(): void {
    this.#changes.close();
  }

  #write(key: string, value: Register['value']): void {
    const { replica, entries } = this.#state;
    const name = { kind: 'entry', map: this.#map, key, by: '' } as const;
    const time = this.#state.now(entries.find(this.#map, key, ''));
    this.#state.write({ ...name, type: 'register', time, writer: replica, value });
  }

  #valueOf(entry: Entry): V | undefined {
    return entry.type === 'register' && entry.value !== undefined
      ? (decodeValue(entry.value) as V)
      : undefined;
  }
}
