// Defines option tables, which hold a validation rule and a default for each option of a factory or call. The
// compiler checks the rows against the options type, and the option pages are generated from the rows.

import { shown } from '../argument-checks.ts';
import { withoutGaps } from './partial-options.ts';
import { type OptionIssue, optionsError } from './issue.ts';
import { toIssues, type OptionRule, type OptionVerdict } from './option-rule.ts';
import { UnknownNames, type UnknownNameTerms } from './unknown-names.ts';
import { upgradeHint, type UpgradeStep } from './upgrade-steps.ts';

/** How a node's option can be changed after the start, or why it can't. */
export type OptionChange =
  /** The option changes on one node with `reconfigure()`. */
  | 'node'
  /** The option changes on all nodes at once with `reconfigureCluster()`. */
  | 'cluster'
  /** The option needs a rolling restart, for the given reason. */
  | { readonly restart: string }
  /** The option can't change even with a rolling restart, for the given reason. */
  | { readonly never: string };

/** The rule and default of one option. The option's name ends with its unit. */
export interface OptionRow {
  readonly rule: OptionRule;
  readonly default?: unknown;
  readonly required?: true | undefined;
  /** True if errors must never show the value. */
  readonly secret?: true | undefined;
  /**
   * How the option changes at run time. Every option of a node or its plugins sets this.
   * @defaultValue the option can't change
   */
  readonly change?: OptionChange | undefined;
}

/** All option names of any member of a union of option types. */
export type OptionName<Options> = Options extends unknown ? keyof Options & string : never;

/** The type of the values that an option accepts. */
export type OptionValue<Options, Name> = Options extends unknown
  ? Name extends keyof Options
    ? Options[Name]
    : undefined
  : never;

/**
 * The validation rule and default of each option in `Options`. Every optional option must have a default,
 * except those named in the type parameter `Unset`.
 */
export type OptionRows<Options, Unset = never> = {
  readonly [Name in OptionName<Options>]: OptionRow &
    (Name extends Unset
      ? { readonly default?: undefined; readonly required?: undefined }
      : undefined extends OptionValue<Options, Name>
        ? { readonly default: NonNullable<OptionValue<Options, Name>>; readonly required?: undefined }
        : { readonly default?: undefined; readonly required: true });
};

/** The options after the defaults have been applied. */
export type SettledOptions<Options, Unset = never> = {
  readonly [Name in OptionName<Options>]: Name extends Unset
    ? OptionValue<Options, Name>
    : NonNullable<OptionValue<Options, Name>>;
};

/** The settings of an option table as a whole. */
export interface OptionTerms<Settled> extends UnknownNameTerms {
  /** The prefix for the paths of issues, such as `transport`. */
  readonly under?: string | undefined;
  /**
   * The name by which the error refers to the options argument if it is not an object.
   * @defaultValue `under`, or 'options'
   */
  readonly called?: string | undefined;
  /**
   * Treats `null` as omitted, like `undefined`.
   * @defaultValue false
   */
  readonly takesNull?: boolean | undefined;
  /** Options that have been removed, each with its step in UPGRADING.md. Passing one is an error. */
  readonly removed?: Readonly<Record<string, UpgradeStep>> | undefined;
  /**
   * Validates combinations of options that are each valid alone. It returns a message under the path of each
   * option to change.
   */
  readonly together?: ((options: Settled) => Readonly<Record<string, OptionVerdict | false>>) | undefined;
}

type RawOptions = Readonly<Record<string, unknown>>;

const noIssues: readonly OptionIssue[] = [];

