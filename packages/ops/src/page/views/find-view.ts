// The Find view: looks up entities of one type by id, or by the fields of a composite index. The search is
// stored in the URL.

import type { ConsoleQuestions, FieldType } from '@actor/cluster';
import { createElement } from '../elements.ts';
import { isInternalType } from '../internal-types.ts';
import { linkTo, type ConsoleRoute } from '../route.ts';
import { buildSearchQueries, type FieldInput } from './search-queries.ts';
import { formatCount, revealSpaces } from '../format.ts';
import {
  createBox,
  Card,
  type Content,
  form,
  idLink,
  input,
  labelledField,
  link,
  mutedText,
  navigate,
  compactContent,
  select,
  table,
  formatTime,
  type View,
  viewElement,
} from './widgets.ts';
import type { ConsoleSession } from './session.ts';
import { inlineValue } from './value.ts';

type FindResult = ConsoleQuestions['find']['answer'];
type FindQuery = Omit<ConsoleQuestions['find']['question'], 'kind'>;

/** The result of the query that is shown, and the other readings of the same input that have matches too. */
interface SearchResult {
  readonly query: FindQuery;
  readonly found: FindResult;
  readonly otherMatches: readonly FindQuery[];
}

/** A search as the user typed it, so that the form can be restored from the URL. */
interface SearchFormInput {
  readonly list?: readonly string[];
  readonly typed?: Readonly<Record<string, FieldInput>>;
  readonly query?: FindQuery;
  /** The queries for the other ways to read the input. */
  readonly alternatives?: readonly FindQuery[];
}

export function createEntitySearchView(
  session: ConsoleSession,
  kinds: readonly string[],
  route: ConsoleRoute,
): View {
  const { kind = kinds.find((name) => !isInternalType(name)) ?? kinds[0] } = route;
  if (kind === undefined) return { element: mutedText('No node hosts entities.') };
  const search = parseSearch(route.query);
  const id = input({ required: '' });
  const openEntity = (): void => navigate({ view: 'entity', kind, id: id.value });
  const idForm = form(
    'inline',
    openEntity,
    labelledField('Id', id),
    createElement('button', { class: 'primary' }, 'Open'),
  );
  const load = async (): Promise<SearchResult | string> => {
    const { onlyId, hasStore, shows } = await session.request('kind', { kind });
    if (onlyId !== undefined) id.value = onlyId;
    if (shows !== 'nothing' && !hasStore) return "These entities have no store, so they can't be listed.";
    return runSearch(session, kind, search);
  };
  const render = (result: SearchResult | string): Content =>
    typeof result === 'string'
      ? [mutedText(result)]
      : [createIndexSearchForm(kind, result.found, search), ...renderResults(kind, result, search)];
  // A poll would shift the rows while the user reads them, and reset the form.
  const card = new Card(session, 'Stored entities', load, render, { isPolled: false });
  const types = entityTypeLinks({ view: 'find' }, kinds, kind);
  return { element: viewElement(types, createBox('section', 'card', idForm), card.element) };
}

export function entityTypeLinks(route: ConsoleRoute, kinds: readonly string[], current: string): HTMLElement {
  const toLink = (kind: string): HTMLElement =>
    createElement('a', { href: linkTo({ ...route, kind }), 'aria-current': `${kind === current}` }, kind);
  const links = kinds.filter((kind) => !isInternalType(kind)).map(toLink);
  const internal = kinds.filter(isInternalType).map(toLink);
  if (internal.length > 0)
    links.push(
      createElement(
        'details',
        isInternalType(current) ? { open: '' } : {},
        createBox('summary', '', 'Internal types'),
        createBox('div', 'inline', ...internal),
      ),
    );
  return createElement('nav', { class: 'kinds', 'aria-label': 'Entity types' }, ...links);
}

function parseSearch(text = '{}'): SearchFormInput {
  try {
    return Object(JSON.parse(text)) as SearchFormInput;
  } catch {
    return {};
  }
}

/** Runs the query and its alternatives, and picks the first that has matches. */
async function runSearch(
  session: ConsoleSession,
  kind: string,
  { query = {}, alternatives = [] }: SearchFormInput,
): Promise<SearchResult> {
  const run = async (one: FindQuery) => ({
    query: one,
    found: await session.request('find', { ...one, kind }),
  });
  const results = await Promise.all([run(query), ...alternatives.map(run)]);
  const [shown = results[0], ...others] = results.filter(({ found }) => found.items.length > 0);
  return { ...shown, otherMatches: others.map((other) => other.query) };
}

