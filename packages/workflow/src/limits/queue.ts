// The head of the queue of one limit. The queue itself is in the rows of the runs; this holds a page or so of it, and knows for each
// workflow from which turn on there may be rows that it has not read.

export interface Queued {
  readonly workflow: string;
  readonly id: string;
  readonly turn: string;
}

export const pageRows = 200;
/** For each workflow, so that the rows of one that is skipped don't crowd out the others. */
const headMax = 1_000;
const none: ReadonlySet<string> = new Set();

export class Queue {
  /** In the order of the turns. */
  #head: Queued[] = [];
  /** By workflow. */
  readonly #unread = new Map<string, string>();
  /** What is being read. */
  #reading: { readonly workflow: string; readonly from: string } | undefined;

  get isEmpty(): boolean {
    return this.#head.length === 0 && this.#unread.size === 0 && this.#reading === undefined;
  }

  /** There may be rows from that turn on; `''` is before all. */
  note(workflow: string, turn: string): void {
    const known = this.#unread.get(workflow);
    if (known === undefined || turn < known) this.#unread.set(workflow, turn);
  }

  /**
   * Returns the next run, or undefined if there is none or unread rows may come before it.
   * @param skipped - workflows whose runs keep their positions, and are passed by the others
   */
  shift(skipped: ReadonlySet<string> = none): Queued | undefined {
    const at = this.#head.findIndex(({ workflow }) => !skipped.has(workflow));
    const first = this.#head[at];
    const reading = this.#reading?.from;
    if (first === undefined || (reading !== undefined && reading < first.turn)) return undefined;
    for (const [workflow, turn] of this.#unread)
      if (turn < first.turn && !skipped.has(workflow)) return undefined;
    this.#head.splice(at, 1);
    return first;
  }

  /** The page to read when `shift` gives nothing. One is read at a time. */
  toRead(
    skipped: ReadonlySet<string> = none,
  ): { readonly workflow: string; readonly from: string } | undefined {
    if (this.#reading !== undefined) return undefined;
    for (const [workflow, from] of this.#unread)
      if (!skipped.has(workflow) && (this.#reading === undefined || from < this.#reading.from))
        this.#reading = { workflow, from };
    if (this.#reading !== undefined) this.#unread.delete(this.#reading.workflow);
    return this.#reading;
  }

  /** The page is read. One that has failed is empty: the nodes tell of their queues again. */
  read(page: readonly Queued[]): void {
    this.#reading = undefined;
    const last = page.at(-1);
    if (last !== undefined && page.length >= pageRows) this.note(last.workflow, `${last.turn}!`);
    const byTurn = new Map([...this.#head, ...page].map((one) => [one.turn, one]));
    const counts = new Map<string, number>();
    this.#head = [];
    for (const row of [...byTurn.values()].sort((a, b) => (a.turn < b.turn ? -1 : 1))) {
      const count = (counts.get(row.workflow) ?? 0) + 1;
      counts.set(row.workflow, count);
      if (count <= headMax) this.#head.push(row);
      else this.note(row.workflow, row.turn);
    }
  }
}
