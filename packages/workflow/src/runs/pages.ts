// Moves the results of a loaded run to pages, and reads them back before a replay. A page is stored before the history refers to it, and
// deleted after the history has stopped referring to it.

import type { Logger } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { isPageMarker, pageMarker } from '../history/keys.ts';
import { nextPage, type Page, restoreValues } from '../history/paged.ts';
import { repeat } from '../repeat.ts';
import { WorkflowError } from '../workflow-error.ts';
import type { Journal } from './journal.ts';
import { type Host, sendMs } from './site.ts';

interface Run {
  readonly host: Host;
  readonly id: string;
  readonly log: Logger;
  readonly journal: Pick<Journal, 'history' | 'change'>;
}

const retryMs = 5_000;

export class Pages {
  readonly #run: Run;
  readonly #changed: () => void;
  /** Created on first use: most runs have no pages, and aborting a signal is slow. */
  #life: AbortController | undefined;
  #isClosed = false;
  #loading: Promise<void> | undefined;
  #hasLoaded = false;
  #isWriting = false;
  /** Set if a page has lost a result. */
  error: WorkflowError | undefined;

  /** @param changed - called when the pages have been read, or one has been written */
  constructor(run: Run, changed: () => void) {
    this.#run = run;
    this.#changed = changed;
  }

  /** True if the entries have all their values. */
  get isLoaded(): boolean {
    return this.#hasLoaded || this.#run.journal.history.pages === undefined;
  }

  /** Resolves when the entries have their values, or the run has been unloaded. Never rejects. */
  load(): Promise<void> {
    if (this.isLoaded) return Promise.resolve();
    const { host, journal } = this.#run;
    const { pages = [] } = journal.history;
    return (this.#loading ??= this.#retry('read', async (signal) => {
      const values: Record<string, string> = {};
      for (const id of pages) {
        const { ask } = host.pages.get(id);
        const terms = { timeoutMs: sendMs, signal };
        Object.assign(values, await repeat(host.site.runtime, terms, (one) => ask.read(undefined, one)));
      }
      const missing = restoreValues(journal.history, values);
      const why = `The store has lost the result of "${missing?.name}". Restore it, or cancel the run with { undo: false }.`;
      this.error = missing && new WorkflowError('WORKFLOW_CHANGED', why);
      this.#hasLoaded = true;
    }));
  }

  /** Starts to write the next page, unless that is under way. */
  write(): void {
    if (this.#isWriting) return;
    const { host, journal, id: run } = this.#run;
    const { history } = journal;
    const { round, pages = [] } = history;
    const values: Page = nextPage(history);
    // The id is new for each attempt of the run, so that a former owner can't overwrite a page that is in use.
    const id = `${round?.token}-${pages.length}-${host.site.token()}`;
    this.#isWriting = this.#hasLoaded = true;
    void this.#retry('write', async (signal) => {
      const { ask } = host.pages.get(id);
      await repeat(host.site.runtime, { timeoutMs: sendMs, signal }, (terms) =>
        ask.write({ run, values }, terms),
      );
      this.#isWriting = false;
      // A cancelled run must end with its undo entries.
      if (history.round !== round || history.cancellation !== undefined) return this.delete([id]);
      if (!history.entries.some(isPageMarker))
        journal.change({
          is: 'entry',
          entry: pageMarker(history.entries.at(-1)?.atMs ?? round?.beganMs ?? 0),
        });
      journal.change({ is: 'page', id, steps: Object.keys(values) });
    });
  }

  delete(ids: readonly string[]): void {
    for (const id of ids) this.#run.host.pages.get(id).tell.delete();
  }

  close(): void {
    this.#isClosed = true;
    this.#life?.abort();
  }

  async #retry(what: string, body: (signal: AbortSignal) => Promise<void>): Promise<void> {
    if (this.#isClosed) return;
    const { signal } = (this.#life ??= new AbortController());
    while (!signal.aborted) {
      try {
        await body(signal);
        return this.#changed();
      } catch (error) {
        if (!signal.aborted)
          this.#run.log.warn({ err: error }, `failed to ${what} a page of a history; the run keeps retrying`);
        await pause(this.#run.host.site.runtime, retryMs, signal);
      }
    }
  }
}
