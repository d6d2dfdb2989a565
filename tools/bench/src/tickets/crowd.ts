// The shop's users: customers who buy seats, and open pages that show a seat map.
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, connect } from '@actor/client';
import { live } from '@actor/client/live';
import type { Show } from 'example-tickets/dist/protocol.js';
import { WebSocket } from 'ws';
import { pollUntil } from '../poll.ts';
import { type Counts, Customer, patiently, type Shop } from './customer.ts';
import { Halls, type Sale } from './halls.ts';

interface Page {
  readonly client: Client;
  isUpToDate?: () => boolean;
  unsubscribe?: () => void;
}

const pageCount = 100;
/** The number of customers at a time that keeps the nodes busy without overloading them. */
const concurrency = 128;

const seatMapOf = (client: Client, { showId }: Sale) => live(client.ref<typeof Show>('show', showId)).seats();
const matches = (seats: readonly string[] | undefined, { soldSeats }: Sale): boolean =>
  seats?.every((status, seat) => (status === 'sold') === soldSeats.has(seat)) === true;

export class Crowd {
  readonly counts: Counts = { purchases: 0, rejected: 0, unknown: 0 };
  readonly #urls: readonly string[];
  readonly #clients: Client[] = [];
  readonly #pages: readonly Page[];
  readonly #shop: Shop;
  readonly #rushVisits: Promise<unknown>[] = [];
  readonly #idleCustomers: Customer[] = [];

  constructor(urls: readonly string[], shows: number) {
    this.#urls = urls;
    this.#pages = Array.from({ length: pageCount }, () => ({ client: this.#connect() }));
    const halls = new Halls(shows, (hall, sale) => {
      for (const page of this.#pages.filter((_, at) => at % shows === hall)) {
        const seatMap = seatMapOf(page.client, sale);
        page.unsubscribe?.();
        page.unsubscribe = seatMap.subscribe(() => {});
        page.isUpToDate = () => matches(seatMap.current.value, sale);
      }
    });
    this.#shop = { halls, counts: this.counts };
  }

  /** Connects customers and fills their wallets, until there are at least `count`. */
  async growTo(count: number): Promise<void> {
    while (this.#idleCustomers.length < count) {
      const batch = Array.from({ length: concurrency }, () => new Customer(this.#connect(), this.#shop));
      await Promise.all(batch.map((customer) => customer.topUp()));
      this.#idleCustomers.push(...batch);
    }
  }

  /** Starts a visit whenever one ends, until the signal aborts. */
  async runClosedLoop(signal: AbortSignal): Promise<void> {
    const visitRepeatedly = async (): Promise<void> => {
      while (!signal.aborted) await this.#visit(patiently.timeoutMs);
    };
    await Promise.all(Array.from({ length: concurrency }, visitRepeatedly));
  }

  /** Starts visits at a fixed rate, whatever the replies, until the signal aborts. */
  async runOpenLoop(perSecond: number, timeoutMs: number, signal: AbortSignal): Promise<void> {
    const errors: unknown[] = [];
    const startMs = performance.now();
    while (!signal.aborted) {
      const dueCount = ((performance.now() - startMs) * perSecond) / 1_000;
      while (this.#rushVisits.length < dueCount)
        this.#rushVisits.push(this.#visit(timeoutMs).catch((error: unknown) => errors.push(error)));
      await pause(5);
    }
    await this.untilPresentCustomersLeave();
    if (errors.length > 0) throw new Error(`${errors.length} visits failed.`, { cause: errors[0] });
  }

  /** Resolves when the visits that the open loop has started so far have ended. */
  async untilPresentCustomersLeave(): Promise<void> {
    await Promise.all(this.#rushVisits);
  }

  /** Throws unless every wallet, show and open page agrees with what the customers were told. */
  async checkBooks(): Promise<void> {
    const customers = this.#idleCustomers;
    for (let from = 0; from < customers.length; from += concurrency)
      await Promise.all(customers.slice(from, from + concurrency).map((customer) => customer.checkWallet()));
    for (const sale of this.#shop.halls.sales) {
      if (!matches(await seatMapOf(this.#connect(), sale).get(patiently), sale))
        throw new Error(`The sold seats of ${sale.showId} are not those that the customers bought.`);
    }
    await pollUntil('every page to show the sold seats', () =>
      this.#pages.every((page) => page.isUpToDate?.()),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  /** A new customer arrives if all others are busy, so that slow replies never reduce the load. */
  async #visit(timeoutMs: number): Promise<void> {
    const customer = this.#idleCustomers.shift() ?? new Customer(this.#connect(), this.#shop);
    await customer.visit(timeoutMs);
    this.#idleCustomers.push(customer);
  }

  #connect(): Client {
    const number = this.#clients.length;
    const url = this.#urls[number % this.#urls.length] ?? '';
    const client = connect({ url, token: `user-${number}`, WebSocket });
    this.#clients.push(client);
    return client;
  }
}
