// The Workflows view: lists the runs of one workflow in one state or in all, with a filter and bulk actions.

import type { PendingWork } from '@actor/cluster';
import { createElement, setText } from '../elements.ts';
import { parseTimeRange, toIsoTime } from '../failure-filter.ts';
import { groupBy } from '../group-by.ts';
import { linkTo, type ConsoleRoute } from '../route.ts';
import {
  allStates,
  describeRunFilter,
  incompleteRunsNote,
  type ListedRun,
  listRuns,
  type RunFilter,
  runStates,
} from '../run-list.ts';
import type { Snapshot } from '../snapshot.ts';
import { formatCount, pluralize } from '../format.ts';
import { describeRunState, unfinishedStates } from '../workflows.ts';
import type { BulkJobs } from './bulk-jobs.ts';
import { BulkPanel } from './bulk-panel.ts';
import { causesCard } from './causes-card.ts';
import { createFilterForm } from './filter-form.ts';
import { renderCell, entityTypeLinks } from './find-view.ts';
import {
  createBox,
  Card,
  type Content,
  idLink,
  link,
  mutedText,
  table,
  type View,
  viewElement,
} from './widgets.ts';
import { type ConsoleSession, RequestError } from './session.ts';

const runTableColumns = ['since', 'startedBy', 'label', 'step', 'error', 'due', 'limit'];
const runsPerPage = 50;

const isUnfinished = (state: string): boolean => unfinishedStates.some((item) => item === state);

const toWork = ({ kind: type, state }: RunFilter, { id, fields }: ListedRun): PendingWork => ({
  kind: 'run',
  type,
  id,
  state: state === allStates ? String(fields['state']) : state,
});

/**
 * Returns for each item whether it is a run that is undoing its steps. Returns undefined if a request fails, as it does
 * if a node of the previous release serves it.
 */
export function findUndoingRuns(
  session: ConsoleSession,
  items: readonly PendingWork[],
): Promise<readonly boolean[] | undefined> {
  const byType = groupBy(
    items.filter((item) => item.kind === 'run' && isUnfinished(item.state)),
    ({ type }) => type,
  );
  const requests = Array.from(byType, async ([kind, runs]) => {
    const ids = await session.request('undoingRuns', { kind, ids: runs.map(({ id }) => id) });
    return runs.filter(({ id }) => ids.includes(id));
  });
  return Promise.all(requests).then(
    (undoing) => items.map((item) => undoing.flat().includes(item)),
    () => undefined,
  );
}

export const renderUndoCaveat = (): HTMLElement =>
  createBox('p', 'caveat', 'It is unknown which of these runs are undoing their steps.');

export function workflowsView(
  session: ConsoleSession,
  jobs: BulkJobs,
  { workflows = [] }: Snapshot,
  route: ConsoleRoute,
): View {
  const { kind = workflows[0]?.kind, startedBy, label, step, error, cause } = route;
  if (kind === undefined) return { element: mutedText('No node hosts workflows.') };
  const runs = workflows.find((item) => item.kind === kind)?.runs;
  const isNarrowed = (startedBy ?? label) !== undefined;
  // A state whose count is unknown may have runs.
  const firstUsedState = unfinishedStates.find((item) => runs?.[item] !== 0) ?? 'done';
  const { state = isNarrowed ? allStates : firstUsedState } = route;
  const tabs = new Map(
    [allStates, ...runStates].map((item) => {
      const href = linkTo({ view: 'workflows', kind, state: item, startedBy, label });
      return [item, createElement('a', { href, 'aria-current': `${item === state}` }, item)] as const;
    }),
  );
  const range = parseTimeRange(route, Date.now());
  const list =
    typeof range === 'string'
      ? [createBox('p', 'trouble', range)]
      : createRunList(
          session,
          jobs,
          { kind, state, startedBy, label, step, error, cause, ...range },
          route.query,
          tabs,
        );
  const filterForm = createFilterForm(
    { ...route, kind, state, cause: undefined },
    ['startedBy', 'label', 'step', 'error'],
    typeof range === 'string' ? {} : range,
  );
  const types = entityTypeLinks(
    { view: 'workflows', startedBy, label },
    workflows.map((item) => item.kind),
    kind,
  );
  const states = createElement('nav', { class: 'kinds', 'aria-label': 'States' }, ...tabs.values());
  return { element: viewElement(types, states, filterForm, ...list) };
}

/** Counts the runs that each tab leads to. Finished runs may be millions, so only those of a user or a label are counted. */
function countByState(
  session: ConsoleSession,
  { kind, startedBy, label }: RunFilter,
): Promise<readonly (readonly [string, number | undefined])[]> {
  const states = (startedBy ?? label) === undefined ? unfinishedStates : [allStates, ...runStates];
  return Promise.all(
    states.map(async (state) => {
      const where = { startedBy, label, state: state === allStates ? undefined : state };
      return [state, await session.request('count', { kind, where }).catch(() => undefined)] as const;
    }),
  );
}

