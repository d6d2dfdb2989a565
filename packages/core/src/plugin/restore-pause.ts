// The pause that a restored database holds. Each node reads it from its own database, and never from a peer, so a node
// on a copy can't pause the cluster of the original.

/** The record in a shared database that says whether the cluster must stay paused after a restore. */
export interface RestorePause {
  /** Resolves with true until any node has called `end`. */
  isHeld(): Promise<boolean>;
  /** Ends the pause for all nodes. It is safe to repeat. */
  end(): Promise<void>;
}

/**
 * Reads the record, and pauses the node for as long as it is held. A plugin awaits this before it serves any data of
 * the database, and may call it again with the same object. Rejects if the record can't be read.
 */
export type CheckRestore = (pause: RestorePause) => Promise<void>;
