// Holds the copy of an entity's state that its views read. The copy is decoded from the bytes that the store
// has acknowledged, so it never includes a handler's unsaved changes.

import type { CommittedState } from '@actor/core/internal';
import type { StateFormat } from '../persistence/state-format.ts';
import type { StoredParts } from '../persistence/stored-parts.ts';

export class CommittedCopy implements CommittedState {
  readonly #format: StateFormat;
  readonly #initial: () => unknown;
  readonly #onCommit: () => void;
  #parts: StoredParts;
  /** The number of committed events. `#parts` may already hold one more, whose write has not ended. */
  #eventCount: number;
  #copy: { readonly state: unknown; readonly eventCount: number } | undefined;

  constructor(format: StateFormat, initial: () => unknown, parts: StoredParts, onCommit: () => void) {
    this.#onCommit = onCommit;
    this.#format = format;
    this.#initial = initial;
    this.#parts = parts;
    this.#eventCount = parts.events.length;
  }

  /** Takes note of what is stored after a write has ended, and calls `onCommit` if that has changed. */
  advance(parts: StoredParts): void {
    if (parts === this.#parts && parts.events.length === this.#eventCount) return;
    if (parts !== this.#parts) this.release();
    this.#parts = parts;
    this.#eventCount = parts.events.length;
    this.#onCommit();
  }

  read(): unknown {
    const copy = this.#copy;
    const eventCount = this.#eventCount;
    if (copy?.eventCount === eventCount) return copy.state;
    // If `apply` throws, it may have changed a part of the copy.
    this.release();
    const events = this.#parts.events.slice(copy?.eventCount ?? 0, eventCount);
    const state =
      copy === undefined
        ? this.#format.replay(this.#parts.snapshot, events, () => this.#initialCopy()).state
        : events.reduce((before, event) => this.#format.applyEvent(before, event), copy.state);
    this.#copy = { state, eventCount };
    return state;
  }

  release(): void {
    this.#copy = undefined;
  }

  /** The initial state may contain objects from the entity's `args`, which the actor's own state contains too. */
  #initialCopy(): unknown {
    const state = this.#initial();
    try {
      return this.#format.copyState(state);
    } catch {
      // An entity that only records events may have a state that can't be encoded.
      return state;
    }
  }
}
