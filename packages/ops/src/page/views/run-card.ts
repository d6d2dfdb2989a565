// Renders one workflow run: its status, the timeline of its steps, and the Retry and Cancel controls.

import { createElement } from '../elements.ts';
import { linkTo } from '../route.ts';
import {
  applyRunAction,
  describeResult,
  confirmedRetry,
  describeRetryRisks,
  type RunAction,
} from '../run-actions.ts';
import { parseStoredValue, type StoredRun, buildTimeline, type TimelineStep } from '../timeline.ts';
import { pluralize, formatDuration } from '../format.ts';
import { describeRunState } from '../workflows.ts';
import { type EntityActions, note } from './entity-actions.ts';
import {
  createBox,
  button,
  type Content,
  form,
  input,
  labelledField,
  link,
  mutedText,
  formatTime,
} from './widgets.ts';
import { inlineValue, messageLine } from './value.ts';

const stepIcons = { done: '✓', failed: '✖', stuck: '✖', waiting: '◷', running: '▶', abandoned: '–' } as const;

export function renderRun(kind: string, run: StoredRun): Content {
  const { summary, sinceMs, round, parent, cancellation, inbox = [] } = run;
  const { state, step, error, stack, result } = summary;
  const { startedBy, label } = run.first ?? round ?? run.schedule ?? {};
  const steps = buildTimeline(run);
  const times = [
    sinceMs,
    round?.beganMs ?? sinceMs,
    ...steps.flatMap(({ fromMs, toMs }) => [fromMs ?? sinceMs, toMs ?? sinceMs]),
  ];
  const span = { fromMs: Math.min(...times), toMs: Math.max(...times) };
  const stepSuffix = step === undefined ? '' : state === 'scheduled' ? ` with "${step}"` : ` at "${step}"`;
  return [
    createBox(
      'p',
      state === 'stuck' ? 'caveat' : '',
      createBox('strong', '', describeRunState({ state, cancelled: cancellation?.why })),
      `${stepSuffix}, since ${formatTime(sinceMs)}`,
    ),
    (state === 'stuck' || state === 'cancelled') &&
      error !== undefined &&
      createBox('p', 'trouble', `${error.name}: ${error.message}`),
    stack !== undefined &&
      createBox('details', '', createBox('summary', '', 'Stack trace'), createBox('pre', '', stack)),
    // If a final failure cancelled the run, its message is the reason, and is already shown.
    cancellation !== undefined &&
      (state !== 'cancelled' || cancellation.why !== error?.message) &&
      createBox(
        'p',
        '',
        `${state === 'cancelled' ? 'Cancelled' : 'Reason for cancelling'}: ${cancellation.why}`,
      ),
    startedBy !== undefined &&
      createBox('p', '', 'Started by ', link(linkTo({ view: 'workflows', kind, startedBy }), startedBy)),
    label !== undefined &&
      createBox('p', '', 'Label: ', link(linkTo({ view: 'workflows', kind, label }), label)),
    parent &&
      createBox(
        'p',
        '',
        parent.onEnd === undefined ? 'Child of ' : 'Reports its end to ',
        link(
          linkTo({ view: 'entity', kind: parent.onEnd?.type ?? parent.workflow, id: parent.id }),
          `${parent.onEnd?.type ?? parent.workflow}/${parent.id}`,
        ),
      ),
    round &&
      createBox(
        'p',
        '',
        `${round.number > 1 ? `Round ${round.number} started at` : 'Started at'} ${formatTime(round.beganMs)}`,
        ...renderValue(', with input ', round.input),
      ),
    result !== undefined && createBox('p', '', ...renderValue('Result: ', result)),
    steps.length > 0 && createBox('div', 'timeline', ...steps.map((step) => renderStep(step, span))),
    inbox.length > 0 && createBox('h4', '', `${pluralize(inbox.length, 'unprocessed message')}`),
    ...inbox
      .slice(0, 20)
      .map(({ name, value }) => createBox('p', '', messageLine({ name, payload: parseStoredValue(value) }))),
  ];
}

const renderValue = (before: string, value: string | undefined): Content =>
  value === undefined ? [] : [before, inlineValue(parseStoredValue(value))];

