// Gets all permits of one execution of a step together: its tenant's share of each pool, the node's `stepsMax` and the
// slot of its limit. A step that lacks one for more than a moment gives the others back, and waits for that one.
//
// It waits in the store, in the queue of a limit or pool. Two kinds of step wait in memory instead: one that has reached
// the head of a queue and would lose that position, and one for which its run's index row has no room (queued-tasks.ts).

import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Wait } from '../history/history.ts';
import type { SlotTicket, TicketTerms } from '../limits/slot-ticket.ts';
import { orderOfTurn } from '../limits/turn.ts';
import type { Hold } from '../replay/hold.ts';
import type { StepWork } from '../replay/replay.ts';
import type { Task } from '../replay/scheduler-types.ts';
import type { UndoAttempt } from '../replay/undo-attempt.ts';
import type { Permit } from '../worker/priority-semaphore.ts';
import type { StepBody, StepOwner } from './step-owner.ts';

/** How long a step waits for one permit while it has another, and before it joins the queue of a pool. */
const permitWaitMs = 250;
/** How long a step holds its other permits while its limit doesn't reply. A limit that is merely full replies sooner. */
const limitReplyWaitMs = 300;

/** The position in a queue at which a step waits. */
export type QueuePosition = Required<Pick<Wait, 'limit' | 'turn'>>;

/** Stands for the node's permit in a list of tickets. */
const nodePermit = undefined;
type Needed = SlotTicket | typeof nodePermit;

const missingHoldsOf = ({ heldSlots }: StepOwner, { holds = [] }: StepWork): readonly Hold[] =>
  holds.filter(({ id }) => heldSlots?.has(id) !== true);

const termsOfPool = ({ limit: name, tenantKey, atOnce, perTenant }: Hold): TicketTerms => ({
  name,
  tenantKey,
  atOnce,
  perTenant,
});

/** The tenants of a pool also take turns at the step's own limit. */
const termsOfLimit = ({ limit, holds }: StepWork): TicketTerms | undefined =>
  limit && { ...limit, tenantKey: holds?.at(-1)?.tenantKey ?? '' };

/** Returns the position for a task that should join a queue without asking, because that queue was just found full. */
export function findFullQueue(owner: StepOwner, { id, work }: Task): QueuePosition | undefined {
  if ((work.limit === undefined && work.holds === undefined) || work.hasSlotTimeout === true)
    return undefined;
  const { waits, holds = [] } = owner.journal.history;
  const all = [termsOfLimit(work) ?? [], missingHoldsOf(owner, work).map(termsOfPool)].flat();
  if (holds.length > 0 || all.some(({ name }) => name === waits[id]?.limit)) return undefined;
  const { slots } = owner.host.node;
  const full = all.find((terms) => slots.wasRecentlyFull(terms));
  return full && { limit: full.name, turn: full.tenantKey + slots.createOrder(work.priority) };
}

export class StepPermits {
  readonly #owner: StepOwner;
  readonly #work: StepWork;
  readonly #runtime: Runtime;
  readonly #poolTickets: Map<string, SlotTicket> | undefined;
  readonly #limitTicket: SlotTicket | undefined;
  /** The ticket of the queue that has offered the step a slot. Its limit takes the slot back if the step is late. */
  readonly #offered: SlotTicket | undefined;
  readonly #mayQueue: boolean;
  #permit: Permit | undefined;
  #isWithdrawn = false;

