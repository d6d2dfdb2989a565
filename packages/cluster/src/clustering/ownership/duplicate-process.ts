// Detects another process that runs under this node's id. The peers usually report such a process. But two
// processes that also share an address can't connect to each other, and then only the shard table shows both.
//
// The process with the lower incarnation number stops, but only if it has evidence that the other one is alive.
// A record in the table is no evidence. It may belong to a crashed predecessor whose clock was ahead, and that
// predecessor's registration may even reach the log after this process's own.

import type { Logger } from '@actor/core';
import type { Host } from './host.ts';

export interface DuplicateDetectorOptions {
  readonly host: Pick<Host, 'nodeId' | 'incarnation' | 'seat'>;
  /** Returns the hosts in this node's copy of the shard table. */
  readonly hosts: () => Iterable<Host>;
  /** Returns the longest lease that any host may hold, which is how long the leader waits to evict a host. */
  readonly longestLeaseMs: () => number;
  readonly logger: Logger;
  /** Called when another process has taken this node's id, so that this one must stop. It may be called repeatedly. */
  readonly onReplaced: (successor: Host) => void;
}

/**
 * The action that the records of other processes require from this one.
 * - `register`: register again, which shows an older process that this one is alive, or tests whether a newer one is.
 * - `rejoin`: take a new incarnation number. Another process has the same one, so the two would share a record.
 */
export type DuplicateAction = 'register' | 'rejoin' | undefined;

/** A host that one leader has not evicted within this many leases is renewing its lease, and so is alive. */
const conflictTimeoutInLeases = 4;

export class DuplicateDetector {
  readonly #options: DuplicateDetectorOptions;
  #supersedes = 0;
  /** The newer process that blocks this one's registration, and for how long it has done so in one term. */
  #conflict: { incarnation: number; term: number; waitedMs: number } | undefined;

  constructor(options: DuplicateDetectorOptions) {
    this.#options = options;
  }

  /** The value of {@link Host.supersedes} for the next registration. */
  get supersedes(): number {
    return this.#supersedes;
  }

  /**
   * Examines the table after a change, and calls `onReplaced` if a live process has replaced this one.
   * @param ownId - This incarnation's latest host id, even if it was evicted since. Undefined before it registers.
   */
  check(ownId: number | undefined): DuplicateAction {
    const { host: own, logger, onReplaced } = this.#options;
    let action: DuplicateAction;
    for (const other of this.#recordsOfThisNode()) {
      if (other.incarnation === own.incarnation) {
        if (other.seat?.process === own.seat?.process) continue;
        logger.warn({ address: other.origin }, 'another process has the same node id and start time');
        return 'rejoin';
      }
      if (other.incarnation < own.incarnation) {
        if (other.id > this.#supersedes && ownId !== undefined) action = 'register';
        this.#supersedes = Math.max(this.#supersedes, other.id);
      } else if (ownId !== undefined && other.id > ownId) {
        // An old record may lack `supersedes`. Only the order of the log is known for it.
        if ((other.supersedes ?? other.id) >= ownId) onReplaced(other);
        else action = 'register';
      }
    }
    return action;
  }

  /**
   * Records that the table rejected a registration because a newer process is registered. Returns true if that
   * process may be dead, so that the caller should retry after `retryMs`. Otherwise calls `onReplaced`.
   */
  shouldRetry(incarnation: number, term: number, retryMs: number): boolean {
    const { longestLeaseMs, logger, onReplaced } = this.#options;
    const newer = this.#recordsOfThisNode().find((host) => host.incarnation === incarnation);
    const before = this.#conflict;
    if (before?.incarnation !== incarnation)
      logger.warn(
        { address: newer?.origin },
        'a newer process with this node id is registered; this node stops unless that process turns out to be dead',
      );
    // Each new leader waits for a whole lease again before it evicts a host.
    const isSameWait = before?.term === term && before.incarnation === incarnation;
    const waitedMs = isSameWait ? before.waitedMs + retryMs : 0;
    this.#conflict = { incarnation, term, waitedMs };
    if (waitedMs < conflictTimeoutInLeases * longestLeaseMs()) return true;
    if (newer !== undefined) onReplaced(newer);
    return false;
  }

  /** Records that the table accepted a registration, which ends any wait for a newer process. */
  recordRegistration(): void {
    this.#conflict = undefined;
  }

  #recordsOfThisNode(): readonly Host[] {
    const { hosts, host } = this.#options;
    return [...hosts()].filter(({ nodeId }) => nodeId === host.nodeId);
  }
}
