// Caches the results of a function for the length of one computation.

/** Returns a function that calls `compute` once for each key. It never evicts a result, so don't retain it. */
export function memoize<Key, Result extends object>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>();
  return (key) => {
    let result = results.get(key);
    if (result === undefined) results.set(key, (result = compute(key)));
    return result;
  };
}
