// Connects the WebSockets of one node to their entities. Sockets of the same entity share a link.

import { type ActorRef, type Logger, type Runtime, withHeaders } from '@actor/core';
import { type ClientSocket, Connection } from './connection.ts';
import { defaultLimits, type SocketLimits } from './limits.ts';
import { Link } from './link.ts';
import type { SocketProtocol } from './messages.ts';
import { ReceiveBudget } from './receive-budget.ts';

/** The entity of a socket, and its authenticated user. */
export interface SocketTarget {
  /** A ref without headers, because its link serves other users too. */
  readonly entity: ActorRef<SocketProtocol>;
  /** Becomes the `subject` header of the entity's `open`, `frame` and `close`. */
  readonly subject: string;
  /** The time at which the user's credentials expire, and the socket is closed with 4401. */
  readonly expiresAtMs?: number | undefined;
}

export class Bridge {
  readonly connections = new Set<Connection>();
  readonly budget: ReceiveBudget;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #limits: SocketLimits;
  readonly #links = new Map<string, Link>();
  #nextNumber = 0;

  constructor(runtime: Runtime, logger: Logger, limits: Partial<SocketLimits> = {}) {
    this.#runtime = runtime;
    this.#logger = logger;
    this.#limits = { ...defaultLimits, ...limits };
    this.budget = new ReceiveBudget(this.#limits.receivedMaxBytes, logger);
  }

  connect(client: ClientSocket, { entity, subject, expiresAtMs = Infinity }: SocketTarget): void {
    const link = this.#links.get(entity.address) ?? this.#openLink(entity);
    const number = this.#nextNumber++;
    const connection: Connection = new Connection({
      client,
      entity: withHeaders(entity, { subject }),
      expiresAtMs,
      link,
      number,
      budget: this.budget,
      limits: this.#limits,
      runtime: this.#runtime,
      logger: this.#logger,
      onEnd: () => this.connections.delete(connection),
    });
    this.connections.add(connection);
    link.add(number, connection);
  }

  #openLink(entity: ActorRef<SocketProtocol>): Link {
    const { address } = entity;
    const id = Buffer.from(this.#runtime.randomBytes(12)).toString('base64url');
    const link = new Link(id, entity, this.#runtime, (error) => {
      this.#links.delete(address);
      if (error !== undefined)
        this.#logger.info(
          { entity: address, err: error },
          'closed the sockets of an entity, because its link ended',
        );
    });
    this.#links.set(address, link);
    return link;
  }
}
