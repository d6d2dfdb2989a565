// Defines a snapshot of a state store: its read methods, fixed at one moment. An export reads one, so that its file
// shows that moment although entities keep writing. `stateSnapshotSuite` in `@actor/core/testkit` tests an implementation.

import { ActorError } from '../errors.ts';
import type { StateIndex } from './state-index.ts';
import type { StateItems } from './state-items.ts';
import type { StateQueue } from './state-queue.ts';
import type { StateStore, StoredState } from './state-store.ts';

/**
 * A read-only view of a store. An implementation must guarantee:
 *
 * - **All reads show the same moment**, at which each write is either complete or absent. It includes every write that
 *   was acknowledged before `snapshot()` was called, and none that starts after that call has resolved.
 * - **It delays no write**, and doesn't keep the store from stopping.
 * - **Reads reject** after `release()` and after the store has stopped.
 *
 * It has each optional member that its store has. Methods may be called concurrently.
 * @experimental
 */
export interface StateSnapshot {
  /**
   * The store whose reads this snapshot fixes. The cluster ignores the snapshot of another store, because a wrapper
   * that merely passes `snapshot` on would be bypassed.
   */
  readonly store: StateStore;
  read(key: string): Promise<StoredState>;
  readonly index?: Pick<StateIndex, 'keys' | 'due' | 'tombstones' | 'otherKinds'> | undefined;
  readonly queue?: Pick<StateQueue, 'read' | 'heads'> | undefined;
  readonly items?: Pick<StateItems, 'range'> | undefined;
  readonly eventsOf?: StateStore['eventsOf'];
  /** Frees what the snapshot holds. It can be called repeatedly, and never rejects. */
  release(): Promise<void>;
}

/** Creates the error for a read from a snapshot that has been released. @experimental */
export const snapshotReleased = (): ActorError =>
  new ActorError('ACTOR_TERMINATED', 'The snapshot of the store has been released.', { outcome: 'none' });
