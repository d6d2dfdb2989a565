// An in-memory cache of one tenant's first runs in the queue of a limit. The full queue exists only in the store, as
// the index rows of the queued runs. For each workflow, the cache also tracks the sort key from which the
// store may have rows that have not been read yet.

export interface QueuedRun {
  readonly workflow: string;
  readonly id: string;
  readonly turn: string;
}

export const queuePageSize = 200;
/**
 * The maximum number of queued runs that are cached for each workflow. The maximum is per workflow, so that a
 * blocked workflow with a long queue can't fill the cache and keep other workflows' runs from starting.
 */
const cachedRowsMax = 1_000;
const noWorkflows: ReadonlySet<string> = new Set();

export class QueueHead {
  /** The cached rows, ordered by sort key. */
  #cachedRuns: QueuedRun[] = [];
  /** For each workflow, the sort key from which there may be unread rows. */
  readonly #readCursorByWorkflow = new Map<string, string>();
  /** The read that is in flight, if any. */
  #pendingRead: { readonly workflow: string; readonly from: string } | undefined;

  get isEmpty(): boolean {
    return (
      this.#cachedRuns.length === 0 &&
      this.#readCursorByWorkflow.size === 0 &&
      this.#pendingRead === undefined
    );
  }

  get isReading(): boolean {
    return this.#pendingRead !== undefined;
  }

  /**
   * Records that a workflow may have unread rows from this sort key onwards. An empty string means from the
   * start.
   */
  markUnread(workflow: string, turn: string): void {
    const known = this.#readCursorByWorkflow.get(workflow);
    if (known === undefined || turn < known) this.#readCursorByWorkflow.set(workflow, turn);
  }

  /** Returns true if a run with a smaller sort key than this may be queued. */
  mayHaveRunBefore(turn: string, skipped: ReadonlySet<string>): boolean {
    const first = this.#cachedRuns.find(({ workflow }) => !skipped.has(workflow));
    const cursors = [...this.#readCursorByWorkflow].flatMap(([workflow, from]) =>
      skipped.has(workflow) ? [] : from,
    );
    return [first?.turn, this.#pendingRead?.from, ...cursors].some((key) => key !== undefined && key < turn);
  }

  /**
   * Removes and returns the next run. Returns undefined if there is none, or if unread rows may come before
   * it.
   * @param skipped - Workflows whose runs keep their positions while other runs overtake them.
   */
  shift(skipped: ReadonlySet<string> = noWorkflows): QueuedRun | undefined {
    const at = this.#cachedRuns.findIndex(({ workflow }) => !skipped.has(workflow));
    const first = this.#cachedRuns[at];
    const reading = this.#pendingRead?.from;
    if (first === undefined || (reading !== undefined && reading < first.turn)) return undefined;
    for (const [workflow, turn] of this.#readCursorByWorkflow)
      if (turn < first.turn && !skipped.has(workflow)) return undefined;
    this.#cachedRuns.splice(at, 1);
    return first;
  }

  /**
   * Returns the workflow and the sort key from which to read the next page of the queue. Call it when `shift`
   * returns nothing. Returns undefined if all rows are read or a read is already in flight.
   */
  beginNextPageRead(
    skipped: ReadonlySet<string> = noWorkflows,
  ): { readonly workflow: string; readonly from: string } | undefined {
    if (this.#pendingRead !== undefined) return undefined;
    for (const [workflow, from] of this.#readCursorByWorkflow)
      if (!skipped.has(workflow) && (this.#pendingRead === undefined || from < this.#pendingRead.from))
        this.#pendingRead = { workflow, from };
    if (this.#pendingRead !== undefined) this.#readCursorByWorkflow.delete(this.#pendingRead.workflow);
    return this.#pendingRead;
  }

  /**
   * Adds a page of queue rows that was read from the store. A caller that gives up on a read passes an empty
   * page. That loses no run, because the nodes periodically report their queued runs again.
   */
  addPage(page: readonly QueuedRun[]): void {
    this.#pendingRead = undefined;
    const last = page.at(-1);
    if (last !== undefined && page.length >= queuePageSize) this.markUnread(last.workflow, `${last.turn}!`);
    this.#insert(page);
  }

  /** Inserts a run at its position. */
  add(run: QueuedRun): void {
    // The copy lets the allocator tell the next offer to this run from the previous one.
    this.#insert([{ ...run }]);
  }

  #insert(rows: readonly QueuedRun[]): void {
    const byTurn = new Map([...this.#cachedRuns, ...rows].map((one) => [one.turn, one]));
    const counts = new Map<string, number>();
    this.#cachedRuns = [];
    for (const row of [...byTurn.values()].sort((a, b) => (a.turn < b.turn ? -1 : 1))) {
      const count = (counts.get(row.workflow) ?? 0) + 1;
      counts.set(row.workflow, count);
      if (count <= cachedRowsMax) this.#cachedRuns.push(row);
      else this.markUnread(row.workflow, row.turn);
    }
  }
}
