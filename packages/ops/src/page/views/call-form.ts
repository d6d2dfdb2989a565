// The form with which an operator sends a message to an entity or sets a reminder. A call has a key if the entity
// accepts one. The form keeps that key until it knows the handler's outcome, so sending the same call again is safe.

import type { CallOutcome } from '@actor/cluster';
import { createElement } from '../elements.ts';
import { type ConfirmedEntity, type EntityActions, note } from './entity-actions.ts';
import { payloadForm } from './payload-form.ts';
import { createRandomId, describeFailedChange, type EntityTypeInfo, mayHaveBeenApplied } from './session.ts';
import { valueBlock } from './value.ts';
import {
  button,
  compactContent,
  type Content,
  createBox,
  form,
  input,
  labelledField,
  mutedText,
  select,
} from './widgets.ts';

type Method = EntityTypeInfo['messages'][number];

/** The errors with which the handler itself has ended. */
const handlerErrorCodes = ['ACTOR_REFUSED', 'ACTOR_REMOTE'];

const scheduleChoices = [
  'now',
  'as a reminder, after a delay',
  'as a reminder, at a specific time',
  'as a reminder, on a cron schedule',
];

/** @param describeAbsence - Resolves with a warning if the entity is not known to exist. */
export function createCallForm(
  actions: EntityActions,
  { messages, hasStore, isDurable }: EntityTypeInfo,
  describeAbsence: () => Promise<Content | undefined>,
): Content {
  if (messages.length === 0) return [mutedText('The protocol has no messages.')];
  const messageSelect = select(
    messages.map(({ name, kind, isView }) => `${name} (${isView === true ? 'view' : kind})`),
  );
  // Create each form once, so that it keeps its input when the user switches messages.
  const payloads = messages.map(({ schema }) => payloadForm(schema));
  const scheduleSelect = select(scheduleChoices);
  const name = input();
  const times = [
    input({ type: 'number', min: '0', step: 'any' }),
    input({ type: 'datetime-local', step: '1' }),
    input({ placeholder: '0 9 * * MON' }),
  ];
  const timeFields = ['Seconds', 'Time', 'Cron expression (UTC)'].map((text, index) =>
    labelledField(text, times[index] as HTMLElement),
  );
  const nameField = labelledField('Reminder name', name);
  const [payloadSlot, scheduleSlot] = [createBox('div', ''), createBox('div', 'fields')];
  const submit = createElement('button', { class: 'primary' });
  const updateFields = (): void => {
    const index = scheduleSelect.selectedIndex - 1;
    payloadSlot.replaceChildren(...compactContent([payloads[messageSelect.selectedIndex]?.element]));
    scheduleSlot.replaceChildren(...compactContent(index < 0 ? [] : [timeFields[index], nameField]));
    for (const control of times) control.required = true;
    name.placeholder = messages[messageSelect.selectedIndex]?.name ?? '';
    submit.textContent = index < 0 ? 'Send' : 'Set reminder';
  };
  const call = createCaller(actions, isDurable === true);
  let mayCreate = false;
  const send = (): Promise<void> =>
    actions.sendAction(submit, async (entity) => {
      const method = messages[messageSelect.selectedIndex] as Method;
      const payload = payloads[messageSelect.selectedIndex]?.read();
      const [index, reminderName] = [scheduleSelect.selectedIndex - 1, name.value || method.name];
      const value = times[index]?.value ?? '';
      const absence =
        mayCreate || (method.isView === true && index < 0) ? undefined : await describeAbsence();
      if (absence !== undefined) return [confirmCreation(absence, () => ((mayCreate = true), send()))];
      if (index < 0) return call(entity, method, payload);
      const time =
        [{ afterMs: Number(value) * 1_000 }, { at: new Date(value).getTime() }, { cron: value }][index] ?? {};
      const reminder = { message: method.name, payload, name: reminderName, time };
      await actions.session.request('remind', { ...entity, ...reminder });
      return [note('fine', `Set the reminder "${reminderName}".`)];
    });
  for (const control of [messageSelect, scheduleSelect]) control.addEventListener('change', updateFields);
  updateFields();
  const fields = [
    labelledField('Message', messageSelect),
    payloadSlot,
    hasStore && labelledField('When', scheduleSelect),
    scheduleSlot,
  ];
  return [form('fields', send, ...fields, submit)];
}

function confirmCreation(absence: Content, onConfirm: () => unknown): HTMLElement {
  const warning = createBox('p', '', 'Nothing was sent yet. Sending may create this entity.');
  return createBox('div', 'confirm fields', ...absence, warning, button('Create and send', onConfirm));
}

/** Returns a function that sends a call, and renders its outcome. */
function createCaller(actions: EntityActions, isDurable: boolean) {
  /** The keys of the calls whose outcome is unknown, by message and payload. */
  const openKeys = new Map<string, string>();
  return async (entity: ConfirmedEntity, method: Method, payload: unknown): Promise<Content> => {
    const question = { ...entity, message: method.name, payload };
    if (method.kind === 'stream' || (method.kind === 'ask' && !isDurable))
      return renderOutcome(
        method,
        await actions.session.request('call', question),
        'Check the entity before you send it again.',
      );
    const content = JSON.stringify(question);
    const wasUnknown = openKeys.has(content);
    const key = openKeys.get(content) ?? createRandomId();
    const advice =
      'To find out, send it again from this page, unchanged. It keeps its key, so it takes effect only once.';
    try {
      const outcome = await actions.session.request('reliableCall', { ...question, key });
      const isOpen =
        outcome.kind === 'failed' &&
        !handlerErrorCodes.includes(outcome.code) &&
        (outcome.mayHaveRun || wasUnknown);
      if (isOpen) openKeys.set(content, key);
      else openKeys.delete(content);
      return renderOutcome(method, isOpen ? { ...outcome, mayHaveRun: true } : outcome, advice);
    } catch (error) {
      if (!mayHaveBeenApplied(error)) throw error;
      openKeys.set(content, key);
      return [note('trouble', `${describeFailedChange(error)} ${advice}`)];
    }
  };
}

/** @param advice - What to do if the handler may have run. */
function renderOutcome({ name, kind }: Method, outcome: CallOutcome, advice: string): Content {
  switch (outcome.kind) {
    case 'answered':
      return kind === 'tell'
        ? [note('fine', `"${name}" was handled.`)]
        : [note('fine', `"${name}" returned a reply.`), valueBlock(outcome.answer)];
    case 'streamed': {
      const text = outcome.isOver
        ? 'finished with these values.'
        : 'yielded these values, and was then closed.';
      return [note('fine', `"${name}" ${text}`), valueBlock(outcome.values)];
    }
    case 'failed': {
      const { code, why, details, mayHaveRun } = outcome;
      if (code === 'ACTOR_REFUSED')
        return [
          note('trouble', `"${name}" was refused. ${why}`),
          details !== undefined && valueBlock(details),
        ];
      const effect = mayHaveRun
        ? createBox('p', 'caveat', `The handler may have run. ${advice}`)
        : mutedText('The message had no effect.');
      return [
        note('trouble', `"${name}" failed with ${code}. ${why}`),
        !handlerErrorCodes.includes(code) && effect,
      ];
    }
  }
}
