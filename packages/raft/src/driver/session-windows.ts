// Limits how many commands of one session this node has in flight. The replicated state caches only the last
// `cachedResultsMax` results. With more in flight, a command retried after a leader change could arrive too
// late to be deduplicated.
import { ActorError } from '@actor/core';
import type { PendingRequests, RequestTimeout } from '@actor/core/plugin';
import { cachedResultsMax } from './sessions.ts';

interface CommandSlot {
  isAdmitted: boolean;
  isFinished: boolean;
  admit: () => void;
}

export class SessionWindows {
  readonly #requests: PendingRequests;
  /** The commands in progress for each session, in call order and starting at the oldest unfinished one. */
  readonly #slotsBySession = new Map<number, Set<CommandSlot>>();

  constructor(requests: PendingRequests) {
    this.#requests = requests;
  }

  /**
   * Runs `body` as one command of the session. Before it sends the command, `body` must await `waitForSlot`,
   * which resolves once the session is below its limit of commands in flight.
   */
  async withSlot<T>(
    session: number,
    body: (waitForSlot: (timeout: RequestTimeout) => Promise<void>) => Promise<T>,
  ): Promise<T> {
    const slots = this.#slotsBySession.get(session) ?? new Set();
    this.#slotsBySession.set(session, slots);
    const slot: CommandSlot = {
      isAdmitted: slots.size < cachedResultsMax,
      isFinished: false,
      admit: () => {},
    };
    slots.add(slot);
    try {
      return await body((timeout) => this.#waitForSlot(slot, timeout));
    } finally {
      slot.isFinished = true;
      this.#admitWaitingCommands(session, slots);
    }
  }

  async #waitForSlot(slot: CommandSlot, timeout: RequestTimeout): Promise<void> {
    if (slot.isAdmitted) return;
    const request = this.#requests.open<void>({ timeoutError: slotTimeoutError, ...timeout });
    slot.admit = () => request.resolve();
    await request.promise;
  }

  #admitWaitingCommands(session: number, slots: Set<CommandSlot>): void {
    for (const slot of slots) {
      if (!slot.isFinished) break;
      slots.delete(slot);
    }
    let count = 0;
    for (const slot of slots) {
      if ((count += 1) > cachedResultsMax) return;
      if (slot.isAdmitted) continue;
      slot.isAdmitted = true;
      slot.admit();
    }
    if (slots.size === 0) this.#slotsBySession.delete(session);
  }
}

const slotTimeoutError = (): ActorError =>
  new ActorError(
    'ACTOR_PROPOSAL_DROPPED',
    `The command timed out while ${cachedResultsMax} earlier commands of its session were still pending. Retry later.`,
  );
