// Lists the runs of a workflow page by page, for the console and the command line. The filter by error is applied here, to what the node
// has answered, so it cannot match text that `inspect` hides.

import type { ConsoleQuestions } from '@actor/cluster';

type Find = ConsoleQuestions['find'];
export type FindRuns = (question: Find['question']) => Promise<Find['answer']>;
export type ListedRun = Find['answer']['items'][number];

export interface RunFilter {
  readonly kind: string;
  readonly state: string;
  /** Matches runs whose error message contains this text, ignoring case. */
  readonly error?: string | undefined;
}

export interface RunPage {
  /** The newest first. */
  readonly runs: readonly ListedRun[];
  /** The cursor of the next page. With a filter by error, even an empty page may have one. */
  readonly next?: string | undefined;
  /** Why the runs cannot be listed. */
  readonly why?: string | undefined;
}

/** The most runs that one call reads. */
export const scannedRunsMax = 100_000;
const requestRunsMax = 500;

/** Returns up to `limit` runs that match the filter. @throws what `find` throws */
export async function listRuns(
  find: FindRuns,
  { kind, state, error }: RunFilter,
  { limit, after }: { readonly limit: number; readonly after?: string | undefined },
): Promise<RunPage> {
  const wanted = error?.toLowerCase();
  const matches = ({ fields: { error: message } }: ListedRun): boolean =>
    wanted === undefined || (typeof message === 'string' && message.toLowerCase().includes(wanted));
  // A run that gets stuck again meanwhile can be on two pages.
  const runs = new Map<string, ListedRun>();
  let next = after;
  const read = (count: number): Promise<Find['answer']> =>
    find({ kind, where: { state }, orderBy: 'since', descending: true, after: next, limit: count });
  for (let scanned = 0; runs.size < limit && scanned < scannedRunsMax;) {
    const missing = limit - runs.size;
    let page = await read(wanted === undefined ? Math.min(missing, requestRunsMax) : requestRunsMax);
    // A cursor exists only for the end of a page, so read a page that ends before the first match too many.
    const surplus = page.items.filter(matches)[missing];
    if (surplus !== undefined) page = await read(page.items.indexOf(surplus));
    if (page.why !== undefined) return { runs: [], why: page.why };
    if (wanted !== undefined && page.items.some(({ fields }) => !('state' in fields)))
      return {
        runs: [],
        why: `The inspect option of ${kind} hides its errors, so you can't filter by them.`,
      };
    for (const run of page.items.filter(matches)) runs.set(run.id, run);
    scanned += Math.max(1, page.items.length);
    next = page.next;
    if (next === undefined) break;
  }
  return { runs: [...runs.values()], next };
}
