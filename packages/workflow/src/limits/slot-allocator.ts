// Decides which steps get the slots of one concurrency or rate limit. It persists nothing: the nodes know
// which slots they hold, and the index rows of the queued runs form the queue. It grants no slot until every
// node has reported its slots, so the limit is not exceeded when it moves to another node.
//
// A step is identified by its `turn`, which is its sort key in the queue. To "invite" a queued run is to
// offer a slot to its step. An invited run that can't use its slot returns to its position in the queue.
//
// A free slot goes to the waiting tenant that holds the fewest, and equal tenants take turns.

import type { Limit } from '../contract/run.ts';
import { WaitList } from './wait-list.ts';
import { RateLimiter } from './rate-limiter.ts';
import { adjustCount } from './counts.ts';
import { ParkedSteps } from './parked-steps.ts';
import type { QueuedRun } from './queue.ts';
import { type QueueRead, TenantQueues } from './tenant-queues.ts';
import { tenantOfTurn } from './turn.ts';

export interface LimitSettings extends Omit<Limit, 'name'> {
  /** The maximum number of slots that one tenant holds. */
  readonly perTenant?: number | undefined;
}

export interface SlotRequest {
  readonly turn: string;
  readonly node: string;
  readonly terms: LimitSettings;
  /** True if the step was at the head of the queue and has been offered a slot. */
  readonly isInvited: boolean;
  /** True if the step waits in memory until it gets a slot, instead of joining the queue in the store. */
  readonly waitsInMemory?: boolean | undefined;
}

/**
 * The next thing that the limit's entity must do for the slot allocator.
 * - `invite`: offer a slot to this queued run.
 * - `unparked`: a step that waits in memory has a slot.
 * - `read`: read a page of the queue from the store.
 * - `recheckMs`: ask for the next action at this time.
 */
export type AllocatorAction =
  | { readonly invite: QueuedRun }
  | { readonly unparked: string }
  | { readonly read: QueueRead }
  | { readonly recheckMs: number };

interface Slot {
  /**
   * The node that holds the slot. Undefined if the slot was offered to a queued run that has not replied yet.
   */
  node: string | undefined;
  /** True if the slot is stored with its run, and so doesn't depend on a node. */
  readonly isStored?: boolean;
  /**
   * The time from which the step may start. Undefined if the slot was granted before the allocator knew the
   * limit's `atOnce` and `perSecond`. In that case, the allocator decides again when the step requests to
   * start.
   */
  readonly fromMs: number | undefined;
  /** True if the rate limiter has reserved a start for this step and the step has not started yet. */
  isRateReserved: boolean;
  /**
   * The queued run that was offered this slot. The field is cleared when the step requests
   * to start. Until then, the limit takes the slot back if the step's node is too busy to start it.
   */
  invitedRun?: QueuedRun | undefined;
}

/**
 * How long before a step's start time its queued run is offered the slot. The run needs that time to be
 * activated and to record the start.
 */
const slotOfferLeadTimeMs = 250;
/** The maximum number of queued runs that have been offered a slot and have not replied yet. */
const pendingInvitationsMax = 200;

