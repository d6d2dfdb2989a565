// The protocol and the topics of the simulated application. Every schema turns euros into cents, so a value shows how often its schema ran.
import { ask, protocol, stream, tell, topic } from '@actor/core';
import { z } from 'zod';

const amount = z.number().transform((euros) => 100 * euros);
/** Every amount starts as one euro. */
export const oneEuro = 1;
export const oneEuroInCents = 100;

const payment = z.object({ id: z.string(), amount });
export type Payment = z.infer<typeof payment>;

/** Each user has one account. The gateway chooses it by the subject, so the client never names it. */
export const Account = protocol('account', {
  pay: ask(payment, z.object({ owner: z.string(), amount })),
  tip: tell(payment),
  statements: stream(
    z.object({ after: z.number(), amount }),
    z.object({ owner: z.string(), n: z.number(), requested: z.number(), amount }),
  ),
});

const price = z.object({ publisher: z.string(), n: z.number(), amount });
export type Price = z.infer<typeof price>;

/** Values are published until the end of the run. */
export const busyTopic = topic('busy', price);
/** The last value is published while faults still happen, so no later value can reveal a gap. */
export const quietTopic = topic('quiet', price);
export const topics = [busyTopic, quietTopic];
