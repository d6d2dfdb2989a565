// One run of a workflow: where it stands, its steps as a timeline, and the two things that an operator can do with it.

import { element } from '../elements.ts';
import { linkTo } from '../place.ts';
import { actOnRun, resultInWords, retryWarning, type RunAction } from '../run-actions.ts';
import { read, type StoredRun, timeline, type TimelineStep } from '../timeline.ts';
import { counted, duration } from '../words.ts';
import { type Operator, outcomeBox } from './call-form.ts';
import { box, button, type Content, form, input, labelled, link, note, time } from './parts.ts';
import { inline, messageLine } from './value.ts';

const signs = { done: '✓', failed: '✖', waiting: '◷', running: '▶', 'given up': '–' } as const;

export function runContent(run: StoredRun): Content {
  const { summary, sinceMs, round, parent, cancellation, inbox = [] } = run;
  const { state, step, error, stack, result } = summary;
  const steps = timeline(run);
  const times = [
    sinceMs,
    round?.beganMs ?? sinceMs,
    ...steps.flatMap(({ fromMs, toMs }) => [fromMs ?? sinceMs, toMs ?? sinceMs]),
  ];
  const span = { fromMs: Math.min(...times), toMs: Math.max(...times) };
  const where = step === undefined ? '' : state === 'scheduled' ? ` by "${step}"` : ` at "${step}"`;
  return [
    box('p', state === 'stuck' ? 'caveat' : '', box('strong', '', state), `${where}, since ${time(sinceMs)}`),
    state === 'stuck' && error !== undefined && box('p', 'trouble', `${error.name}: ${error.message}`),
    stack !== undefined && box('details', '', box('summary', '', 'Stack'), box('pre', '', stack)),
    cancellation && box('p', '', `It was cancelled: ${cancellation.why}`),
    parent &&
      box(
        'p',
        '',
        'A child of ',
        link(
          linkTo({ view: 'entity', kind: parent.workflow, id: parent.id }),
          `${parent.workflow}/${parent.id}`,
        ),
      ),
    round &&
      box(
        'p',
        '',
        `${round.number > 1 ? `Round ${round.number}, from` : 'From'} ${time(round.beganMs)}`,
        ...valueOf(', with ', round.input),
      ),
    result !== undefined && box('p', '', ...valueOf('Its result is ', result)),
    steps.length > 0 && box('div', 'timeline', ...steps.map((one) => stepOf(one, span))),
    inbox.length > 0 && box('h4', '', `${counted(inbox.length, 'message')} that it has not taken yet`),
    ...inbox.slice(0, 20).map(({ name, value }) => box('p', '', messageLine({ name, payload: read(value) }))),
  ];
}

const valueOf = (before: string, value: string | undefined): Content =>
  value === undefined ? [] : [before, inline(read(value))];

function stepOf(step: TimelineStep, span: { readonly fromMs: number; readonly toMs: number }): HTMLElement {
  const { title, is, fromMs = span.toMs, toMs, dueMs, limit, tries = 0, value, error } = step;
  const share = (ms: number): string => `${(100 * ms) / (span.toMs - span.fromMs || 1)}%`;
  const bar = box('span', '');
  bar.style.left = share(fromMs - span.fromMs);
  bar.style.width = share((toMs ?? span.toMs) - fromMs);
  const facts = [
    toMs === undefined ? is : `${is} at ${time(toMs)}, after ${duration(toMs - fromMs)}`,
    is === 'waiting' && dueMs !== undefined && ` until ${time(dueMs)}`,
    limit !== undefined && ` for a place of "${limit}"`,
    tries > (toMs === undefined ? 0 : 1) && `, ${counted(tries, 'try')}`,
  ];
  return box(
    'div',
    `step ${is === 'given up' ? '' : `is-${is}`}`,
    box(
      'p',
      '',
      element('span', { class: 'sign', 'aria-hidden': 'true' }, signs[is]),
      box('strong', '', title),
      ' ',
      box('span', 'muted', ...facts),
    ),
    box('div', 'bar', bar),
    error && box('p', 'trouble', `${error.name}: ${error.message}`),
    value !== undefined && box('p', '', ...valueOf('', value)),
  );
}

/** They stay while the run changes, and only hide where they would do nothing. The state is undefined where `inspect` keeps it back. */
export function runActions(operator: Operator): {
  readonly element: HTMLElement;
  show(state: string | undefined): void;
} {
  const outcome = outcomeBox();
  const why = input({ required: '' });
  const send = (source: Element, action: RunAction): Promise<void> =>
    operator.act(source, outcome, async (entity) => {
      const result = await actOnRun((question) => operator.session.ask('call', question), entity, action);
      if (result.is !== 'unconfirmed')
        return [box('p', result.is === 'failed' ? 'trouble' : 'fine', resultInWords(result))];
      const anyway = button('Retry anyway', () =>
        send(retry, { name: 'retry', allowsStepsAfterFailure: true }),
      );
      return [box('div', 'confirm fields', box('p', '', `${resultInWords(result)} ${retryWarning}`), anyway)];
    });
  const retry: HTMLElement = button('Retry what has failed', () =>
    send(retry, { name: 'retry', allowsStepsAfterFailure: false }),
  );
  retry.className = 'primary';
  const submit = element('button', {}, 'Cancel the run');
  const cancel = form(
    'inline',
    () => send(submit, { name: 'cancel', why: why.value }),
    labelled('Why it is cancelled; its steps are undone', why),
    submit,
  );
  const idle = note('It has nothing to retry or cancel.');
  return {
    element: element(
      'section',
      { class: 'card fields', 'aria-label': 'Retry or cancel' },
      box('h3', '', 'Retry or cancel'),
      retry,
      cancel,
      idle,
      outcome,
    ),
    show(state) {
      retry.hidden = (state ?? 'stuck') !== 'stuck';
      cancel.hidden = ['new', 'done', 'cancelled'].includes(state ?? '');
      idle.hidden = !cancel.hidden;
    },
  };
}
