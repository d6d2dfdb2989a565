// Parses the keys under which a store knows entities.

/** Splits the `type/id` form of a key. */
export function parseEntityKey(key: string): { readonly type: string; readonly id: string } {
  const at = key.indexOf('/');
  return at < 0 ? { type: key, id: '' } : { type: key.slice(0, at), id: key.slice(at + 1) };
}

/**
 * Returns true if the name of a sender or receiver doesn't refer to an entity. Such names start with `$`.
 * They stand for the cluster's internal receivers, such as `$dead` for dead letters, or for a sender outside
 * the cluster.
 */
export const isNonEntityKey = (key: string): boolean => key.startsWith('$');