function renderResults(
  kind: string,
  { query, found, otherMatches }: SearchResult,
  search: SearchFormInput,
): Content {
  const { items, next, total, why } = found;
  if (why !== undefined) return [createBox('p', 'trouble', why)];
  const names = [...new Set(items.flatMap(({ fields }) => Object.keys(fields)))];
  const rows = items.map(({ id, fields }) => [
    idLink(kind, id),
    ...names.map((name) => renderCell(fields[name], revealSpaces)),
  ]);
  const linkToQuery = (one: FindQuery, text: string): HTMLElement =>
    link(
      linkTo({ view: 'find', kind, query: JSON.stringify({ ...search, query: one, alternatives: [] }) }),
      text,
    );
  const describe = ({ where = {} }: FindQuery): string =>
    Object.entries(where)
      .map(([name, value]) => `${name}: ${JSON.stringify(value)}`)
      .join(', ');
  return [
    mutedText(
      total === undefined ? '' : `${formatCount(total)} found. `,
      link(linkTo({ view: 'reminders', kind }), 'All reminders'),
    ),
    ...otherMatches.map((other) =>
      createBox(
        'p',
        'caveat',
        'Other entities match another reading of your input: ',
        linkToQuery(other, describe(other)),
      ),
    ),
    rows.length > 0 && table(['id', ...names], rows),
    next !== undefined && createBox('p', 'next', linkToQuery({ ...query, after: next }, 'Next page')),
  ];
}

export function renderCell(value: unknown, showText: (text: string) => string = String): Node | string {
  const date: unknown = (value as { $date?: unknown } | null | undefined)?.$date;
  if (typeof date === 'string') return formatTime(Date.parse(date));
  return typeof value === 'string' ? showText(value) : inlineValue(value ?? null);
}

function createIndexSearchForm(
  kind: string,
  { lists, types }: FindResult,
  search: SearchFormInput,
): HTMLElement | false {
  if (lists.length === 0) return false;
  const indexSelect = select(lists.map((list) => list.join(', ')));
  indexSelect.selectedIndex = Math.max(
    0,
    lists.findIndex((list) => list.join() === search.list?.join()),
  );
  const order = select(['ascending', 'descending']);
  order.selectedIndex = search.query?.descending === true ? 1 : 0;
  const fields = new Map(
    lists.flat().map((name) => [name, createFilterField(name, types[name], search.typed?.[name] ?? [])]),
  );
  const selectedFields = (): readonly string[] => lists[indexSelect.selectedIndex] ?? [];
  const [route, errorLine] = [
    createBox('div', 'contents'),
    createElement('p', { class: 'trouble', role: 'alert' }),
  ];
  const updateFields = (): void =>
    route.replaceChildren(...compactContent(selectedFields().flatMap((name) => fields.get(name)?.labels)));
  indexSelect.addEventListener('change', updateFields);
  updateFields();
  const find = (): void => {
    const list = selectedFields();
    const typed = Object.fromEntries(list.map((name) => [name, fields.get(name)?.read() ?? []]));
    const queries = buildSearchQueries(list, typed);
    if (typeof queries === 'string') return void (errorLine.textContent = queries);
    const [query, ...alternatives] = queries.map((one) => ({
      ...one,
      descending: order.selectedIndex === 1,
    }));
    navigate({
      view: 'find',
      kind,
      query: JSON.stringify({ list, typed, query, alternatives }),
    });
  };
  const controls = [
    lists.length > 1 && labelledField('Index', indexSelect),
    route,
    labelledField('Order', order),
    createElement('button', {}, 'Find'),
  ];
  return createBox('div', '', form('inline', find, ...controls), errorLine);
}

function createFilterField(name: string, type: FieldType | undefined, typed: readonly string[]) {
  if (type === 'date') {
    const bounds = [0, 1].map((at) => input({ type: 'datetime-local', value: typed[at] ?? '' }));
    const labels = bounds.map((end, at) => labelledField(`${name} ${at === 0 ? 'from' : 'before'}`, end));
    return { labels, read: () => bounds.map(({ value }) => value) };
  }
  const hints = { number: '5 or 5..10', boolean: 'true or false', string: 'any' };
  const field = input({ value: typed.join('..'), placeholder: hints[type ?? 'string'] });
  return { labels: [labelledField(name, field)], read: () => [field.value] };
}
