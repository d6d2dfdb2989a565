// The gateway through which the clients of the fixtures reach halls and bookings. A token is the name of a user.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gateway } from '@actor/gateway';
import { runProtocol } from '@actor/workflow';
import { Booking, Hall } from './bookings.ts';
import type { TheaterNode } from './deployment.ts';

export const BookingRun = runProtocol(Booking);

/** Serves a gateway on the loopback interface for the duration of `use`. */
export async function withBoxOffice<T>(
  { cluster, halls, bookings }: TheaterNode,
  use: (origin: string) => Promise<T>,
): Promise<T> {
  const web = gateway({ authenticate: ({ token = '' }) => ({ subject: token }) });
  web.expose(Hall, { messages: ['sell'], to: ({ key }) => halls.get(key) });
  web.expose(BookingRun, {
    messages: ['run', 'start', 'cancel', 'retry', 'note', 'quote'],
    to: ({ key }) => bookings.get(key),
  });
  const server = createServer();
  web.attach(server);
  await Promise.all([cluster.open(web), once(server.listen(0, '127.0.0.1'), 'listening')]);
  try {
    return await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close().closeAllConnections();
  }
}
