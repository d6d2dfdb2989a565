// Queues the writes of all Raft groups to the shared log, in order. All writes that arrive during one disk
// sync are written together in the next. A write is retried while the disk is full, and any other error is
// fatal.
import { type ActorError, type Histogram, isActorError } from '@actor/core';
import {
  type Backoff,
  backoffMs,
  type LogStorage,
  type LogWrite,
  type PluginContext,
} from '@actor/core/plugin';

export interface JournalOptions {
  readonly log: LogStorage;
  readonly context: Pick<PluginContext, 'runtime' | 'metrics'>;
  /** Called when the log has failed and accepts no more writes. */
  readonly onFailure: (error: unknown) => void;
}

interface QueuedWrite {
  readonly write: LogWrite;
  readonly bytes: number;
  readonly done: (() => void) | undefined;
}

/** An upper bound on the storage overhead of each record in a write. */
const recordOverheadBytes = 96;
/**
 * The backoff between write attempts on a full disk. The delay grows because each attempt may briefly take up
 * all remaining space, which disturbs other users of the disk.
 */
export const fullDiskBackoff: Backoff = { minMs: 100, maxMs: 2_000 };

export class Journal {
  readonly #options: JournalOptions;
  readonly #writeSecondsHistogram: Histogram;
  #queue: QueuedWrite[] = [];
  #isWriting = false;
  #writtenBytes = 0;
  #writeError: ActorError | undefined;
  #consecutiveFailures = 0;
  #isClosed = false;

  constructor(options: JournalOptions) {
    this.#options = options;
    const { metrics } = options.context;
    const help = 'Time until a write to the Raft log is durable.';
    this.#writeSecondsHistogram = metrics.histogram('actor_raft_write_duration_seconds', help);
  }

  /** The ACTOR_STORAGE_FULL error that currently blocks writes, if any. */
  get writeError(): ActorError | undefined {
    return this.#writeError;
  }

  /** The total bytes that all groups have written since the node started. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** The size of the largest entry that fits in one append. */
  get entryMaxBytes(): number {
    return this.#options.log.appendMaxBytes - 8 * recordOverheadBytes;
  }

  /**
   * Queues a write.
   * @param done - Called once this write and all earlier ones are durable.
   */
  write(write: LogWrite, done?: () => void): void {
    if (this.#isClosed) return;
    const parts = this.#splitOversizedWrite(write);
    for (const [at, part] of parts.entries()) {
      const isLast = at === parts.length - 1;
      this.#queue.push({ write: part, bytes: sizeOf(part), done: isLast ? done : undefined });
    }
    if (this.#isWriting) return;
    this.#isWriting = true;
    // Start in a microtask, so that all writes of this event loop turn share one append.
    this.#options.context.runtime.microtask(() => void this.#flushQueue());
  }

  /** Discards the queued writes without calling their callbacks. */
  close(): void {
    this.#isClosed = true;
    this.#queue = [];
  }

  async #flushQueue(): Promise<void> {
    const { log, context, onFailure } = this.#options;
    const { runtime } = context;
    while (this.#queue.length > 0) {
      const items = this.#takeBatch();
      const startMs = runtime.monotonicMs();
      try {
        await log.append(items.map(({ write }) => write));
        this.#writeSecondsHistogram.record((runtime.monotonicMs() - startMs) / 1_000);
        this.#writeError = undefined;
        this.#consecutiveFailures = 0;
        for (const { bytes } of items) this.#writtenBytes += bytes;
        for (const { done } of items) if (!this.#isClosed) done?.();
      } catch (error) {
        if (this.#isClosed) return;
        if (isActorError(error, 'ACTOR_STORAGE_FULL')) {
          // A full disk rejects the append before anything is stored, so a retry is safe.
          this.#writeError = error;
          this.#queue = [...items, ...this.#queue];
          this.#consecutiveFailures += 1;
          runtime.after(backoffMs(fullDiskBackoff, this.#consecutiveFailures), () => void this.#flushQueue());
        } else {
          this.close();
          onFailure(error);
        }
        return;
      }
    }
    this.#isWriting = false;
  }

  #takeBatch(): QueuedWrite[] {
    let bytes = 0;
    const end = this.#queue.findIndex((item) => (bytes += item.bytes) > this.#options.log.appendMaxBytes);
    return this.#queue.splice(0, end < 0 ? this.#queue.length : Math.max(end, 1));
  }

  /**
   * Splits a write that is too large for one append. The log is valid after each part, so a crash between two
   * parts is safe.
   */
  #splitOversizedWrite(write: LogWrite): readonly LogWrite[] {
    const { entries = [], hardState, group } = write;
    const limit = this.#options.log.appendMaxBytes;
    if (entries.length === 0 || sizeOf(write) <= limit) return [write];
    const parts: LogWrite[] = [];
    for (let from = 0, to = 0; from < entries.length; from = to) {
      const head: LogWrite = from === 0 ? { ...write, entries: [] } : { group };
      let bytes = sizeOf(head);
      for (; to < entries.length; to += 1) {
        bytes += recordOverheadBytes + (entries[to]?.data.length ?? 0);
        if (bytes > limit && to > from) break;
      }
      const commit = Math.min(hardState?.commit ?? 0, entries[to - 1]?.index ?? 0);
      const hardStatePart = hardState === undefined ? {} : { hardState: { ...hardState, commit } };
      parts.push({ ...head, entries: entries.slice(from, to), ...hardStatePart });
    }
    return parts;
  }
}

function sizeOf({ entries = [], snapshot }: LogWrite): number {
  let bytes = 4 * recordOverheadBytes + (snapshot?.data.length ?? 0);
  for (const { data } of entries) bytes += recordOverheadBytes + data.length;
  return bytes;
}
