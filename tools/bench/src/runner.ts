// Runs a section. The rounds of each workload interleave the contenders (A B C A B C), so that background
// load affects all of them equally.
import { ContenderProcess } from './contender-process.ts';
import type { Column, Section, Timing, Workload } from './section.ts';
import type { Sample, WarmUp } from './workload.ts';

export interface RunOptions extends Timing {
  /** The total length of the rounds after which a warm-up ends, even if it lacks operations. */
  readonly warmUpMaxMs: number;
  /** The directory in which each process writes its CPU profile. */
  readonly profileDir?: string | undefined;
}

/** One contender's results for one workload. Failed rounds are reported rather than hidden in the median. */
export interface Score {
  /** The result of each round in order, or undefined for a failed round. */
  readonly samples: readonly (Sample | undefined)[];
  readonly errors: readonly string[];
  readonly warmUp: WarmUp | undefined;
}

/** The results, keyed by workload and then by column. */
export type Scores = ReadonlyMap<string, ReadonlyMap<string, Score>>;

class ColumnRun implements Score {
  readonly samples: (Sample | undefined)[] = [];
  readonly errors: string[] = [];
  warmUp: WarmUp | undefined;
  readonly column: Column;
  readonly #process: ContenderProcess;
  #hasFailedSetup = false;

  constructor(column: Column, contestant: ContenderProcess) {
    this.column = column;
    this.#process = contestant;
  }

  async enter(workload: Workload, warmUpMs: number): Promise<void> {
    const { contender, shapes } = this.column;
    this.warmUp = await this.#try(
      this.#process.enter({ contender, shapes, workload: workload.name, warmUpMs }),
    );
    this.#hasFailedSetup = this.errors.length > 0;
  }

  /** Runs rounds that don't count, until they have completed `wanted` operations, or one fails. */
  async warmUpWith(wanted: number, { warmUpMs, warmUpMaxMs }: RunOptions): Promise<void> {
    let completed = 0;
    for (let spentMs = 0; completed < wanted && spentMs < warmUpMaxMs; spentMs += warmUpMs) {
      const sample = await this.round(warmUpMs);
      if (sample?.['perSecond'] === undefined) break;
      // A round can last longer than it was asked to, so its rate gives only a lower bound.
      completed += sample['operations'] ?? (sample['perSecond'] * warmUpMs) / 1_000;
    }
    this.warmUp = { completed, wanted };
  }

  async round(roundMs: number): Promise<Sample | undefined> {
    return this.#hasFailedSetup ? undefined : this.#try(this.#process.round(roundMs));
  }

  async #try<T>(attempt: Promise<T>): Promise<T | undefined> {
    try {
      return await attempt;
    } catch (error) {
      this.errors.push(error instanceof Error ? error.message : String(error));
      return undefined;
    }
  }

  stop(): Promise<void> {
    return this.#process.stop();
  }
}

/** Returns the flags of a contender's process, which the Node.js servers that it forks inherit. */
function nodeFlagsOf({ warmUpOperations }: Workload, { profileDir }: RunOptions): string[] {
  const flags = ['--expose-gc'];
  // `serve` sets this flag, and the manual recommends it to applications without `serve`.
  if (process.versions.v8.startsWith('13.6.')) flags.push('--external-memory-accounted-in-global-limit');
  // V8's memory reducer shrinks the heap of an idle process, which is then slower for many rounds. After a
  // long warm-up that would favor the slowest contender, because the others are idle until it is done.
  if (warmUpOperations !== undefined) flags.push('--no-memory-reducer');
  if (profileDir !== undefined) flags.push('--cpu-prof', `--cpu-prof-dir=${profileDir}`);
  return flags;
}

const roundMsOf = ({ roundScale = 1 }: Workload, { roundMs }: RunOptions): number => roundMs * roundScale;

async function warmUp(
  columnRuns: readonly ColumnRun[],
  workload: Workload,
  options: RunOptions,
): Promise<void> {
  const { warmUpOperations: wanted } = workload;
  if (options.warmUpMs === 0) return;
  // A count doesn't depend on the contender's share of the CPU, so all of them can work on it at once.
  if (wanted !== undefined) await Promise.all(columnRuns.map((one) => one.warmUpWith(wanted, options)));
  const aloneMs = wanted === undefined ? options.warmUpMs : roundMsOf(workload, options);
  for (const columnRun of columnRuns) await columnRun.round(aloneMs);
}

async function runWorkload(
  section: Section,
  workload: Workload,
  options: RunOptions,
): Promise<ReadonlyMap<string, Score>> {
  const nodeFlags = nodeFlagsOf(workload, options);
  const columnRuns = section.columns
    .filter(({ name }) => workload.without?.includes(name) !== true)
    .map(
      (column) =>
        new ColumnRun(
          column,
          new ContenderProcess(column.process ?? section.process, nodeFlags, column.launcher),
        ),
    );
  try {
    await Promise.all(columnRuns.map((columnRun) => columnRun.enter(workload, options.warmUpMs)));
    await warmUp(columnRuns, workload, options);
    for (let round = 0; round < options.rounds * (workload.repeats ?? 1); round++)
      for (const columnRun of columnRuns)
        columnRun.samples.push(await columnRun.round(roundMsOf(workload, options)));
  } finally {
    await Promise.all(columnRuns.map((columnRun) => columnRun.stop()));
  }
  return new Map(columnRuns.map((columnRun) => [columnRun.column.name, columnRun]));
}

export async function run(
  section: Section,
  options: RunOptions,
  onWorkload: (name: string) => void,
): Promise<Scores> {
  const scores = new Map<string, ReadonlyMap<string, Score>>();
  for (const workload of section.workloads) {
    onWorkload(`${section.title}: ${workload.measures[0]?.label ?? workload.name}`);
    scores.set(workload.name, await runWorkload(section, workload, options));
  }
  return scores;
}
