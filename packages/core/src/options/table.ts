// The options of one factory or call: a row for each, with its rule and its default. The compiler holds the rows to the options' type, and a
// test holds the docs to the rows.

import { shown } from '../bound.ts';
import { withoutGaps } from './gaps.ts';
import { type OptionIssue, optionsError } from './issue.ts';
import { meant } from './spelling.ts';
import { issuesAt, type OptionRule, type OptionVerdict } from './verdict.ts';

/** How an option of a node changes after the start, or why it doesn't. */
export type OptionChange =
  /** By `reconfigure()`, at one node. */
  | 'node'
  /** By `reconfigureCluster()`, at all nodes in one step. */
  | 'cluster'
  /** By a rolling restart, for this reason. */
  | { readonly restart: string }
  /** Not even node by node, for this reason. */
  | { readonly never: string };

/** One option. Its unit is the end of its name. */
export interface OptionRow {
  readonly rule: OptionRule;
  readonly default?: unknown;
  readonly required?: true | undefined;
  /** No error shows the value. */
  readonly secret?: true | undefined;
  /** Each option of a node or of its plugins has it. @defaultValue it doesn't change */
  readonly change?: OptionChange | undefined;
}

/** Of a union of options, the names that any of them has. */
export type OptionName<Options> = Options extends unknown ? keyof Options & string : never;

/** What an option may be given as. */
export type OptionValue<Options, Name> = Options extends unknown
  ? Name extends keyof Options
    ? Options[Name]
    : undefined
  : never;

/** A row for each option. One that may be left out has a default, unless `Unset` names it. */
export type OptionRows<Options, Unset = never> = {
  readonly [Name in OptionName<Options>]: OptionRow &
    (Name extends Unset
      ? { readonly default?: undefined; readonly required?: undefined }
      : undefined extends OptionValue<Options, Name>
        ? { readonly default: NonNullable<OptionValue<Options, Name>>; readonly required?: undefined }
        : { readonly default?: undefined; readonly required: true });
};

/** The options with their defaults in place. */
export type SettledOptions<Options, Unset = never> = {
  readonly [Name in OptionName<Options>]: Name extends Unset
    ? OptionValue<Options, Name>
    : NonNullable<OptionValue<Options, Name>>;
};

/** What holds for a table as a whole. */
export interface OptionTerms<Settled> {
  /** What the paths of issues begin with: `transport`. */
  readonly under?: string | undefined;
  /**
   * What to call the options when they are no object.
   * @defaultValue `under`, or 'options'
   */
  readonly called?: string | undefined;
  /**
   * Names without a row that pass: those of a type that extends this one. With 'any', all pass but the misspelt ones. That is for calls, to
   * which programs hand on their own options, and which fail while the program serves, not when it starts.
   * @defaultValue none
   */
  readonly others?: readonly string[] | 'any' | undefined;
  /**
   * `null` counts as left out, as `undefined` does.
   * @defaultValue false
   */
  readonly takesNull?: boolean | undefined;
  /** What is wrong with options that are each right by themselves: a message under the path of the one to change. */
  readonly together?: ((options: Settled) => Readonly<Record<string, OptionVerdict | false>>) | undefined;
}

type Given = Readonly<Record<string, unknown>>;

const none: readonly OptionIssue[] = [];
/** So many names that have passed are remembered, as it takes microseconds to look for a misspelling. */
const othersMax = 64;

/**
 * Checks options, and fills in their defaults.
 *
 * @example
 * const table = new OptionTable<{ dir: string; filesMax?: number }>({
 *   dir: { rule: optionRules.text(), required: true },
 *   filesMax: { rule: optionRules.whole(1), default: 100 },
 * });
 * const { dir, filesMax } = table.read(options);
 */
export class OptionTable<Options, Unset extends OptionName<Options> = never> {
  readonly rows: OptionRows<Options, Unset>;
  readonly #rows: ReadonlyMap<string, OptionRow>;
  readonly #names: readonly string[];
  readonly #required: readonly string[];
  readonly #others: Set<string>;
  readonly #terms: OptionTerms<SettledOptions<Options, Unset>>;
  #defaults: SettledOptions<Options, Unset> | undefined;

  constructor(rows: OptionRows<Options, Unset>, terms: OptionTerms<SettledOptions<Options, Unset>> = {}) {
    this.rows = rows;
    this.#rows = new Map(Object.entries<OptionRow>(rows));
    this.#names = Object.keys(rows);
    this.#required = this.#names.filter((name) => this.#rows.get(name)?.required);
    this.#others = new Set(terms.others === 'any' ? [] : terms.others);
    this.#terms = terms;
  }

  /** For an option of another table whose value is such options. */
  readonly rule: OptionRule = (options, show) =>
    isOptions(options) ? this.#issues(options, '.', show) : `must be an object, not ${show(options)}`;

