// Runs the confirmed bulk actions of this tab, one at a time, and shows their progress and reports above every view.
// A stored retry or cancellation is not yet an outcome, so a job follows its runs until they have settled.

import type { PendingWork } from '@actor/cluster';
import { applyToEach, type BulkOptions, summarizeResults } from '../bulk.ts';
import { createElement, setText } from '../elements.ts';
import { applyToWork, describeWorkResult, type WorkAction } from '../failed-work.ts';
import { formatCount, pluralize } from '../format.ts';
import {
  confirmedRetry,
  describeRetryRisks,
  extractStatus,
  isInProgress,
  toAppliedResult,
} from '../run-actions.ts';
import { renderFoldedList, replaceKeepingFolds } from './fold.ts';
import { type ConsoleSession, describeFailedChange, mayHaveBeenApplied } from './session.ts';
import { button, compactContent, type Content, createBox, formatTime, mutedText } from './widgets.ts';
import { renderWorkName } from './work-item.ts';

type Results = Awaited<ReturnType<typeof applyToWork>>;
type Result = Results[number];

const followMaxMs = 300_000;
const [followPauseMinMs, followPauseMaxMs] = [250, 5_000];
/** Names the latest job until it is complete, so that the page can report it after a reload. */
const progressStorageKey = 'actor-bulk-progress';

const isUnsettled = (result: Result): boolean =>
  result.is === 'applied' &&
  result.item.kind === 'run' &&
  (!('status' in result) || isInProgress(result.status));

/** A retry has not succeeded if the run is stuck again, or if it has ended in a cancellation. */
function isSuccess(result: Result, action: WorkAction['name']): boolean {
  const state = 'status' in result ? result.status.state : undefined;
  return result.is === 'applied' && state !== 'stuck' && (state !== 'cancelled' || action !== 'retry');
}

export class BulkJobs {
  readonly #session: ConsoleSession;
  readonly #element: HTMLElement;
  #queue: Promise<unknown> = Promise.resolve();
  #unsentJobs = 0;

