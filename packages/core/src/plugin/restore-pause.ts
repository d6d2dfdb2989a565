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
 * Pauses the node until the pause is not held any more. A plugin calls it before it serves any data of a restored
 * database, and may call it again with the same object.
 */
export type OnRestored = (pause: RestorePause) => void;