function renderStep(
  step: TimelineStep,
  span: { readonly fromMs: number; readonly toMs: number },
): HTMLElement {
  const { title, is, toMs, fromMs = toMs ?? span.toMs, dueMs, limit, tries = 0, value, error } = step;
  const toPercent = (ms: number): string => `${(100 * ms) / (span.toMs - span.fromMs || 1)}%`;
  const bar = createBox('span', '');
  bar.style.left = toPercent(fromMs - span.fromMs);
  bar.style.width = toPercent((toMs ?? span.toMs) - fromMs);
  const facts = [
    toMs === undefined
      ? is
      : `${is} at ${formatTime(toMs)}${step.fromMs === undefined ? '' : `, after ${formatDuration(toMs - fromMs)}`}`,
    is === 'waiting' && dueMs !== undefined && ` until ${formatTime(dueMs)}`,
    limit !== undefined && ` for a slot of the limit "${limit}"`,
    tries > (toMs === undefined ? 0 : 1) && `, ${pluralize(tries, 'attempt')}`,
  ];
  return createBox(
    'div',
    `step ${is === 'abandoned' ? '' : `is-${is}`}`,
    createBox(
      'p',
      '',
      createElement('span', { class: 'sign', 'aria-hidden': 'true' }, stepIcons[is]),
      createBox('strong', '', title),
      ' ',
      createBox('span', 'muted', ...facts),
    ),
    // A step that has stopped without an outcome has no time.
    (toMs !== undefined || is === 'running' || is === 'waiting') && createBox('div', 'bar', bar),
    error && createBox('p', 'trouble', `${error.name}: ${error.message}`),
    value !== undefined && createBox('p', '', ...renderValue('', value)),
  );
}

/**
 * Creates the Retry and Cancel controls of a workflow run. `show` hides those that would have no effect on
 * the run. Its state is undefined if the workflow's `inspect` option redacts it.
 */
export function createRunControls(operator: EntityActions): {
  readonly element: HTMLElement;
  show(state: string | undefined, run: StoredRun | undefined): void;
} {
  const reasonInput = input({ required: '' });
  const send = (source: Element, action: RunAction): Promise<void> =>
    operator.sendAction(source, async (entity) => {
      const result = await applyRunAction(operator.session.sendRunMessage, entity, action);
      // The outcome of a stored request comes later, and the run's card shows it.
      if (result.is === 'applied')
        return [note('', `Requested ${action.name === 'retry' ? 'a retry' : 'the cancellation'}.`)];
      if (result.is !== 'unconfirmed') return [note('trouble', describeResult(result))];
      const reuse = action.name === 'retry' ? action.reuse : undefined;
      const retryAnywayButton = button('Retry anyway', () => send(source, { ...confirmedRetry, reuse }));
      return [
        createBox(
          'div',
          'confirm fields',
          createBox('p', '', `${describeResult(result)} ${describeRetryRisks([result])}`),
          retryAnywayButton,
        ),
      ];
    });
  const retry: HTMLElement = button('Retry run', () =>
    send(retry, { name: 'retry', allowsStepsAfterFailure: false }),
  );
  retry.className = 'primary';
  let shownStep: string | undefined;
  const reuseButton: HTMLElement = button('', () =>
    send(reuseButton, { name: 'retry', allowsStepsAfterFailure: false, reuse: shownStep }),
  );
  reuseButton.hidden = true;
  const submit = createElement('button', {}, 'Cancel run');
  const cancel = form(
    'inline',
    () => send(submit, { name: 'cancel', why: reasonInput.value }),
    labelledField('Reason for cancelling (completed steps are undone)', reasonInput),
    submit,
  );
  const nothingToDoNote = mutedText('This run has nothing to retry or cancel.');
  const undoNote = mutedText(
    'A retry repeats the undo. To give it up, discard the run in ',
    link(linkTo({ view: 'failed', work: 'run' }), 'Failed work'),
    '.',
  );
  for (const control of [retry, cancel, nothingToDoNote, undoNote]) control.hidden = true;
  return {
    element: createElement(
      'section',
      { class: 'card fields', 'aria-label': 'Retry or cancel' },
      createBox('h3', '', 'Retry or cancel'),
      retry,
      reuseButton,
      cancel,
      nothingToDoNote,
      undoNote,
    ),
    show(state, run) {
      const reusableStep = run?.summary.reusableStep;
      const isUndoing = run?.cancellation !== undefined && run.cancellation.defersUndo !== true;
      shownStep = reusableStep;
      reuseButton.textContent = reusableStep === undefined ? '' : `Reuse "${reusableStep}" and retry`;
      reuseButton.hidden = reusableStep === undefined;
      retry.hidden = (state ?? 'stuck') !== 'stuck';
      cancel.hidden = isUndoing || ['new', 'done', 'cancelled'].includes(state ?? '');
      nothingToDoNote.hidden = !cancel.hidden || !retry.hidden;
      undoNote.hidden = !isUndoing || retry.hidden;
    },
  };
}
