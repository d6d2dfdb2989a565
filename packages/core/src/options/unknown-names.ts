// Decides what happens to a name that is not an option. Applications pass objects that also hold their own
// settings, so such a name gets a warning. It is an error only if ignoring it would probably do harm.

/** How an option table treats names that it has no row for. */
export interface UnknownNameTerms {
  /**
   * Extra names that are allowed without a row, such as those of a subtype. 'any' allows every name that
   * doesn't look like a misspelling, without a warning. Use it for per-call options, where applications pass
   * their own objects through.
   * @defaultValue none
   */
  readonly others?: readonly string[] | 'any' | undefined;
  /**
   * Returns true if ignoring this unknown name would be unsafe, which makes it an error instead of a warning.
   * @defaultValue true for the usual names of security and storage settings, such as `secret` and `dir`
   */
  readonly isUnsafeToIgnore?:
    | ((name: string, options: Readonly<Record<string, unknown>>) => boolean)
    | undefined;
}

/** The maximum number of names to remember as allowed, and as reported. */
const rememberedNamesMax = 256;

// An application that sets one of these expects its connections to be protected or its data to be kept.
const securityName =
  /^(secrets?|password|token|auth|authenticate|authorize|credentials|tls|ssl|cert|key|ca|encrypt|encryption)$/i;
const storageName = /^(store|storage|dir|dataDir|persist|persistence|durable|consensus|exclusive)$/i;

const isSafetySetting = (name: string): boolean => securityName.test(name) || storageName.test(name);

export class UnknownNames {
  readonly #known: readonly string[];
  readonly #terms: UnknownNameTerms;
  /** Names that passed the spelling check, which takes microseconds and would otherwise run on every call. */
  readonly #unlikeAnyOption = new Set<string>();
  readonly #reported = new Set<string>();

  constructor(known: readonly string[], terms: UnknownNameTerms) {
    this.#known = known;
    this.#terms = terms;
  }

  /**
   * Returns true if the name can be skipped without reading its value.
   * @param isPlain - false for a class instance or a module
   */
  isAllowed(name: string, isPlain: boolean): boolean {
    // A class instance has fields that are not options, so only a difference in letter case counts as a
    // misspelling. Otherwise a field `stats` would be reported as a typo for `state`.
    if (!isPlain) return !this.#known.some((one) => one.toLowerCase() === name.toLowerCase());
    const { others } = this.#terms;
    if (others !== 'any') return others?.includes(name) === true;
    return this.#findIntended(name) === undefined;
  }

  /** Returns true if a name that is not allowed must be an error instead of a warning. */
  isError(name: string, options: Readonly<Record<string, unknown>>): boolean {
    const { isUnsafeToIgnore = isSafetySetting } = this.#terms;
    if (isUnsafeToIgnore(name, options)) return true;
    const intended = this.#findIntended(name);
    // Nothing is lost if the application has also passed the value under the right name.
    return intended !== undefined && options[intended] !== options[name];
  }

  /** Returns the hint for an error about the name. */
  hint(name: string): string {
    const suggestion = suggestName(name, this.#known);
    return suggestion === undefined
      ? `valid options: ${this.#known.join(', ')}`
      : `did you mean ${suggestion}?`;
  }

  /** Warns once about each name. The values are never shown, because they may be secrets. */
  warn(names: readonly string[]): void {
    const fresh = names.filter((name) => !this.#reported.has(name));
    if (fresh.length === 0) return;
    for (const name of fresh) remember(this.#reported, name);
    emitWarning(`Ignoring unknown options: ${fresh.join(', ')} (valid options: ${this.#known.join(', ')}).`);
  }

  /** Returns the option that the name is probably a misspelling of. */
  #findIntended(name: string): string | undefined {
    if (this.#unlikeAnyOption.has(name)) return undefined;
    const intended = suggestName(name, this.#known);
    if (intended === undefined) remember(this.#unlikeAnyOption, name);
    return intended;
  }
}

function remember(names: Set<string>, name: string): void {
  if (names.size < rememberedNamesMax) names.add(name);
}

/** Emits a process warning, because a factory runs before any logger exists. */
function emitWarning(message: string): void {
  const { process } = globalThis as { process?: Partial<Pick<NodeJS.Process, 'emitWarning'>> };
  if (process?.emitWarning !== undefined) process.emitWarning(message, 'UnknownOptionWarning');
  // oxlint-disable-next-line no-console -- the console is the only log in a browser
  else console.warn(message);
}

/** Returns the known name that differs from `name` only by a typo, a plural, a unit or word order. */
export function suggestName(name: string, known: readonly string[]): string | undefined {
  const [letters, words] = [name.toLowerCase(), normalizeWords(name)];
  const findWithin = (edits: number): string | undefined =>
    known.find(
      (candidate) =>
        candidate.length >= 4 * edits && isWithinEditDistance(edits, letters, candidate.toLowerCase()),
    );
  return (
    findWithin(0) ??
    known.find((candidate) => normalizeWords(candidate) === words) ??
    findWithin(1) ??
    findWithin(2)
  );
}

/**
 * Returns the sorted words of a name in the singular and without its unit, so that `maxRetries` matches
 * `retriesMax`, `retries` matches `retry`, and `turn` and `turn_ms` match `turnMs`.
 */
function normalizeWords(name: string): string {
  const words = name.split(/[_-]|(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
  return words
    .filter((word) => !/^(ms|seconds|bytes|mb)$/.test(word))
    .map((word) => word.replace(/ies$/, 'y'))
    .sort()
    .join();
}

/**
 * Returns true if the strings differ by at most this many edits: a missing, extra, wrong or transposed
 * letter.
 */
function isWithinEditDistance(edits: number, a: string, b: string): boolean {
  if (a === b) return true;
  if (edits === 0 || Math.abs(a.length - b.length) > edits) return false;
  let at = 0;
  while (a[at] === b[at]) at += 1;
  const matchesRest = (inA: number, inB: number): boolean =>
    isWithinEditDistance(edits - 1, a.slice(at + inA), b.slice(at + inB));
  return (
    matchesRest(1, 1) ||
    matchesRest(1, 0) ||
    matchesRest(0, 1) ||
    (a[at] === b[at + 1] && a[at + 1] === b[at] && matchesRest(2, 2))
  );
}
