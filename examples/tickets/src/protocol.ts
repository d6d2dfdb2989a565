// The messages of the shop. Those that clients send have schemas. The others are internal.

import { ask, protocol, refusals, tell, type Undelivered, view } from '@actor/core';
import { runProtocol } from '@actor/workflow';
import { z } from 'zod';

export const showIds = new Set(['gala']);
export const seatCount = 2_000;
export const heldSeatsMax = 8;
export const seatCents = 2_000;
export const holdMs = 10 * 60_000;

const Id = z.string().regex(/^\w[\w@.|+-]{0,127}$/);
const ShowId = z.string().refine((id) => showIds.has(id));
const Seat = z.int().min(0).lt(seatCount);
const Cents = z.int().positive().max(100_000);

export const Wallet = protocol('wallet', {
  topUp: ask(Cents, z.int()),
  balance: ask(z.void(), z.int()),
  give: ask(z.object({ to: Id, cents: Cents }), z.void(), refusals<{ tooLow: void }>()),
  receive: tell<number, { notOpen: void }>(),
  takeBack: tell<Undelivered<number, { notOpen: void }>>(),
  pay: ask<number, number, { tooLow: void }>(),
  refund: ask<number>(),
});

export type Claim = { holdId: number; buyer: string };

export const Show = protocol('show', {
  hold: ask(z.array(Seat).min(1).max(heldSeatsMax), z.int(), refusals<{ taken: void; tooMany: void }>()),
  seats: view(undefined, z.array(z.enum(['free', 'held', 'sold']))),
  price: ask<Claim, number, { noSuchHold: void }>(),
  sell: ask<Claim, void, { noSuchHold: void }>(),
  isSold: ask<Claim, boolean>(),
  release: ask<number>(),
  expire: tell(),
});

export const Purchase = protocol('purchase', {
  run: ask(z.object({ showId: ShowId, holdId: z.int() }), z.enum(['sold', 'too little money'])),
});
export const PurchaseRun = runProtocol(Purchase); // the purchase as browsers see it