  constructor(session: ConsoleSession, element: HTMLElement) {
    this.#session = session;
    this.#element = element;
    window.addEventListener('beforeunload', (event) => this.#unsentJobs > 0 && event.preventDefault());
    const progress = sessionStorage.getItem(progressStorageKey);
    sessionStorage.removeItem(progressStorageKey);
    if (progress !== null)
      this.#addJob(progress).finish([
        createBox('p', 'trouble', 'This action was incomplete when the page was reloaded.'),
      ]);
  }

  /** @param earlier - The results of a previous pass, which are included in the report. */
  async start(
    title: string,
    items: readonly PendingWork[],
    action: WorkAction,
    earlier?: Results,
  ): Promise<void> {
    for (const report of this.#element.querySelectorAll('.is-settled')) report.remove();
    const job = this.#addJob(title);
    const progress = mutedText('Waiting for the previous action.');
    const stop = new AbortController();
    job.show([progress, button('Stop', () => stop.abort())]);
    job.element.scrollIntoView({ block: 'nearest' });
    const onProgress = (finished: number): void => {
      const text = `${formatCount(finished)} of ${formatCount(items.length)} requested`;
      setText(progress, `${text}. You can open other views, but keep this tab open.`);
      sessionStorage.setItem(progressStorageKey, `${title}: ${text}`);
    };
    this.#unsentJobs += 1;
    const applying = this.#queue.then(() => {
      onProgress(0);
      const options = { ...createOptions(stop.signal), onProgress };
      return applyToWork(
        (name, question) => this.#session.request(name, question) as never,
        items,
        action,
        options,
      );
    });
    this.#queue = applying.then((sent) => {
      // A reload may abort the requests in flight before it ends the script.
      if (sent.some(({ is }) => is === 'failed')) sessionStorage.setItem(progressStorageKey, title);
      else sessionStorage.removeItem(progressStorageKey);
    });
    const results = [...(earlier ?? []), ...(await applying)];
    this.#unsentJobs -= 1;
    // An earlier pass may have had an effect without a reply.
    if (earlier === undefined && results.every(({ is }) => is === 'skipped'))
      job.element.firstElementChild?.append(': nothing was changed');
    await this.#follow(job, title, results, action);
  }

  async #follow(job: JobView, title: string, first: Results, action: WorkAction): Promise<void> {
    const untilMs = Date.now() + followMaxMs;
    let [results, checkedMs] = [first, Date.now()];
    // The operator's confirmation of a risky retry covers only the runs that it has listed.
    const repeat = action.name === 'retry' ? { name: action.name, allowsStepsAfterFailure: false } : action;
    const again = (subset: Results, next: WorkAction): Promise<void> => {
      job.element.remove();
      const repeated = new Set(subset);
      const others = results.filter((result) => !repeated.has(result));
      return this.start(
        title,
        subset.map(({ item }) => item),
        next,
        others,
      );
    };
    for (
      let pauseMs = followPauseMinMs;
      job.element.isConnected;
      pauseMs = Math.min(2 * pauseMs, followPauseMaxMs)
    ) {
      this.#session.onChange();
      const unsettled = results.filter(isUnsettled).length;
      const isOver = unsettled === 0 || Date.now() > untilMs;
      const [risky, failed] = [
        results.filter(({ is }) => is === 'unconfirmed'),
        results.filter(({ is }) => is === 'failed'),
      ];
      job.finish(
        [
          ...renderReport(results, action, checkedMs),
          unsettled > 0 &&
            mutedText(
              `${pluralize(unsettled, 'run')} had not finished at that time.${isOver ? '' : ' Checking again…'}`,
            ),
          risky.length > 0 &&
            createBox('p', 'caveat', describeRetryRisks(risky.filter((one) => one.is === 'unconfirmed'))),
        ],
        [
          risky.length > 0 &&
            button(`Retry ${pluralize(risky.length, 'run')} anyway`, () => again(risky, confirmedRetry)),
          // A second discard of a run would also give up its undos.
          failed.length > 0 &&
            action.name !== 'discard' &&
            button(`Try ${formatCount(failed.length)} again`, () => again(failed, repeat)),
          unsettled > 0 && isOver && button('Check again', () => this.#follow(job, title, results, action)),
        ],
      );
      job.element.classList.toggle('is-settled', unsettled + risky.length + failed.length === 0);
      if (isOver) return;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      const checked = await this.#check(results);
      results = checked.results;
      if (checked.isComplete) checkedMs = Date.now();
    }
  }

  /** Reads the status of each unsettled run. A run that doesn't reply keeps its result. */
  async #check(earlier: Results): Promise<{ readonly results: Results; readonly isComplete: boolean }> {
    const results = [...earlier];
    const checks = await applyToEach(
      earlier.flatMap((result, index) => (isUnsettled(result) ? [[`${index}`]] : [])),
      async (index) => {
        const { id: workId, item } = earlier[Number(index)] as Result;
        const { type: kind, id } = item;
        const reply = await this.#session.sendRunMessage({
          kind,
          id,
          confirm: id,
          message: 'workflow-status',
        });
        if (reply.kind === 'failed') throw new Error(reply.why);
        results[Number(index)] = { ...toAppliedResult(extractStatus(reply)), id: workId, item };
        return { is: 'applied' } as const;
      },
      createOptions(new AbortController().signal),
    );
    return { results, isComplete: checks.every(({ is }) => is === 'applied') };
  }

  #addJob(title: string): JobView {
    const job = new JobView(title);
    this.#element.append(job.element);
    return job;
  }
}

class JobView {
  readonly element: HTMLElement;
  readonly #body = createElement('div', { class: 'fields', role: 'status' });

  constructor(title: string) {
    this.element = createElement(
      'section',
      { class: 'card', 'aria-label': title },
      createBox('h3', '', title),
      this.#body,
    );
  }

  /** Shows the content, unless it reads the same as the current one, whose focus would be lost. */
  show(content: Content): void {
    const next = createBox('div', '', ...content);
    if (next.textContent !== this.#body.textContent) replaceKeepingFolds(this.#body, compactContent(content));
  }

  finish(content: Content, buttons: Content = []): void {
    const dismiss = (): void => {
      if (sessionStorage.getItem(progressStorageKey) === this.element.ariaLabel)
        sessionStorage.removeItem(progressStorageKey);
      this.element.remove();
    };
    this.show([...content, createBox('div', 'inline', ...buttons, button('Dismiss', dismiss))]);
  }
}

const createOptions = (signal: AbortSignal): BulkOptions => ({
  signal,
  describeError: describeFailedChange,
  isOutcomeUnknown: mayHaveBeenApplied,
});

function renderReport(results: Results, { name }: WorkAction, checkedMs: number): Content {
  const others = results.filter((result) => !isSuccess(result, name));
  // A retried reminder, dead letter or input is only queued, and may fail again.
  const isQueued =
    name === 'retry' && results.some(({ is, item }) => is === 'applied' && item.kind !== 'run');
  const tone = others.length > 0 ? 'trouble' : isQueued || results.some(isUnsettled) ? '' : 'fine';
  return [
    createBox('p', tone, `${formatTime(checkedMs)}: ${summarizeResults(results, name)}`),
    isQueued && mutedText('The work is queued. Whatever fails again returns to the list of failed work.'),
    others.length > 0 &&
      renderFoldedList(others, (result) => [
        ...renderWorkName(result.item),
        `: ${describeWorkResult(result)}`,
      ]),
  ];
}
