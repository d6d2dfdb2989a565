// Splits the lines of one export into pages. It ends, and releases its snapshots, after the last page, after an error,
// when no page has been requested for a minute, and when the node stops.

import type { Runtime } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import { readExportLines } from './export-lines.ts';
import type { ExportSource } from './export-source.ts';
import { transferRefused } from './stored-type.ts';

export interface ExportAttemptOptions {
  readonly source: ExportSource;
  readonly runtime: Runtime;
  readonly stopSignal: AbortSignal;
  /** Called once, when the snapshots have been released. */
  readonly onEnd: () => void;
}

interface Page {
  readonly lines: readonly string[];
  readonly isLast: boolean;
  /** Undefined if there are none. */
  readonly warnings: readonly string[] | undefined;
}

export const exportIdleMaxMs = 60_000;
/** A page ends after the chunk that takes it over this size. */
const pageMinChars = 400_000;
/** A page also ends after this time, so that a scan that finds nothing doesn't outlast its request. */
const pageMaxMs = 2_000;

export class ExportAttempt {
  readonly #options: ExportAttemptOptions;
  readonly #chunks: AsyncIterator<readonly string[]>;
  /** The newest page, which is requested again if its response was lost. */
  #latest: { readonly number: number; readonly page: Promise<Page> } | undefined;
  #isReading = false;
  #idleTimer: ReturnType<Runtime['after']> | undefined;
  #ended: Promise<void> | undefined;

  constructor(options: ExportAttemptOptions) {
    this.#options = options;
    this.#chunks = readExportLines(options.source)[Symbol.asyncIterator]();
    options.stopSignal.addEventListener('abort', this.#endInBackground);
  }

  /** Returns true for the newest page, and for the next one once that is complete. Pages start at 0. */
  hasPage(number: number): boolean {
    const latest = this.#latest?.number ?? -1;
    return (
      this.#ended === undefined &&
      number >= 0 &&
      (number === latest || (number === latest + 1 && !this.#isReading))
    );
  }

  /** @param limit - the number of lines after which the page may end */
  async readPage(number: number, limit: number | undefined): Promise<Page> {
    const { runtime, stopSignal } = this.#options;
    this.#idleTimer?.cancel();
    if (this.#latest?.number !== number)
      this.#latest = { number, page: this.#readNextPage(limit ?? Infinity) };
    try {
      const page = await this.#latest.page;
      this.#idleTimer?.cancel();
      if (page.isLast || stopSignal.aborted) await this.end();
      else if (this.#ended === undefined)
        this.#idleTimer = runtime.after(exportIdleMaxMs, this.#endInBackground);
      return page;
    } catch (error) {
      await this.end();
      throw error;
    }
  }

  /** Ends the attempt and releases its snapshots. The call can be repeated, and never rejects. */
  end(): Promise<void> {
    const { source, stopSignal, onEnd } = this.#options;
    this.#idleTimer?.cancel();
    stopSignal.removeEventListener('abort', this.#endInBackground);
    return (this.#ended ??= source.release().then(onEnd));
  }

  readonly #endInBackground = (): void => void this.end();

  async #readNextPage(limit: number): Promise<Page> {
    const { runtime, source } = this.#options;
    const endMs = runtime.monotonicMs() + pageMaxMs;
    const lines: string[] = [];
    let [chars, isLast] = [0, false];
    this.#isReading = true;
    while (!isLast && chars < pageMinChars && lines.length < limit && runtime.monotonicMs() < endMs) {
      await yieldIfDue(runtime);
      const chunk = await this.#chunks.next();
      if (this.#ended !== undefined)
        throw transferRefused('The export was cancelled, or its node is stopping.');
      isLast = chunk.done === true;
      for (const line of chunk.done === true ? [] : chunk.value) {
        lines.push(line);
        chars += line.length;
      }
    }
    this.#isReading = false;
    return { lines, isLast, warnings: source.warnings.length > 0 ? source.warnings : undefined };
  }
}
