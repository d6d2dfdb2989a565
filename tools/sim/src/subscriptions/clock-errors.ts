// How far the clock faults of a run let an expiry be off.

/** A change of one node's clock. */
export interface ClockChange {
  readonly node: string;
  readonly byMs: number;
}

export interface ClockErrors {
  /** A subscription may be deleted so much before its `deleteAt`. */
  readonly earlyMaxMs: number;
  /** A subscription may answer so much after its `deleteAt`. */
  readonly lateMaxMs: number;
}

/** Nodes accept each other's clocks up to this difference. */
const toleratedMs = 60_000;
const roundingMs = 5;

/**
 * One wrong clock excuses an early deletion only if its error is too small to be noticed. Two clocks that are both ahead confirm each other,
 * and so does a node that has no peer.
 * @param changes - in the order of their times
 */
export function clockErrors(changes: readonly ClockChange[], mayBeAlone: boolean): ClockErrors {
  const offsets = new Map<string, number[]>();
  for (const { node, byMs } of changes) {
    const known = offsets.get(node) ?? [0];
    offsets.set(node, [...known, (known.at(-1) ?? 0) + byMs]);
  }
  const all = [...offsets.values()].flat();
  const [first = 0, second = 0] = [...offsets.values()].map((own) => Math.max(...own)).sort((a, b) => b - a);
  const unnoticedMs = Math.max(0, ...all.filter((ms) => ms <= second + toleratedMs));
  const isAnyWrong = all.some((ms) => Math.abs(ms) > toleratedMs / 2);
  return {
    earlyMaxMs: (mayBeAlone ? first : unnoticedMs) + roundingMs,
    lateMaxMs: isAnyWrong ? Infinity : roundingMs - Math.min(0, ...all),
  };
}