  constructor(owner: StepOwner, { id, work, waitsInMemory }: Task) {
    const { slots, runtime } = owner.host.node;
    const { waits } = owner.journal.history;
    this.#owner = owner;
    this.#work = work;
    this.#runtime = runtime;
    this.#mayQueue = waitsInMemory !== true;
    if (work.limit === undefined && work.holds === undefined) return;
    const { limit: queuedAt, turn } = waits[id] ?? {};
    const order = turn === undefined ? slots.createOrder(work.priority) : orderOfTurn(turn);
    const createTicket = (terms: TicketTerms): SlotTicket =>
      terms.name === queuedAt && turn !== undefined
        ? slots.createTicket(terms, turn, owner.id, this.#mayQueue)
        : slots.createTicket(terms, terms.tenantKey + order, owner.id, false);
    const terms = termsOfLimit(work);
    this.#limitTicket = terms && createTicket(terms);
    this.#poolTickets = new Map(
      missingHoldsOf(owner, work).map((hold) => [hold.id, createTicket(termsOfPool(hold))]),
    );
    if (this.#mayQueue) this.#offered = this.#tickets.find(({ limit }) => limit === queuedAt);
  }

  /** True if the run has got or lost a slot that the step needs, or if one of the step's holds has ended. */
  get isOutdated(): boolean {
    const { holds = [], calls } = this.#work;
    return holds.some(
      ({ id, state }) =>
        this.#owner.heldSlots?.has(id) === this.#poolTickets?.has(id) ||
        (state !== 'open' && calls === undefined),
    );
  }

  get #tickets(): readonly SlotTicket[] {
    return [...(this.#poolTickets?.values() ?? []), ...(this.#limitTicket ? [this.#limitTicket] : [])];
  }

  /**
   * Gets the permits. It resolves with a position if the step must queue there instead, and early if the step is
   * withdrawn. It returns undefined if the step has all that it needs at once.
   */
  acquire(): Promise<QueuePosition | undefined> | undefined {
    return this.#poolTickets === undefined
      ? this.#acquireNodePermit()?.then(() => undefined)
      : this.#acquireAll();
  }

  async #acquireAll(): Promise<QueuePosition | undefined> {
    const [offered, own] = [this.#offered, this.#limitTicket];
    const pools = [...(this.#poolTickets?.values() ?? [])];
    const lastTicket = this.#mayQueue ? own : undefined;
    const first = this.#tickets.filter((ticket) => ticket !== offered && ticket !== lastTicket);
    const queue = this.#mayQueue && offered === undefined ? first[0] : undefined;
    let refusing = await this.#acquireTogether([...first, nodePermit], queue);
    // The limit comes last, because a start that it has granted counts towards its rate even if it is not used.
    for (const ticket of [pools.find((one) => one === offered), lastTicket])
      if (
        ticket !== undefined &&
        refusing === undefined &&
        !this.#isWithdrawn &&
        !(await this.#confirm(ticket))
      )
        refusing = ticket;
    if (refusing !== undefined) return { limit: refusing.limit, turn: refusing.turn };
    const delayMs = (own?.startsAtMs ?? 0) - this.#runtime.monotonicMs();
    if (delayMs > 0) await pause(this.#runtime, delayMs);
    return undefined;
  }

  /**
   * Gets all of these permits, and waits for long only while it has none.
   * @param queue - If set, the step doesn't wait for long. The ticket at whose limit it must queue is returned instead.
   */
  async #acquireTogether(
    needed: readonly Needed[],
    queue: SlotTicket | undefined,
  ): Promise<SlotTicket | undefined> {
    for (let awaitedAt = queue === undefined ? 0 : -1; !this.#isWithdrawn;) {
      if (awaitedAt >= 0) await this.#acquireOne(needed[awaitedAt], Infinity);
      let at = 0;
      while (at < needed.length && (at === awaitedAt || (await this.#acquireOne(needed[at], permitWaitMs))))
        at += 1;
      if (at === needed.length) return undefined;
      for (const ticket of needed) ticket?.release();
      this.releaseNodePermit();
      if (queue !== undefined) return needed[at] ?? queue;
      awaitedAt = at;
    }
    return undefined;
  }

  async #acquireOne(needed: Needed, waitMs: number): Promise<boolean> {
    if (this.#isWithdrawn) return false;
    if (needed !== nodePermit) return needed.acquireInMemory(waitMs);
    const granted = this.#acquireNodePermit();
    if (granted === undefined) return true;
    const timer =
      waitMs === Infinity ? undefined : this.#runtime.after(waitMs, () => this.releaseNodePermit());
    await granted;
    timer?.cancel();
    return this.#permit !== undefined;
  }

  /**
   * Asks for the step's last slot, and gives the others back while that limit doesn't reply.
   *
   * A parked step has already lost a slot for lack of another permit, and might never have them all at once. So it retains
   * one: the slot of its own limit if it needs a pool, which other tenants share, and otherwise the node's permit.
   */
  async #confirm(ticket: SlotTicket): Promise<boolean> {
    const { isParked } = ticket;
    const others = this.#tickets.filter((one) => one !== ticket);
    if (isParked && (ticket !== this.#limitTicket || others.length === 0)) return ticket.acquire();
    let isReleased = false;
    const timer = this.#runtime.after(limitReplyWaitMs, () => {
      isReleased = true;
      this.releaseNodePermit();
      for (const other of others) other.release();
    });
    const isGranted = await ticket.acquire();
    timer.cancel();
    if (!isGranted || !isReleased) return isGranted;
    if (isParked) await this.#acquireTogether([...others, nodePermit], undefined);
    return isParked || (others.length === 0 && this.#acquireNodePermit() === undefined);
  }

  /** Requests the node's permit unless it is already held or requested. Returns undefined if it was free. */
  #acquireNodePermit(priority = this.#work.priority): Promise<void> | undefined {
    const { isInternal, holds } = this.#work;
    // Starting or cancelling a child doesn't count. Otherwise the parent could hold the permit that the child's step needs.
    if (isInternal === true) return undefined;
    const { stepPermits } = this.#owner.host;
    const hold = holds?.at(-1);
    // A tenant gets the same part of the node's permits as of the pool.
    this.#permit ??=
      hold === undefined
        ? stepPermits.acquire(priority, this.#owner.id)
        : stepPermits.acquire(
            priority,
            `${hold.limit}\0${hold.tenantKey}`,
            Math.ceil((stepPermits.permitsMax * hold.perTenant) / hold.atOnce),
          );
    return this.#permit.granted;
  }

  /** Call it when the step's body starts. The run then decides when to release the slots of its pools. */
  markStarted(body: StepBody): void {
    const { heldSlots } = this.#owner;
    this.#limitTicket?.markStarted();
    for (const [holdId, ticket] of this.#poolTickets ?? []) heldSlots?.add(holdId, ticket);
    this.#poolTickets?.clear();
    if (this.#work.holds !== undefined) heldSlots?.addBody(this.#work.holds, body);
  }

  /** Makes a pending `acquire` stop waiting. */
  withdraw(): void {
    this.#isWithdrawn = true;
    for (const ticket of this.#tickets) ticket.withdraw();
    this.releaseNodePermit();
  }

  release(): void {
    for (const ticket of this.#tickets) ticket.release();
    this.releaseNodePermit();
  }

  releaseNodePermit(): void {
    this.#permit?.release();
    this.#permit = undefined;
  }

  /**
   * Releases the node's permit while the undo's calls are in flight, and resumes the undo once it has a reply and the
   * permit. It goes ahead of steps that have not started, because it would otherwise wait for the whole queue after each call.
   */
  followUndo(undo: UndoAttempt, onResumed: () => void): void {
    if (undo.phase === 'suspended') this.releaseNodePermit();
    if (undo.phase !== 'resumable') return;
    void Promise.resolve(this.#acquireNodePermit(Infinity)).then(() => {
      if (undo.resume()) onResumed();
    });
  }
}
