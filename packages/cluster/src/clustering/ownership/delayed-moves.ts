// Tracks this node's shards whose move to another node is delayed until their running handlers finish.
//
// If the target of a move leaves the cluster, the shard table gives the shard a new epoch. A new epoch
// normally stops the shard's entities, which would abort the very handlers that the move is waiting for. The
// owner therefore keeps using the old epoch until it gives up the shard. This is safe, because no other node
// can own the shard until this host has given it up or has been removed from the table.

export interface DelayedMove {
  /** This node's host id in the shard table. */
  readonly host: number;
  /** The epoch in which the shard's entities run. */
  readonly epoch: number;
  /**
   * True while the move is suspended, so that the shard handles new messages normally instead of buffering
   * them.
   */
  readonly isPostponed: boolean;
}

export class DelayedMoves {
  /** The delayed moves by shard, with at most one entry for each shard. */
  readonly #moves = new Map<string, DelayedMove>();

  /**
   * Returns the shard's delayed move. Returns undefined if there is none, or if it dates from an earlier
   * registration of this node, which had a different host id.
   */
  get(type: string, shard: number, host: number): DelayedMove | undefined {
    const move = this.#moves.size === 0 ? undefined : this.#moves.get(`${type}/${shard}`);
    return move?.host === host ? move : undefined;
  }

  set(type: string, shard: number, move: DelayedMove): void {
    this.#moves.set(`${type}/${shard}`, move);
  }

  delete(type: string, shard: number): void {
    this.#moves.delete(`${type}/${shard}`);
  }
}
