// Lists the runs of a workflow that match a filter, for the console and the CLI. The node's index selects the user or
// the label, the state and the time, and the scan selects the step, the error and the cause.

import type { ConsoleQuestions } from '@actor/cluster';
import { describeFailureFilter, type FailureFilter, matchesError, toIsoTime } from './failure-filter.ts';
import { formatCount } from './format.ts';
import { type ListPage, type PageRequest, scanList, scannedItemsMax } from './list-scan.ts';
import { causeOf } from './run-causes.ts';
import { unfinishedStates } from './workflows.ts';

type FindRequestTypes = ConsoleQuestions['find'];
export type FindRuns = (question: FindRequestTypes['question']) => Promise<FindRequestTypes['answer']>;
export type ListedRun = FindRequestTypes['answer']['items'][number];

/** The states in the order in which a list of all states has them. */
export const runStates: readonly string[] = [...unfinishedStates, 'done', 'cancelled'];
export const allStates = 'all';

/** Selects runs. Its times apply to the moment at which a run entered its state. */
export interface RunFilter extends FailureFilter {
  readonly kind: string;
  /** One of {@link runStates}, or {@link allStates}. */
  readonly state: string;
  readonly startedBy?: string | undefined;
  readonly label?: string | undefined;
  /** Matches runs at the step with exactly this name. */
  readonly step?: string | undefined;
  /** Matches the runs of one group that `countByCause` has returned. Use it only to show runs, never for an action. */
  readonly cause?: string | undefined;
}

export interface RunPage {
  /** The matching runs, by state and then newest first. */
  readonly runs: readonly ListedRun[];
  /** The cursor of the next page. With a filter, even an empty page may have one. */
  readonly next?: string | undefined;
  /** The reason why the runs can't be listed. */
  readonly why?: string | undefined;
}

const runsPerRequestMax = 500;

export const incompleteRunsNote: string = `Only the newest ${formatCount(scannedItemsMax)} runs were read.`;

export const describeRunFilter = (filter: RunFilter): string =>
  describeFailureFilter(
    filter,
    filter.startedBy !== undefined && `started by "${filter.startedBy}"`,
    filter.label !== undefined && `with the label "${filter.label}"`,
    filter.step !== undefined && `at the step "${filter.step}"`,
    filter.cause !== undefined && `with the cause "${filter.cause}"`,
  );

/**
 * Returns up to `limit` runs that match the filter. By default it returns all of them.
 * @throws Any error that `find` throws.
 */
export async function listRuns(
  find: FindRuns,
  filter: RunFilter,
  request: PageRequest<string> = { limit: scannedItemsMax },
): Promise<RunPage> {
  const { kind, startedBy, label, step, error, cause, sinceMs, beforeMs } = filter;
  if (startedBy !== undefined && label !== undefined)
    return { runs: [], why: 'Filter by the user or by the label, not by both.' };
  const [from, before] = [sinceMs, beforeMs].map((ms) => (ms === undefined ? ms : { $date: toIsoTime(ms) }));
  const where = {
    ...(startedBy !== undefined && { startedBy }),
    ...(label !== undefined && { label }),
    ...((from ?? before) !== undefined && { since: { ...(from && { from }), ...(before && { before }) } }),
  };
  const needsFields = (step ?? error ?? cause) !== undefined;
  const matches = ({ id, fields }: ListedRun): boolean =>
    (step === undefined || fields['step'] === step) &&
    matchesError(filter, fields['error']) &&
    (cause === undefined || causeOf({ id, fields }) === cause);
  let why: string | undefined;
  const readState = async (state: string, after: string | undefined, limit: number) => {
    const page = await find({
      kind,
      where: { state, ...where },
      orderBy: 'since',
      descending: true,
      after,
      limit,
    });
    why = page.why;
    if (needsFields && page.items.some(({ fields }) => !('state' in fields)))
      why = `The inspect option of ${kind} hides its errors and steps, so you can't filter by them.`;
    return why === undefined ? page : { items: [] };
  };
  // The index orders runs by time only within a state, so this cursor is a state and a position in it.
  const readAllStates = async (after: string | undefined, limit: number) => {
    const [, state = '', position] = /^(\w+):(.+)?$/s.exec(after ?? `${runStates[0]}:`) ?? [];
    if (!runStates.includes(state)) {
      why = 'This cursor does not belong to a list of all states. Start again at the first page.';
      return { items: [] };
    }
    const { items, next }: ListPage<ListedRun, string> = await readState(state, position, limit);
    const nextState = next === undefined ? runStates[runStates.indexOf(state) + 1] : state;
    return {
      items: items.map(({ id, fields }) => ({ id, fields: { state, ...fields } })),
      next: nextState === undefined || why !== undefined ? undefined : `${nextState}:${next ?? ''}`,
    };
  };
  const { items, next } = await scanList<ListedRun, string>(
    {
      read:
        filter.state === allStates ? readAllStates : (after, limit) => readState(filter.state, after, limit),
      pageSizeMax: runsPerRequestMax,
      idOf: ({ id }) => id,
      matches: needsFields ? matches : undefined,
    },
    request,
  );
  return why === undefined ? { runs: items, next } : { runs: [], why };
}
