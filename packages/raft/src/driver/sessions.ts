// Client sessions, which deduplicate retried commands by caching their results (thesis §6.3). Sessions are
// part of the replicated state, so eviction depends only on the log and never on a clock.

import { ownedBytes } from '@actor/core/plugin';
import { isCount, isObject } from '../checks.ts';

interface Session {
  /**
   * The number of snapshots that had been started when this session object was created. It implements
   * copy-on-write: a snapshot that started later may still be reading the object, so the object is then
   * copied before it is changed.
   */
  readonly generation: number;
  /**
   * The highest command serial number whose cached result has been evicted. A command with this or a lower
   * number is not applied, because it may be a duplicate.
   */
  floor: number;
  /** The cached command results, by the command's serial number. */
  readonly answers: Map<number, Uint8Array>;
}

/** The serialized form of a session in a snapshot. */
export interface SessionRecord {
  readonly id: number;
  readonly floor: number;
  readonly answers: readonly (readonly [serial: number, base64: string])[];
}

export function isSessionRecord(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { id, floor, answers } = value;
  const isCachedResult = (result: unknown): boolean =>
    Array.isArray(result) && isCount(result[0]) && typeof result[1] === 'string';
  return isCount(id) && isCount(floor) && Array.isArray(answers) && answers.every(isCachedResult);
}

// The maximum number of sessions. This and the following limits are not configurable, because every node must
// evict the same sessions and results.
const sessionsMax = 65_536;
export const cachedResultsMax = 64;
/** The maximum total size of the cached results of all sessions. */
const cachedResultsMaxBytes = 16_777_216;
/** The fixed size charged for each cached result, in addition to its data. */
const resultOverheadBytes = 64;

export class Sessions {
  /** The sessions, least recently used first. */
  readonly #sessions = new Map<number, Session>();
  #cachedResultBytes = 0;
  #snapshotGeneration = 0;

  /**
   * Opens a session.
   * @param id - The log index of the command that opens the session, which makes the id unique.
   */
  open(id: number): void {
    this.#sessions.set(id, { generation: this.#snapshotGeneration, floor: 0, answers: new Map() });
    this.#evictSessions();
  }

  /**
   * Applies a command unless it was applied before.
   * @returns The result of its first application, or `undefined` if the session or the result has been
   * evicted.
   */
  applyOnce(id: number, serial: number, apply: () => Uint8Array): Uint8Array | undefined {
    const latest = this.#sessions.get(id);
    if (latest === undefined || serial <= latest.floor) return undefined;
    const session = latest.generation === this.#snapshotGeneration ? latest : this.#cloneSession(latest);
    this.#sessions.delete(id);
    this.#sessions.set(id, session);
    const cached = session.answers.get(serial);
    if (cached !== undefined) return cached;
    const result = apply();
    this.#cacheResult(session, serial, result);
    if (session.answers.size > cachedResultsMax) {
      session.floor = Math.min(...session.answers.keys());
      this.#evictResult(session, session.floor);
    }
    this.#evictSessions();
    return result;
  }

  /**
   * Returns a point-in-time copy of the sessions. They are in LRU order, which is part of the replicated
   * state.
   */
  records(): Iterable<SessionRecord> {
    this.#snapshotGeneration += 1;
    return serializeSessions([...this.#sessions]);
  }

  restore(records: readonly SessionRecord[]): void {
    this.#sessions.clear();
    this.#cachedResultBytes = 0;
    for (const { id, floor, answers } of records) {
      const session = { generation: this.#snapshotGeneration, floor, answers: new Map<number, Uint8Array>() };
      this.#sessions.set(id, session);
      for (const [serial, base64] of answers)
        this.#cacheResult(session, serial, Buffer.from(base64, 'base64'));
    }
  }

  #cloneSession({ floor, answers }: Session): Session {
    return { generation: this.#snapshotGeneration, floor, answers: new Map(answers) };
  }

  #cacheResult({ answers }: Session, serial: number, result: Uint8Array): void {
    answers.set(serial, ownedBytes(result));
    this.#cachedResultBytes += resultOverheadBytes + result.length;
  }

  #evictResult({ answers }: Session, serial: number): void {
    this.#cachedResultBytes -= resultOverheadBytes + (answers.get(serial)?.length ?? 0);
    answers.delete(serial);
  }

  /**
   * Evicts the least recently used sessions until the limits are met. The most recent session is never
   * evicted.
   */
  #evictSessions(): void {
    for (const [id, session] of this.#sessions) {
      const { size } = this.#sessions;
      if (size === 1 || (size <= sessionsMax && this.#cachedResultBytes <= cachedResultsMaxBytes)) return;
      for (const { length } of session.answers.values())
        this.#cachedResultBytes -= resultOverheadBytes + length;
      this.#sessions.delete(id);
    }
  }
}

function* serializeSessions(sessions: readonly (readonly [number, Session])[]): Iterable<SessionRecord> {
  for (const [id, { floor, answers }] of sessions)
    yield {
      id,
      floor,
      answers: Array.from(answers, ([serial, result]) => [serial, Buffer.from(result).toString('base64')]),
    };
}
