// Bounds a map by evicting the entries that were set longest ago.

/** Sets an entry and makes it the newest. Evicts the oldest entries beyond `sizeMax`. */
export function setNewest<K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  for (const oldest of map.keys()) {
    if (map.size <= sizeMax) break;
    map.delete(oldest);
  }
}
