// The UI building blocks that the console's views share.

import { createElement, hasTextSelection, setText } from '../elements.ts';
import { type ConsoleRoute, linkTo, linkToActor } from '../route.ts';
import type { Snapshot } from '../snapshot.ts';
import { actorName, revealSpaces } from '../format.ts';
import { replaceKeepingFolds } from './fold.ts';
import { RequestError, type ConsoleSession } from './session.ts';

export type Content = readonly (Node | string | false | undefined)[];

/** A view that is currently shown. */
export interface View {
  readonly element: HTMLElement;
  /** Called with each new snapshot of the cluster. */
  update?(snapshot: Snapshot): void;
}

export const compactContent = (content: Content): (Node | string)[] =>
  content.filter((item) => item !== false && item !== undefined);

export const createBox = (
  name: keyof HTMLElementTagNameMap,
  className: string,
  ...content: Content
): HTMLElement =>
  createElement(name, className === '' ? {} : { class: className }, ...compactContent(content));

export const mutedText = (...content: Content): HTMLElement => createBox('p', 'muted', ...content);

export const link = (href: string, text: string): HTMLElement => createElement('a', { href }, text);

export const idLink = (kind: string, id: string): HTMLElement =>
  link(linkTo({ view: 'entity', kind, id }), revealSpaces(id) || '""');

export const outcomeBox = (): HTMLElement => createElement('div', { class: 'outcome', role: 'status' });

/** Opens a view. If it is the current one, it is loaded again. */
export function navigate(route: ConsoleRoute): void {
  const before = location.href;
  location.hash = linkTo(route);
  if (location.href === before) window.dispatchEvent(new Event('hashchange'));
}

/** Lays out a view below a header that says when its data was read, and can read it again. */
export function viewElement(title: Node, ...content: Content): HTMLElement {
  const updatedAt = createBox('span', 'muted');
  const refresh = button('Refresh', () => Promise.all(cardsIn(element).map((card) => card.refresh())));
  const header = createBox('div', 'row wraps', title, createBox('div', 'row', updatedAt, refresh));
  const element = createBox('div', 'stack', header, ...content);
  element.addEventListener('loaded', () => setText(updatedAt, `Updated at ${formatTime(Date.now())}`));
  return element;
}

export function actorLink(address: string): Node | string {
  const href = linkToActor(address);
  return href === undefined ? actorName(address) : link(href, actorName(address));
}

/**
 * Makes the element ignore the second click of a double click, and the repeats of a key that is held down. A
 * request can finish between the two clicks, and its result can move another button under the pointer.
 */
