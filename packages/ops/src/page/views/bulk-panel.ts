// The buttons of a list's bulk actions, and the box below them that shows the confirmation, the progress and the
// report.

import type { BulkOptions } from '../bulk.ts';
import { createElement } from '../elements.ts';
import { formatCount } from '../format.ts';
import { outcomeBox } from './call-form.ts';
import { RequestError } from './session.ts';
import {
  button,
  compactContent,
  type Content,
  createBox,
  describeRequestError,
  form,
  mutedText,
} from './widgets.ts';

const reportedItemsMax = 500;

export class BulkPanel {
  readonly element: HTMLElement;
  readonly #buttons: readonly HTMLButtonElement[];
  readonly #outcomeBox = outcomeBox();

  constructor(...buttons: readonly HTMLButtonElement[]) {
    this.#buttons = buttons;
    this.element = createBox('div', '', createBox('div', 'inline', ...buttons), this.#outcomeBox);
  }

  /** Shows the content, and enables the buttons. */
  show(...content: Content): void {
    this.#render(false, content);
  }

  /** Disables the buttons until `load` has settled, and then shows its content or its error. */
  async showWhenCounted(load: () => Promise<Content>): Promise<void> {
    this.#render(true, [mutedText('Counting…')]);
    this.show(
      ...(await load().catch((error: unknown) => [createBox('p', 'trouble', describeRequestError(error))])),
    );
  }

  createConfirmation(onConfirm: () => unknown, ...content: Content): HTMLElement {
    const confirm = createElement('button', { class: 'primary' }, 'Confirm');
    const back = button('Back', () => this.show());
    return form('confirm fields', onConfirm, ...content, createBox('div', 'inline', confirm, back));
  }

  /** Shows a progress line with a Stop button, and returns the options that connect a bulk action to them. */
  showProgress(total: number): BulkOptions {
    const stop = new AbortController();
    const progress = mutedText(`0 of ${formatCount(total)}`);
    this.#render(true, [progress, button('Stop', () => stop.abort())]);
    return {
      signal: stop.signal,
      describeError: (error) =>
        error instanceof RequestError
          ? error.message
          : 'The node did not respond. The action may have been applied.',
      onProgress(finished) {
        progress.textContent = `${formatCount(finished)} of ${formatCount(total)}`;
        // Abort the bulk action if the operator has navigated away, because its Stop button and its report
        // are no longer visible.
        if (!progress.isConnected) stop.abort();
      },
    };
  }

  #render(isBusy: boolean, content: Content): void {
    for (const one of this.#buttons) one.disabled = isBusy;
    this.#outcomeBox.replaceChildren(...compactContent(content));
  }
}

/** Renders the first results of a bulk action as a list, and counts the rest. */
export function renderResultList<Result>(
  results: readonly Result[],
  render: (result: Result) => Content,
): HTMLElement {
  const rest = results.length - reportedItemsMax;
  return createBox(
    'ul',
    '',
    ...results.slice(0, reportedItemsMax).map((result) => createBox('li', '', ...render(result))),
    rest > 0 && createBox('li', '', `and ${formatCount(rest)} more`),
  );
}
