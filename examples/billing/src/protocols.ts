// The messages of the application. A tenant is a business that bills its customers here, and gets webhooks about them.

import { ask, protocol, refusals, type RunEnded, tell, view } from '@actor/core';
import { z } from 'zod';

const Id = z.string().regex(/^[\w-]{1,64}$/);

/** The fields of Stripe's events that the application uses. */
export type StripeEvent =
  | { type: 'card'; card: string; createdMs: number }
  | { type: 'settled'; invoice: string; payment: string; isPaid: boolean }
  | { type: 'refunded'; invoice: string; cents: number };

/** The id of a subscription is that of its customer at Stripe. */
export const Subscription = protocol('subscription', {
  create: ask(
    z.object({
      tenant: Id,
      cents: z.int32().positive(),
      centsPerUnit: z.int32().nonnegative().default(0),
      card: Id,
      trialEnd: z.iso.datetime(),
    }),
    z.void(),
    refusals<{ exists: void }>(),
  ),
  cancel: ask(),
  stripeEvent: ask<StripeEvent>(),
  activate: tell(),
  renew: tell(),
  declined: ask<string>(),
  collected: tell<RunEnded<'paid' | 'unpaid'>>(),
  card: view<void, string>(),
});

export const Meter = protocol('meter', {
  assign: ask(z.object({ customer: Id }), z.void()),
  /** `units` is the meter's whole reading at the time `at`. */
  record: ask(z.object({ units: z.int32().nonnegative(), at: z.iso.datetime() }), z.void()),
});

export type Invoice = { id: string; customer: string; cents: number };

/** The id of a run is that of its invoice. */
export const Collect = protocol('collect', {
  run: ask<Invoice, 'paid' | 'unpaid'>(),
  cardChanged: tell(),
  settled: tell<{ payment: string; isPaid: boolean }>(),
});

const Endpoint = z.object({
  url: z.url({ protocol: /^https?$/ }),
  secret: z.string().regex(/^whsec_[A-Za-z\d+/]{32}$/),
});
export type Endpoint = z.infer<typeof Endpoint>;

export const Tenant = protocol('tenant', {
  setEndpoint: ask(Endpoint.extend({ id: Id }), z.void()),
  removeEndpoint: ask<string>(),
  publish: tell<{ type: string; data: object }>(),
  endpoint: view<string, Endpoint | undefined>(),
});

/** One webhook. Each tenant's messages are numbered from 1. */
export type Message = { sequence: number; body: string };

export const Deliver = protocol('deliver', {
  run: ask<{ tenant: string; endpoint: string; message: Message }>(),
});

export const Replay = protocol('replay', {
  run: ask(z.object({ tenant: Id, endpoint: Id, after: z.int32() }), z.void()),
});
