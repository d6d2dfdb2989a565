// Hands out seats so that no two customers want the same one. When a hall is sold out, its next show goes on sale.
import { seatCount } from 'example-tickets/dist/protocol.js';

export const showsMax = 10_000;
export const showIdOf = (number: number): string => `show-${number}`;

export interface Sale {
  readonly showId: string;
  /** The seats that are certain to be free, and that no customer is asking for. */
  readonly freeSeats: number[];
  /** The seats whose buyers were told "sold". */
  readonly soldSeats: Set<number>;
}

export class Halls {
  /** The sales of all shows so far. */
  readonly sales: Sale[] = [];
  readonly #current: Sale[];
  readonly #onSale: (hall: number, sale: Sale) => void;
  #lastHall = 0;

  constructor(count: number, onSale: (hall: number, sale: Sale) => void) {
    this.#onSale = onSale;
    this.#current = Array.from({ length: count }, (_, hall) => this.#openSale(hall));
  }

  /** Takes a free seat from each hall in turn. */
  takeSeat(): { readonly sale: Sale; readonly seat: number } {
    const hall = (this.#lastHall = (this.#lastHall + 1) % this.#current.length);
    for (;;) {
      const sale = this.#current[hall];
      const seat = sale?.freeSeats.pop();
      if (sale !== undefined && seat !== undefined) return { sale, seat };
      this.#current[hall] = this.#openSale(hall);
    }
  }

  #openSale(hall: number): Sale {
    const freeSeats = Array.from({ length: seatCount }, (_, seat) => seat);
    const sale = { showId: showIdOf(this.sales.length), freeSeats, soldSeats: new Set<number>() };
    this.sales.push(sale);
    this.#onSale(hall, sale);
    return sale;
  }
}
