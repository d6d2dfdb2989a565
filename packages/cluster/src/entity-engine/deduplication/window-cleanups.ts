// Creates one cleanup message for each window of keys or replies that an activation writes to.

import type { Runtime } from '@actor/core';
import type { NewMessage } from '@actor/core/plugin';
import { cleanupMessage } from '../collections/item-cleanup.ts';
import type { ItemNames } from '../collections/item-names.ts';

/** Forgetting a window only costs a second message. */
const rememberedWindowsMax = 8;

export class WindowCleanups {
  /** The expiry times of the windows whose messages are stored. */
  #scheduled: readonly number[] = [];

  /** Returns the messages that a write to these windows must send, and the function to call when it has succeeded. */
  plan(
    windows: readonly number[],
    names: ItemNames,
    runtime: Runtime,
  ): { readonly send: readonly NewMessage[]; readonly onStored: () => void } {
    const added = [...new Set(windows)].filter((dueMs) => !this.#scheduled.includes(dueMs));
    return {
      send: added.map((dueMs) => cleanupMessage(names.keyWindowRange(dueMs), runtime, dueMs)),
      onStored: () => {
        this.#scheduled = [...this.#scheduled, ...added].slice(-rememberedWindowsMax);
      },
    };
  }
}
