// The steps of the runs in a simulation. They fail at random, and record when they execute.
import type { RandomStream } from '@actor/core/testkit';
import { FinalError, type Run, type Workflows } from '@actor/workflow';

/** The positions in the log of a run's first and last effect. `lastInside` leaves out an undo that follows the work. */
type Span = {
  runId: string;
  first: number;
  last: number;
  lastInside: number;
  hasLeft: boolean;
  isUndone: boolean;
};

/** With the default number of shards, moving them takes most of the time of a simulation. */
export const fewShards = { shards: 3 };

export function failSometimes(random: RandomStream): void {
  if (random.chance(0.15)) throw new Error('injected failure');
}

export async function retryStuckRuns(
  runs: Pick<Workflows, 'find'> & { get(id: string): { retry(): unknown } },
) {
  const { items } = await runs.find({ where: { state: 'stuck' } }, { timeoutMs: 120_000 });
  for (const { id } of items) await runs.get(id).retry();
}

export class WorkLog<T> {
  length = 0;
  readonly #spans = new Map<string, T & Span>();
  readonly #random: RandomStream;

  constructor(random: RandomStream) {
    this.#random = random;
  }

  /** Returns the runs in the order of their first effects. */
  spans(): (T & Span)[] {
    return [...this.#spans.values()];
  }

  async work(run: Pick<Run, 'id' | 'step' | 'sleep'>, details: T): Promise<void> {
    const random = this.#random;
    const record = (change?: Partial<Span>): void => {
      const last = this.length++;
      const span = this.#spans.get(run.id) ?? {
        ...details,
        runId: run.id,
        first: last,
        lastInside: last,
        hasLeft: false,
        isUndone: false,
      };
      this.#spans.set(run.id, {
        ...span,
        last,
        lastInside: span.hasLeft ? span.lastInside : last,
        ...change,
      });
    };
    const enter = (): number => {
      record();
      failSometimes(random);
      return random.below(3_000);
    };
    const undo = (): void => {
      failSometimes(random);
      record({ isUndone: true });
    };
    await run.sleep('work', await run.step('enter', enter, { retry: { max: 2 }, undo }));
    await run.step('leave', () => {
      if (random.chance(0.2)) throw new FinalError('failed');
      record({ hasLeft: true });
    });
  }
}
