// A secret that comes from a file ends in a line break on one node, and has been trimmed on the next. It can't simply be trimmed everywhere:
// running nodes derive their keys from the untrimmed secret. So a node sends with the secret as given, and accepts every spelling.

/**
 * Returns the secret without a final line break, with `\n`, and with `\r\n`.
 * @experimental
 */
export function lineEndVariants(secret: string): readonly string[] {
  const bare = secret.replace(/\r?\n$/, '');
  return [bare, `${bare}\n`, `${bare}\r\n`];
}
