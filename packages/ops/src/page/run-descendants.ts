// Finds the unfinished descendants of a workflow run, for the console and the CLI. A rollout is a chain of children,
// so the run that holds up the others may be many levels down.

import type { ConsoleEntity, ConsoleQuestions, EntityDescription, RunOutline } from '@actor/cluster';
import { formatCount } from './format.ts';
import { describeRunState } from './workflows.ts';

type ReadEntity = (question: ConsoleQuestions['entity']['question']) => Promise<EntityDescription>;

/** An unfinished descendant. If it can't be read, its state is `unknown` and `why` has the reason. */
export interface Descendant extends ConsoleEntity, RunOutline {
  /** 1 for a child, 2 for a child's child, and so on. */
  readonly depth: number;
  readonly why?: string | undefined;
}

export interface Descendants {
  /**
   * The children, and the deeper runs that are stuck or have no children of their own. The stuck runs come first,
   * starting with the deepest, because a stuck undo also makes its ancestors stuck.
   */
  readonly runs: readonly Descendant[];
  /** False if the search has stopped at one of its limits. */
  readonly isComplete: boolean;
}

const readsMax = 2_000;
/** The search stops after this many failed reads, because each may take a whole timeout. */
const unreadableMax = 20;
const concurrentReads = 4;

/** Reads the descendants level by level, with one request for each. Never rejects. */
export async function findDescendants(
  read: ReadEntity,
  root: RunOutline | undefined,
  describeError: (error: unknown) => string,
): Promise<Descendants> {
  const queue = (root?.children ?? []).map((child) => ({ ...child, depth: 1 }));
  const found: Descendant[] = [];
  let unreadable = 0;
  while (found.length < Math.min(queue.length, readsMax) && unreadable < unreadableMax) {
    const batch = queue.slice(found.length, Math.min(found.length + concurrentReads, readsMax));
    for (const run of await Promise.all(
      batch.map(async (one) => ({ ...one, ...(await readOutline(read, one, describeError)) })),
    )) {
      found.push(run);
      if (run.state === 'unknown') unreadable += 1;
      if (queue.length <= readsMax)
        queue.push(...(run.children ?? []).map((child) => ({ ...child, depth: run.depth + 1 })));
    }
  }
  const stuck = found.filter(({ state }) => state === 'stuck').reverse();
  const others = found.filter(
    ({ state, depth, children = [] }) =>
      !['stuck', 'done', 'cancelled', 'new'].includes(state) && (depth === 1 || children.length === 0),
  );
  return { runs: [...stuck, ...others], isComplete: found.length === queue.length };
}

async function readOutline(
  read: ReadEntity,
  { kind, id }: ConsoleEntity,
  describeError: (error: unknown) => string,
): Promise<RunOutline & Pick<Descendant, 'why'>> {
  try {
    const { run, saved } = await read({ kind, id, isBrief: true });
    return run ?? { state: 'unknown', why: 'why' in saved ? saved.why : 'It is not a workflow run.' };
  } catch (error) {
    return { state: 'unknown', why: describeError(error) };
  }
}

/** Returns the phrase that follows a descendant's name, such as `(3 levels down) is stuck at "flash": Error: …`. */
export function describeDescendant({ depth, state, isUndoing, step, error, why }: Descendant): string {
  const level = depth > 1 ? `(${formatCount(depth)} levels down) ` : '';
  if (why !== undefined) return `${level}can't be read: ${why}`;
  return `${level}is ${describeRunState({ state, cancelled: isUndoing })}${step === undefined ? '' : ` at "${step}"`}${error === undefined ? '' : `: ${error.name}: ${error.message}`}`;
}
