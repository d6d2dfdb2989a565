// What a server for web clients must be able to do to take part: each client follows one topic.
import type { Server } from 'node:http';

export interface Price {
  readonly cents: number;
  readonly name: string;
}

interface Serving {
  /** To all clients. */
  publish(price: Price): void;
  clients(): number;
}

export interface Contender {
  serve(server: Server): Promise<Serving>;
  /** Resolves, when the client would hear the next price, to what closes it. */
  join(url: string, user: string, hear: (price: Price) => void): Promise<() => unknown>;
}
