// Sends the requests of an entity's view that have side effects, and shows the outcome of the latest one. Outside
// development, the operator must first type the entity id once. Requests are never retried automatically.

import type { ConsoleEntity } from '@actor/cluster';
import { type ConsoleSession, describeFailedChange, type EntityTypeInfo } from './session.ts';
import {
  compactContent,
  type Content,
  createBox,
  formatTime,
  input,
  labelledField,
  mutedText,
  outcomeBox,
} from './widgets.ts';

export type ConfirmedEntity = ConsoleEntity & { readonly confirm: string };

/** Says what has happened, and when, so that the line stays true after the entity has changed. */
export const note = (tone: 'fine' | 'trouble' | '', text: string): HTMLElement =>
  createBox('p', tone, `${formatTime(Date.now())}: ${text}`);

export class EntityActions {
  readonly session: ConsoleSession;
  /** The confirmation field, which is hidden once the id is confirmed. */
  readonly element: HTMLElement;
  readonly #confirmInput = input();
  readonly #entity: ConsoleEntity;
  #outcome: HTMLElement | undefined;

  constructor(session: ConsoleSession, entity: ConsoleEntity, { isDevelopment }: EntityTypeInfo) {
    this.session = session;
    this.#entity = entity;
    const label = 'This is not a development cluster. To enable actions, type the entity id';
    this.element = createBox('div', 'confirm', labelledField(label, this.#confirmInput));
    this.element.hidden = isDevelopment;
  }

  /** Sends a request, and shows its outcome in the card of `source`, which ignores further clicks until then. */
  async sendAction(source: Element, send: (entity: ConfirmedEntity) => Promise<Content>): Promise<void> {
    if (source.ariaBusy === 'true') return;
    const outcome = outcomeBox();
    const show = (...content: Content): void => outcome.replaceChildren(...compactContent(content));
    this.#replaceOutcome(outcome);
    source.closest('section')?.append(outcome);
    if (!this.element.hidden && this.#confirmInput.value !== this.#entity.id) {
      show(createBox('p', 'trouble', 'Nothing was sent. Type the entity id first.'));
      return this.#confirmInput.focus();
    }
    this.element.hidden = true;
    source.ariaBusy = 'true';
    // An outcome that is still awaited must not be removed by the next action.
    this.#outcome = undefined;
    show(mutedText('Sending…'));
    try {
      show(...(await send({ ...this.#entity, confirm: this.#entity.id })));
    } catch (error) {
      show(note('trouble', describeFailedChange(error)));
    }
    this.#replaceOutcome(outcome);
    source.ariaBusy = 'false';
    this.session.onChange();
  }

  #replaceOutcome(outcome: HTMLElement): void {
    this.#outcome?.remove();
    this.#outcome = outcome;
  }
}
