// A simple reference model of a log storage's contents, and a generator of valid random appends.

import type { LogEntry, LogState, LogStorage, LogWrite } from '../../storage/log-storage.ts';
import type { RandomStream } from '../random-stream.ts';

interface GroupLog {
  readonly state: LogState;
  readonly entries: readonly LogEntry[];
}

const emptyGroup: GroupLog = {
  state: {
    hardState: { term: 0, vote: '', commit: 0 },
    snapshot: undefined,
    base: { index: 0, term: 0 },
    last: { index: 0, term: 0 },
  },
  entries: [],
};

/** The immutable contents of a log storage. A new model is empty, and an append returns another model. */
export class LogModel {
  readonly #groups: ReadonlyMap<number, GroupLog>;

  /** @internal */
  constructor(groups: ReadonlyMap<number, GroupLog> = new Map()) {
    this.#groups = groups;
  }

  /** Reads the entire contents of a storage into a model. */
  static async of(storage: LogStorage): Promise<LogModel> {
    const groups = new Map<number, GroupLog>();
    for (const group of storage.groups()) {
      const state = storage.state(group);
      const { base, last } = state;
      const entries: LogEntry[] = [];
      while (base.index + entries.length < last.index)
        entries.push(...(await storage.read(group, base.index + entries.length + 1, last.index, 2_000)));
      groups.set(group, { state, entries });
    }
    return new LogModel(groups);
  }

  /** Returns the contents after appending the writes, which must be valid. */
  after(writes: readonly LogWrite[]): LogModel {
    const next = new Map(this.#groups);
    for (const write of writes) next.set(write.group, applyWrite(next.get(write.group) ?? emptyGroup, write));
    return new LogModel(next);
  }

  /**
   * Returns a valid random write for one of four groups. Its new entries have `term`, which must not
   * decrease.
   */
  randomWrite(random: RandomStream, term: number): LogWrite {
    const group = random.below(4);
    const { state, entries } = this.#groups.get(group) ?? emptyGroup;
    const { base } = state;
    let { last } = state;
    let write: LogWrite = { group };
    if (random.chance(0.03)) {
      last = { index: last.index + random.below(50), term };
      write = { ...write, snapshot: { ...last, data: random.bytes(random.below(60)) }, resetTo: last };
    } else if (random.chance(0.3)) {
      const dropped = entries[random.below(entries.length + 1)];
      const through = dropped === undefined ? base : { index: dropped.index, term: dropped.term };
      write = { ...write, dropThrough: through };
      if (random.chance(0.2)) {
        const truncateAfter = through.index + random.below(last.index - through.index + 1);
        write = { ...write, truncateAfter };
        last = { index: truncateAfter, term };
      }
    }
    const more = Array.from({ length: random.below(4) }, (_, i) => {
      const data = random.chance(0.2) ? new Uint8Array(random.below(600)) : random.bytes(random.below(200));
      return { index: last.index + 1 + i, term, kind: random.below(256), data };
    });
    if (random.chance(0.5))
      write = { ...write, hardState: { term, vote: `n${random.below(9)}`, commit: base.index } };
    return { ...write, entries: more };
  }

  /** A string that is equal for models with equal contents. */
  get fingerprint(): string {
    const untouched = serializeGroup(emptyGroup);
    return (
      [...this.#groups]
        .map(([group, content]) => [group, serializeGroup(content)] as const)
        // Ignore groups that are still empty, because a storage is free to list or omit them.
        .filter(([, text]) => text !== untouched)
        .toSorted(([a], [b]) => a - b)
        .map(([group, text]) => `${group}: ${text}`)
        .join('\n')
    );
  }
}

function applyWrite({ state, entries }: GroupLog, write: LogWrite): GroupLog {
  const snapshot = write.snapshot ?? state.snapshot;
  let { base } = state;
  let kept = entries;
  if (write.resetTo !== undefined) [base, kept] = [write.resetTo, []];
  if (write.dropThrough !== undefined) {
    const { index } = write.dropThrough;
    [base, kept] = [write.dropThrough, kept.filter((entry) => entry.index > index)];
  }
  const { truncateAfter = Infinity } = write;
  kept = [...kept.filter(({ index }) => index <= truncateAfter), ...(write.entries ?? [])];
  const { index, term } = kept.at(-1) ?? base;
  const hardState = write.hardState ?? state.hardState;
  return { state: { hardState, snapshot, base, last: { index, term } }, entries: kept };
}

function serializeGroup({ state, entries }: GroupLog): string {
  const { hardState, snapshot, base, last } = state;
  const hex = (data: Uint8Array): string => Buffer.from(data).toString('hex');
  return JSON.stringify([
    [hardState.term, hardState.vote, hardState.commit, base.index, base.term, last.index, last.term],
    snapshot === undefined ? [] : [snapshot.index, snapshot.term, hex(snapshot.data)],
    entries.map((entry) => [entry.index, entry.term, entry.kind, hex(entry.data)]),
  ]);
}
