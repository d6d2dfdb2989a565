// The report of a rehearsal, and its text.

/** The entities or runs that have the same problem. */
export interface RehearsalCause {
  /**
   * - `unreadable`: the entity can't be loaded or started.
   * - `changed-state`: the initial state has changed without a `migrate` step, so the deploy would be refused.
   * - `missing-field`, `changed-type`: the state differs from the initial state.
   * - `lost-value`: a migration or the run has produced `undefined`, `NaN` or an invalid date.
   * - `collection`: the export has items in a collection that the option `collections` lacks.
   * - `view`: a view throws, or its value doesn't match its schema.
   * - `reminder`, `unread-message`: the protocol doesn't accept a stored reminder, or a message that a run has yet to read.
   * - `dead-letter`, `undelivered`: an outbox message has failed, or still waits.
   * - `stuck`, `cancelled`: the state of a run.
   * - `undo`: an undo has failed when the rehearsal cancelled the runs that were still open.
   * - `network`: the code has tried to use the network.
   * - `error`: any other failure of the application's code, or a logged error.
   * - `logged`: a warning in an entity's log. It is never a problem.
   */
  readonly kind:
    | 'unreadable'
    | 'changed-state'
    | 'missing-field'
    | 'changed-type'
    | 'lost-value'
    | 'collection'
    | 'view'
    | 'reminder'
    | 'unread-message'
    | 'dead-letter'
    | 'undelivered'
    | 'stuck'
    | 'cancelled'
    | 'undo'
    | 'network'
    | 'error'
    | 'logged';
  /** The entity type or workflow. For a message, `type` and `ids` name the receivers. */
  readonly type: string;
  /** The version in which the state is stored. */
  readonly version?: number | undefined;
  /** The name of the message, view or field. */
  readonly at?: string | undefined;
  /** The error's code, or else its name. */
  readonly code?: string | undefined;
  /** The error message of the first id. */
  readonly message: string;
  /** The other error messages, each after the first id that had it. They don't divide a cause, because they may contain data. */
  readonly otherMessages: readonly string[];
  readonly ids: readonly string[];
  /** The steps at which the runs have failed. They don't divide a cause, because a step's name may contain an id. */
  readonly steps: readonly string[];
}

/** The runs or reminders of one type that had the same outcome at the end of a rehearsal. */
export interface RehearsalOutcome<O extends string = string> {
  readonly type: string;
  readonly outcome: O;
  readonly count: number;
  /** The counts for each reason of a cancellation, each step at which a run stands, or each message of a reminder. */
  readonly details: Readonly<Record<string, number>>;
}

/** The values at one path of an entity type, such as `cents`, `lines[].price` or, in a dictionary, `debts.*`. */
export interface RehearsalField {
  readonly path: string;
  readonly changed: number;
  readonly added: number;
  readonly removed: number;
  /** The changes of a value's type, such as `string to number`. */
  readonly kinds: readonly string[];
  /** The sums of all numbers at this path, changed or not. Absent if there are none. */
  readonly sum?: { readonly before: number; readonly after: number } | undefined;
}

/** What a rehearsal has done to the entities of one type. For a package's type, it only counts them. */
export interface RehearsalData {
  readonly type: string;
  /** The number of entities that came from the export with a state. */
  readonly stored: number;
  readonly changed: number;
  readonly created: number;
  readonly deleted: number;
  /** How often each message has reached its handler. */
  readonly deliveries: Readonly<Record<string, number>>;
  /** For the message of each reminder, the number of entities that it has reached and whose data is still the same. */
  readonly unchangedAfter: Readonly<Record<string, number>>;
  /** The fields of the states, events and items that were migrated. */
  readonly migrations: readonly RehearsalField[];
  /** The fields of all states and items, between their migration and the end. */
  readonly run: readonly RehearsalField[];
}

export const runOutcomes = ['done', 'cancelled', 'stuck', 'open'] as const;
export const reminderOutcomes = ['fired', 'failed', 'not-due', 'not-fired'] as const;

/** The result of {@link rehearse}. */
export interface RehearsalReport {
  /** The numbers of entities that were loaded, of open runs that were replayed, and of messages that were waiting. */
  readonly tried: { readonly entities: number; readonly runs: number; readonly messages: number };
  /** The runs that were open in the export, or have started since. Absent if there are none. */
  readonly runs?: readonly RehearsalOutcome<'done' | 'cancelled' | 'stuck' | 'open'>[] | undefined;
  /**
   * The reminders of the export, and later ones that became due. `fired` counts each delivery. `not-fired` is one whose time passed without a
   * delivery, usually because a handler removed or replaced it. Absent if there are none.
   */
  readonly reminders?: readonly RehearsalOutcome<'fired' | 'failed' | 'not-due' | 'not-fired'>[] | undefined;
  readonly data: readonly RehearsalData[];
  /** Says what the rehearsal has left out. */
  readonly notTried: readonly string[];
  /** The problems, which fail the rehearsal. */
  readonly causes: readonly RehearsalCause[];
  /** The warnings that the entities have logged. Absent if there are none. */
  readonly warnings?: readonly RehearsalCause[] | undefined;
}

export const listedIdsMax = 20;

export const formatCount = (count: number): string => count.toLocaleString('en-US');

const outcomeLabels: Readonly<Record<string, string>> = {
  open: 'still open',
  'not-due': 'not yet due',
  'not-fired': 'removed or not delivered',
};

const formatList = (all: readonly string[], countMax: number): string =>
  `${all.slice(0, countMax).join(', ')}${all.length > countMax ? ', …' : ''}`;

export const formatCounts = (counts: Readonly<Record<string, number>>): string =>
  formatList(
    Object.entries(counts).map(([name, count]) => `${name} (${formatCount(count)})`),
    listedIdsMax,
  );

