// Tracks the format version of a state file. An older version of this package refuses to open a newer format.
// The format is therefore raised as late as possible, so that a node can still be downgraded.
//
// A new file starts in format 2, with a flag that allows it to store outbox messages and collection items. It
// is raised to format 3 when the first of them is stored. If an older package version opens the file before
// then, it erases the flag. The file then needs a call of `queue.enable()`, like any file that the older
// version created.

import { type Identity, identityRecord } from './data-directory.ts';
import type { WriteBatch } from './write-batch.ts';

/** The file format that introduced each feature: index rows and reminders, and then messages and items. */
export const stateFormats = { index: 2, queue: 3 } as const;

export class StateFormat {
  #identity: Identity;

  /** `stored` is the file's identity record, or undefined for a new file. */
  constructor(clusterName: string, stored: Identity | undefined) {
    this.#identity = stored ?? { format: stateFormats.index, clusterName, isQueueEnabled: true };
  }

  /** The content of the identity record, as of the last commit. */
  get identity(): Identity {
    return this.#identity;
  }

  get hasIndex(): boolean {
    return this.#identity.format >= stateFormats.index;
  }

  get isQueueEnabled(): boolean {
    return this.#identity.format >= stateFormats.queue || this.#identity.isQueueEnabled === true;
  }

  /** Adds a change of format to the batch, unless the file already has that format or a newer one. */
  addFormatUpgrade(batch: WriteBatch, format: number): void {
    if (format <= this.#identity.format) return;
    const identity = { format, clusterName: this.#identity.clusterName };
    batch.put(...identityRecord(identity));
    batch.afterCommit(() => void (this.#identity = identity));
  }
}
