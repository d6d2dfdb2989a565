// Counts things by key, and keeps no entry for a count of zero.

/** Changes the count of a key. It does nothing without a key. */
export function adjustCount(counts: Map<string, number>, key: string | undefined, change: number): void {
  if (key === undefined) return;
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
