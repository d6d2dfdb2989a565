// Holds the outcomes of finished steps while their run is reloaded, so that the steps don't run again.
//
// A run can't retry a rejected write that sends or consumes an outbox message, such as a call, because the cluster
// reloads the entity. The run's next activation on this node stores the outcomes in a write of their own, which it can retry.

import type { Logger, Runtime } from '@actor/core';
import { LogThrottle } from '@actor/core/plugin';
import { estimateEntryBytes } from '../history/bounds.ts';
import type { Change, History } from '../history/history.ts';
import type { HistoryEntry } from '../status.ts';

/** The limit for one workflow. The oldest outcomes are dropped first, because their runs may have moved to another node. */
const heldMaxBytes = 32_000_000;
const warningIntervalMs = 60_000;

/** The changes that a later outcome doesn't depend on. After a cancellation, for example, a step may have been aborted. */
const independentChanges: ReadonlySet<Change['is']> = new Set([
  'answer',
  'message',
  'progress',
  'summary',
  'times',
  'wait',
  'woke',
]);

interface Held {
  readonly position: string;
  readonly entries: readonly HistoryEntry[];
  readonly bytes: number;
}

/** Identifies how far a run has come. Held outcomes can be appended only at the position that they followed. */
export const positionOf = ({ round, entries, summary, cancellation }: Readonly<History>): string =>
  `${round?.token} ${round?.number} ${entries.length} ${summary.state} ${cancellation !== undefined}`;

export class HeldOutcomes {
  readonly #heldByRunId = new Map<string, Held>();
  readonly #warnings: LogThrottle;
  #bytes = 0;

  constructor(runtime: Pick<Runtime, 'monotonicMs'>) {
    this.#warnings = new LogThrottle(runtime, warningIntervalMs);
  }

  /** Holds the outcomes among the unstored changes that directly follow the stored history, which is at `position`. */
  hold(runId: string, position: string, changes: readonly Change[], log: Pick<Logger, 'warn'>): void {
    this.release(runId);
    const entries: HistoryEntry[] = [];
    for (const change of changes) {
      if (change.is === 'entry' && ['step', 'undo'].includes(change.entry.kind)) entries.push(change.entry);
      else if (!independentChanges.has(change.is)) break;
    }
    if (entries.length === 0) return;
    const bytes = entries.reduce((sum, entry) => sum + estimateEntryBytes(entry), 0);
    this.#heldByRunId.set(runId, { position, entries, bytes });
    this.#bytes += bytes;
    for (const oldest of this.#heldByRunId.keys()) {
      if (this.#bytes <= heldMaxBytes) break;
      this.release(oldest);
      this.#warnings.run('dropped', (suppressed) =>
        log.warn(
          { droppedRun: oldest, heldMaxBytes, suppressed },
          'too many step results are waiting for the store, so droppedRun may repeat a step if it is reloaded',
        ),
      );
    }
  }

  /** Removes a run's outcomes, and returns them unless the run has continued on another node. */
  take(runId: string, position: string): readonly HistoryEntry[] {
    const held = this.#heldByRunId.get(runId);
    this.release(runId);
    return held?.position === position ? held.entries : [];
  }

  release(runId: string): void {
    this.#bytes -= this.#heldByRunId.get(runId)?.bytes ?? 0;
    this.#heldByRunId.delete(runId);
  }
}
