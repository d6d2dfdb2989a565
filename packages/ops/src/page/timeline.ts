// Builds the timeline of a workflow run from the state that `@actor/workflow` stores, so that the run need
// not be activated. This module is pure.

/**
 * The fields of a workflow run's stored state that the console shows. Application values, such as inputs and
 * results, are stored as JSON strings.
 */
export interface StoredRun {
  readonly summary: {
    readonly state: string;
    readonly step?: string;
    readonly error?: RunError;
    /** The stack of a stuck run's error, with its causes. */
    readonly stack?: string;
    readonly dueMs?: number;
    readonly limit?: string;
    readonly result?: string;
    /** The step whose reuse an operator must confirm. */
    readonly reusableStep?: string;
  };
  readonly sinceMs: number;
  readonly first?: RunTags;
  readonly schedule?: RunTags;
  readonly round?: RunTags & { readonly number: number; readonly input?: string; readonly beganMs: number };
  readonly parent?: {
    readonly workflow: string;
    readonly id: string;
    readonly onEnd?: { readonly type: string };
  };
  readonly entries: readonly HistoryEntry[];
  /**
   * The steps that have not finished yet. Each key consists of the step's kind, occurrence number and name,
   * such as `step 1 pay`.
   */
  readonly waits?: Readonly<Record<string, PendingStep>>;
  readonly failedAttempts?: readonly FailedAttempt[];
  readonly inbox?: readonly { readonly name: string; readonly value?: string }[];
  readonly cancellation?: { readonly why: string; readonly defersUndo?: boolean };
}

interface RunTags {
  readonly startedBy?: string;
  readonly label?: string;
}

interface RunError {
  readonly name: string;
  readonly message: string;
}

interface PendingStep {
  readonly tries: number;
  readonly error?: RunError;
  readonly dueMs?: number;
  readonly limit?: string;
  /**
   * Present if the workflow engine has recorded that the step started. `process` is set while an attempt is
   * running.
   */
  readonly start?: { readonly process?: string };
  /** The error with which the step waits for a retry of the run, such as that of its last attempt. */
  readonly fault?: RunError;
}

interface HistoryEntry {
  readonly kind: string;
  readonly name: string;
  readonly nth?: number;
  readonly is: 'began' | 'done' | 'failed';
  readonly atMs: number;
  readonly value?: string;
  readonly dueMs?: number;
  readonly tookMs?: number;
  readonly tries?: number;
}

interface FailedAttempt extends Pick<HistoryEntry, 'kind' | 'name' | 'nth' | 'atMs' | 'tookMs'> {
  readonly attempt: number;
  readonly error: RunError;
}

export interface TimelineStep {
  readonly title: string;
  /**
   * The status of the step. `stuck` means that the step has no outcome yet, and waits for a retry
   * of the run. `abandoned` means that the run no longer waits for the step.
   */
  readonly is: 'done' | 'failed' | 'stuck' | 'waiting' | 'running' | 'abandoned';
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
  readonly dueMs?: number | undefined;
  readonly limit?: string | undefined;
  readonly tries?: number | undefined;
  /** The result of the step, as a JSON string. */
  readonly value?: string | undefined;
  readonly error?: RunError | undefined;
}

export function isStoredRun(state: unknown): state is StoredRun {
  const { summary, entries } = Object(state) as Partial<StoredRun>;
  return typeof summary?.state === 'string' && Array.isArray(entries);
}

const titlePrefixes: Readonly<Record<string, string>> = {
  sleep: 'sleep ',
  until: 'wait for ',
  child: 'start ',
  result: 'result of ',
  undo: 'undo ',
};

const internalEntryKinds = ['format', 'strict'];

export const stepTitle = (kind: string, nth: number, name: string): string =>
  `${titlePrefixes[kind] ?? ''}${name}${nth > 1 ? ` (${nth})` : ''}`;

/** Returns the steps of a run, in the order in which they were first recorded. The undos also follow the unfinished steps. */
export function buildTimeline({
  entries,
  waits = {},
  summary,
  cancellation,
}: StoredRun): readonly TimelineStep[] {
  const steps = new Map<string, TimelineStep>();
  const hasEnded = summary.state === 'done' || summary.state === 'cancelled';
  // A cancelled run still waits for its calls, its children and its undos.
  const unfinishedStatus = (kind: string): TimelineStep['is'] =>
    hasEnded || (cancellation !== undefined && ['step', 'sleep', 'until'].includes(kind))
      ? 'abandoned'
      : 'waiting';
  // Skip the history entries that are not steps. An entry without a name is a placeholder for the rest of a
  // truncated list.
  for (const { kind, name, nth = 1, is, atMs, value, dueMs, tookMs, tries } of entries.filter(
    (entry) => 'name' in entry && !internalEntryKinds.includes(entry.kind),
  )) {
    const id = `${kind} ${nth} ${name}`;
    const baseStep = {
      title: stepTitle(kind, nth, name),
      fromMs:
        steps.get(id)?.fromMs ?? (is === 'began' ? atMs : tookMs === undefined ? undefined : atMs - tookMs),
      tries,
    };
    if (is === 'began') steps.set(id, { ...baseStep, is: unfinishedStatus(kind), dueMs });
    else
      steps.set(id, {
        ...baseStep,
        is,
        toMs: atMs,
        ...(is === 'done' ? { value } : { error: parseStoredValue(value) as RunError }),
      });
  }
  const faultStatus = (kind: string): TimelineStep['is'] => {
    // A cancelled run only waits for the steps that undo others.
    return cancellation === undefined || (kind === 'undo' && summary.state !== 'cancelled')
      ? 'stuck'
      : 'abandoned';
  };
  for (const [id, { tries, error, dueMs, limit, start, fault }] of Object.entries(waits)) {
    const [, kind = '', nth = 1, name = ''] = /^(\S+) (\d+) (.*)$/s.exec(id) ?? [];
    const isRunning = summary.state === 'running' && start?.process !== undefined;
    const is = fault !== undefined ? faultStatus(kind) : isRunning ? 'running' : unfinishedStatus(kind);
    steps.set(id, {
      title: stepTitle(kind, Number(nth), name),
      fromMs: steps.get(id)?.fromMs,
      is,
      tries,
      error: fault ?? error,
      dueMs,
      limit,
    });
  }
  const isUndo = ([id]: readonly [string, TimelineStep]): number => Number(id.startsWith('undo '));
  const orderedSteps = [...steps].sort((a, b) => isUndo(a) - isUndo(b)).map(([, step]) => step);
  // If a running workflow has no running step on record, as between two steps, add a placeholder for that step.
  return summary.state === 'running' && !orderedSteps.some(({ is }) => is === 'running')
    ? [
        ...orderedSteps,
        {
          title: summary.step ?? (cancellation === undefined ? 'the next step' : 'the next undo'),
          is: 'running',
        },
      ]
    : orderedSteps;
}

/** Parses a JSON string. Returns the string itself if it was truncated and can't be parsed. */
export function parseStoredValue(value: string | undefined): unknown {
  try {
    return value === undefined ? undefined : JSON.parse(value);
  } catch {
    return value;
  }
}
