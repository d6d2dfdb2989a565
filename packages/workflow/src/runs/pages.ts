// Moves the step results of a large history to history pages, which are separate entities, and reads them
// back before a replay. A page is stored before the history refers to it, and is deleted only after the
// history no longer refers to it. The data that a round's input refers to is read at the same time.

import type { WorkflowRunRound } from '../history/history.ts';
import { buildNextPage, type Page, restoreValues } from '../history/paged.ts';
import type { Serialized } from '../history/values.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import type { LoadedRun } from './journal.ts';

export class Pages {
  readonly #run: LoadedRun;
  readonly #onChange: () => void;
  /**
   * Aborts pending reads and writes. It is created on first use, because most runs have no pages and aborting
   * a signal is slow.
   */
  #abortController: AbortController | undefined;
  #isClosed = false;
  #loadPromise: Promise<void> | undefined;
  #hasLoaded = false;
  #isWriting = false;
  /** The input of the round with this token, as `Workflow.loadInput` has completed it. */
  #input: { readonly token: string; readonly loading: Promise<void>; value?: Serialized } | undefined;
  /** The error to report if a result is missing from the pages. */
  error: WorkflowError | undefined;

  /** @param changed - Called when the pages have been read or a page has been written. */
  constructor(run: LoadedRun, changed: () => void) {
    this.#run = run;
    this.#onChange = changed;
  }

  /** True if the input and all entries have their values in memory. */
  get isLoaded(): boolean {
    const round = this.#roundWithReference;
    return this.#hasValues && (round === undefined || this.#inputOf(round) !== undefined);
  }

  /** Returns the round with its loaded input. */
  withInput(round: WorkflowRunRound): WorkflowRunRound {
    const input = this.#inputOf(round);
    return input === undefined ? round : { ...round, input };
  }

  /** Resolves when the input and the values are loaded, or the run is passivated. Never rejects. */
  async load(): Promise<void> {
    await Promise.all([this.#loadValues(), this.#loadInput()]);
  }

  get #hasValues(): boolean {
    return this.#hasLoaded || this.#run.journal.history.pages === undefined;
  }

  get #roundWithReference(): WorkflowRunRound | undefined {
    const { round } = this.#run.journal.history;
    return this.#run.host.workflow.loadInput && round?.input !== undefined ? round : undefined;
  }

  #inputOf({ token }: WorkflowRunRound): Serialized {
    return this.#input?.token === token ? this.#input.value : undefined;
  }

  async #loadInput(): Promise<void> {
    const { token, input } = this.#roundWithReference ?? {};
    if (token === undefined) return;
    if (this.#input?.token !== token) {
      const { workflow, node } = this.#run.host;
      const loading = this.#retryUntilClosed('read the data that an input refers to', async (signal) => {
        const loaded = await node.send(
          async () => workflow.loadInput?.(node.values.read(input) as never, signal),
          signal,
        );
        if (this.#input?.token === token)
          this.#input.value = node.values.write(loaded, 'The input', Infinity);
      });
      this.#input = { token, loading };
    }
    await this.#input.loading;
  }

  #loadValues(): Promise<void> {
    if (this.#hasValues) return Promise.resolve();
    const { host, journal } = this.#run;
    const { pages = [] } = journal.history;
    return (this.#loadPromise ??= this.#retryUntilClosed('read a history page', async (signal) => {
      const values: Record<string, string> = {};
      for (const id of pages) {
        const { ask } = host.pages.get(id);
        Object.assign(values, await host.node.send((options) => ask.read(undefined, options), signal));
      }
      const missing = restoreValues(journal.history, values);
      const why = `The store has lost the result of "${missing?.name}". Restore it, or cancel the run with { undo: false }.`;
      this.error = missing && new WorkflowError('WORKFLOW_CHANGED', why);
      this.#hasLoaded = true;
    }));
  }

  /** Starts writing the next page, unless a write is already in flight. */
  write(): void {
    if (this.#isWriting) return;
    const { host, journal, id: run } = this.#run;
    const { history } = journal;
    const { round, pages = [] } = history;
    const values: Page = buildNextPage(history);
    // The id is unique to this write, so that a former owner of the run can't overwrite a page that is in
    // use.
    const id = `${round?.token}-${pages.length}-${host.node.createUniqueToken()}`;
    this.#isWriting = this.#hasLoaded = true;
    void this.#retryUntilClosed('write a history page', async (signal) => {
      const { ask } = host.pages.get(id);
      await host.node.send((options) => ask.write({ run, values }, options), signal);
      this.#isWriting = false;
      // After `run.again`, the page belongs to a history that no longer exists.
      if (history.round !== round || history.summary.state === 'cancelled') return this.delete([id]);
      journal.applyChange({ is: 'page', id, steps: Object.keys(values) });
    });
  }

  delete(ids: readonly string[]): void {
    for (const id of ids) this.#run.host.pages.get(id).tell.delete();
  }

  close(): void {
    this.#isClosed = true;
    this.#abortController?.abort();
  }

  async #retryUntilClosed(what: string, body: (signal: AbortSignal) => Promise<void>): Promise<void> {
    if (this.#isClosed) return;
    const { signal } = (this.#abortController ??= new AbortController());
    const warn = (err: unknown): void =>
      this.#run.log.warn({ err }, `failed to ${what}; the run keeps retrying`);
    await this.#run.host.node.repeat(signal, () => body(signal).then(this.#onChange), warn);
  }
}
