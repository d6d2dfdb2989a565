// The Workflows view: lists the runs of one workflow in one state or in all, with a filter and bulk actions.

import { createElement, setText } from '../elements.ts';
import { parseTimeRange, toIsoTime } from '../failure-filter.ts';
import { linkTo, type ConsoleRoute } from '../route.ts';
import {
  allStates,
  describeRunFilter,
  incompleteRunsNote,
  listRuns,
  type RunFilter,
  type RunPage,
  runStates,
} from '../run-list.ts';
import type { Snapshot } from '../snapshot.ts';
import { formatCount } from '../format.ts';
import { unfinishedStates } from '../workflows.ts';
import { BulkActions } from './bulk-actions.ts';
import { causesCard } from './causes-card.ts';
import { createFilterForm, createMatchCount } from './filter-form.ts';
import { renderCell, entityTypeLinks } from './find-view.ts';
import { createBox, button, Card, type Content, link, mutedText, table, type View } from './widgets.ts';
import type { ConsoleSession } from './session.ts';

const runTableColumns = ['since', 'startedBy', 'label', 'step', 'error', 'due', 'limit'];
const runsPerPage = 50;

export function workflowsView(
  session: ConsoleSession,
  { workflows = [] }: Snapshot,
  route: ConsoleRoute,
): View {
  const { kind = workflows[0]?.kind, startedBy, label, step, error, cause } = route;
  if (kind === undefined) return { element: mutedText('No node hosts workflows.') };
  const runs = workflows.find((item) => item.kind === kind)?.runs;
  const isNarrowed = (startedBy ?? label) !== undefined;
  const firstUsedState = unfinishedStates.find((item) => (runs?.[item] ?? 0) > 0) ?? 'done';
  const { state = isNarrowed ? allStates : firstUsedState } = route;
  const tabs = [allStates, ...runStates].map(
    (item) =>
      [
        item,
        createElement('a', {
          href: linkTo({ view: 'workflows', kind, state: item, startedBy, label }),
          'aria-current': `${item === state}`,
        }),
      ] as const,
  );
  const countNarrowedRuns = (): void => {
    if (isNarrowed) void showNarrowedCounts(session, { kind, startedBy, label }, tabs);
  };
  const update = (snapshot: Snapshot): void => {
    if (isNarrowed) return;
    const now = snapshot.workflows?.find((item) => item.kind === kind)?.runs;
    for (const [item, tab] of tabs)
      setText(tab, now?.[item] === undefined ? item : `${item} ${formatCount(now[item])}`);
  };
  const range = parseTimeRange(route, Date.now());
  const list =
    typeof range === 'string'
      ? { content: [createBox('p', 'trouble', range)], refresh: () => {} }
      : createRunList(
          session,
          { kind, state, startedBy, label, step, error, cause, ...range },
          route.query,
          countNarrowedRuns,
        );
  const filterForm = createFilterForm(
    { ...route, kind, state, cause: undefined },
    ['startedBy', 'label', 'step', 'error'],
    typeof range === 'string' ? {} : range,
  );
  update({ workflows });
  countNarrowedRuns();
  const states = createElement(
    'nav',
    { class: 'kinds', 'aria-label': 'States' },
    ...tabs.map(([, tab]) => tab),
  );
  const header = createBox(
    'div',
    'row',
    entityTypeLinks(
      { view: 'workflows', startedBy, label },
      workflows.map((item) => item.kind),
      kind,
    ),
    button('Refresh', list.refresh),
  );
  return {
    element: createBox('div', 'stack', header, states, filterForm, ...list.content),
    update,
  };
}

/** Shows on each state's tab how many runs the user or the label has. The list reports any error. */
async function showNarrowedCounts(
  session: ConsoleSession,
  { kind, ...where }: Pick<RunFilter, 'kind' | 'startedBy' | 'label'>,
  tabs: readonly (readonly [state: string, tab: HTMLElement])[],
): Promise<void> {
  for (const [state, tab] of tabs) setText(tab, state);
  for (const [state, tab] of tabs) {
    const page = await session
      .request('find', { kind, where: state === allStates ? where : { ...where, state }, limit: 1 })
      .catch(() => {});
    if (page?.total === undefined) return;
    setText(tab, `${state} ${formatCount(page.total)}`);
  }
}

/** Creates one page of the matching runs, with their total and their bulk actions. */
function createRunList(
  session: ConsoleSession,
  filter: RunFilter,
  after: string | undefined,
  onRefresh: () => void,
): { readonly content: Content; readonly refresh: () => void } {
  const { sinceMs, beforeMs, ...texts } = filter;
  const { state } = filter;
  const times = { since: toIsoTime(sinceMs), before: toIsoTime(beforeMs) };
  const route = { view: 'workflows', ...texts, ...times } as const;
  const pageLink = (query: string | undefined, text: string): HTMLElement =>
    link(linkTo({ ...route, query }), text);
  const linkToCause = (cause: string | undefined): string => linkTo({ ...route, cause });
  const refresh = (): void => {
    onRefresh();
    void Promise.all([card.refresh(), total?.refresh(), causes?.refresh()]);
  };
  const isUnfinished = unfinishedStates.some((item) => item === state);
  const actions = isUnfinished ? new BulkActions(session, filter, refresh) : undefined;
  const fetchPage = () => listRuns(session.findRuns, filter, { limit: runsPerPage, after });
  const title = state === allStates ? 'Runs in all states' : `Runs in state "${state}"`;
  const card: Card<RunPage> = new Card(session, title, fetchPage, (page) => [
    renderRunTable(filter, page, actions),
    createBox(
      'p',
      'next inline',
      after !== undefined && pageLink(undefined, 'First page'),
      page.next !== undefined && pageLink(page.next, 'Next page'),
    ),
  ]);
  const countMatches = async () => {
    const { runs, next, why } = await listRuns(session.findRuns, filter);
    const caveat = next === undefined ? undefined : incompleteRunsNote;
    return why === undefined ? { count: runs.length, caveat } : undefined;
  };
  const total = describeRunFilter(filter) === '' ? undefined : createMatchCount(session, 'run', countMatches);
  const causes =
    state === 'stuck' && (filter.cause ?? after) === undefined
      ? causesCard(session, filter, linkToCause)
      : undefined;
  const chosenCause =
    filter.cause !== undefined &&
    createBox(
      'div',
      '',
      createBox('p', '', `Cause: ${filter.cause} `, link(linkToCause(undefined), 'All causes')),
      mutedText(
        'These errors only look alike. To retry or cancel runs, select them, or filter by step or error.',
      ),
    );
  return { content: [causes?.element, chosenCause, total?.element, actions?.element, card.element], refresh };
}

/** Renders one page of workflow runs as a table, with a checkbox for each run if bulk actions are available. */
function renderRunTable(
  { kind, state }: RunFilter,
  { runs, why }: RunPage,
  actions: BulkActions | undefined,
): HTMLElement {
  const names = runTableColumns.filter((name) => runs.some(({ fields }) => (fields[name] ?? null) !== null));
  if (state === allStates) names.unshift('state');
  const checkboxes = actions?.createCheckboxes(runs.map(({ id }) => id));
  const rows = runs.map(({ id, fields }, index) => [
    createBox('span', 'selectable', checkboxes?.[index], link(linkTo({ view: 'entity', kind, id }), id)),
    ...names.map((name) => renderCell(fields[name] ?? '')),
  ]);
  return rows.length > 0
    ? table(['run', ...names.map((name) => (name === 'startedBy' ? 'started by' : name))], rows)
    : mutedText(why ?? 'No runs.');
}
