// The selection of a list of runs or of failed work, its action buttons, and their confirmation. A confirmation lists
// the items that the action will change, and closes when the selection changes.

import type { PendingWork } from '@actor/cluster';
import { createElement } from '../elements.ts';
import { type WorkAction, workIdOf } from '../failed-work.ts';
import { capitalize, formatCount } from '../format.ts';
import { renderFoldedList } from './fold.ts';
import type { BulkJobs } from './bulk-jobs.ts';
import {
  button,
  compactContent,
  type Content,
  createBox,
  describeRequestError,
  form,
  input,
  labelledField,
  mutedText,
  outcomeBox,
} from './widgets.ts';
import { nameWork, renderWorkName } from './work-item.ts';

type ActionName = WorkAction['name'];

export interface BulkPlan {
  readonly items: readonly PendingWork[];
  /** Names the items as a whole, such as `2 stuck runs of order`. */
  readonly subject: string;
  readonly notes: Content;
  /** The text that the operator must type. */
  readonly confirmation?: { readonly label: string; readonly text: string } | undefined;
}

export interface BulkList {
  readonly actions: readonly ActionName[];
  /** What the buttons act on while nothing is selected, such as `all matching`. Undefined hides them then. */
  readonly defaultScope: string | undefined;
  /** The state from which a run is cancelled. */
  readonly state?: string;
  /** Plans an action on the selected items, or on all if `selected` is empty. */
  plan(name: ActionName, selected: readonly PendingWork[]): Promise<BulkPlan>;
}

export class BulkPanel {
  readonly element: HTMLElement;
  readonly #jobs: BulkJobs;
  readonly #list: BulkList;
  readonly #buttons: ReadonlyMap<ActionName, HTMLElement>;
  readonly #selected = new Map<string, PendingWork>();
  readonly #dialog = outcomeBox();

  constructor(jobs: BulkJobs, list: BulkList) {
    this.#jobs = jobs;
    this.#list = list;
    this.#buttons = new Map(
      list.actions.map((name) => [name, button('', () => this.confirm(name, [...this.#selected.values()]))]),
    );
    this.element = createBox('div', '', createBox('div', 'inline', ...this.#buttons.values()), this.#dialog);
    this.#onSelectionChange();
  }

  /** Returns a checkbox for each item of the page, and deselects the items that are no longer on it. */
  createCheckboxes(items: readonly PendingWork[]): readonly HTMLElement[] {
    const keyOf = (item: PendingWork): string =>
      JSON.stringify([workIdOf(item), item.kind, item.failure?.store, item.failure?.key]);
    const keys = new Set(items.map(keyOf));
    for (const key of this.#selected.keys()) if (!keys.has(key)) this.#select(key, undefined);
    return items.map((item) => {
      const checkbox = createElement('input', { type: 'checkbox', 'aria-label': `Select ${nameWork(item)}` });
      checkbox.checked = this.#selected.has(keyOf(item));
      checkbox.addEventListener('change', () =>
        this.#select(keyOf(item), checkbox.checked ? item : undefined),
      );
      return checkbox;
    });
  }

  /** Asks the operator to confirm an action on these items, or on all if there are none. */
  async confirm(name: ActionName, selected: readonly PendingWork[]): Promise<void> {
    const placeholder = mutedText('Counting…');
    this.#dialog.replaceChildren(placeholder);
    const content = await this.#list.plan(name, selected).then(
      (plan) =>
        plan.items.length > 0 ? this.#createForm(name, plan) : mutedText(`There is nothing to ${name}.`),
      (error: unknown) => createBox('p', 'trouble', describeRequestError(error)),
    );
    // If the selection has changed meanwhile, the placeholder is detached, and nothing appears.
    placeholder.replaceWith(content);
    content.scrollIntoView({ block: 'nearest' });
    content.querySelector<HTMLElement>('input, [name=back]')?.focus({ preventScroll: true });
  }

  #select(key: string, item: PendingWork | undefined): void {
    if (item === undefined) this.#selected.delete(key);
    else this.#selected.set(key, item);
    this.#onSelectionChange();
  }

  #onSelectionChange(): void {
    const { size } = this.#selected;
    const scope = size > 0 ? `${formatCount(size)} selected` : this.#list.defaultScope;
    for (const [name, control] of this.#buttons) {
      control.textContent = `${capitalize(name)} ${scope}`;
      control.hidden = scope === undefined;
    }
    this.#dialog.replaceChildren();
  }

  #createForm(name: ActionName, { items, subject, notes, confirmation }: BulkPlan): HTMLElement {
    const [reason, typed] = [input({ required: '' }), input({ required: '' })];
    const mismatch = createBox('p', 'trouble');
    const submit = (): unknown => {
      if (confirmation !== undefined && typed.value.trim() !== confirmation.text)
        return (mismatch.textContent = `Type "${confirmation.text}" to confirm.`);
      const actions = {
        retry: { name: 'retry', allowsStepsAfterFailure: false },
        cancel: { name: 'cancel', why: reason.value, onlyIfState: this.#list.state },
        discard: { name: 'discard' },
      } as const;
      this.#dialog.replaceChildren();
      return this.#jobs.start(`${capitalize(name)} ${subject}`, items, actions[name]);
    };
    const back = button('Back', () => this.#dialog.replaceChildren());
    back.name = 'back';
    const content = compactContent([
      createBox('p', '', createBox('strong', '', `${capitalize(name)} ${subject}?`)),
      renderFoldedList(items, renderWorkName),
      ...notes,
      name === 'cancel' && labelledField('Reason', reason),
      confirmation && labelledField(confirmation.label, typed),
      mismatch,
      createBox('div', 'inline', createElement('button', { class: 'primary' }, 'Confirm'), back),
    ]);
    return form('confirm fields', submit, ...content);
  }
}