/** Creates one page of the matching runs, with their bulk actions. The counts on the tabs are read together with it. */
function createRunList(
  session: ConsoleSession,
  jobs: BulkJobs,
  filter: RunFilter,
  after: string | undefined,
  tabs: ReadonlyMap<string, HTMLElement>,
): Content {
  const { sinceMs, beforeMs, ...texts } = filter;
  const { state } = filter;
  const times = { since: toIsoTime(sinceMs), before: toIsoTime(beforeMs) };
  const route = { view: 'workflows', ...texts, ...times } as const;
  const linkToCause = (cause: string | undefined): string => linkTo({ ...route, cause });
  const panel = isUnfinished(state) ? createBulkPanel(session, jobs, filter) : undefined;
  const isFilteredInTab = describeRunFilter({ ...filter, startedBy: undefined, label: undefined }) !== '';
  const load = async () => {
    const [page, counts] = await Promise.all([
      listRuns(session.findRuns, filter, { limit: runsPerPage, after }),
      countByState(session, filter),
    ]);
    const items = page.runs.map((run) => toWork(filter, run));
    return { ...page, counts, items, undoing: await findUndoingRuns(session, items) };
  };
  const title = state === allStates ? 'Runs in all states' : `Runs in state "${state}"`;
  const card = new Card(session, title, load, ({ runs, next, why, counts, items, undoing }) => {
    const totals = new Map(counts);
    if ((after ?? next ?? why) === undefined) totals.set(state, runs.length);
    for (const [name, tab] of tabs) {
      const total = totals.get(name);
      const suffix =
        name === state && isFilteredInTab ? '(filtered)' : total === undefined ? '' : formatCount(total);
      setText(tab, `${name} ${suffix}`.trim());
    }
    const checkboxes = panel?.createCheckboxes(items);
    return [
      undoing === undefined && renderUndoCaveat(),
      runs.length > 0
        ? renderRunTable(filter, runs, undoing ?? [], checkboxes)
        : mutedText(why ?? (next === undefined ? 'No runs.' : 'No matches on this page.')),
      createBox(
        'p',
        'next inline',
        after !== undefined && link(linkTo(route), 'First page'),
        next !== undefined && link(linkTo({ ...route, query: next }), 'Next page'),
      ),
    ];
  });
  const hasCauses = state === 'stuck' && (filter.cause ?? after) === undefined;
  return [
    hasCauses && causesCard(session, filter, linkToCause).element,
    filter.cause !== undefined &&
      createBox(
        'div',
        '',
        createBox('p', '', `Cause: ${filter.cause} `, link(linkToCause(undefined), 'All causes')),
        mutedText(
          'These errors only look alike. To retry or cancel runs, select them, or filter by step or error.',
        ),
      ),
    describeRunFilter(filter) !== '' &&
      new Card(
        session,
        '',
        () => countMatches(session, filter),
        (text) => [mutedText(text)],
      ).element,
    panel?.element,
    card.element,
  ];
}

async function countMatches(session: ConsoleSession, filter: RunFilter): Promise<string> {
  const { runs, next, why } = await listRuns(session.findRuns, filter);
  return why === undefined
    ? `${pluralize(runs.length, 'matching run')}. ${next === undefined ? '' : incompleteRunsNote}`
    : '';
}

function renderRunTable(
  filter: RunFilter,
  runs: readonly ListedRun[],
  undoing: readonly boolean[],
  checkboxes: readonly HTMLElement[] | undefined,
): HTMLElement {
  const names = runTableColumns.filter((name) => runs.some(({ fields }) => (fields[name] ?? null) !== null));
  const showsState = filter.state === allStates || undoing.includes(true);
  const rows = runs.map(({ id, fields }, index) => [
    createBox('span', 'selectable', checkboxes?.[index], idLink(filter.kind, id)),
    ...(showsState
      ? [describeRunState({ state: fields['state'] ?? filter.state, cancelled: undoing[index] || undefined })]
      : []),
    ...names.map((name) => renderCell(fields[name] ?? '')),
  ]);
  const columns = [
    'run',
    ...(showsState ? ['state'] : []),
    ...names.map((name) => (name === 'startedBy' ? 'started by' : name)),
  ];
  return table(columns, rows);
}

function createBulkPanel(session: ConsoleSession, jobs: BulkJobs, filter: RunFilter): BulkPanel {
  const { kind, state, cause } = filter;
  const conditions = describeRunFilter(filter);
  return new BulkPanel(jobs, {
    actions: state === 'stuck' ? ['retry', 'cancel'] : ['cancel'],
    // A cause is guessed from the wording of errors, so it must not choose the runs of an action.
    defaultScope: cause !== undefined ? undefined : conditions === '' ? 'all' : 'all matching',
    state,
    async plan(name, selected) {
      const { may, isDevelopment } = await session.request('kind', { kind });
      if (!may.includes('call')) throw new RequestError(`You need the "call" permission to ${name} runs.`);
      const all = selected.length > 0 ? undefined : await listRuns(session.findRuns, filter);
      if (all?.why !== undefined) throw new RequestError(all.why);
      const items = all?.runs.map((run) => toWork(filter, run)) ?? selected;
      return {
        items,
        subject: `${pluralize(items.length, `${state} run`)} of ${kind}`,
        notes: [
          all !== undefined && conditions !== '' && mutedText(`Only runs ${conditions}.`),
          all?.next !== undefined && createBox('p', '', incompleteRunsNote),
          name === 'cancel' &&
            createBox(
              'p',
              '',
              'Their steps will be undone. A run that is already undoing them, or stuck in undo, is skipped.',
            ),
        ],
        confirmation: isDevelopment ? undefined : { label: 'Type the workflow name to confirm', text: kind },
      };
    },
  });
}
