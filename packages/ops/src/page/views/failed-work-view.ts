// The view of all failed work, and the card with the dead letters of one entity. The whole list is read at once, so
// its count and its actions cover exactly what its pages show.

import type { ConsoleEntity, ConsoleQuestions, PendingWork } from '@actor/cluster';
import { createElement } from '../elements.ts';
import { describeWork, failedKinds, type FailedWorkFilter, matchesWork } from '../failed-work.ts';
import { parseTimeRange } from '../failure-filter.ts';
import { capitalize, formatCount, formatList } from '../format.ts';
import { scanList } from '../list-scan.ts';
import { type ConsoleRoute, linkTo } from '../route.ts';
import type { BulkJobs } from './bulk-jobs.ts';
import { BulkPanel } from './bulk-panel.ts';
import { createFilterForm } from './filter-form.ts';
import { PagedCard } from './paged-card.ts';
import { type ConsoleSession, RequestError } from './session.ts';
import { button, type Content, createBox, formatTime, mutedText, type View, viewElement } from './widgets.ts';
import { renderWorkName } from './work-item.ts';
import { findUndoingRuns, renderUndoCaveat } from './workflows-view.ts';

type Search = ConsoleQuestions['findWork']['question'];
type FoundItem = ConsoleQuestions['findWork']['answer']['items'][number];

const listedItemsMax = 10_000;
const itemsPerPage = 20;
/** How long a search retries while this node can't serve it. */
const searchTimeoutMs = 5_000;

const kindTitles = ['Reminders', 'Dead letters', 'Queued inputs', 'Stuck runs'];
const timeLabels = ['Due since', 'Failed at', 'Failed at', 'Stuck since'];
const discardEffects = [
  'A reminder loses this occurrence. Later ones still fire.',
  'A dead letter is deleted permanently.',
  'An input is dropped, and the next one starts.',
  'A run is cancelled, and its steps are undone. If it is stuck in undo, its remaining undos are given up. A schedule drops its oldest occurrence.',
];

export function failedWorkView(session: ConsoleSession, jobs: BulkJobs, route: ConsoleRoute): View {
  const { work, kind: type, message, error, exceptTypes } = route;
  const range = parseTimeRange(route, Date.now());
  const tabs = [undefined, ...failedKinds].map((kind, index) =>
    createElement(
      'a',
      { href: linkTo({ ...route, work: kind }), 'aria-current': `${kind === work}` },
      kindTitles[index - 1] ?? 'All',
    ),
  );
  const search = { type, onlyDeadLetters: work === 'dead-letter', exceptTypes: exceptTypes?.split(/[\s,]+/) };
  const filter: FailedWorkFilter = { kind: work, error, ...(typeof range === 'string' ? {} : range) };
  const matches = (item: FoundItem): boolean =>
    'id' in item
      ? matchesWork(filter, item) && (message === undefined || ('name' in item && item.name === message))
      : (work ?? item.kind) === item.kind;
  const isFiltered = Object.values({ type, message, ...filter }).some((value) => value !== undefined);
  const element = viewElement(
    createBox('h2', '', 'Failed work'),
    createElement('nav', { class: 'kinds', 'aria-label': 'Kinds of work' }, ...tabs),
    createFilterForm(route, ['kind', 'message', 'error', 'exceptTypes'], filter),
    typeof range === 'string'
      ? createBox('p', 'trouble', range)
      : createWorkCard(session, jobs, { search, matches, defaultScope: isFiltered ? 'all matching' : 'all' }),
  );
  return { element };
}

/** Creates the card with the dead letters that an entity was to receive. It is hidden while there are none. */
export const deadLettersCard = (
  session: ConsoleSession,
  jobs: BulkJobs,
  { kind, id }: ConsoleEntity,
): HTMLElement =>
  createWorkCard(session, jobs, {
    search: { type: kind, onlyDeadLetters: true },
    matches: (item) => 'id' in item && item.id === id,
    isOfEntity: true,
  });

interface WorkList {
  readonly search: Search;
  readonly matches: (item: FoundItem) => boolean;
  readonly defaultScope?: string;
  readonly isOfEntity?: boolean;
}

