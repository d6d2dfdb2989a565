// Handles secrets that differ only in a trailing line break. A secret that is read from a file may end in a
// line break on one node and be trimmed on another. A node derives its keys from the secret as given, and
// accepts every variant.

/**
 * Returns the secret without a final line break, with `\n`, and with `\r\n`.
 * @experimental
 */
export function lineEndVariants(secret: string): readonly string[] {
  const bare = secret.replace(/\r?\n$/, '');
  return [bare, `${bare}\n`, `${bare}\r\n`];
}
