// Tracks the entities whose stored state this application version can't read, for example after a rollback.
// Callers get an error; the count and the warning here are for operators.

import type { Logger, Runtime } from '@actor/core';
import { LogThrottle } from '@actor/core/plugin';

export interface UnreadableStatesOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Returns whether this node owns the shard and is not handing it over. */
  readonly isHere: (shard: number) => boolean;
}

/** The maximum number of entities that are tracked. */
const trackedEntitiesMax = 10_000;
/** The shortest time between two warnings. */
const warnIntervalMs = 60_000;

export class UnreadableStates {
  readonly #options: UnreadableStatesOptions;
  /** The shard of each unreadable entity, by id. */
  readonly #shardsByEntityId = new Map<string, number>();
  readonly #throttle: LogThrottle;

  constructor(options: UnreadableStatesOptions) {
    this.#options = options;
    this.#throttle = new LogThrottle(options.runtime, warnIntervalMs);
  }

  get count(): number {
    for (const [id, shard] of this.#shardsByEntityId)
      if (!this.#options.isHere(shard)) this.#shardsByEntityId.delete(id);
    return this.#shardsByEntityId.size;
  }

  add(id: string, shard: number, why: unknown): void {
    const { logger } = this.#options;
    if (this.#shardsByEntityId.size < trackedEntitiesMax) this.#shardsByEntityId.set(id, shard);
    const message =
      'this application version can’t read the stored state of some entities, and rejects their messages';
    this.#throttle.run('unreadable', () =>
      logger.warn({ err: why, entity: id, unreadable: this.count }, message),
    );
  }

  /** Stops tracking an entity, after its state has been read or deleted. */
  remove(id: string): void {
    this.#shardsByEntityId.delete(id);
  }
}
