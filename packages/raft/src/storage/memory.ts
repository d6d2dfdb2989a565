// An in-memory log storage, for tests and for groups whose data may be lost when their nodes stop.

import type { StartOptions } from '@actor/core';
import {
  type HardState,
  type LogDamage,
  type LogEntry,
  LogGate,
  type LogPosition,
  type LogState,
  type LogStorage,
  type LogWrite,
  type SnapshotMark,
  StorageLife,
} from '@actor/core/plugin';

/**
 * A log entry in memory. Its data is a range of a buffer that all entries of the same append share, because a
 * separate buffer or view per entry would take more memory than the rest of the entry.
 */
interface StoredEntry extends Omit<LogEntry, 'data'> {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

interface GroupLog {
  hardState: HardState;
  snapshot: SnapshotMark | undefined;
  base: LogPosition;
  entries: StoredEntry[];
}

/**
 * Creates an in-memory log storage. Each instance starts empty. A member that restarts with it has lost its
 * votes and entries, so it rejoins under a new member id.
 *
 * @example
 * const consensus = raft({ storage: memoryStorage() });
 */
export function memoryStorage(): () => MemoryStorage {
  return () => new MemoryStorage();
}

/**
 * A log storage that keeps all groups in memory. Create it with {@link memoryStorage}.
 *
 * @example
 * const cluster = new ClusterManager({ ...config, consensus: raft({ storage: memoryStorage() }) });
 */
export class MemoryStorage implements LogStorage {
  readonly durable = false;
  readonly appendMaxBytes: number = Number.MAX_SAFE_INTEGER;
  readonly #groups = new Map<number, GroupLog>();
  readonly #lifecycle = new StorageLife({
    open: () => Promise.resolve(this.#groups),
    close: () => Promise.resolve(),
  });
  readonly #validator = new LogGate({
    groups: () => this.groups(),
    bounds: (group) => {
      const found = this.#groups.get(group);
      return found && { base: found.base.index, last: found.base.index + found.entries.length };
    },
  });

  start(options?: StartOptions): Promise<void> {
    return this.#lifecycle.start(options);
  }

  stop(): Promise<void> {
    return this.#lifecycle.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  damage(): readonly LogDamage[] {
    return [];
  }

  groups(): readonly number[] {
    return [...this.#groups.keys()].toSorted((a, b) => a - b);
  }

  state(group: number): LogState {
    const { hardState, snapshot, base, entries } = this.#groups.get(group) ?? newGroup();
    const { index, term } = entries.at(-1) ?? base;
    return { hardState, snapshot, base, last: { index, term } };
  }

  term(group: number, index: number): number | undefined {
    const found = this.#groups.get(group) ?? newGroup();
    return index === found.base.index ? found.base.term : found.entries[index - found.base.index - 1]?.term;
  }

  async read(group: number, from: number, to: number, maxBytes: number): Promise<readonly LogEntry[]> {
    const { base, entries } = this.#lifecycle.store.get(group) ?? newGroup();
    this.#validator.demandEntries(group, from, to);
    const read: LogEntry[] = [];
    let length = 0;
    for (const { index, term, kind, bytes, start, end } of entries.slice(
      from - base.index - 1,
      to - base.index,
    )) {
      length += end - start;
      if (read.length > 0 && length > maxBytes) break;
      read.push({ index, term, kind, data: bytes.slice(start, end) });
    }
    return read;
  }

  // The method is async so that an invalid call rejects instead of throwing, as in every log storage.
  async append(writes: readonly LogWrite[]): Promise<void> {
    const groups = this.#lifecycle.store;
    this.#validator.admit(writes);
    for (const write of writes) {
      const group = groups.get(write.group) ?? newGroup();
      groups.set(write.group, group);
      applyWrite(group, write);
    }
    this.#validator.settle();
  }
}

function applyWrite(group: GroupLog, write: LogWrite): void {
  if (write.snapshot !== undefined) {
    const { index, term, data } = write.snapshot;
    group.snapshot = { index, term, data: new Uint8Array(data) };
  }
  if (write.resetTo !== undefined) {
    group.base = { index: write.resetTo.index, term: write.resetTo.term };
    group.entries = [];
  }
  if (write.dropThrough !== undefined) {
    const { index, term } = write.dropThrough;
    group.entries.splice(0, index - group.base.index);
    group.base = { index, term };
  }
  if (write.truncateAfter !== undefined) group.entries.length = write.truncateAfter - group.base.index;
  if (write.entries !== undefined) appendEntries(group.entries, write.entries);
  if (write.hardState !== undefined) {
    const { term, vote, commit } = write.hardState;
    group.hardState = { term, vote, commit };
  }
}

function appendEntries(log: StoredEntry[], entries: readonly LogEntry[]): void {
  const bytes = new Uint8Array(entries.reduce((size, { data }) => size + data.length, 0));
  let end = 0;
  for (const { index, term, kind, data } of entries) {
    const start = end;
    end += data.length;
    bytes.set(data, start);
    log.push({ index, term, kind, bytes, start, end });
  }
}

function newGroup(): GroupLog {
  return {
    hardState: { term: 0, vote: '', commit: 0 },
    snapshot: undefined,
    base: { index: 0, term: 0 },
    entries: [],
  };
}
