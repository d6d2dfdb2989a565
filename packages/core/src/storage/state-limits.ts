// Defines the size limits of a state store and their defaults.

import type { Complete } from '../options/partial-options.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';

/** The options of a store that holds all states in memory. */
export interface StateStoreOptions {
  /**
   * The maximum size of a value together with the events after it, in bytes. Each event also counts 16 bytes
   * of overhead.
   * @defaultValue 1_000_000
   */
  readonly valueMaxBytes?: number | undefined;
  /**
   * The maximum size of all states together, in bytes. Each state also counts its key, its row, its reminders
   * and 64 bytes of overhead. Queued messages and items count too, with 256 and 64 bytes of overhead each.
   * Deletions and cancellations may exceed the limit by a sixteenth.
   * @defaultValue 268_435_456
   */
  readonly totalMaxBytes?: number | undefined;
}

export type StateLimits = Complete<StateStoreOptions>;

/** Returns the limits for a write, which are higher if it may use the store's reserve. @experimental */
export const limitsOfWrite = (limits: StateLimits, usesReserve = false): StateLimits =>
  usesReserve
    ? {
        ...limits,
        totalMaxBytes: Math.min(Math.ceil(limits.totalMaxBytes * (17 / 16)), Number.MAX_SAFE_INTEGER),
      }
    : limits;

/** The option table for the limits. Stores with more options build on its rows. */
export const stateStoreOptions: OptionTable<StateStoreOptions> = new OptionTable(
  {
    valueMaxBytes: { rule: rules.whole(1), default: 1_000_000 },
    totalMaxBytes: { rule: rules.whole(1), default: 268_435_456 },
  },
  // The names `group` and `storage` are accepted and ignored. They are options of `replicatedState()`, and a test should be
  // able to pass the same options to an in-memory store.
  { others: ['group', 'storage'] },
);
