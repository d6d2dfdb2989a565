// What the accounts of a planned run must hold, at its end and in a copy that was made under load.
import type { Violation } from './violation.ts';

/** A payment of one cent. A transfer goes through the outbox, and a reminder clears a cheque. */
export interface Payment {
  readonly kind: 'deposit' | 'transfer' | 'cheque';
  readonly key: string;
  readonly id: number;
  /** The receiver, if the payment is a transfer. */
  readonly to: number;
}

export interface Balance {
  readonly calls: number;
  readonly cents: number;
  readonly noteBytes: number;
}

/** The lowest and the highest number of calls that each account may have in a copy. */
export interface CallBounds {
  readonly min: readonly number[];
  readonly max: readonly number[];
}

export interface Copy {
  readonly balances: ReadonlyMap<number, Balance>;
  /** The accounts that have the reminder which every account sets. */
  readonly reminded: ReadonlySet<number>;
}

const add = (values: number[], id: number, amount: number): void =>
  void (values[id] = (values[id] ?? 0) + amount);

export class Books {
  readonly ids: readonly number[];
  readonly noteBytes: number;
  readonly unacknowledged: Set<Payment> = new Set();
  readonly #sent: number[];
  readonly #acknowledged: number[];
  readonly #cents: number[];

  constructor(accounts: number, noteBytes: number) {
    this.ids = Array.from({ length: accounts }, (_, id) => id);
    this.noteBytes = noteBytes;
    this.#sent = this.ids.map(() => 0);
    this.#acknowledged = [...this.#sent];
    this.#cents = [...this.#sent];
  }

  send(payment: Payment): void {
    this.unacknowledged.add(payment);
    add(this.#sent, payment.id, 1);
  }

  acknowledge(payment: Payment): void {
    this.unacknowledged.delete(payment);
    add(this.#acknowledged, payment.id, 1);
    add(this.#cents, payment.id, payment.kind === 'transfer' ? -1 : 1);
    if (payment.kind === 'transfer') add(this.#cents, payment.to, 1);
  }

  /** Returns an account's balance after all acknowledged payments have taken their full effect. */
  balanceOf(id: number): Balance {
    return { calls: this.#acknowledged[id] ?? 0, cents: this.#cents[id] ?? 0, noteBytes: this.noteBytes };
  }

  /** A copy has every call that was acknowledged before it started, and none that was sent after it ended. */
  async boundsDuring(makeCopy: () => Promise<unknown>): Promise<CallBounds> {
    const min = [...this.#acknowledged];
    await makeCopy();
    return { min, max: [...this.#sent] };
  }

  checkCopy(name: string, { balances, reminded }: Copy, bounds: CallBounds): Violation[] {
    const problemOf = (id: number): string | undefined => {
      const [balance, min = 0, max = 0] = [balances.get(id), bounds.min[id], bounds.max[id]];
      if (balance?.noteBytes !== this.noteBytes) return 'lacks its state';
      if (balance.calls < min || balance.calls > max)
        return `has ${balance.calls} calls, not ${min} to ${max}`;
      return reminded.has(id) ? undefined : 'lacks its reminder';
    };
    return this.ids.flatMap((id) => {
      const problem = problemOf(id);
      return problem === undefined
        ? []
        : { rule: 'incomplete', details: `in ${name}, account ${id} ${problem}` };
    });
  }
}