  /** All that is wrong; nothing when the options are right. */
  issues(options: unknown = {}): readonly OptionIssue[] {
    const { under, called = under ?? 'options' } = this.#terms;
    if (isOptions(options)) return this.#issues(options, under === undefined ? '' : `${under}.`, shown);
    if (this.#isLeftOut(options)) return this.issues({});
    // A text in the place of the options may be a connection string, or a secret.
    return [{ path: called, message: `must be an object, not ${veiled(options)}` }];
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue. */
  check(options: unknown): void {
    const issues = this.issues(options);
    if (issues.length > 0) throw optionsError(issues);
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue. */
  read(options: Options | undefined): SettledOptions<Options, Unset> {
    if (options === undefined) return (this.#defaults ??= this.read({} as Options));
    this.check(options);
    return this.#settled(options ?? {});
  }

  /** All that is wrong with changing the options of a running node. An option that is `undefined` stays as it is. */
  issuesOfChange(before: object, changes: unknown): readonly OptionIssue[] {
    const { under } = this.#terms;
    if (!isOptions(changes))
      return [{ path: under ?? 'changes', message: `must be an object, not ${veiled(changes)}` }];
    const fixed: OptionIssue[] = [];
    const next = new Map<string, unknown>(Object.entries(before));
    for (const [name, value] of Object.entries(withoutGaps(changes))) {
      const row = this.#rows.get(name);
      if (row === undefined || row.change === 'node') next.set(name, value);
      else fixed.push(unchangeable(under === undefined ? name : `${under}.${name}`, row.change));
    }
    return [...fixed, ...this.issues(Object.fromEntries(next))];
  }

  /**
   * The options after a change, for a plugin's `prepareChange`.
   * @param before - as `read` gave them
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue.
   */
  changed(before: SettledOptions<Options, Unset>, changes: object): SettledOptions<Options, Unset> {
    const issues = this.issuesOfChange(before, changes);
    if (issues.length > 0) throw optionsError(issues);
    return this.#settled({ ...before, ...withoutGaps(changes) });
  }

  #settled(options: Given): SettledOptions<Options, Unset> {
    const settled: Record<string, unknown> = {};
    for (const name of this.#names) settled[name] = options[name] ?? this.#rows.get(name)?.default;
    return settled as SettledOptions<Options, Unset>;
  }

  #issues(options: Given, prefix: string, show: typeof shown): readonly OptionIssue[] {
    let issues = none;
    for (const name of this.#required)
      if (this.#isLeftOut(options[name])) issues = [...issues, this.#missing(prefix, name)];
    const isPlain = isLiteral(options);
    // The options of an instance may be getters and methods of its class.
    const names = isPlain ? Object.keys(options) : new Set([...Object.keys(options), ...this.#names]);
    for (const name of names) {
      const row = this.#rows.get(name);
      if (row === undefined && this.#passes(name, isPlain)) continue;
      const value = options[name];
      if (this.#isLeftOut(value)) continue;
      const found = row === undefined ? [this.#unknown(prefix, name)] : wrong(prefix, name, value, row, show);
      if (found.length > 0) issues = [...issues, ...found];
    }
    const { together } = this.#terms;
    if (issues.length > 0 || together === undefined) return issues;
    return Object.entries(together(this.#settled(options))).flatMap(([name, verdict]) => {
      const isSecret = this.#rows.get(name)?.secret === true;
      return issuesAt(`${prefix}${name}`, isSecret ? undefined : options[name], verdict || undefined);
    });
  }

  #isLeftOut(value: unknown): boolean {
    return value === undefined || (value === null && this.#terms.takesNull === true);
  }

  #passes(name: string, isPlain: boolean): boolean {
    // An instance has fields of its own, and `stats` is no misspelt `state` there.
    if (!isPlain) return !this.#names.some((one) => one.toLowerCase() === name.toLowerCase());
    if (this.#others.has(name)) return true;
    if (this.#terms.others !== 'any' || meant(name, this.#names) !== undefined) return false;
    if (this.#others.size < othersMax) this.#others.add(name);
    return true;
  }

  #missing(prefix: string, name: string): OptionIssue {
    const demand = this.#rows.get(name)?.rule(undefined, shown);
    const hint = typeof demand === 'string' ? `it ${demand.replace(/, not undefined$/, '')}` : undefined;
    return { path: `${prefix}${name}`, message: 'is missing', hint };
  }

  #unknown(prefix: string, name: string): OptionIssue {
    const near = meant(name, this.#names);
    const hint = near === undefined ? `there are ${this.#names.join(', ')}` : `did you mean ${near}?`;
    return { path: `${prefix}${name}`, message: 'is not an option', hint };
  }
}

/** The issue of an option that `reconfigure()` doesn't take. Its hint says why, and what to do. */
export function unchangeable(path: string, change: Exclude<OptionChange, 'node'> | undefined): OptionIssue {
  const message = 'can’t change while the node runs';
  if (change === undefined) return { path, message };
  if (change === 'cluster')
    return {
      path,
      message,
      hint: 'all nodes need the same; reconfigureCluster() changes it for all of them',
    };
  const hint = 'never' in change ? change.never : `${change.restart}; a rolling restart changes it`;
  return { path, message, hint };
}

function wrong(
  prefix: string,
  name: string,
  value: unknown,
  { rule, secret }: OptionRow,
  show: typeof shown,
): readonly OptionIssue[] {
  const verdict = rule(value, secret ? veiled : show);
  if (verdict === undefined) return none;
  const issues = issuesAt(`${prefix}${name}`, value, verdict);
  return secret ? issues.map(({ value: _, ...issue }) => issue) : issues;
}

/** The kind of a value, without the value. */
const veiled = (value: unknown): string =>
  typeof value === 'string' ? 'a text' : typeof value === 'number' ? 'a number' : shown(value);

/** A class with static members counts as well. */
const isOptions = (value: unknown): value is Given =>
  typeof value === 'object'
    ? value !== null && !Array.isArray(value)
    : typeof value === 'function' && Object.keys(value).length > 0;

/** Written as `{ … }` in any realm, or parsed. An instance of a class is not, and neither is a module. */
function isLiteral(options: object): boolean {
  const parent = Object.getPrototypeOf(options) as object | null;
  if (parent === Object.prototype) return true;
  return parent === null ? !(Symbol.toStringTag in options) : Object.hasOwn(parent, 'isPrototypeOf');
}