/** Ids and messages come from the application's users, and must not control the terminal. */
const toText = (lines: readonly string[]): string =>
  lines.map((line) => line.replaceAll(/\p{Cc}/gu, ' ')).join('\n');

function* causeLines(causes: readonly RehearsalCause[], prefix: string, idsMax: number): Iterable<string> {
  for (const { kind, type, version, at, code, message, otherMessages, ids, steps } of causes) {
    const cause = [type || 'the node', version && `version ${version}`, at && `at "${at}"`, code];
    yield `${prefix}${kind}: ${formatCount(ids.length)} of ${cause.filter(Boolean).join(', ')}`;
    yield* [`  ${message}`, `  ids: ${formatList(ids, idsMax)}`];
    if (steps.length > 0) yield `  steps: ${formatList(steps, idsMax)}`;
    if (otherMessages.length > 0) yield `  ${formatCount(otherMessages.length)} other message(s):`;
    for (const other of otherMessages.slice(0, idsMax)) yield `    ${other}`;
  }
}

function* outcomeLines(
  title: string,
  outcomes: readonly string[],
  groups: readonly RehearsalOutcome[] = [],
): Iterable<string> {
  const describe = (outcome: string, count: number): string =>
    `${formatCount(count)} ${outcomeLabels[outcome] ?? outcome}`;
  const totalOf = (outcome: string): number =>
    groups.reduce((sum, group) => sum + (group.outcome === outcome ? group.count : 0), 0);
  yield `${title}: ${outcomes.map((outcome) => describe(outcome, totalOf(outcome))).join(', ')}.`;
  for (const { type, outcome, count, details } of groups)
    yield [`  ${type}`, describe(outcome, count), formatCounts(details)].filter(Boolean).join(': ');
}

const formatChanges = (counts: Readonly<Record<string, number>>): readonly string[] =>
  Object.entries(counts).flatMap(([what, count]) => (count > 0 ? `${formatCount(count)} ${what}` : []));

const isChanged = ({ changed, added, removed }: RehearsalField): boolean => changed + added + removed > 0;

function formatField({ path, changed, added, removed, kinds, sum }: RehearsalField): string {
  const sums = sum ? [`sum from ${formatCount(sum.before)} to ${formatCount(sum.after)}`] : [];
  return `${path || 'the state'}: ${[...formatChanges({ changed, added, removed }), ...kinds, ...sums].join(', ')}`;
}

function* dataLines({ type, stored, changed, created, deleted, ...more }: RehearsalData): Iterable<string> {
  const deliveries = formatCounts(more.deliveries);
  const changes = formatChanges({ changed, created, deleted }).join(', ') || 'none changed';
  const unchanged = more.run.filter((field) => !isChanged(field)).map(({ path }) => path || 'the state');
  yield `  ${type}: ${formatCount(stored)} stored, ${changes}`;
  for (const field of more.migrations.filter(isChanged)) yield `    migrate: ${formatField(field)}`;
  if (deliveries !== '') yield `    deliveries: ${deliveries}`;
  for (const field of more.run.filter(isChanged)) yield `    the run: ${formatField(field)}`;
  if (deliveries !== '' && unchanged.length > 0)
    yield `    the run has not changed: ${formatList(unchanged, listedIdsMax)}`;
}

/** Yields the changes that a mistake causes without an error. Correct code can make them too, so they are no problems. */
function* doubtLines({ type, stored, deleted, ...more }: RehearsalData): Iterable<string> {
  // A package's type has no fields in the report, and deletes its idle entities by itself.
  if (deleted > 0 && more.run.length > 0)
    yield `  ${type}: ${formatCount(deleted)} of ${formatCount(stored)} deleted`;
  const unchanged = formatCounts(more.unchangedAfter);
  if (unchanged !== '') yield `  ${type}: unchanged after a reminder: ${unchanged}`;
  for (const field of more.migrations)
    if (field.changed + field.removed > 0) yield `  ${type}: migrate: ${formatField(field)}`;
  // An optional field changes from and to no value all the time.
  for (const field of more.run)
    if (field.kinds.some((kinds) => !/null|undefined/.test(kinds)))
      yield `  ${type}: the run: ${formatField(field)}`;
}

/** @param idsMax - how many ids and other messages to list for each cause */
export function formatReport(report: RehearsalReport, idsMax: number): string {
  const { tried, runs, reminders, data, notTried, causes, warnings = [] } = report;
  const hasOpenRuns = runs?.some(({ outcome }) => outcome === 'open') === true;
  const doubts = causes.length > 0 ? [] : data.flatMap((one) => [...doubtLines(one)]);
  const warned = warnings.length === 0 ? '' : `, but has ${formatCount(warnings.length)} warning(s)`;
  return toText([
    ...causeLines(causes, '', idsMax),
    ...causeLines(warnings, 'warning: ', idsMax),
    `Tried ${formatCount(tried.entities)} entities, ${formatCount(tried.runs)} open runs and ${formatCount(tried.messages)} waiting messages.`,
    ...outcomeLines('Runs', runOutcomes, runs),
    ...outcomeLines('Reminders', reminderOutcomes, reminders),
    ...(data.length > 0 ? ['Data:', ...data.flatMap((one) => [...dataLines(one)])] : []),
    ...(hasOpenRuns ? ['Left out the later steps of the runs that are still open'] : []),
    ...notTried.map((what) => `Left out ${what}`),
    causes.length === 0 ? `The rehearsal found no problem${warned}.` : 'The rehearsal failed.',
    ...(doubts.length > 0 ? ['Check that you intend this:', ...doubts] : []),
  ]);
}
