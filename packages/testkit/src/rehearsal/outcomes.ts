// Follows every run and reminder of a rehearsal as it changes, because an ended run may be deleted at once.

import {
  type FileRecord,
  type ObservedReminder,
  type ObservedRun,
  queuedCancelName,
} from '@actor/core/internal';
import { keyOf, type Problem } from './findings.ts';
import {
  formatCounts,
  type RehearsalOutcome,
  type RehearsalReport,
  reminderOutcomes,
  runOutcomes,
} from './report.ts';

type RunOutcome = (typeof runOutcomes)[number];
type ReminderOutcome = (typeof reminderOutcomes)[number];

interface Entry<O> {
  readonly type: string;
  readonly outcome: O;
  readonly detail: string | undefined;
  readonly count: number;
}

type ReminderName = Pick<ObservedReminder, 'type' | 'id' | 'name' | 'message'>;

interface Undo {
  readonly type: string;
  readonly id: string;
  readonly step: string;
}

export const openStates: readonly string[] = ['running', 'queued', 'waiting', 'sleeping'];

const runKeyOf = (run: ObservedRun): string => JSON.stringify([run.type, run.id, run.token]);
const reminderKeyOf = ({ type, id, name }: ReminderName): string => JSON.stringify([type, id, name]);
const undoKeyOf = ({ type, id, step }: Undo): string => JSON.stringify([type, id, step]);

export class Outcomes {
  /** The last state of each run. */
  readonly #runs = new Map<string, ObservedRun>();
  /** The runs whose cancellation the export already had, by the same key. */
  readonly #cancelledBefore = new Map<string, ObservedRun>();
  /** The runs for which the export has a queued request to cancel, as `type/id`. */
  readonly #askedToCancel = new Set<unknown>();
  /** The due time of each reminder until a delivery has an outcome, and the number of its successful deliveries. */
  readonly #reminders = new Map<
    string,
    ReminderName & { readonly status: number | 'fired' | 'failed'; readonly firedCount: number }
  >();
  /** The undos of the steps that open runs have finished, and null for each undo that has run. */
  readonly #undos = new Map<string, Undo | null>();

  addStoredRun(run: ObservedRun): void {
    if (run.cancellation !== undefined) this.#cancelledBefore.set(runKeyOf(run), run);
    if (openStates.includes(run.state) && !this.#runs.has(runKeyOf(run))) this.updateRun(run);
  }

  addStoredMessage({ receiver, text }: FileRecord): void {
    const { value } = JSON.parse(text) as { readonly value?: { readonly name?: unknown } | null };
    if (value?.name === queuedCancelName) this.#askedToCancel.add(receiver);
  }

  updateRun(run: ObservedRun): void {
    this.#runs.set(runKeyOf(run), run);
  }

  addStoredReminder(reminder: ReminderName, dueMs: number): void {
    this.#reminders.set(reminderKeyOf(reminder), { ...reminder, status: dueMs, firedCount: 0 });
  }

  updateReminder(reminder: ObservedReminder): void {
    const { hasFailed } = reminder;
    const firedCount = (this.#reminders.get(reminderKeyOf(reminder))?.firedCount ?? 0) + Number(!hasFailed);
    const status = hasFailed ? 'failed' : 'fired';
    this.#reminders.set(reminderKeyOf(reminder), { ...reminder, status, firedCount });
  }

  addUndo(undo: Undo): void {
    if (!this.#undos.has(undoKeyOf(undo))) this.#undos.set(undoKeyOf(undo), undo);
  }

  markUndoTried(undo: Undo): void {
    this.#undos.set(undoKeyOf(undo), null);
  }

  /** Returns a line for each workflow. The name of a step may contain an id, so the lists are cut. */
  describeUntriedUndos(): readonly string[] {
    const untried = [...this.#undos.values()].flatMap((undo) =>
      undo === null ? [] : { type: undo.type, outcome: '', detail: `"${undo.step}"`, count: 1 },
    );
    return tally([], untried).map(({ type, details }) => `these undos of ${type}: ${formatCounts(details)}`);
  }

  /**
   * Returns the cancellations that need an explanation. A child of a cancelled run needs none of its own.
   * @param expected - the option `expectedCancellations`
   */
  findUnexplainedCancellations(expected: readonly string[]): readonly Problem[] {
    const cancelled = [...this.#runs.values()].filter(({ cancellation }) => cancellation !== undefined);
    const parents = new Set<unknown>([...cancelled, ...this.#cancelledBefore.values()].map(keyOf));
    return cancelled.flatMap((run): Problem[] => {
      const { type, id, parent, cancellation, token } = run;
      if (cancellation === undefined || token === undefined || this.#cancelledBefore.has(runKeyOf(run)))
        return [];
      const { why, step, code, isOverdue } = cancellation;
      const name = `${type}.${code ?? why}`;
      const isRequested = parents.has(parent) || this.#askedToCancel.has(keyOf(run));
      if (isOverdue || (code === undefined && isRequested)) return [];
      if (expected.includes(type) || expected.includes(name)) return [];
      const message = `The run was cancelled: ${why} (If that is right, add "${name}" to expectedCancellations.)`;
      return [{ kind: 'cancelled', type, id, step, code, message }];
    });
  }

  report(nowMs: number): Pick<RehearsalReport, 'runs' | 'reminders'> {
    const runs = tally(runOutcomes, [...this.#runs.values()].flatMap(describeRun));
    const reminders = tally(
      reminderOutcomes,
      [...this.#reminders.values()].flatMap(
        ({ type, message, status, firedCount }): Entry<ReminderOutcome>[] => {
          const fired = { type, outcome: 'fired', detail: `"${message}"`, count: firedCount } as const;
          const outcome = typeof status === 'string' ? status : status > nowMs ? 'not-due' : 'not-fired';
          return outcome === 'fired' ? [fired] : [fired, { ...fired, outcome, count: 1 }];
        },
      ),
    );
    return { ...(runs.length > 0 && { runs }), ...(reminders.length > 0 && { reminders }) };
  }
}

/** Returns nothing for an id that is no run, such as a schedule. */
function describeRun({ type, count, state, step, limit, cancellation }: ObservedRun): Entry<RunOutcome>[] {
  const at = step === undefined ? '' : ` at "${step}"`;
  if (state === 'done') return [{ type, count, outcome: state, detail: undefined }];
  if (state === 'stuck') return [{ type, count, outcome: state, detail: at.trim() || undefined }];
  if (state === 'cancelled') return [{ type, count, outcome: state, detail: cancellation?.why }];
  const detail = state === 'queued' ? `queued for the limit "${limit}"` : `${state}${at}`;
  return openStates.includes(state) ? [{ type, count, outcome: 'open', detail }] : [];
}

function tally<O extends string>(order: readonly O[], entries: readonly Entry<O>[]): RehearsalOutcome<O>[] {
  const groups = new Map<string, { type: string; outcome: O; count: number; details: Map<string, number> }>();
  for (const { type, outcome, detail, count } of entries.filter((entry) => entry.count > 0)) {
    const key = `${outcome} ${type}`;
    const group = groups.get(key) ?? { type, outcome, count: 0, details: new Map<string, number>() };
    groups.set(key, group);
    group.count += count;
    if (detail !== undefined) group.details.set(detail, (group.details.get(detail) ?? 0) + count);
  }
  return [...groups.values()]
    .sort((a, b) => order.indexOf(a.outcome) - order.indexOf(b.outcome))
    .map((group) => ({
      ...group,
      details: Object.fromEntries([...group.details].sort((a, b) => b[1] - a[1])),
    }));
}
