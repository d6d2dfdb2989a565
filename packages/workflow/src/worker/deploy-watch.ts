// Infers from the nodes that join and leave whether a rolling deploy is in progress. Joins and departures
// that are at most `gapMs` apart count as one deploy. The class reads no clock: the caller passes all times,
// on the monotonic clock.

interface MembershipChange {
  readonly atMs: number;
  readonly isDeparture: boolean;
}

const trackedMembershipChangesMax = 1_000;

export class DeployWatch {
  readonly #changes: MembershipChange[] = [];

  noteArrival(atMs: number): void {
    this.#recordChange({ atMs, isDeparture: false });
  }

  noteDeparture(atMs: number): void {
    this.#recordChange({ atMs, isDeparture: true });
  }

  /**
   * Returns the time at which the deploy counts as finished, unless another node joins or leaves before then.
   */
  estimateDeployEndMs(gapMs: number): number {
    return (this.#changes.at(-1)?.atMs ?? -Infinity) + gapMs;
  }

  /** Returns how long ago the first node of the current deploy left, or 0 if none has. */
  computeDeployAgeMs(gapMs: number, nowMs: number): number {
    let [laterMs, startMs] = [nowMs, nowMs];
    for (const { atMs, isDeparture } of this.#changes.toReversed()) {
      if (laterMs - atMs > gapMs) break;
      laterMs = atMs;
      if (isDeparture) startMs = atMs;
    }
    return nowMs - startMs;
  }

  #recordChange(change: MembershipChange): void {
    const last = this.#changes.at(-1);
    // A leaving node announces each step that it interrupts, and each announcement is recorded as a
    // departure. Merge changes of the same kind that arrive within a second, so that they don't fill the
    // list.
    if (last?.isDeparture === change.isDeparture && change.atMs - last.atMs < 1_000) return;
    if (this.#changes.push(change) > trackedMembershipChangesMax) this.#changes.shift();
  }
}
