// Tracks each user's resources on this node: sessions, and incoming and outgoing bytes. When a limit is
// reached, disconnected sessions are ended first, starting with the oldest.

import type { ActorError } from '@actor/core';
import type { Limits } from './limits.ts';
import type { Settings } from './options.ts';

interface SubjectSession {
  readonly isDisconnected: boolean;
  end(error?: ActorError): void;
  recheck(): Promise<boolean>;
}

interface SharedBudget {
  readonly maxBytes: number;
  /**
   * The number of bytes of a user's memory budget that stream items may use. The remainder is reserved for
   * replies.
   */
  readonly streamsMaxBytes: number;
  readonly limits: Limits;
  /** The users that currently have a session or a call in progress, by subject. */
  readonly inUse: Map<string, Subject>;
}

/**
 * The size of the flow control window. A client stops sending calls while its unacknowledged calls add up to
 * this many bytes.
 */
export const windowBytes = 131_072;

export class Subjects {
  readonly #sharedBudget: SharedBudget;

  constructor({ subjectMaxBytes: maxBytes, sessionMaxBytes }: Settings, limits: Limits) {
    // Streams may use three quarters of the user's memory budget. That share is raised to twice
    // `sessionMaxBytes` if it is smaller. A slow client's streams pause when its session has
    // `sessionMaxBytes` unacknowledged, and they must not run out of budget and fail before that point.
    const streamsMaxBytes = Math.max(0.75 * maxBytes, 2 * sessionMaxBytes);
    this.#sharedBudget = { maxBytes, streamsMaxBytes, limits, inUse: new Map() };
  }

  /**
   * Returns the resource usage of a user. A new entry is stored only once it has a session or incoming bytes,
   * so the caller must add one of those before its next `await`.
   */
  get(name: string): Subject {
    return this.#sharedBudget.inUse.get(name) ?? new Subject(name, this.#sharedBudget);
  }
}

export class Subject {
  readonly name: string;
  /** The total size of the frames that the user's clients have not acknowledged. */
  outgoingBytes = 0;
  readonly #sharedBudget: SharedBudget;
  #sessions: readonly SubjectSession[] = [];
  /** The total size of the user's queued and running calls. */
  #incomingBytes = 0;

  constructor(name: string, shared: SharedBudget) {
    this.name = name;
    this.#sharedBudget = shared;
  }

  get sessions(): readonly SubjectSession[] {
    return this.#sessions;
  }

  addSession(session: SubjectSession): void {
    this.#sessions = this.#sessions.concat(session);
    this.#updateActiveSubjects();
  }

  removeSession(session: SubjectSession): void {
    this.#sessions = this.#sessions.filter((one) => one !== session);
    this.#updateActiveSubjects();
  }

  /**
   * Reserves memory for an incoming call, or returns false if the user's budget is exhausted. Calls may use
   * half of the budget, which leaves space for their replies. A call is always accepted while the user's
   * other calls use less than `windowBytes`, so that a small budget does not reject every large call.
   * @param ownBytes - The bytes that were already reserved for the same call.
   */
  tryReserveIncoming(bytes: number, ownBytes = 0): boolean {
    const fits = (): boolean =>
      this.#incomingBytes + bytes <= this.#sharedBudget.maxBytes / 2 && this.#fitsInBudget(bytes);
    if (this.#incomingBytes - ownBytes >= windowBytes && !this.#evictSessionsToFreeBytes(fits)) return false;
    this.reserveIncoming(bytes);
    return true;
  }

  /** Counts incoming bytes without checking the budget. */
  reserveIncoming(bytes: number): void {
    const wasIdle = this.#incomingBytes === 0;
    this.#incomingBytes += bytes;
    if (this.#sessions.length === 0 && (wasIdle || this.#incomingBytes === 0)) this.#updateActiveSubjects();
  }

  releaseIncoming(bytes: number): void {
    if (bytes > 0) this.reserveIncoming(-bytes);
  }

  /** Frees budget for an outgoing frame if necessary. Returns false if the frame still doesn't fit. */
  tryFitOutgoing(bytes: number, sender: SubjectSession, isStreamItem: boolean): boolean {
    const maxBytes = isStreamItem ? this.#sharedBudget.streamsMaxBytes : Infinity;
    return this.#evictSessionsToFreeBytes(
      () => this.#fitsInBudget(bytes) && this.outgoingBytes + bytes <= maxBytes,
      sender,
    );
  }

  /** Ends disconnected sessions until `hasCapacity` returns true. Returns false if that is not enough. */
  evictDisconnectedSessionsUntil(hasCapacity: () => boolean, except?: SubjectSession): boolean {
    for (const session of this.#sessions) {
      if (hasCapacity()) return true;
      if (session.isDisconnected && session !== except) session.end();
    }
    return hasCapacity();
  }

  #fitsInBudget(bytes: number): boolean {
    // Count the user's incoming calls as at most half of the memory budget, so that the other half is always
    // available for replies. The cap matters with a small budget, because
    // `tryReserveIncoming` accepts the first `windowBytes` of calls even if they exceed their half.
    const incomingBytes = Math.min(this.#incomingBytes, this.#sharedBudget.maxBytes / 2);
    return incomingBytes + this.outgoingBytes + bytes <= this.#sharedBudget.maxBytes;
  }

  #evictSessionsToFreeBytes(hasCapacity: () => boolean, except?: SubjectSession): boolean {
    if (hasCapacity()) return true;
    this.#sharedBudget.limits.recordHit('subjectMaxBytes', { subject: this.name });
    return this.evictDisconnectedSessionsUntil(hasCapacity, except);
  }

  #updateActiveSubjects(): void {
    const { inUse } = this.#sharedBudget;
    if (this.#sessions.length > 0 || this.#incomingBytes > 0) inUse.set(this.name, this);
    else inUse.delete(this.name);
  }
}
