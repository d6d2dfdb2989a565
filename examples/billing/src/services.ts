// The application's I/O. `main.ts` passes the real services, and the tests pass fakes.

import type { Postgres } from '@actor/postgres';
import type { Invoice, Message } from './protocols.ts';

type Payment = { id: string; status: 'succeeded' | 'processing' } | { status: 'declined' };

export interface Services {
  db: Pick<Postgres, 'onCommit'>;
  /** Charges a card at most once for each key. */
  charge: (invoice: Invoice, card: string, key: string) => Promise<Payment>;
  /** Sends a POST request, and returns the status of the response. */
  post: (
    url: string,
    request: { headers: Record<string, string>; body: string; signal: AbortSignal },
  ) => Promise<number>;
  /** Returns the next page of a tenant's messages after a sequence number. */
  messages: (tenant: string, after: number) => Promise<Message[]>;
}
