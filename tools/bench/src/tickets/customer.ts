// A customer with a connection of their own, who makes the calls that the tutorial's page makes.
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, reliable } from '@actor/client';
import type { ActorError } from '@actor/core';
import { type PurchaseRun, seatCents, type Show, type Wallet } from 'example-tickets/dist/protocol.js';
import type { Halls } from './halls.ts';

/** What the customers have seen so far. A call is rejected if it is certain not to have run. */
export type Counts = Record<'purchases' | 'rejected' | 'unknown', number>;

export interface Shop {
  readonly halls: Halls;
  readonly counts: Counts;
}

/** The options of the calls that are not part of a rush. */
export const patiently = { timeoutMs: 120_000 };
const topUpCents = 100_000;
const clicksMax = 100;
const clickIntervalMs = 1_000;

export class Customer {
  readonly #client: Client;
  readonly #shop: Shop;
  #cents = 0;

  constructor(client: Client, shop: Shop) {
    this.#client = client;
    this.#shop = shop;
  }

  async topUp(): Promise<void> {
    await reliable(this.#client.ref<typeof Wallet>('wallet')).ask.topUp(topUpCents, patiently);
    this.#cents += topUpCents;
  }

  /** Asks for a seat, and leaves if that fails. A customer who has a hold clicks Buy until the seat is sold. */
  async visit(timeoutMs: number): Promise<void> {
    if (this.#cents < seatCents) await this.topUp();
    const { halls, counts } = this.#shop;
    const { sale, seat } = halls.takeSeat();
    const show = reliable(this.#client.ref<typeof Show>('show', sale.showId));
    const holdId = await show.ask.hold([seat], { timeoutMs }).catch((error: ActorError) => {
      this.#countFailure(error);
      if (error.outcome === 'none') sale.freeSeats.push(seat);
    });
    if (holdId === undefined) return;
    await this.#buy({ showId: sale.showId, holdId }, timeoutMs);
    counts.purchases += 1;
    sale.soldSeats.add(seat);
    this.#cents -= seatCents;
  }

  /** Throws unless the wallet holds exactly what the replies to this customer imply. */
  async checkWallet(): Promise<void> {
    const cents = await this.#client.ref<typeof Wallet>('wallet').ask.balance(undefined, patiently);
    if (cents !== this.#cents) throw new Error(`A wallet holds ${cents} cents instead of ${this.#cents}.`);
  }

  async #buy(order: { showId: string; holdId: number }, timeoutMs: number): Promise<void> {
    const purchase = reliable(this.#client.ref<typeof PurchaseRun>('purchase'));
    for (let click = 0; click < clicksMax; click += 1) {
      const reply = await purchase.ask
        .run(order, { timeoutMs })
        .catch((error: ActorError) => this.#countFailure(error));
      if (reply === 'sold') return;
      if (reply !== undefined) throw new Error(`A customer with ${this.#cents} cents was told "${reply}".`);
      await pause(clickIntervalMs);
    }
    throw new Error(`A purchase failed ${clicksMax} times.`);
  }

  /** Throws the error unless overload can explain it. */
  #countFailure(error: ActorError): void {
    if (!error.retryable) throw error;
    this.#shop.counts[error.outcome === 'none' ? 'rejected' : 'unknown'] += 1;
  }
}