export class SlotAllocator {
  readonly queue: TenantQueues = new TenantQueues((tenant) => this.#waitingTenants.add(tenant));
  readonly waitList: WaitList = new WaitList();
  /** True once every node has reported the slots that it holds. */
  haveAllNodesReportedSlots = false;
  /** True while the limit grants no slots and lets no step with a slot start. */
  isPaused = false;
  /** The granted slots, by the sort key (`turn`) of their step. */
  readonly #slots = new Map<string, Slot>();
  readonly #heldCountByTenant = new Map<string, number>();
  /** The tenants that may have a step that waits for a slot, in the order of their turns. */
  readonly #waitingTenants = new Set<string>();
  /** For each audit of the stored slots in progress, the slots that were released since it began. */
  readonly #releasedDuringAudits = new Set<Set<string>>();
  readonly #parkedSteps = new ParkedSteps();
  readonly #rateLimiter = new RateLimiter();
  /**
   * The limit's `atOnce` and `perSecond`, from the most recent slot request. A newly started allocator
   * doesn't know them, so it offers a slot to one run at a time until a request arrives.
   */
  #settings: LimitSettings | undefined;
  /**
   * The sort key of the run that was most recently offered a slot. While the limit's settings are unknown,
   * the allocator waits for that run's request, which contains them.
   */
  #lastInvitedSortKey = '';
  #pendingInvitationCount = 0;

  get grantedCount(): number {
    return this.#slots.size;
  }

  /**
   * The nodes that have steps which hold a slot, or which gave up their slot because the node was too busy to
   * start them.
   */
  get nodes(): ReadonlySet<string> {
    return new Set([
      ...[...this.#slots.values()].flatMap(({ node }) => node ?? []),
      ...this.#parkedSteps.nodeIds,
    ]);
  }

  /** The nodes on which a queued step has been offered a slot but has not yet requested to start. */
  get nodesWithInvitedSteps(): ReadonlySet<string> {
    const invited = [...this.#slots.values()].filter(({ invitedRun }) => invitedRun !== undefined);
    return new Set(invited.flatMap(({ node }) => node ?? []));
  }

  isIdle(nowMs: number): boolean {
    const { perSecond = Infinity } = this.#settings ?? {};
    const isUnused = this.#slots.size === 0 && this.#parkedSteps.isEmpty && this.queue.isEmpty;
    return this.haveAllNodesReportedSlots && isUnused && this.#rateLimiter.isIdle(perSecond, nowMs);
  }

  /**
   * Requests a slot for a step, and returns one of the following:
   * - a number: the step has a slot, and may start from this time.
   * - undefined: the step must join the queue in the store.
   * - `soon`: the step waits in memory, and must ask again when a slot is released.
   * - `parked`: the step waits in memory, and must ask again after the action `unparked`.
   */
  acquire(
    { turn, node, terms, isInvited, waitsInMemory }: SlotRequest,
    nowMs: number,
  ): number | 'soon' | 'parked' | undefined {
    this.#settings = terms;
    if (waitsInMemory === true) return this.#acquireOrPark(turn, node, nowMs);
    const known = this.#slots.get(turn);
    if (isInvited) this.markAccepted(turn, node);
    if (this.isPaused) {
      this.release(turn, nowMs);
      this.waitList.remove(turn);
      return undefined;
    }
    if (known?.fromMs !== undefined && isInvited) {
      known.invitedRun = undefined;
      return known.fromMs;
    }
    if (
      this.haveAllNodesReportedSlots &&
      this.#nextStartMsOf(turn, nowMs) > nowMs + slotOfferLeadTimeMs &&
      this.#markReady(turn)
    )
      return 'parked';
    // Release any slot that this step already has, so that it isn't counted twice. It may have one from a
    // node's report, or from an offer that was made before the limit's settings were known.
    this.#removeSlot(turn, nowMs);
    const isOpen = this.haveAllNodesReportedSlots && this.queue.isEmpty && !isInvited;
    const rank = isOpen ? this.waitList.addAndGetPosition(turn, nowMs) : undefined;
    if (rank !== undefined && this.#slots.size + rank >= (terms.atOnce ?? Infinity)) return 'soon';
    this.waitList.remove(turn);
    const fromMs = this.#nextStartMsOf(turn, nowMs);
    if (fromMs > nowMs + slotOfferLeadTimeMs || !(isInvited || this.queue.isEmpty)) {
      if (known?.invitedRun !== undefined) this.queue.add(known.invitedRun);
      return undefined;
    }
    this.#grantSlot(turn, node, fromMs, nowMs);
    return fromMs;
  }

  #acquireOrPark(turn: string, node: string, nowMs: number): number | 'parked' {
    this.markAccepted(turn, node);
    const known = this.#slots.get(turn);
    if (known?.fromMs !== undefined && !this.isPaused) {
      known.invitedRun = undefined;
      return known.fromMs;
    }
    if (this.#markReady(turn)) return 'parked';
    this.#removeSlot(turn, nowMs);
    const fromMs = this.#nextStartMsOf(turn, nowMs);
    const isFirst = this.queue.knowsAllTenants && this.#findNextTenant(new Set()) === undefined;
    if (isFirst && fromMs <= nowMs + slotOfferLeadTimeMs) {
      this.#grantSlot(turn, node, fromMs, nowMs);
      return fromMs;
    }
    this.#parkedSteps.add({ turn, node, workflow: undefined });
    this.#markReady(turn);
    return 'parked';
  }

  isParked(turn: string): boolean {
    return this.#parkedSteps.has(turn);
  }

  #markReady(turn: string): boolean {
    if (!this.#parkedSteps.markReady(turn)) return false;
    this.#waitingTenants.add(tenantOfTurn(turn));
    return true;
  }

  markStarted(turn: string, nowMs: number): void {
    const slot = this.#slots.get(turn);
    if (slot?.isRateReserved !== true) return;
    slot.isRateReserved = false;
    this.#rateLimiter.markStarted(nowMs);
  }

  /** Frees the slot of a step, unless the slot is on offer. The outcome of the offer then decides. */
  release(turn: string, nowMs: number): void {
    const { node, invitedRun } = this.#slots.get(turn) ?? {};
    if (invitedRun !== undefined && node === undefined) return;
    this.#removeSlot(turn, nowMs);
    for (const released of this.#releasedDuringAudits) released.add(turn);
    if (invitedRun !== undefined) this.queue.add(invitedRun);
  }

  moveToNode(turn: string, node: string, nowMs: number): void {
    this.release(turn, nowMs);
    this.#addSlot(turn, { node, fromMs: undefined, isRateReserved: false });
  }

  /** Returns true while the offer of this `invite` action is neither accepted nor declined. */
  awaitsReplyOf(run: QueuedRun): boolean {
    const slot = this.#slots.get(run.turn);
    return slot?.invitedRun === run && slot.node === undefined;
  }

  #removeSlot(turn: string, nowMs: number): void {
    this.markStarted(turn, nowMs);
    this.#parkedSteps.remove(turn);
    const slot = this.#slots.get(turn);
    if (slot === undefined) return;
    if (slot.node === undefined && slot.isStored !== true) this.#pendingInvitationCount -= 1;
    this.#slots.delete(turn);
    adjustCount(this.#heldCountByTenant, tenantOfTurn(turn), -1);
  }

  #addSlot(turn: string, slot: Slot): void {
    this.#parkedSteps.remove(turn);
    this.#slots.set(turn, slot);
    adjustCount(this.#heldCountByTenant, tenantOfTurn(turn), 1);
  }

  /** Records that an invited run has accepted its slot on the given node. */
  markAccepted(turn: string, node: string): void {
    const slot = this.#slots.get(turn);
    if (slot === undefined || slot.isStored === true) return;
    if (slot.node === undefined) this.#pendingInvitationCount -= 1;
    slot.node = node;
  }

  /** Revokes the slot of an invited run that declined or stayed unreachable. */
  markDeclined(turn: string, nowMs: number): void {
    const slot = this.#slots.get(turn);
    if (slot?.invitedRun !== undefined && slot.node === undefined) this.#revokeSlot(turn, slot, nowMs);
  }

  /**
   * Starts a check of which slots a node still holds. Call it before asking the node. It returns a function
   * that applies the node's reply, which lists the steps that hold slots and those among them that the node
   * is too busy to start.
   */
  beginAudit(node: string): (held: readonly string[], nowMs: number, waiting?: readonly string[]) => void {
    const known = [...this.#slots].filter(([, slot]) => slot.node === node);
    const parked = this.#parkedSteps.sortKeysOnNode(node);
    const adoptsSlots = !this.haveAllNodesReportedSlots;
    return (held, nowMs, waiting = []) => {
      const [stillHeld, waits] = [new Set(held), new Set(waiting)];
      for (const turn of parked) if (!stillHeld.has(turn)) this.#parkedSteps.remove(turn);
      for (const [turn, slot] of known) {
        if (this.#slots.get(turn) !== slot) continue;
        if (!stillHeld.has(turn)) this.release(turn, nowMs);
        // The node has reported that it is too busy to start this step, so take the slot back. The exception
        // is a step that has requested to start since the node sent its report. Such a step no longer has
        // `invitedRun`, and keeps its slot.
        else if (waits.has(turn) && slot.invitedRun !== undefined) {
          this.#revokeSlot(turn, slot, nowMs);
          this.#parkedSteps.add({ turn, node, workflow: slot.invitedRun.workflow });
        }
      }
      if (!adoptsSlots) return;
      for (const turn of held) {
        if (this.#slots.has(turn)) continue;
        if (waits.has(turn)) this.#parkedSteps.add({ turn, node, workflow: undefined });
        else this.#addSlot(turn, { node, fromMs: undefined, isRateReserved: false });
      }
    };
  }

  /** Returns true if the limit counts a slot for this node that the node doesn't report. */
  hasUnreportedSlot(node: string, held: readonly string[]): boolean {
    const reported = new Set(held);
    return [...this.#slots].some(([turn, slot]) => slot.node === node && !reported.has(turn));
  }

  /**
   * Like `beginAudit`, for the slots that are stored with their runs. The caller must call the returned function, with
   * undefined if the read has failed.
   */
  beginStoredAudit(): (stored: readonly string[] | undefined, nowMs: number) => void {
    const known = [...this.#slots].filter(([, slot]) => slot.isStored === true);
    const released = new Set<string>();
    this.#releasedDuringAudits.add(released);
    return (stored, nowMs) => {
      this.#releasedDuringAudits.delete(released);
      if (stored === undefined) return;
      const stillStored = new Set(stored);
      for (const [turn, slot] of known)
        if (this.#slots.get(turn) === slot && !stillStored.has(turn)) this.release(turn, nowMs);
      for (const turn of stillStored) {
        if (released.has(turn) || this.#slots.get(turn)?.isStored === true) continue;
        this.#removeSlot(turn, nowMs);
        this.#addSlot(turn, { node: undefined, isStored: true, fromMs: undefined, isRateReserved: false });
      }
    };
  }

  nextAction(nowMs: number): AllocatorAction | undefined {
    if (this.#waitingTenants.size === 0 && this.queue.knowsAllTenants) return undefined;
    const fromMs = this.#nextStartMs(nowMs);
    if (fromMs === Infinity) return undefined;
    if (fromMs > nowMs + slotOfferLeadTimeMs)
      return this.queue.isEmpty && this.#parkedSteps.isEmpty
        ? undefined
        : { recheckMs: fromMs - slotOfferLeadTimeMs };
    const search = this.queue.beginSearch();
    if (search !== undefined) return { read: search };
    if (this.#pendingInvitationCount >= pendingInvitationsMax && this.#parkedSteps.isEmpty) return undefined;
    const passed = new Set<string>();
    for (let tenant; (tenant = this.#findNextTenant(passed)) !== undefined; passed.add(tenant)) {
      const action = this.#serve(tenant, fromMs, nowMs);
      // A tenant keeps its turn while its queue is read. Steps without a tenant may belong to any.
      if (action !== undefined || (tenant !== '' && this.queue.isReading(tenant))) return action;
    }
    return undefined;
  }

  /** Returns the first of the waiting tenants that hold the fewest slots, unless that is their maximum. */
  #findNextTenant(passed: ReadonlySet<string>): string | undefined {
    let next: string | undefined;
    let fewest = this.#settings?.perTenant ?? Infinity;
    for (const tenant of this.#waitingTenants) {
      const count = this.#heldCountByTenant.get(tenant) ?? 0;
      if (!this.queue.has(tenant) && !this.#parkedSteps.hasReadyStep(tenant))
        this.#waitingTenants.delete(tenant);
      else if (count < fewest && !passed.has(tenant)) [next, fewest] = [tenant, count];
      if (fewest === 0) break;
    }
    return next;
  }

  /** Gives the next slot to the tenant, or returns the read that must come first. */
  #serve(tenant: string, fromMs: number, nowMs: number): AllocatorAction | undefined {
    const { perTenant, atOnce, perSecond } = this.#settings ?? {};
    const skipped = this.#parkedSteps.findSaturatedWorkflows(tenant, perTenant ?? atOnce ?? perSecond ?? 1);
    const ready = this.#parkedSteps.firstReadyStep(tenant);
    for (;;) {
      // A step that has been at the head of this queue stays ahead of it.
      if (
        ready !== undefined &&
        (ready.workflow !== undefined || !this.queue.mayHaveRunBefore(ready.turn, skipped))
      ) {
        this.#grantSlot(ready.turn, ready.node, fromMs, nowMs);
        return { unparked: ready.turn };
      }
      if (this.#pendingInvitationCount >= pendingInvitationsMax) return undefined;
      const first = this.queue.shift(tenant, skipped);
      if (first === undefined) break;
      if (this.#slots.has(first.turn) || this.#parkedSteps.has(first.turn)) continue;
      this.#pendingInvitationCount += 1;
      this.#lastInvitedSortKey = first.turn;
      this.#grantSlot(first.turn, undefined, fromMs, nowMs, first);
      return { invite: first };
    }
    const read = this.queue.beginRead(tenant, skipped);
    return read && { read };
  }

  /** Revokes a slot that no step has used, so that it doesn't count towards the rate. */
  #revokeSlot(turn: string, slot: Slot, nowMs: number): void {
    if (slot.isRateReserved) this.#rateLimiter.cancelReservation(this.#settings?.perSecond ?? Infinity);
    slot.isRateReserved = false;
    this.#removeSlot(turn, nowMs);
  }

  #nextStartMsOf(turn: string, nowMs: number): number {
    const count = this.#heldCountByTenant.get(tenantOfTurn(turn)) ?? 0;
    return count >= (this.#settings?.perTenant ?? Infinity) ? Infinity : this.#nextStartMs(nowMs);
  }

  #nextStartMs(nowMs: number): number {
    if (this.#settings === undefined && this.#slots.has(this.#lastInvitedSortKey)) return Infinity;
    const { atOnce = Infinity, perSecond } = this.#settings ?? {};
    if (!this.haveAllNodesReportedSlots || this.isPaused || this.#slots.size >= atOnce) return Infinity;
    return perSecond === undefined ? nowMs : this.#rateLimiter.nextStartMs(perSecond, nowMs);
  }

  #grantSlot(
    turn: string,
    node: string | undefined,
    fromMs: number,
    nowMs: number,
    invitedRun?: QueuedRun,
  ): void {
    const { perSecond } = this.#settings ?? {};
    if (perSecond !== undefined) this.#rateLimiter.reserve(perSecond, nowMs);
    // Move the tenant behind the others.
    if (this.#waitingTenants.delete(tenantOfTurn(turn))) this.#waitingTenants.add(tenantOfTurn(turn));
    this.#addSlot(turn, {
      node,
      fromMs: this.#settings && fromMs,
      isRateReserved: perSecond !== undefined,
      invitedRun,
    });
  }
}
