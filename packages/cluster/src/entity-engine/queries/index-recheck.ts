// Makes the index follow a change of what `fields` returns. Nothing tells a node that its code has changed, and other
// nodes may write rows with other code until they leave. So whenever the members of the cluster have changed, one node
// computes all rows again, slowly, and writes those that differ. Only such a change starts a pass, so two application
// versions can't keep each other busy.

import { pause } from '@actor/core/plugin';
import { outsideAsyncContext } from '../../primitives/async-context.ts';
import { completesWithin } from '../../primitives/shutdown.ts';
import { idOf } from '../../primitives/state-key.ts';
import type { IndexBuilderOptions } from './index-builder.ts';
import { isUnindexable, staleRowsMax } from './stored-rows.ts';

interface IndexRecheckOptions extends Omit<IndexBuilderOptions, 'claim'> {
  /** Claims the pass with this name. Resolves with false if another node has it. */
  readonly claim: (pass: string) => Promise<boolean>;
  /** Called if an entity can't be indexed. */
  readonly onUnindexable: () => void;
}

/** A pass starts once the members have stayed the same for this long. It is shorter than a claim. */
const membersPollMs = 5_000;
const rowsPerStep = 32;
/** The pause that limits a pass to 640 rows a second, for as long as it has found no difference. */
const stepPauseMs = 50;
const retryMs = 1_000;
/** The attempts at a row whose entity is being written. Such a write usually corrects the row by itself. */
const rowAttemptsMax = 3;
/** The longest time for which a query waits for the rows that a node checks when it starts. */
const firstRowsWaitMs = 1_000;

export class IndexRecheck {
  readonly #options: IndexRecheckOptions;
  readonly #stopping = new AbortController();
  /** The last key of an interrupted pass. The next one starts there, so that frequent changes starve no row. */
  #cursor: string | undefined;
  #firstRows: Promise<unknown> | undefined;
  #hasStarted = false;

  constructor(options: IndexRecheckOptions) {
    this.#options = options;
  }

  /** Starts once, and checks the first rows at once. Returns what a query awaits, so that a small index is never late. */
  start(): Promise<unknown> | undefined {
    if (this.#hasStarted) return this.#firstRows;
    this.#hasStarted = true;
    const { runtime, store, type } = this.#options;
    const checkFirstRows = async (): Promise<unknown> =>
      this.#correctRows(await store.keys(type, { limit: staleRowsMax }));
    void outsideAsyncContext(runtime, () => this.#run());
    // The first pass repeats whatever fails here.
    return (this.#firstRows = outsideAsyncContext(runtime, () =>
      completesWithin(runtime, firstRowsWaitMs, checkFirstRows),
    )
      .catch(() => {})
      .then(() => (this.#firstRows = undefined)));
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    for (let checked: string | undefined; !signal.aborted;) {
      const members = this.#options.pacer.describeMembers();
      if (members !== checked) checked = undefined;
      await pause(this.#options.runtime, membersPollMs, signal);
      if (checked === undefined && (await this.#pass(members))) checked = members;
    }
  }

  /** Resolves with true if the pass is complete or belongs to another node, and with false if the members have changed. */
  async #pass(members: string): Promise<boolean> {
    const { runtime, logger, store, type, claim, pacer } = this.#options;
    const { signal } = this.#stopping;
    let isPartial = this.#cursor !== undefined;
    let corrected = 0;
    while (!signal.aborted && pacer.describeMembers() === members)
      try {
        const startMs = runtime.monotonicMs();
        const keys = await store.keys(type, { limit: rowsPerStep, after: this.#cursor });
        if (keys.length > 0 && !(await claim(members))) return true;
        corrected += await this.#correctRows(keys);
        this.#cursor = keys[rowsPerStep - 1];
        if (this.#cursor === undefined && !isPartial) {
          if (corrected > 0) logger.info({ corrected }, 'corrected the index rows whose fields had changed');
          return true;
        }
        if (this.#cursor === undefined) isPartial = false;
        await pacer.pauseAfterStep(runtime.monotonicMs() - startMs, signal);
        if (corrected === 0) await pause(runtime, stepPauseMs, signal);
      } catch (error) {
        logger.debug({ err: error }, 'failed to check the index; retrying');
        await pause(runtime, retryMs, signal);
      }
    return false;
  }

  /** Resolves with the number of rows that differed. */
  async #correctRows(keys: readonly string[]): Promise<number> {
    return (await Promise.all(keys.map((key) => this.#correctRow(key)))).filter(Boolean).length;
  }

  async #correctRow(key: string): Promise<boolean> {
    const { rows, index, store, announce, onUnindexable } = this.#options;
    for (let attempt = 0; attempt < rowAttemptsMax && !this.#stopping.signal.aborted; attempt += 1) {
      const computed = await rows.computeRow(key).catch((error: unknown) => {
        if (!isUnindexable(error)) throw error;
        onUnindexable();
      });
      if (computed === undefined || !index.hasOtherValues(computed.stored.row, computed.row)) return false;
      if (!(await announce(idOf(key)))) continue;
      await store.putRow(key, computed.row, computed.stored.fence);
      return true;
    }
    return false;
  }
}
