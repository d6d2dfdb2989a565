// A fake payment provider. Like a real one, it deduplicates requests by idempotency key.
// Unlike a real one, it keeps its records in the memory of one process.
// It declines the card "declined", and is down while the file `payments.down` exists.
// Pass your real provider in main.ts. The tests and rehearse.ts pass this fake.

import { existsSync } from 'node:fs';

export interface Charge {
  readonly id: string;
  readonly cents: number;
}

export type PaymentProvider = Pick<typeof payments, 'charge' | 'find' | 'refund'>;

const charges = new Map<string, Charge>();
const refunds = new Set<string>();

function assertAvailable(): void {
  if (payments.isDown()) throw new Error('The payment provider is unavailable.');
}

export const payments = {
  isDown: (): boolean => existsSync('payments.down'),

  async charge(cents: number, card: string | undefined, key: string): Promise<Charge | 'declined'> {
    assertAvailable();
    if (card === 'declined') return 'declined';
    if (!charges.has(key)) console.log(`Charged ${cents} cents (${key})`);
    const charge = { id: `charge-${key}`, cents };
    charges.set(key, charge);
    return charge;
  },

  /** Returns the charge that was made with this key, if there is one. */
  async find(key: string): Promise<Charge | undefined> {
    assertAvailable();
    return charges.get(key);
  },

  async refund(charge: Charge, key: string): Promise<void> {
    assertAvailable();
    if (!refunds.has(key)) console.log(`Refunded ${charge.cents} cents (${charge.id})`);
    refunds.add(key);
  },

  /** Clears all charges and refunds. Used by tests. */
  reset(): void {
    charges.clear();
    refunds.clear();
  },
};
