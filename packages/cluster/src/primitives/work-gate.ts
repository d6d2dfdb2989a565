// The switch that all background work of a node checks before it starts. `node/pause.ts` operates it.

import type { Unsubscribe } from '@actor/core';

/**
 * Tells whether a node may start work that no caller has asked for, such as a reminder or a workflow step.
 * The gate is closed while the cluster is paused, and for a moment at startup, until the node has learned
 * from its peers whether the cluster is paused.
 */
export interface WorkGate {
  readonly isOpen: boolean;
  /** True if the gate is closed because the cluster is paused. */
  readonly isPaused: boolean;
  /** Calls the listener each time that the gate opens. */
  onOpen(listener: () => void): Unsubscribe;
}
