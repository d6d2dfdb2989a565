// The steps of one run of a workflow, from the state that `@actor/workflow` stores for it. So a run is read without being loaded. Pure.

/** The part of that state which is shown. Values are JSON texts. */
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
  };
  readonly sinceMs: number;
  readonly round?: { readonly number: number; readonly input?: string; readonly beganMs: number };
  readonly parent?: { readonly workflow: string; readonly id: string };
  readonly entries: readonly Entry[];
  /** Steps without an outcome, by `KIND NTH NAME`. */
  readonly waits?: Readonly<Record<string, Wait>>;
  readonly inbox?: readonly { readonly name: string; readonly value?: string }[];
  readonly cancellation?: { readonly why: string };
}

interface RunError {
  readonly name: string;
  readonly message: string;
}

interface Wait {
  readonly tries: number;
  readonly error?: RunError;
  readonly dueMs?: number;
  readonly limit?: string;
  /** `process` is set while an attempt runs. */
  readonly start?: { readonly process?: string };
  /** Why the engine could not finish the step. */
  readonly fault?: RunError;
}

interface Entry {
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

export interface TimelineStep {
  readonly title: string;
  /** `given up`: the run has ended while it waited. */
  readonly is: 'done' | 'failed' | 'waiting' | 'running' | 'given up';
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
  readonly dueMs?: number | undefined;
  readonly limit?: string | undefined;
  readonly tries?: number | undefined;
  /** Its result, as JSON text. */
  readonly value?: string | undefined;
  readonly error?: RunError | undefined;
}

export function isStoredRun(state: unknown): state is StoredRun {
  const { summary, entries } = Object(state) as Partial<StoredRun>;
  return typeof summary?.state === 'string' && Array.isArray(entries);
}

const verbs: Readonly<Record<string, string>> = {
  sleep: 'sleep ',
  until: 'wait for ',
  child: 'start ',
  result: 'end of ',
  undo: 'undo ',
};

const titleOf = (kind: string, nth: number, name: string): string =>
  `${verbs[kind] ?? ''}${name}${nth > 1 ? ` (${nth})` : ''}`;

/** In the order in which they were first heard of. */
export function timeline({ entries, waits = {}, summary }: StoredRun): readonly TimelineStep[] {
  const steps = new Map<string, TimelineStep>();
  const open = summary.state === 'done' || summary.state === 'cancelled' ? 'given up' : 'waiting';
  // What was cut off the list has no name, and a `format` entry is not a step.
  for (const { kind, name, nth = 1, is, atMs, value, dueMs, tookMs = 0, tries } of entries.filter(
    (one) => 'name' in one && one.kind !== 'format',
  )) {
    const id = `${kind} ${nth} ${name}`;
    const common = { title: titleOf(kind, nth, name), fromMs: steps.get(id)?.fromMs ?? atMs - tookMs, tries };
    if (is === 'began') steps.set(id, { ...common, is: open, dueMs });
    else
      steps.set(id, {
        ...common,
        is,
        toMs: atMs,
        ...(is === 'done' ? { value } : { error: read(value) as RunError }),
      });
  }
  for (const [id, { tries, error, dueMs, limit, start, fault }] of Object.entries(waits)) {
    const [, kind = '', nth = 1, name = ''] = /^(\S+) (\d+) (.*)$/s.exec(id) ?? [];
    const isRunning = summary.state === 'running' && start?.process !== undefined;
    const is = fault !== undefined ? 'failed' : isRunning ? 'running' : open;
    steps.set(id, {
      title: titleOf(kind, Number(nth), name),
      is,
      tries,
      error: fault ?? error,
      dueMs,
      limit,
    });
  }
  const all = [...steps.values()];
  // Earlier releases store a step only when it ends.
  return summary.state === 'running' && !all.some(({ is }) => is === 'running')
    ? [...all, { title: summary.step ?? 'the next step', is: 'running' }]
    : all;
}

/** The value of a JSON text; the text itself where it was cut. */
export function read(value: string | undefined): unknown {
  try {
    return value === undefined ? undefined : JSON.parse(value);
  } catch {
    return value;
  }
}
