// Detects competing index builds. During a deployment, two application versions may compute different values
// for an indexed field, and then keep overwriting each other's index rows. An exponential backoff between
// builds limits the cost until only one version is left.

import { backoffMs, type StoredState } from '@actor/core/plugin';

/**
 * The maximum number of replaced index rows to remember. A sample is enough to detect that another
 * application version keeps overwriting them.
 */
const trackedRowsMax = 1_024;
const buildBackoff = { minMs: 5_000, maxMs: 60_000 };
/** The time without a competing index build after which the backoff returns to its minimum. */
const backoffResetMs = 600_000;

export class BuildConflicts {
  /** For each key whose index row this node has replaced, the epoch and version of its state at that time. */
  readonly #fencesOfReplacedRows = new Map<string, string>();
  #hasCompetingBuild = false;
  /**
   * The number of consecutive index builds in which another application version overwrote this node's rows.
   */
  #consecutiveConflicts = 0;
  #lastConflictAtMs = -Infinity;

  /**
   * True if another application version has overwritten an index row of this node's build since the last
   * backoff.
   */
  get hasCompetingBuild(): boolean {
    return this.#hasCompetingBuild;
  }

  /**
   * Records that this node has replaced an index row whose values differed from the ones it computes. If it
   * later has to replace the same row again although the entity has not saved since, a node with another
   * application version must be overwriting it.
   */
  recordReplacedRow(key: string, { epoch, version }: StoredState['fence']): void {
    const fence = `${epoch} ${version}`;
    if (this.#fencesOfReplacedRows.get(key) === fence) this.#hasCompetingBuild = true;
    else if (this.#fencesOfReplacedRows.size < trackedRowsMax || this.#fencesOfReplacedRows.has(key))
      this.#fencesOfReplacedRows.set(key, fence);
  }

  /**
   * Returns how long to wait before the next index build, and resets the conflict detection for that build.
   */
  nextBackoffMs(nowMs: number): number {
    const isRecent = nowMs - this.#lastConflictAtMs < backoffResetMs;
    this.#consecutiveConflicts = isRecent ? this.#consecutiveConflicts + 1 : 1;
    this.#lastConflictAtMs = nowMs;
    this.#hasCompetingBuild = false;
    this.#fencesOfReplacedRows.clear();
    return backoffMs(buildBackoff, this.#consecutiveConflicts);
  }
}
