// One step's request for a slot of a limit. The node reports the ticket to the limit's audits from its first request
// until its release, so a slot whose reply or release is lost is still counted correctly.

import type { ClusterManager } from '@actor/cluster';
import { type ActorRef, isActorError } from '@actor/core';
import { backoffMs, pause, withJitter } from '@actor/core/plugin';
import type { LimitProtocol } from './limit-actor.ts';
import type { LimitSettings } from './slot-allocator.ts';

export interface TicketTerms extends LimitSettings {
  readonly name: string;
  readonly tenantKey: string;
}

export interface TicketHost {
  register(ticket: SlotTicket): void;
  /** Returns false if the ticket was not registered. */
  unregister(ticket: SlotTicket): boolean;
  markFull(terms: TicketTerms): void;
  /** Reports that a limit has left this many of a ticket's requests in a row unanswered. */
  warnOfTimeouts(ticket: SlotTicket, timeouts: number): void;
  asksOf(limit: string): ActorRef<typeof LimitProtocol>['ask'];
  tellsOf(limit: string): ActorRef<typeof LimitProtocol>['tell'] | undefined;
}

interface TicketOptions {
  readonly terms: TicketTerms;
  readonly turn: string;
  readonly runId: string;
  readonly isInvited: boolean;
}

const acquireTimeoutMs = 5_000;
const retryDelayMs = 1_000;
/** The delay after a request for an offered slot has timed out. The slot may be idle meanwhile, so it stays short. */
const timeoutBackoff = { minMs: 100, maxMs: 5_000 };
/** These take over 30 seconds, which is longer than a failover with the default settings. */
const timeoutsBeforeWarning = 6;
/**
 * How long a step may keep an offered slot while it lacks another permit. After this time the node reports the step as
 * waiting, and the limit gives the slot to another step. A shorter wait keeps the slot, so that steps stay in order.
 */
const reportWaitingAfterMs = 200;

export class SlotTicket {
  readonly limit: string;
  /** The id of the ticket, which is also its sort key in the queue. */
  readonly turn: string;
  readonly runId: string;
  /** The monotonic time from which the step may start, while it has the slot. */
  startsAtMs: number | undefined;
  /** True if the limit may have taken an offered slot back: see parked-steps.ts. */
  isParked = false;
  readonly #cluster: ClusterManager;
  readonly #host: TicketHost;
  readonly #terms: TicketTerms;
  readonly #isInvited: boolean;
  readonly #withdrawal = new AbortController();
  /** The time of the limit's offer, until the step requests to start. */
  #invitedMs: number | undefined;
  /** True if the limit has asked about the ticket since the last request. */
  #wasAudited = false;

  constructor(cluster: ClusterManager, host: TicketHost, { terms, turn, runId, isInvited }: TicketOptions) {
    this.limit = terms.name;
    this.turn = turn;
    this.runId = runId;
    this.#cluster = cluster;
    this.#host = host;
    this.#terms = terms;
    this.#isInvited = isInvited;
    if (!isInvited) return;
    this.#invitedMs = cluster.system.runtime.monotonicMs();
    host.register(this);
  }

  /** Answers an audit. Returns true if the step has left an offered slot unused for too long. */
  reportIfLate(): boolean {
    this.#wasAudited = true;
    if (this.#invitedMs === undefined) return false;
    return (this.isParked ||=
      this.#cluster.system.runtime.monotonicMs() - this.#invitedMs >= reportWaitingAfterMs);
  }

  /**
   * Requests the slot, and resolves with false if the step must queue. Never rejects.
   *
   * An invited step repeats a request that has timed out, until it has a reply or is withdrawn. The limit may have granted
   * the offered slot, which would otherwise go to a later step.
   */
  async acquire(): Promise<boolean> {
    const [{ runtime }, { signal }] = [this.#cluster.system, this.#withdrawal];
    let timeouts = 0;
    while (!signal.aborted) {
      try {
        return await this.#take(acquireTimeoutMs, undefined);
      } catch (error) {
        if (!this.#isInvited || !isActorError(error, 'ACTOR_ASK_TIMEOUT')) return false;
      }
      // A working limit replies to a parked step only when a slot is free again, and audits it meanwhile.
      timeouts = this.isParked && this.#wasAudited ? 0 : timeouts + 1;
      if (timeouts >= timeoutsBeforeWarning) this.#host.warnOfTimeouts(this, timeouts);
      if (timeouts > 0)
        await pause(runtime, withJitter(backoffMs(timeoutBackoff, timeouts), runtime.random()), signal);
    }
    return false;
  }

  /** Waits for the slot without joining the queue in the store. Resolves with false after `waitMs`, and never rejects. */
  async acquireInMemory(waitMs: number): Promise<boolean> {
    const { signal } = this.#withdrawal;
    while (!signal.aborted) {
      const outcome = await this.#take(Math.min(waitMs, acquireTimeoutMs), true).catch((error: unknown) =>
        isActorError(error, 'ACTOR_ASK_TIMEOUT') ? 'timeout' : false,
      );
      if (outcome === true) return true;
      if (outcome === 'timeout') this.#host.markFull(this.#terms);
      if (waitMs !== Infinity) break;
      if (outcome === false) await pause(this.#cluster.system.runtime, retryDelayMs, signal);
    }
    return false;
  }

  /** If it rejects, the limit may have granted the slot anyway, so the ticket stays registered until `release`. */
  async #take(timeoutMs: number, waitsInMemory: true | undefined): Promise<boolean> {
    const { atOnce, perSecond, perTenant } = this.#terms;
    const terms = { atOnce, perSecond, perTenant };
    const request = {
      turn: this.turn,
      node: this.#cluster.self().nodeId,
      terms,
      isInvited: this.#isInvited,
      waitsInMemory,
    };
    this.#host.register(this);
    this.#invitedMs = undefined;
    this.#wasAudited = false;
    const waitMs = await this.#host
      .asksOf(this.limit)
      .take(request, { timeoutMs, signal: this.#withdrawal.signal });
    if (waitMs !== undefined) this.startsAtMs = this.#cluster.system.runtime.monotonicMs() + waitMs;
    else {
      this.forget();
      this.#host.markFull(this.#terms);
    }
    return waitMs !== undefined;
  }

  /** Makes a pending request stop waiting. */
  withdraw(): void {
    this.#withdrawal.abort();
  }

  markStarted(): void {
    if (this.#terms.perSecond !== undefined) this.#host.tellsOf(this.limit)?.began(this.turn);
  }

  /** Releases the slot, whether or not it was granted. The ticket can request it again. */
  release(): void {
    if (this.forget()) this.#host.tellsOf(this.limit)?.give(this.turn);
  }

  /** Stops reporting the slot without releasing it. Returns false if it was not reported. */
  forget(): boolean {
    this.startsAtMs = this.#invitedMs = undefined;
    return this.#host.unregister(this);
  }
}
