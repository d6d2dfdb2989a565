// Connects the WebSockets of one node to their entities. Sockets of the same entity share a link.

import { type ActorRef, type Logger, type Runtime, withHeaders } from '@actor/core';
import { type ClientOptions, type ClientSocket, Connection } from './connection.ts';
import { type SettledLimits, type SocketLimits, socketLimitsTable } from './limits.ts';
import { Link } from './link.ts';
import type { SocketProtocol } from './messages.ts';
import { ReceiveBudget } from './receive-budget.ts';

/** The entity of a socket, and its authenticated user. */
export interface SocketTarget extends ClientOptions {
  /** A ref without headers, because its link serves other users too. */
  readonly entity: ActorRef<SocketProtocol>;
  /** Becomes the `subject` header of the entity's `open`, `frame` and `close`. */
  readonly subject: string;
  /** The subprotocol to confirm, which becomes the `protocol` header. A client that hasn't offered it gets the status 400. */
  readonly protocol?: string | undefined;
}

export class Bridge {
  readonly connections = new Set<Connection>();
  readonly budget: ReceiveBudget;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #limits: SettledLimits;
  readonly #links = new Map<string, Link>();
  #nextNumber = 0;

  constructor(runtime: Runtime, logger: Logger, limits?: SocketLimits) {
    this.#runtime = runtime;
    this.#logger = logger;
    this.#limits = socketLimitsTable.read(limits);
    this.budget = new ReceiveBudget(this.#limits.receivedMaxBytes, logger);
  }

  connect(client: ClientSocket, { entity, subject, protocol, ...options }: SocketTarget): Connection {
    const link = this.#links.get(entity.address) ?? this.#openLink(entity);
    const number = this.#nextNumber++;
    const connection: Connection = new Connection({
      ...options,
      client,
      entity: withHeaders(entity, { subject, ...(protocol && { protocol }) }),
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
    return connection;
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
