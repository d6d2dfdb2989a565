// The options that most calls are given: a deadline and a signal, or a name and arguments. Hot paths tell them from others without a table, which would add a
// quarter to the time of an ask within the process.

/** True only for options that the tables of `ask` and `propose` take. */
export function areUsual(options: { readonly timeoutMs?: unknown; readonly signal?: unknown }): boolean {
  if (typeof options !== 'object' || options === null) return false;
  for (const name in options) if (name !== 'timeoutMs' && name !== 'signal') return false;
  const { timeoutMs = 1, signal } = options;
  const isTime = typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs < Infinity;
  return isTime && (signal === undefined || signal instanceof AbortSignal);
}

/** True only for options that the table of `spawn` takes. */
export function areUsualForSpawn(options: {
  readonly name?: unknown;
  readonly supervise?: unknown;
}): boolean {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) return false;
  for (const name in options) if (name !== 'args' && name !== 'name') return false;
  return options.supervise === undefined && (options.name === undefined || typeof options.name === 'string');
}
