// Counts the stuck runs that match a filter by cause. Each count links to its runs.

import { formatCount, pluralize } from '../format.ts';
import { type CauseCount, countByCause } from '../run-causes.ts';
import { listRuns, type RunFilter } from '../run-list.ts';
import type { ConsoleSession } from './session.ts';
import { Card, link, mutedText, table } from './widgets.ts';

/** The most runs to count. It is lower than a bulk action's limit, because every visit to the list counts again. */
const countedRunsMax = 10_000;
const shownCausesMax = 10;

interface CauseCounts {
  readonly causes: readonly CauseCount[];
  readonly isComplete: boolean;
}

/** Creates the card. It is hidden if no run matches, or if the workflow's `inspect` option hides the errors. */
export function causesCard(
  session: ConsoleSession,
  filter: RunFilter,
  linkToCause: (cause: string) => string,
): Card<CauseCounts> {
  const load = async (): Promise<CauseCounts> => {
    const { runs, next } = await listRuns(session.findRuns, filter, { limit: countedRunsMax });
    return {
      causes: countByCause(runs.filter(({ fields }) => 'error' in fields)),
      isComplete: next === undefined,
    };
  };
  const card: Card<CauseCounts> = new Card(session, 'Causes', load, ({ causes, isComplete }) => {
    card.element.hidden = causes.length === 0;
    const rows = causes
      .slice(0, shownCausesMax)
      .map(({ cause, count, step, error }) => [
        link(linkToCause(cause), pluralize(count, 'run')),
        step,
        error,
      ]);
    const others = causes.slice(shownCausesMax);
    const otherRuns = others.reduce((sum, { count }) => sum + count, 0);
    return [
      table(['stuck', 'step', 'error'], rows),
      others.length > 0 &&
        mutedText(`And ${pluralize(otherRuns, 'run')} with ${pluralize(others.length, 'other cause')}.`),
      !isComplete &&
        mutedText(`Not all runs were counted: the limit is the newest ${formatCount(countedRunsMax)}.`),
    ];
  });
  return card;
}
