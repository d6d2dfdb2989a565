// Schedules the removal of expired deduplication keys and replies. Those that expire at the same time form a window. An
// activation's first write to a window also sends a cleanup message, which deletes the window when it expires. A caller
// leaves out the windows that it knows to have such a message already.

import type { Runtime } from '@actor/core';
import type { NewMessage } from '@actor/core/plugin';
import { cleanupMessage } from '../collections/item-cleanup.ts';
import type { ItemNames } from '../collections/item-names.ts';

/** The number of scheduled cleanups to remember. One that is forgotten may be scheduled again, which is harmless. */
const rememberedCleanupsMax = 8;
const noWindows: readonly number[] = [];
const nothingToSchedule = { send: [], onStored(): void {} } as const;

/** The entities of a type mostly schedule the same windows, so equal lists share their memory. */
export interface SharedWindows {
  lastScheduled: readonly number[];
}

export class WindowCleanups {
  /** The expiry times of the windows whose messages are stored. */
  #scheduled: readonly number[] = noWindows;

  /** Returns the messages that a write to these windows must send, and the function to call when it has succeeded. */
  plan(
    windows: readonly number[],
    names: ItemNames,
    runtime: Runtime,
    shared: SharedWindows,
  ): { readonly send: readonly NewMessage[]; readonly onStored: () => void } {
    if (windows.every((dueMs) => this.#scheduled.includes(dueMs))) return nothingToSchedule;
    const added = [...new Set(windows)].filter((dueMs) => !this.#scheduled.includes(dueMs));
    return {
      send: added.map((dueMs) => cleanupMessage(names.keyWindowRange(dueMs), runtime, dueMs)),
      onStored: () => {
        const list = [...this.#scheduled, ...added].slice(-rememberedCleanupsMax);
        const { lastScheduled: last } = shared;
        const isEqual = last.length === list.length && list.every((dueMs, at) => dueMs === last[at]);
        this.#scheduled = shared.lastScheduled = isEqual ? last : list;
      },
    };
  }
}
