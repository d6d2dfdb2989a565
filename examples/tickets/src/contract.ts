// The protocols of the shop. Messages that clients send have schemas. The others are internal.

import { ask, protocol, refusals, tell, view } from '@actor/core';
import { runProtocol } from '@actor/workflow';
import { z } from 'zod';

export const seatCount = 8;
export const seatCents = 2_000;
export const holdMs = 10 * 60_000;

const Seat = z.int().min(0).lt(seatCount);
const ShowId = z.string().regex(/^[\w-]{1,64}$/); // an invalid entity id would make a purchase stuck

export interface Claim {
  readonly holdId: number;
  readonly buyer: string;
}

export const Show = protocol('show', {
  /** Holds seats for the caller, and returns the id of the hold. */
  hold: ask(z.array(Seat).min(1).max(seatCount), z.int(), refusals<{ taken: void }>()),
  seats: view(undefined, z.array(z.enum(['free', 'held', 'sold']))),
  price: ask<Claim, number, { noSuchHold: void }>(),
  sell: ask<Claim, void, { noSuchHold: void }>(),
  release: ask<number>(),
  expire: tell(),
});

export const Wallet = protocol('wallet', {
  /** Adds play money, and returns the new balance. */
  topUp: ask(z.int().positive().max(100_000), z.int()),
  balance: ask(z.void(), z.int()),
  pay: ask<number, void, { tooLow: void }>(),
  refund: ask<number>(),
});

export const Purchase = protocol('purchase', {
  run: ask(z.object({ showId: ShowId, holdId: z.int() }), z.enum(['sold', 'too little money'])),
});

export const PurchaseRun = runProtocol(Purchase);