/**
 * Validates options and applies their defaults.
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
  readonly #requiredNames: readonly string[];
  readonly #removed: readonly (readonly [string, UpgradeStep])[];
  readonly #unknownNames: UnknownNames;
  readonly #tableSettings: OptionTerms<SettledOptions<Options, Unset>>;
  #defaults: SettledOptions<Options, Unset> | undefined;

  constructor(rows: OptionRows<Options, Unset>, terms: OptionTerms<SettledOptions<Options, Unset>> = {}) {
    this.rows = rows;
    this.#rows = new Map(Object.entries<OptionRow>(rows));
    this.#names = Object.keys(rows);
    this.#requiredNames = this.#names.filter((name) => this.#rows.get(name)?.required);
    this.#removed = Object.entries(terms.removed ?? {});
    this.#unknownNames = new UnknownNames(this.#names, terms);
    this.#tableSettings = terms;
  }

  /** A rule that validates a nested options object against this table. */
  readonly rule: OptionRule = (options, show) =>
    isOptionsObject(options)
      ? this.#collectIssues(options, '.', show)
      : `must be an object, not ${show(options)}`;

  /**
   * Returns all issues with the options, or an empty array if they are valid. An unknown name that is safe to
   * ignore gets a warning instead of an issue.
   */
  issues(options: unknown = {}): readonly OptionIssue[] {
    const { under, called = under ?? 'options' } = this.#tableSettings;
    if (isOptionsObject(options))
      return this.#collectIssues(options, under === undefined ? '' : `${under}.`, shown);
    if (this.#isOmitted(options)) return this.issues({});
    // The value is hidden, because a string that is passed instead of options may be a connection string or a
    // secret.
    return [{ path: called, message: `must be an object, not ${describeTypeOnly(options)}` }];
  }

  /**
   * Validates the options.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue.
   */
  check(options: unknown): void {
    const issues = this.issues(options);
    if (issues.length > 0) throw optionsError(issues);
  }

  /**
   * Validates the options, and returns them with their defaults applied.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue.
   */
  read(options: Options | undefined): SettledOptions<Options, Unset> {
    if (options === undefined) return (this.#defaults ??= this.read({} as Options));
    this.check(options);
    return this.#withDefaults(options ?? {});
  }

  /**
   * Returns all issues with a change to the options of a running node. An option that is `undefined` stays
   * unchanged. Every unknown name is an issue, because the caller expects each one to take effect.
   */
  issuesOfChange(before: object, changes: unknown): readonly OptionIssue[] {
    const { under } = this.#tableSettings;
    if (!isOptionsObject(changes))
      return [{ path: under ?? 'changes', message: `must be an object, not ${describeTypeOnly(changes)}` }];
    const prefix = under === undefined ? '' : `${under}.`;
    const fixed: OptionIssue[] = [];
    const unknown: OptionIssue[] = [];
    const next = new Map<string, unknown>(Object.entries(before));
    for (const [name, value] of Object.entries(withoutGaps(changes))) {
      const row = this.#rows.get(name);
      if (row?.change === 'node') next.set(name, value);
      else if (row !== undefined) fixed.push(unchangeable(`${prefix}${name}`, row.change));
      else if (!this.#unknownNames.isAllowed(name, true)) unknown.push(this.#unknownIssue(prefix, name));
    }
    return [...fixed, ...this.issues(Object.fromEntries(next)), ...unknown];
  }

  /**
   * Returns the options after a change, for a plugin's `prepareChange`.
   * @param before - the current options, as returned by `read`
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue.
   */
  changed(before: SettledOptions<Options, Unset>, changes: object): SettledOptions<Options, Unset> {
    const issues = this.issuesOfChange(before, changes);
    if (issues.length > 0) throw optionsError(issues);
    return this.#withDefaults({ ...before, ...withoutGaps(changes) });
  }

  #withDefaults(options: RawOptions): SettledOptions<Options, Unset> {
    const settled: Record<string, unknown> = {};
    for (const name of this.#names) settled[name] = options[name] ?? this.#rows.get(name)?.default;
    return settled as SettledOptions<Options, Unset>;
  }

  #collectIssues(options: RawOptions, prefix: string, show: typeof shown): readonly OptionIssue[] {
    let issues = noIssues;
    let ignored: string[] | undefined;
    for (const name of this.#requiredNames)
      if (this.#isOmitted(options[name])) issues = [...issues, this.#missingIssue(prefix, name)];
    for (const [name, step] of this.#removed)
      if (options[name] !== undefined)
        return [{ path: `${prefix}${name}`, message: 'has been removed', hint: upgradeHint(step) }];
    const isPlain = isObjectLiteral(options);
    // A class instance may provide its options as inherited getters and methods.
    const names = isPlain ? Object.keys(options) : new Set([...Object.keys(options), ...this.#names]);
    for (const name of names) {
      const row = this.#rows.get(name);
      if (row === undefined && this.#unknownNames.isAllowed(name, isPlain)) continue;
      const value = options[name];
      if (this.#isOmitted(value)) continue;
      if (row === undefined && !this.#unknownNames.isError(name, options)) (ignored ??= []).push(name);
      const found =
        row === undefined
          ? [this.#unknownIssue(prefix, name)]
          : validateOption(prefix, name, value, row, show);
      if (found.length > 0) issues = [...issues, ...found];
    }
    // If the options are invalid anyway, the error lists the unknown names too, because one may be the cause.
    if (ignored?.length === issues.length) {
      this.#unknownNames.warn(ignored);
      issues = noIssues;
    }
    const { together } = this.#tableSettings;
    if (issues.length > 0 || together === undefined) return issues;
    return Object.entries(together(this.#withDefaults(options))).flatMap(([name, verdict]) => {
      const isSecret = this.#rows.get(name)?.secret === true;
      return toIssues(`${prefix}${name}`, isSecret ? undefined : options[name], verdict || undefined);
    });
  }

  #isOmitted(value: unknown): boolean {
    return value === undefined || (value === null && this.#tableSettings.takesNull === true);
  }

  #missingIssue(prefix: string, name: string): OptionIssue {
    const requirement = this.#rows.get(name)?.rule(undefined, shown);
    const hint =
      typeof requirement === 'string' ? `it ${requirement.replace(/, not undefined$/, '')}` : undefined;
    return { path: `${prefix}${name}`, message: 'is missing', hint };
  }

  #unknownIssue(prefix: string, name: string): OptionIssue {
    return { path: `${prefix}${name}`, message: 'is not an option', hint: this.#unknownNames.hint(name) };
  }
}

/**
 * Returns the issue for an option that `reconfigure()` can't change. Its hint gives the reason and the
 * alternative.
 */
export function unchangeable(path: string, change: Exclude<OptionChange, 'node'> | undefined): OptionIssue {
  const message = 'can’t change while the node runs';
  if (change === undefined) return { path, message };
  if (change === 'cluster')
    return {
      path,
      message,
      hint: 'it must be the same on all nodes; change it with reconfigureCluster()',
    };
  const hint = 'never' in change ? change.never : `${change.restart}; a rolling restart changes it`;
  return { path, message, hint };
}

function validateOption(
  prefix: string,
  name: string,
  value: unknown,
  { rule, secret }: OptionRow,
  show: typeof shown,
): readonly OptionIssue[] {
  const verdict = rule(value, secret ? describeTypeOnly : show);
  if (verdict === undefined) return noIssues;
  const issues = toIssues(`${prefix}${name}`, value, verdict);
  return secret ? issues.map(({ value: _, ...issue }) => issue) : issues;
}

/** Describes the type of a value without revealing the value. */
const describeTypeOnly = (value: unknown): string =>
  typeof value === 'string' ? 'a string' : typeof value === 'number' ? 'a number' : shown(value);

/** Returns true for an options object. A class with static members counts too. */
const isOptionsObject = (value: unknown): value is RawOptions =>
  typeof value === 'object'
    ? value !== null && !Array.isArray(value)
    : typeof value === 'function' && Object.keys(value).length > 0;

/**
 * Returns true for an object literal of any realm, or parsed JSON. Returns false for class instances and
 * module namespaces.
 */
function isObjectLiteral(options: object): boolean {
  const parent = Object.getPrototypeOf(options) as object | null;
  if (parent === Object.prototype) return true;
  return parent === null ? !(Symbol.toStringTag in options) : Object.hasOwn(parent, 'isPrototypeOf');
}
