// Sends query requests to the owners of an entity type's shards. A node whose release doesn't support queries
// is never asked, because it would treat the request as a message and activate an entity.

import { ActorError, type ActorRef, type AskOptions, isActorError, type NodeId } from '@actor/core';
import { EntityProtocol, shardOf } from '@actor/core/internal';
import { decodeJson, type Request, encodeJson } from './request.ts';

export interface ShardOwnersOptions {
  readonly kind: string;
  /** Returns the shard count, or undefined while no node is known to host the entity type. */
  readonly shards: () => number | undefined;
  readonly ownerOf: (shard: number) => NodeId | undefined;
  /** Returns whether the node is known to run a release without queries. */
  readonly lacksQuerySupport: (nodeId: NodeId) => boolean;
  readonly refOf: (id: string) => ActorRef;
}

export class ShardOwners {
  readonly #options: ShardOwnersOptions;

  constructor(options: ShardOwnersOptions) {
    this.#options = options;
  }

  /**
   * Returns the shards grouped by owner.
   * @throws {@link ActorError} ACTOR_SHARD_MOVING while any shard has no owner.
   */
  shardsByOwner(): readonly (readonly number[])[] {
    const { kind, shards, ownerOf } = this.#options;
    const byOwner = new Map<NodeId | undefined, number[]>();
    for (let shard = 0, total = shards() ?? 0; shard < total; shard += 1) {
      const owner = ownerOf(shard);
      if (byOwner.get(owner)?.push(shard) === undefined) byOwner.set(owner, [shard]);
    }
    if (byOwner.size === 0 || byOwner.has(undefined)) throw shardsMovingError(kind);
    return [...byOwner.values()];
  }

  /** Returns the nodes that currently own a shard and support queries. */
  queryableOwners(): readonly NodeId[] {
    return this.#ownerNodes().filter((nodeId) => !this.#options.lacksQuerySupport(nodeId));
  }

  get hasOwnerWithoutQueries(): boolean {
    return this.#ownerNodes().some((nodeId) => this.#options.lacksQuerySupport(nodeId));
  }

  #ownerNodes(): readonly NodeId[] {
    const { shards, ownerOf } = this.#options;
    return [...new Set(Array.from({ length: shards() ?? 0 }, (_, shard) => ownerOf(shard) ?? []).flat())];
  }

  /** Returns whether the entity's owner runs a release without queries. */
  lacksQuerySupport(id: string): boolean {
    const { shards, ownerOf, lacksQuerySupport } = this.#options;
    const owner = ownerOf(shardOf(id, shards() ?? 1));
    return owner !== undefined && lacksQuerySupport(owner);
  }

  /**
   * Returns an entity id that maps to one of the given shards, so that a request can be routed to their
   * owner. The entity doesn't have to exist.
   */
  findIdRoutedToShards(shards: readonly number[]): string {
    const [wanted, total] = [new Set(shards), this.#options.shards()];
    if (total === undefined || !shards.some((shard) => shard < total)) return '0';
    let number = 0;
    while (!wanted.has(shardOf(`${number}`, total))) number += 1;
    return `${number}`;
  }

  /**
   * Returns an id whose owner can answer queries, if there is such an owner.
   * @param random - a number from 0 to 1, which spreads the queries over the owners
   */
  pickIdOfQueryableOwner(random: number): string {
    const { shards, ownerOf, lacksQuerySupport } = this.#options;
    for (let step = 0, total = shards() ?? 0; step < total; step += 1) {
      const shard = (Math.floor(random * total) + step) % total;
      const owner = ownerOf(shard);
      if (owner !== undefined && !lacksQuerySupport(owner)) return this.findIdRoutedToShards([shard]);
    }
    return '0';
  }

  /** Sends a request to the owner of the id. */
  async ask(id: string, request: Request, options?: AskOptions): Promise<unknown> {
    const { kind, refOf } = this.#options;
    if (this.lacksQuerySupport(id)) throw olderReleaseError(kind);
    try {
      return decodeJson(await refOf(id).as(EntityProtocol).ask.$query(encodeJson(request), options));
    } catch (error) {
      throw isActorError(error, 'ACTOR_UNKNOWN_MESSAGE') ? olderReleaseError(kind, error) : error;
    }
  }
}

export const shardsMovingError = (kind: string): ActorError =>
  new ActorError(
    'ACTOR_SHARD_MOVING',
    `Shards of "${kind}" are moving or have no owner yet. Retry shortly.`,
    {
      details: { kind, isMoving: true },
    },
  );

function olderReleaseError(kind: string, cause?: ActorError): ActorError {
  const why = `Entities of "${kind}" are on a node whose release of @actor/cluster does not support queries. Retry after that node has been upgraded.`;
  return new ActorError('ACTOR_SHARD_MOVING', why, { cause, details: { kind } });
}
