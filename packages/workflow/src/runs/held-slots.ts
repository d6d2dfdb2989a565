// The slots of pools that a loaded run holds. A slot that outlasts its first step is stored with the run's next write.
// The node reports a slot until that write has succeeded, and the run releases a stored slot only after the write that
// removes it. So the limit counts the slot at all times, also through a crash.
//
// As with any limit, a body that outlasts its attempt keeps the slot until it ends.

import type { HeldSlot } from '../history/records.ts';
import type { NodeSlots } from '../limits/node-slots.ts';
import type { SlotTicket } from '../limits/slot-ticket.ts';
import type { Hold } from '../replay/hold.ts';
import type { StepBody } from '../steps/step-owner.ts';
import type { Journal } from './journal.ts';

export class HeldSlots {
  readonly #journal: Journal;
  readonly #nodeSlots: NodeSlots;
  readonly #runId: string;
  readonly #onAdded: () => void;
  readonly #holdsByBody = new Map<StepBody, readonly Hold[]>();
  /** The slots that only this node knows, by the id of their hold. */
  readonly #tickets = new Map<string, SlotTicket>();
  /** The slots that were removed from the history, until that is stored. */
  #removed: readonly HeldSlot[] = [];
  /** The tickets of the slots in the history, until those are stored. */
  readonly #unstored = new Map<HeldSlot, SlotTicket>();

  constructor(journal: Journal, nodeSlots: NodeSlots, runId: string, onAdded: () => void) {
    this.#onAdded = onAdded;
    this.#runId = runId;
    this.#journal = journal;
    this.#nodeSlots = nodeSlots;
  }

  get size(): number {
    return this.#tickets.size + this.#recorded.length;
  }

  get #recorded(): readonly HeldSlot[] {
    return this.#journal.history.holds ?? [];
  }

  has(holdId: string): boolean {
    return this.#tickets.has(holdId) || this.#recorded.some(({ id }) => id === holdId);
  }

  /** Takes over a slot from the step that has got it, unless another step of the hold was faster. */
  add(holdId: string, ticket: SlotTicket): void {
    if (this.has(holdId)) return ticket.release();
    this.#tickets.set(holdId, ticket);
    this.#onAdded();
  }

  addBody(holds: readonly Hold[], body: StepBody): void {
    this.#holdsByBody.set(body, holds);
    void body.ended.then(() => this.#holdsByBody.delete(body));
  }

  #runningBodiesOf(holdId: string): readonly Promise<void>[] {
    return [...this.#holdsByBody].flatMap(([{ isRunning, ended }, holds]) =>
      isRunning && holds.some(({ id }) => id === holdId) ? ended : [],
    );
  }

  #release(holdId: string, ticket: SlotTicket): void {
    const bodies = this.#runningBodiesOf(holdId);
    if (bodies.length === 0) ticket.release();
    else void Promise.all(bodies).then(() => ticket.release());
  }

  /** Releases the slots of all other holds, and records those that have outlasted their first step. */
  retain(holds: readonly Hold[]): void {
    if (this.size === 0) return;
    const holdsById = new Map(holds.map((hold) => [hold.id, hold]));
    const added: HeldSlot[] = [];
    for (const [id, ticket] of this.#tickets) {
      const hold = holdsById.get(id);
      if (hold?.hasEntered === false) continue;
      this.#tickets.delete(id);
      if (hold === undefined) this.#release(id, ticket);
      else {
        const slot = { id, limit: ticket.limit, turn: ticket.turn };
        added.push(slot);
        this.#unstored.set(slot, ticket);
      }
    }
    this.#record(({ id }) => !holdsById.has(id), added);
  }

  /** Releases the stored slots that match. */
  remove(matches: (slot: HeldSlot) => boolean): void {
    this.#record(matches, []);
  }

  #record(isRemoved: (slot: HeldSlot) => boolean, added: readonly HeldSlot[]): void {
    const removed = this.#recorded.filter(isRemoved);
    if (removed.length === 0 && added.length === 0) return;
    this.#removed = [...this.#removed, ...removed];
    this.#journal.applyChange({
      is: 'holds',
      holds: [...this.#recorded.filter((one) => !isRemoved(one)), ...added],
    });
  }

  /** Call it after each successful write. */
  handleWrite(): void {
    if (this.#removed.length === 0 && this.#unstored.size === 0) return;
    const stored = this.#journal.stored.holds ?? [];
    const isStored = ({ limit, turn }: HeldSlot): boolean =>
      stored.some((one) => one.turn === turn && one.limit === limit);
    for (const [slot, ticket] of this.#unstored)
      if (isStored(slot) || this.#removed.includes(slot)) {
        ticket.forget();
        this.#unstored.delete(slot);
      }
    for (const slot of this.#removed.filter((one) => !isStored(one)))
      if (this.#runningBodiesOf(slot.id).length === 0) this.#nodeSlots.releaseStored(slot);
      else this.#release(slot.id, this.#nodeSlots.takeOverStored(slot, this.#runId));
    this.#removed = this.#removed.filter(isStored);
  }

  /** Call it when the run is unloaded. The limit's audit decides about the slots whose write has an unknown outcome. */
  close(): void {
    for (const [holdId, ticket] of this.#tickets) this.#release(holdId, ticket);
    for (const ticket of this.#unstored.values()) ticket.forget();
    this.#tickets.clear();
    this.#unstored.clear();
  }
}
