// Ensures that each line of a workflow function reads the same `run.version` before and after `retry()`.
//
// The value normally comes from the history entry at the replay's current position. But `retry()` rewinds the
// history, so the function may reach a line, such as one in a `finally` block, at a different position than
// before. The engine therefore replays each failed execution, and records every read of `run.version` with
// its call stack. A later read from the same call stack gets the same value.

import { areDifferentCalls, computeStackSignature } from './call-sites.ts';

/** One read of `run.version`: the call stack from which it was read, and its value. */
export interface VersionRead {
  readonly sites: readonly NodeJS.CallSite[];
  readonly version: number;
}

interface RecordedVersionRead extends VersionRead {
  readonly signature: string;
}

export type VersionReader = (sites: readonly NodeJS.CallSite[], own: number) => number;

export class VersionReads {
  readonly #reads: RecordedVersionRead[] = [];

  /**
   * Returns a function that supplies `run.version` to one execution of the workflow function.
   * @param isFinal - Returns true if the value that is being read must never change, because the history
   * shows that the run has continued past this line. Only such values are recorded for later executions.
   */
  createVersionReader(isFinal: () => boolean): VersionReader {
    const used = new Set<RecordedVersionRead>();
    return (sites, own) => {
      const signature = computeStackSignature(sites);
      const unused = this.#reads.filter((one) => !used.has(one));
      const same = unused.find((one) => one.signature === signature);
      if (same !== undefined) {
        used.add(same);
        return same.version;
      }
      // No read of `run.version` was recorded with exactly this call stack. Fall back to a recorded read
      // whose stack may belong to the same line of code, or else to the replay's own version. The fallback is
      // only a guess, so don't mark that read as `used`: a later call may match it exactly.
      const version = unused.find((one) => !areDifferentCalls(one.sites, sites))?.version ?? own;
      if (isFinal()) {
        const read = { sites, signature, version };
        this.#reads.push(read);
        used.add(read);
      }
      return version;
    };
  }
}