function createWorkCard(session: ConsoleSession, jobs: BulkJobs, list: WorkList): HTMLElement {
  const { defaultScope, isOfEntity = false } = list;
  let shown: { readonly items: readonly PendingWork[]; readonly gaps: readonly string[] } | undefined;
  const panel = new BulkPanel(jobs, {
    actions: ['retry', 'discard'],
    defaultScope,
    async plan(name, selected) {
      const items = selected.length > 0 ? selected : shown?.items;
      if (items === undefined) throw new RequestError('Wait until the list has loaded.');
      const effects = discardEffects.filter((_, at) => items.some(({ kind }) => kind === failedKinds[at]));
      const confirmation = items.length > 1 ? { label: `Type "${name}" to confirm`, text: name } : undefined;
      const notes = [
        selected.length === 0 && renderGaps(shown?.gaps ?? []),
        ...(name === 'discard' ? effects.map((text) => createBox('p', '', text)) : []),
      ];
      return { items, subject: describeWork(items), notes, confirmation };
    },
  });
  const load = async (start = 0) => {
    const { items: found, gaps, isTransient } = await findAll(session, list, () => card.element.isConnected);
    const items = found.filter((item) => 'id' in item);
    const from = start < items.length ? start : 0;
    const page = items.slice(from, from + itemsPerPage);
    const undoing = await findUndoingRuns(session, page);
    return {
      items,
      page,
      undoing,
      hidden: found.filter((item) => !('id' in item)),
      gaps,
      isTransient: isTransient || undoing === undefined,
      next: from + itemsPerPage < items.length ? from + itemsPerPage : undefined,
    };
  };
  const render = ({ items, page, undoing, hidden, gaps }: Awaited<ReturnType<typeof load>>): Content => {
    shown = { items, gaps };
    const checkboxes = panel.createCheckboxes(page);
    const hiddenTypes = formatList([...new Set(hidden.map(({ type }) => type))]);
    return [
      renderGaps(gaps),
      undoing === undefined && renderUndoCaveat(),
      mutedText(
        items.length > 0 ? `${describeWork(items)}.` : hidden.length + gaps.length === 0 && 'Nothing found.',
      ),
      hidden.length > 0 &&
        createBox(
          'p',
          'caveat',
          `Not listed, because "inspect" hides ${hiddenTypes}: ${describeWork(hidden)}.`,
        ),
      ...page.map((item, index) => renderItem(panel, item, checkboxes[index], undoing?.[index] === true)),
    ];
  };
  const title = isOfEntity ? 'Dead letters' : 'Items';
  const card = new PagedCard(session, title, load, render, {
    isEmpty: isOfEntity ? ({ items, gaps }) => items.length + gaps.length === 0 : undefined,
    isPartial: ({ isTransient }) => isTransient,
  });
  card.element.querySelector('h3')?.after(panel.element);
  return card.element;
}

const renderGaps = (gaps: readonly string[]): HTMLElement | false =>
  gaps.length > 0 && createBox('p', 'caveat', `This list may be incomplete. ${[...new Set(gaps)].join(' ')}`);

async function findAll(session: ConsoleSession, { search, matches }: WorkList, isShown: () => boolean) {
  const gaps: string[] = [];
  const read = async (after: string | undefined) => {
    // The search can take a thousand requests.
    if (after !== undefined && !isShown()) throw new Error('The user has left the page.');
    const options = { isFailed: true, allowsGaps: true, timeoutMs: searchTimeoutMs, after };
    const page = await session.request('findWork', { ...search, ...options });
    gaps.push(...(page.gaps ?? []));
    return page;
  };
  let hiddenCount = 0;
  const idOf = (item: FoundItem): string => ('id' in item ? JSON.stringify(item) : `${(hiddenCount += 1)}`);
  const list = { read, pageSizeMax: listedItemsMax, idOf, matches };
  const { items, next } = await scanList(list, { limit: listedItemsMax });
  const isTransient = gaps.length > 0;
  if (next !== undefined) gaps.push(`The search has stopped after ${formatCount(items.length)} matches.`);
  return { items, gaps, isTransient };
}

function renderItem(
  panel: BulkPanel,
  item: PendingWork,
  checkbox: Node | undefined,
  isUndoing: boolean,
): HTMLElement {
  const { error = 'The error is hidden.', sinceMs } = item.failure ?? {};
  const state = isUndoing ? 'Stuck in undo since' : timeLabels[failedKinds.indexOf(item.kind)];
  const text = createBox(
    'div',
    '',
    createBox('p', '', ...renderWorkName(item)),
    createBox('p', 'trouble', sinceMs === undefined ? error : `${state} ${formatTime(sinceMs)}: ${error}`),
  );
  const buttons = (['retry', 'discard'] as const).map((name) =>
    button(capitalize(name), () => panel.confirm(name, [item])),
  );
  return createBox(
    'div',
    'step row wraps',
    createBox('div', 'selectable', checkbox, text),
    createBox('div', 'inline', ...buttons),
  );
}
