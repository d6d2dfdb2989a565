// Creates the transfers of the outbox benchmark, and checks that a contender applies each of them exactly once.
import { accountCount, type Transfer } from './contender.ts';

export class Ledger {
  readonly #balances = Array.from({ length: accountCount }, () => 0);
  readonly #onCreditedById = new Map<number, () => void>();
  #repeatedId: number | undefined;
  /** The number of transfers so far. */
  count = 0;

  /** Returns the next transfer, and a promise that resolves when it is credited. Each account pays all others in turn. */
  next(): { readonly transfer: Transfer; readonly credited: Promise<void> } {
    const id = (this.count += 1);
    const from = id % accountCount;
    const to = (from + 1 + (id % (accountCount - 1))) % accountCount;
    // Every transfer has a sum of its own, so a lost one and a repeated one don't cancel out.
    const transfer = { id, from, to, sum: id };
    this.#balances[from] = (this.#balances[from] ?? 0) - transfer.sum;
    this.#balances[to] = (this.#balances[to] ?? 0) + transfer.sum;
    return { transfer, credited: new Promise((resolve) => this.#onCreditedById.set(id, resolve)) };
  }

  recordCredit(id: number): void {
    this.#onCreditedById.get(id)?.();
    if (!this.#onCreditedById.delete(id)) this.#repeatedId = id;
  }

  /** Throws unless the stored balances are those of all transfers so far. */
  verify(rows: readonly Record<string, unknown>[]): void {
    if (this.#repeatedId !== undefined) throw new Error(`Transfer ${this.#repeatedId} was credited twice.`);
    const stored = new Map(rows.map(({ id, balance }) => [Number(id), Number(balance)]));
    for (const [id, expected] of this.#balances.entries())
      if ((stored.get(id) ?? 0) !== expected)
        throw new Error(`Account ${id} has the stored balance ${stored.get(id)} instead of ${expected}.`);
  }
}