function ignoreRepeatedPresses(element: HTMLElement): void {
  element.addEventListener('click', (event) => {
    if (event.detail <= 1 || !(event.target instanceof HTMLButtonElement)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  });
  element.addEventListener('keydown', (event) => {
    if (event.repeat && event.key === 'Enter' && !(event.target instanceof HTMLTextAreaElement))
      event.preventDefault();
  });
}

/** @param options - Set `isRepeatable` for a button that changes nothing and that users click rapidly. */
export function button(
  text: string,
  onClick: () => unknown,
  options?: { readonly isRepeatable: boolean },
): HTMLButtonElement {
  const created = createElement('button', { type: 'button' }, text);
  if (options?.isRepeatable !== true) ignoreRepeatedPresses(created);
  created.addEventListener('click', () => void onClick());
  return created;
}

export const labelledField = (text: string, input: HTMLElement): HTMLElement =>
  createBox('label', '', createBox('span', '', text), input);

export const input = (attributes: Readonly<Record<string, string>> = {}): HTMLInputElement =>
  createElement('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes });

/** Creates a select element. The value of each option is its index. */
export const select = (choices: readonly string[]): HTMLSelectElement =>
  createElement(
    'select',
    {},
    ...choices.map((text, at) => createElement('option', { value: `${at}` }, text)),
  );

export function form(className: string, onSubmit: () => unknown, ...content: Content): HTMLElement {
  const created = createBox('form', className, ...content);
  ignoreRepeatedPresses(created);
  created.addEventListener('submit', (event) => {
    event.preventDefault();
    void onSubmit();
  });
  return created;
}

/** The width that the minimum widths of a table's columns share. It fits a laptop's screen. */
const reservedTableWidthRem = 66;

export function table(names: readonly string[], rows: readonly Content[]): HTMLElement {
  const head = createBox('tr', '', ...names.map((name) => createElement('th', { scope: 'col' }, name)));
  const body = rows.map((cells) => createBox('tr', '', ...cells.map((cell) => createBox('td', '', cell))));
  // A cell may break anywhere, so without a minimum a long error would squeeze a short column to a few letters.
  for (const row of [head, ...body])
    for (const [index, cell] of row.querySelectorAll<HTMLElement>('th, td').entries()) {
      // A phone shows each row as a block, in which the style sheet puts this name before the cell.
      cell.dataset['column'] = names[index];
      const paddingChars = cell.querySelector('input') === null ? 3 : 7;
      cell.style.minWidth = `min(${(cell.textContent ?? '').length + paddingChars}ch, ${reservedTableWidthRem / names.length}rem)`;
    }
  return createBox(
    'div',
    'table',
    createBox('table', '', createBox('thead', '', head), createBox('tbody', '', ...body)),
  );
}

/** Formats a timestamp in the user's time zone. The date is omitted if it is today. */
export function formatTime(ms: number): string {
  const at = new Date(ms);
  return at.toDateString() === new Date().toDateString() ? at.toLocaleTimeString() : at.toLocaleString();
}

export const describeRequestError = (error: unknown): string =>
  error instanceof RequestError ? error.message : 'The node is not responding.';

interface CardOptions<T> {
  /** If false, a poll repeats only a request that has failed. */
  readonly isPolled?: boolean;
  /** Returns true if a part of the request has failed, which the card then repeats like a failed one. */
  readonly isPartial?: (answer: T) => boolean;
}

type AnyCard = Pick<Card<unknown>, 'refresh' | 'poll' | 'hasFailed'>;

const cardsByElement = new WeakMap<Element, AnyCard>();

export const cardsIn = (view: Element): readonly AnyCard[] =>
  [...view.querySelectorAll('section')].flatMap((element) => cardsByElement.get(element) ?? []);

/**
 * A section of a view that shows the response to one request. It re-renders only when the response changes,
 * and keeps the last response if a request fails.
 */
export class Card<T> {
  readonly element: HTMLElement;
  readonly #body = createBox('div', 'body');
  readonly #errorText = createElement('span');
  readonly #signInButton: HTMLElement;
  readonly #errorLine: HTMLElement;
  readonly #load: () => Promise<T>;
  readonly #render: (answer: T) => Content;
  readonly #options: CardOptions<T>;
  #renderedJson: string | undefined;
  #requestCount = 0;
  #isLoading = false;
  #hasFailed = false;

  constructor(
    session: ConsoleSession,
    title: string,
    load: () => Promise<T>,
    render: (answer: T) => Content,
    options: CardOptions<T> = {},
  ) {
    this.#options = options;
    this.#load = load;
    this.#render = render;
    this.#signInButton = button('Enter a token', () => session.onSignIn());
    this.#errorLine = createElement(
      'p',
      { class: 'trouble', role: 'alert', hidden: '' },
      this.#errorText,
      this.#signInButton,
    );
    this.#body.append(mutedText('Loading…'));
    this.element = createBox(
      'section',
      title === '' ? '' : 'card',
      title !== '' && createBox('h3', '', title),
      this.#errorLine,
      this.#body,
    );
    if (title !== '') this.element.setAttribute('aria-label', title);
    cardsByElement.set(this.element, this);
    void this.#fetch();
  }

  /** Whether the last request failed with a transient error. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Refreshes the card, unless a request is in flight or the user has selected text in it. */
  poll(): void {
    if (
      (this.#options.isPolled !== false || this.#hasFailed) &&
      !this.#isLoading &&
      !hasTextSelection(this.element)
    )
      void this.#fetch();
  }

  /** Reads the response again, and marks the current one as outdated until then. */
  refresh(): Promise<void> {
    this.element.ariaBusy = 'true';
    return this.#fetch();
  }

  async #fetch(): Promise<void> {
    const requestNumber = (this.#requestCount += 1);
    this.#isLoading = true;
    const outcome = await this.#load().then(
      (answer) => ({ answer }),
      (error: unknown) => ({ error }),
    );
    if (requestNumber !== this.#requestCount) return;
    this.#isLoading = false;
    this.element.ariaBusy = 'false';
    this.#errorLine.hidden = 'answer' in outcome;
    if ('error' in outcome) return this.#showError(outcome.error);
    this.#hasFailed = this.#options.isPartial?.(outcome.answer) === true;
    const text = JSON.stringify(outcome.answer);
    if (text !== this.#renderedJson)
      replaceKeepingFolds(this.#body, compactContent(this.#render(outcome.answer)));
    this.#renderedJson = text;
    this.element.dispatchEvent(new Event('loaded', { bubbles: true }));
  }

  #showError(error: unknown): void {
    const status = error instanceof RequestError ? error.status : 503;
    const isForbidden = status === 401 || status === 403;
    this.#hasFailed = status > 500;
    this.#signInButton.hidden = !isForbidden;
    if (isForbidden) this.#renderedJson = undefined;
    if (this.#renderedJson === undefined) this.#body.replaceChildren();
    setText(
      this.#errorText,
      `${describeRequestError(error)}${this.#renderedJson === undefined ? '' : ' Showing the last response.'}`,
    );
  }
}
