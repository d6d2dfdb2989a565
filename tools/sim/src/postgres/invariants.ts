// Checks the observed behaviour of a cluster on PostgreSQL against its invariants.
import { checkLinearizability, kvRegister, OperationRecorder } from '@actor/core/testkit';
import type { LockInterval, ReadEvent, EntityReply } from './messages.ts';

/** The tolerance for comparing times, which two processes read with microsecond resolution. */
const precisionMs = 0.01;

export class Invariants {
  readonly recorder: OperationRecorder = new OperationRecorder({ monotonicMs: () => performance.now() });
  readonly violations: string[] = [];
  /** Whether each recorded event was confirmed or rejected. Events with an unknown outcome are absent. */
  readonly #records = new Map<number, boolean>();
  /** Whether each write with `db.onCommit` was confirmed or rejected. */
  readonly #writes = new Map<number, boolean>();
  /** The latest report of each lock holder, by lock name and token. */
  readonly #holdings = new Map<string, LockInterval>();
  readonly #ownerPids = new Map<string, number>();
  /** The highest epoch that any client has seen for each entity. */
  readonly #epochs = new Map<string, number>();
  readonly #reads = new Map<string, ReadEvent[]>();

  broken(why: string): void {
    if (!this.violations.includes(why)) this.violations.push(why);
  }

  epochOf(entity: string): number {
    return this.#epochs.get(entity) ?? 0;
  }

  /**
   * Checks an entity's reply.
   * @param shownBefore - The result of `epochOf` when the call started.
   */
  checkReply(entity: string, { epoch, life }: EntityReply, shownBefore: number): void {
    const activation = `${entity} in epoch ${epoch}`;
    const owner = this.#ownerPids.get(activation) ?? life;
    this.#ownerPids.set(activation, owner);
    if (owner !== life) this.broken(`${activation} runs in processes ${owner} and ${life}`);
    if (epoch < shownBefore)
      this.broken(`${activation} replied to a call that started after a reply from epoch ${shownBefore}`);
    this.#epochs.set(entity, Math.max(epoch, this.epochOf(entity)));
  }

  recorded(value: number, isConfirmed: boolean): void {
    this.#records.set(value, isConfirmed);
  }

  written(value: number, isConfirmed: boolean): void {
    this.#writes.set(value, isConfirmed);
  }

  held(holding: LockInterval): void {
    this.#holdings.set(`${holding.name} ${holding.token}`, holding);
  }

  /**
   * Records an event that a follower has read.
   * @param reader - The name of the follower, which reads events sequentially.
   */
  read(reader: string, event: ReadEvent): void {
    const all = this.#reads.get(reader) ?? [];
    this.#reads.set(reader, all);
    all.push(event);
  }

  lastPosition(reader: string): number {
    return this.#reads.get(reader)?.at(-1)?.position ?? 0;
  }

  /** True if every follower has read all confirmed events. */
  get areAllRead(): boolean {
    const confirmed = [...this.#records].flatMap(([value, isConfirmed]) => (isConfirmed ? value : []));
    return [...this.#reads.values()].every((events) => {
      const values = new Set(events.map(({ value }) => value));
      return confirmed.every((value) => values.has(value));
    });
  }

  /**
   * Runs the final checks.
   * @param written - The values in the table that `db.onCommit` writes to.
   */
  check(written: readonly number[]): void {
    this.#checkLocks();
    for (const [reader, events] of this.#reads) this.#checkEvents(reader, events);
    this.#checkOnce('db.onCommit', this.#writes, written);
    const result = checkLinearizability(this.recorder.operations, kvRegister);
    if (result.verdict === 'illegal') this.broken(result.explanation);
  }

  #checkLocks(): void {
    const byName = groupBy([...this.#holdings.values()], ({ name }) => name);
    for (const holdings of byName.values()) {
      const inOrder = holdings.toSorted((a, b) => a.fromMs - b.fromMs);
      for (const [at, holding] of inOrder.entries()) {
        const before = inOrder[at - 1];
        if (before === undefined) continue;
        const { name, token, fromMs } = holding;
        if (fromMs < before.untilMs - precisionMs)
          this.broken(`lock ${name} is held with token ${token} and with ${before.token} at once`);
        if (token <= before.token) this.broken(`lock ${name} has token ${token} after ${before.token}`);
      }
    }
  }

  #checkEvents(reader: string, events: readonly ReadEvent[]): void {
    for (const [at, { position }] of events.entries()) {
      const before = events[at - 1]?.position ?? 0;
      if (position <= before) this.broken(`${reader} reads event ${position} after ${before}`);
    }
    const values = events.map(({ value }) => value);
    this.#checkOnce(`events() of ${reader}`, this.#records, values);
    // Each client waits for a reply before it records the next event on the same entity.
    for (const [key, own] of groupBy(events, (event) => event.key)) {
      const confirmed = own.map(({ value }) => value).filter((value) => this.#records.get(value) === true);
      const isOrdered = confirmed.every((value, at) => at === 0 || value > (confirmed[at - 1] ?? 0));
      if (!isOrdered) this.broken(`${reader} reads the events of ${key} in another order`);
    }
  }

  #checkOnce(what: string, confirmed: ReadonlyMap<number, boolean>, found: readonly number[]): void {
    const counts = new Map<number, number>();
    for (const value of found) counts.set(value, (counts.get(value) ?? 0) + 1);
    for (const [value, isConfirmed] of confirmed) {
      const count = counts.get(value) ?? 0;
      if (isConfirmed && count === 0) this.broken(`${what} lacks ${value}, which was confirmed`);
      if (!isConfirmed && count > 0) this.broken(`${what} has ${value}, which was refused`);
    }
    for (const [value, count] of counts) if (count > 1) this.broken(`${what} has ${value} ${count} times`);
  }
}

function groupBy<T>(all: readonly T[], keyOf: (one: T) => string): ReadonlyMap<string, readonly T[]> {
  const groups = new Map<string, T[]>();
  for (const one of all) groups.set(keyOf(one), [...(groups.get(keyOf(one)) ?? []), one]);
  return groups;
}
