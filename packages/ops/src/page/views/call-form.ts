// What an operator sends to one entity: a message now, or a reminder. Outside of development the id has to be typed once before anything is
// sent. Nothing is ever sent again by itself.

import type { CallOutcome, ConsoleEntity } from '@actor/cluster';
import { element } from '../elements.ts';
import { box, type Content, form, input, labelled, note, present, select, time } from './parts.ts';
import { payloadForm } from './payload-form.ts';
import { type Kind, Refusal, type Session } from './session.ts';
import { block } from './value.ts';

/** The one way by which a view acts on its entity. */
export class Operator {
  readonly session: Session;
  /** Holds the field for the id, as long as that is needed. */
  readonly element: HTMLElement;
  readonly #typed = input();
  readonly #entity: ConsoleEntity;
  readonly #onActed: () => void;

  constructor(session: Session, entity: ConsoleEntity, { isDevelopment }: Kind, onActed: () => void) {
    this.session = session;
    this.#entity = entity;
    this.#onActed = onActed;
    this.element = box(
      'div',
      'confirm',
      labelled('This is no development cluster. To send anything, type the id once', this.#typed),
    );
    this.element.hidden = isDevelopment;
  }

  /** Shows in `into` what comes of it. While it is under way, the buttons of `source` do nothing. */
  async act(
    source: Element,
    into: Element,
    send: (entity: ConsoleEntity & { readonly confirm: string }) => Promise<Content>,
  ): Promise<void> {
    if (source.ariaBusy === 'true') return;
    const show = (...content: Content): void => into.replaceChildren(...present(content));
    if (!this.element.hidden && this.#typed.value !== this.#entity.id) {
      show(box('p', 'trouble', 'Nothing was sent: type the id first.'));
      return this.#typed.focus();
    }
    this.element.hidden = true;
    source.ariaBusy = 'true';
    show(note('Sending …'));
    try {
      show(...(await send({ ...this.#entity, confirm: this.#entity.id })));
    } catch (error) {
      const silence =
        'The node did not answer. It may have happened all the same: look before you send it again.';
      show(box('p', 'trouble', error instanceof Refusal ? error.message : silence));
    }
    source.ariaBusy = 'false';
    this.#onActed();
  }
}

export const outcomeBox = (): HTMLElement => element('div', { class: 'outcome', role: 'status' });

const whens = [
  'now',
  'as a reminder, in some seconds',
  'as a reminder, at a time',
  'as a reminder, by a cron line',
];

export function callForm(operator: Operator, { messages, hasStore }: Kind): Content {
  if (messages.length === 0) return [note('The protocol has no messages.')];
  const which = select(messages.map(({ name, kind }) => `${name} (${kind})`));
  // Each keeps what was typed into it.
  const payloads = messages.map(({ schema }) => payloadForm(schema));
  const when = select(whens);
  const name = input();
  const times = [
    input({ type: 'number', min: '0', step: 'any' }),
    input({ type: 'datetime-local', step: '1' }),
    input({ placeholder: '0 9 * * MON' }),
  ];
  const timeFields = ['Seconds', 'Time', 'Cron line, in UTC'].map((text, at) =>
    labelled(text, times[at] as HTMLElement),
  );
  const nameField = labelled('Name of the reminder', name);
  const [payloadPlace, timePlace, outcome] = [box('div', ''), box('div', 'fields'), outcomeBox()];
  const submit = element('button', { class: 'primary' });
  const arrange = (): void => {
    const at = when.selectedIndex - 1;
    payloadPlace.replaceChildren(...present([payloads[which.selectedIndex]?.element]));
    timePlace.replaceChildren(...present(at < 0 ? [] : [timeFields[at], nameField]));
    for (const one of times) one.required = true;
    name.placeholder = messages[which.selectedIndex]?.name ?? '';
    submit.textContent = at < 0 ? 'Send' : 'Set the reminder';
  };
  const send = (): Promise<void> =>
    operator.act(submit, outcome, async (entity) => {
      const message = messages[which.selectedIndex]?.name ?? '';
      const question = { ...entity, message, payload: payloads[which.selectedIndex]?.read() };
      const at = when.selectedIndex - 1;
      if (at < 0) return outcomeOf(message, await operator.session.ask('call', question));
      const value = times[at]?.value ?? '';
      const due =
        [{ afterMs: Number(value) * 1_000 }, { at: new Date(value).getTime() }, { cron: value }][at] ?? {};
      await operator.session.ask('remind', { ...question, name: name.value || message, time: due });
      return [box('p', 'fine', 'The reminder is set.')];
    });
  for (const one of [which, when]) one.addEventListener('change', arrange);
  arrange();
  const fields = [labelled('Message', which), payloadPlace, hasStore && labelled('When', when), timePlace];
  return [form('fields', send, ...fields, submit), outcome];
}

function outcomeOf(message: string, outcome: CallOutcome): Content {
  const said = (className: string, text: string): HTMLElement =>
    box('p', className, `${time(Date.now())}: "${message}" ${text}`);
  switch (outcome.kind) {
    case 'answered':
      return [said('fine', 'is answered.'), block(outcome.answer)];
    case 'sent':
      return outcome.result === 'accepted'
        ? [said('fine', 'is sent. A tell has no answer.')]
        : [said('trouble', `was not taken: ${outcome.result}.`)];
    case 'streamed':
      return [
        said(
          'fine',
          outcome.isOver ? 'has ended with these values.' : 'began with these values, and was closed.',
        ),
        block(outcome.values),
      ];
    case 'failed':
      return [
        said(
          'trouble',
          `has failed with ${outcome.code}${outcome.mayHaveRun ? ', and may have run' : ''}. ${outcome.why}`,
        ),
        outcome.details !== undefined && block(outcome.details),
      ];
  }
}
