// Generates the input fields for a payload from its JSON Schema. Values with no simple input, and payloads
// without a schema, are entered as JSON. The node validates the payload, so a field only reports input that
// it can't parse.

import { createElement } from '../elements.ts';
import { createBox, button, input, labelledField, select } from './widgets.ts';
import { parsePrintedValue } from './printed-value.ts';
import { RequestError } from './session.ts';

interface Schema {
  readonly type?: unknown;
  readonly tag?: string;
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly default?: unknown;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

export interface PayloadField {
  readonly element: HTMLElement;
  /**
   * Returns the entered value, or undefined if the field is empty.
   * @throws {@link RequestError} if the input can't be parsed.
   */
  read(): unknown;
}

export function payloadForm(schema: Schema | undefined): PayloadField {
  const fields = createField(schema ?? {}, 'Payload', 'root');
  if (fields.element.querySelector('input, select') === null) return fields;
  let current = fields;
  const editAsJsonButton = button('Edit as JSON', () => {
    let value: unknown;
    try {
      value = fields.read();
    } catch {
      // The form's current input is invalid, so the JSON editor starts empty.
    }
    current = createJsonField('Payload', value);
    all.replaceChildren(current.element);
    all.querySelector('textarea')?.focus();
  });
  editAsJsonButton.className = 'quiet';
  const all = createBox('div', 'fields', fields.element, editAsJsonButton);
  return { element: all, read: () => current.read() };
}

/** A field is `nested` if it is required, but only within an optional object. */
type Presence = 'root' | 'required' | 'nested' | 'optional';

function createField(schema: Schema, name: string, presence: Presence): PayloadField {
  const isRequired = presence !== 'optional';
  const mayBeBlank = presence === 'optional' || presence === 'nested';
  const { type, tag, properties, description } = schema;
  const title = `${name}${isRequired ? '' : ' (optional)'}${description === undefined ? '' : `: ${description}`}`;
  const choices =
    schema.enum ?? ('const' in schema ? [schema.const] : type === 'boolean' ? [false, true] : undefined);
  if (choices !== undefined) {
    const all = mayBeBlank ? [undefined, ...choices] : choices;
    const choiceSelect = select(
      all.map((item) => (typeof item === 'string' ? item : (JSON.stringify(item) ?? ''))),
    );
    if (!mayBeBlank) choiceSelect.selectedIndex = Math.max(0, all.indexOf(schema.default));
    return { element: labelledField(title, choiceSelect), read: () => all[choiceSelect.selectedIndex] };
  }
  if (type === 'object' && properties !== undefined)
    return createObjectField(schema, presence === 'root' ? undefined : title, presence);
  if (type !== 'string' && type !== 'number' && type !== 'integer') return createJsonField(title);
  const kind = tag === '$date' ? 'datetime-local' : type === 'string' ? 'text' : 'number';
  const field = input({ type: kind, step: kind === 'number' ? 'any' : '1' });
  if (schema.default !== undefined) field.placeholder = JSON.stringify(schema.default);
  const read = (): unknown => {
    const { value } = field;
    if (value === '')
      return isRequired && kind === 'text' && tag === undefined && !('default' in schema) ? '' : undefined;
    if (tag !== undefined)
      return {
        [tag]: tag === '$date' ? new Date(value).toISOString() : value.trim().replace(/(?<=\d)n$/, ''),
      };
    return kind === 'number' ? Number(value) : value;
  };
  return { element: labelledField(title, field), read };
}

function createObjectField(
  { properties = {}, required = [] }: Schema,
  title: string | undefined,
  presence: Presence,
): PayloadField {
  const ofRequired = presence === 'optional' || presence === 'nested' ? 'nested' : 'required';
  const fields = Object.entries(properties).map(
    ([key, item]) => [key, createField(item, key, required.includes(key) ? ofRequired : 'optional')] as const,
  );
  const all = createBox(
    title === undefined ? 'div' : 'fieldset',
    'fields',
    title && createBox('legend', '', title),
    ...fields.map(([, item]) => item.element),
  );
  // The first choice of a select in an optional object is the blank one.
  const isBlank = (): boolean =>
    [...all.querySelectorAll<HTMLInputElement | HTMLSelectElement>('input, select, textarea')].every(
      (control) =>
        control instanceof HTMLSelectElement ? control.selectedIndex === 0 : control.value === '',
    );
  const read = (): unknown =>
    presence === 'optional' && isBlank()
      ? undefined
      : Object.fromEntries(fields.map(([key, item]) => [key, item.read()]));
  return { element: all, read };
}

function createJsonField(title: string, value?: unknown): PayloadField {
  const text = value === undefined ? '' : JSON.stringify(value, undefined, 2);
  const rows = `${Math.min(12, Math.max(2, text.split('\n').length))}`;
  const area = createElement(
    'textarea',
    { rows, spellcheck: 'false', autocapitalize: 'off', placeholder: 'empty' },
    text,
  );
  const read = (): unknown => {
    try {
      return area.value.trim() === '' ? undefined : parsePrintedValue(area.value);
    } catch {
      throw new RequestError(`${title} is not valid JSON. Strings need "quotes".`);
    }
  };
  return { element: labelledField(`${title} (JSON)`, area), read };
}
