// A card that shows one page of a list at a time, with buttons for the previous and the next page.

import type { ConsoleSession } from './session.ts';
import { button, Card, type Content, createBox } from './widgets.ts';

interface PagedCardOptions<Page> {
  /** If it is given, the card is hidden while its first page is empty. */
  readonly isEmpty?: ((page: Page) => boolean) | undefined;
  /** Returns true if a part of the page has failed, so that the card must read it again. */
  readonly isPartial?: (page: Page) => boolean;
}

export class PagedCard<Cursor, Page extends { readonly next?: Cursor | undefined }> {
  readonly element: HTMLElement;
  readonly #card: Card<{ readonly page: Page; readonly depth: number }>;
  /** The cursors that led to the current page. Empty on the first page. */
  #cursors: readonly Cursor[] = [];

  constructor(
    session: ConsoleSession,
    title: string,
    load: (after: Cursor | undefined) => Promise<Page>,
    render: (page: Page) => Content,
    { isEmpty, isPartial }: PagedCardOptions<Page> = {},
  ) {
    const loadCurrentPage = async (): Promise<{ readonly page: Page; readonly depth: number }> => {
      const cursors = this.#cursors;
      try {
        const page = await load(cursors.at(-1));
        this.element.hidden = cursors.length === 0 && isEmpty?.(page) === true;
        return { page, depth: cursors.length };
      } catch (error) {
        this.element.hidden = false;
        throw error;
      }
    };
    const renderPage = ({ page, depth }: Awaited<ReturnType<typeof loadCurrentPage>>): Content => {
      const { next } = page;
      const turnTo = (cursors: readonly Cursor[]): Promise<void> => {
        this.#cursors = cursors;
        return this.#card.refresh();
      };
      const buttons = [
        depth > 0 &&
          button('Previous page', () => turnTo(this.#cursors.slice(0, depth - 1)), { isRepeatable: true }),
        next !== undefined &&
          button('Next page', () => turnTo([...this.#cursors.slice(0, depth), next]), { isRepeatable: true }),
      ];
      return [...render(page), createBox('div', 'inline', ...buttons)];
    };
    this.#card = new Card(session, title, loadCurrentPage, renderPage, {
      isPartial: ({ page }) => isPartial?.(page) === true,
    });
    this.element = this.#card.element;
    this.element.hidden = isEmpty !== undefined;
  }

  showFirstPage(): Promise<void> {
    this.#cursors = [];
    return this.#card.refresh();
  }
}
