// Counts what a rehearsal does to the data of each entity type. It keeps no value, because a field may hold a secret.

import { isDeepStrictEqual } from 'node:util';
import { kindOfValue } from '@actor/core/internal';
import type { RehearsalData, RehearsalField } from './report.ts';
import { forEachLeaf, type ValuePair } from './value-pairs.ts';

/** The keys of a dictionary that the initial state doesn't show look like fields. */
const pathsMax = 200;
const otherPaths = '(other fields)';

export function addCount(counts: Map<string, number>, key: string, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}

/** Tells a date from other strings, and infinity from other numbers, so that the report shows such a change. */
function describeKind(value: unknown): string {
  if (value === Infinity || value === -Infinity) return 'infinity';
  const isDate = typeof value === 'string' && /^\d{4}-\d\d-\d\d(T[\d:.]+(Z|[+-][\d:]+)?)?$/.test(value);
  return isDate ? 'ISO date' : kindOfValue(value);
}

class FieldTally {
  readonly #counts = { changed: 0, added: 0, removed: 0 };
  readonly #kinds = new Set<string>();
  #sum: { before: number; after: number } | undefined;

  /** Returns true if the value has changed. */
  add(pair: ValuePair): boolean {
    for (const side of ['before', 'after'] as const) {
      const [value] = pair[side];
      if (typeof value === 'number' || typeof value === 'bigint')
        (this.#sum ??= { before: 0, after: 0 })[side] += Number(value);
    }
    const { before, after } = pair;
    if (isDeepStrictEqual(before, after)) return false;
    const change = before.length === 0 ? 'added' : after.length === 0 ? 'removed' : 'changed';
    this.#counts[change] += 1;
    const [from, to] = [describeKind(before[0]), describeKind(after[0])];
    if (change === 'changed' && from !== to) this.#kinds.add(`${from} to ${to}`);
    return true;
  }

  report(path: string): RehearsalField {
    return { path, ...this.#counts, kinds: [...this.#kinds], ...(this.#sum && { sum: this.#sum }) };
  }
}

class FieldTallies {
  readonly #byPath = new Map<string, FieldTally>();

  /** Returns true if any value has changed. */
  add(pairs: readonly ValuePair[]): boolean {
    let hasChanged = false;
    const addLeaf = (leaf: ValuePair): void => {
      const path = this.#byPath.has(leaf.path) || this.#byPath.size < pathsMax ? leaf.path : otherPaths;
      const tally = this.#byPath.get(path) ?? new FieldTally();
      this.#byPath.set(path, tally);
      if (tally.add(leaf)) hasChanged = true;
    };
    for (const pair of pairs) forEachLeaf(pair, addLeaf);
    return hasChanged;
  }

  report(): readonly RehearsalField[] {
    return Array.from(this.#byPath, ([path, tally]) => tally.report(path));
  }
}

/** The changes to the entities of one type. */
export class DataChanges {
  readonly migrations: FieldTallies = new FieldTallies();
  readonly run: FieldTallies = new FieldTallies();
  readonly entities = { stored: 0, changed: 0, created: 0, deleted: 0 };
  readonly deliveries: Map<string, number> = new Map();
  readonly unchangedAfter: Map<string, number> = new Map();

  report(type: string): RehearsalData {
    const { entities, deliveries, unchangedAfter, migrations, run } = this;
    return {
      type,
      ...entities,
      deliveries: Object.fromEntries(deliveries),
      unchangedAfter: Object.fromEntries(unchangedAfter),
      migrations: migrations.report(),
      run: run.report(),
    };
  }
}
