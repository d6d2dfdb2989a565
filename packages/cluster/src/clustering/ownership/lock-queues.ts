// The holder and the waiters of each distributed lock. This is part of the shard table, so a host's lease
// covers both its shards and its locks. It has no I/O.

/** One request for a lock. */
export interface LockClaim {
  readonly host: number;
  /** The request's sequence number within the host's process. */
  readonly ticket: number;
}

export interface LockHolder extends LockClaim {
  /** The fencing token, which is higher than that of every previous holder of the lock. */
  readonly token: number;
}

interface LockQueue {
  token: number;
  /** The requests for the lock, in queue order. The first one holds the lock. */
  readonly claims: Map<string, LockClaim>;
}

/** The lock queues as they are stored in a snapshot. */
export type SerializedLockQueues = readonly (readonly [
  name: string,
  token: number,
  claims: readonly (readonly [host: number, ticket: number])[],
])[];

export interface LockEvents {
  /** Called when a lock gets a new holder. */
  readonly onHolderChanged: (name: string) => void;
  /** Called when a lock request is queued behind other requests for the same lock. */
  readonly onClaimQueued: (name: string, claim: LockClaim) => void;
}

/** The maximum number of held and waiting lock requests in the whole cluster. */
export const lockRequestsMax = 10_000;

export class LockQueues {
  readonly #queues = new Map<string, LockQueue>();
  readonly #events: LockEvents;
  #size = 0;

  constructor(events: LockEvents) {
    this.#events = events;
  }

  /** The number of held and waiting requests across all locks. */
  get size(): number {
    return this.#size;
  }

  holderOf(name: string): LockHolder | undefined {
    const queue = this.#queues.get(name);
    const [first] = queue?.claims.values() ?? [];
    return queue && first && { ...first, token: queue.token };
  }

  /**
   * Appends a request to a lock's queue. A request that is already queued keeps its position. Returns false
   * if `lockRequestsMax` has been reached.
   * @param index - The current log index, which becomes the fencing token if the request gets the lock. Log
   * indexes always increase, so no counter has to be stored for a free lock.
   */
  add(name: string, { host, ticket }: LockClaim, index: number): boolean {
    const queue = this.#queues.get(name) ?? { token: index, claims: new Map<string, LockClaim>() };
    const key = toClaimKey({ host, ticket });
    if (queue.claims.has(key)) return true;
    if (this.#size >= lockRequestsMax) return false;
    this.#size += 1;
    this.#queues.set(name, queue);
    queue.claims.set(key, { host, ticket });
    if (queue.claims.size === 1) this.#events.onHolderChanged(name);
    else this.#events.onClaimQueued(name, { host, ticket });
    return true;
  }

  /**
   * Removes a request, whether it holds the lock or is waiting.
   * @param index - The current log index, which becomes the fencing token of the next holder.
   */
  remove(name: string, claim: LockClaim, index: number): void {
    this.#removeClaims(name, [claim], index);
  }

  /**
   * Removes all lock requests of a host that has been removed from the table.
   * @param index - The current log index, which becomes the fencing token of the next holders.
   */
  removeHost(host: number, index: number): void {
    for (const [name, { claims }] of [...this.#queues])
      this.#removeClaims(
        name,
        [...claims.values()].filter((claim) => claim.host === host),
        index,
      );
  }

  serialize(): SerializedLockQueues {
    return [...this.#queues].map(([name, { token, claims }]) => [
      name,
      token,
      [...claims.values()].map(({ host, ticket }) => [host, ticket] as const),
    ]);
  }

  restore(queues: SerializedLockQueues): void {
    this.#queues.clear();
    this.#size = 0;
    for (const [name, token, serialize] of queues) {
      const claims = new Map(
        serialize.map(([host, ticket]) => [toClaimKey({ host, ticket }), { host, ticket }]),
      );
      this.#queues.set(name, { token, claims });
      this.#size += claims.size;
    }
    for (const [name, , claims] of queues) {
      this.#events.onHolderChanged(name);
      for (const [host, ticket] of claims.slice(1)) this.#events.onClaimQueued(name, { host, ticket });
    }
  }

  #removeClaims(name: string, removed: readonly LockClaim[], index: number): void {
    const queue = this.#queues.get(name);
    const before = this.holderOf(name);
    if (queue === undefined || before === undefined) return;
    for (const claim of removed) if (queue.claims.delete(toClaimKey(claim))) this.#size -= 1;
    if (queue.claims.size === 0) this.#queues.delete(name);
    else if (!queue.claims.has(toClaimKey(before))) {
      queue.token = index;
      this.#events.onHolderChanged(name);
    }
  }
}

const toClaimKey = ({ host, ticket }: LockClaim): string => `${host}/${ticket}`;
