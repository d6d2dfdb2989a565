// The form that filters a list of workflow runs or of failed work. The filter is
// stored in the URL with absolute times, so a link selects the same items in every time zone.

import { createElement } from '../elements.ts';
import { type FailureFilter, toIsoTime } from '../failure-filter.ts';
import type { ConsoleRoute } from '../route.ts';
import { form, input, labelledField, navigate } from './widgets.ts';

const textLabels = {
  startedBy: 'Started by',
  label: 'Label',
  step: 'Step',
  kind: 'Entity type',
  message: 'Message or reminder',
  exceptTypes: 'Retired types',
  error: 'Error contains',
} as const;

/**
 * Creates the form. Submitting it navigates to the first page of matches.
 * @param route - The current view, with the text conditions that the form shows at first.
 */
export function createFilterForm(
  route: ConsoleRoute,
  textNames: readonly (keyof typeof textLabels)[],
  { sinceMs, beforeMs }: FailureFilter,
): HTMLElement {
  const texts = textNames.map((name) => [name, input({ type: 'search', value: route[name] ?? '' })] as const);
  const [since, before] = [createTimeInput(sinceMs), createTimeInput(beforeMs)];
  const submit = (): void => {
    navigate({
      ...route,
      ...Object.fromEntries(texts.map(([name, { value }]) => [name, value.trim() || undefined])),
      since: since.read(),
      before: before.read(),
      query: undefined,
    });
  };
  return form(
    'inline',
    submit,
    ...texts.map(([name, field]) => labelledField(textLabels[name], field)),
    labelledField('Since', since.field),
    labelledField('Before', before.field),
    createElement('button', {}, 'Filter'),
  );
}

/** Creates an input that shows a time in the user's time zone. `read` returns its value in UTC. */
function createTimeInput(ms: number | undefined) {
  const field = input({ type: 'datetime-local', step: 'any', max: '9999-12-31T23:59' });
  if (ms !== undefined) field.valueAsNumber = ms - new Date(ms).getTimezoneOffset() * 60_000;
  return { field, read: () => (field.value === '' ? undefined : toIsoTime(Date.parse(field.value))) };
}
