// Decides who gets the places of one limit. It keeps nothing on a disk: the nodes know which places they hold, and the rows who waits.
// It lends none before every node has said what it holds, so the limit also holds while its lender moves.

import type { Limit } from '../run.ts';
import { Line } from './line.ts';
import { Pace } from './pace.ts';
import { ParkedSteps } from './parked-steps.ts';
import { Queue, type Queued } from './queue.ts';

export type Terms = Omit<Limit, 'name'>;

/** What the lender wants done next: invite a run to its place, answer a parked step, read a page of the queue, or look again at a time. */
export type Move =
  | { readonly invite: Queued }
  | { readonly unparked: string }
  | { readonly read: { readonly workflow: string; readonly from: string } }
  | { readonly lookMs: number };

interface Place {
  /** Undefined until the invited run has answered. */
  node: string | undefined;
  /** When its step may begin; undefined where it was not lent under known terms, and has to be judged again. */
  readonly fromMs: number | undefined;
  /** It counts for the pace, and has not begun. */
  isPromised: boolean;
  /** The workflow of an invited step, until the step asks to start. Only such a step can be parked. */
  invitedOf?: string | undefined;
}

/** A run is invited so long before its time: it has to be loaded, and to write. */
const aheadMs = 250;
/** Runs that are invited, and have not answered. */
const invitedMax = 200;

export class Lender {
  readonly queue: Queue = new Queue();
  readonly line: Line = new Line();
  /** Every node has said which places it holds. */
  isSure = false;
  /** No step gets a place, and none that has one may start. */
  isPaused = false;
  /** By their turns. */
  readonly #places = new Map<string, Place>();
  readonly #parked = new ParkedSteps();
  readonly #pace = new Pace();
  /** Those of the last step that asked. Until one has, one run at a time is invited to bring them. */
  #terms: Terms | undefined;
  /** The turn of that run. */
  #scout = '';
  #invited = 0;

  get lent(): number {
    return this.#places.size;
  }

  /** The nodes that hold places or have parked steps. */
  get nodes(): ReadonlySet<string> {
    return new Set([...[...this.#places.values()].flatMap(({ node }) => node ?? []), ...this.#parked.nodes]);
  }

  /** The nodes at which an invited step has a place, and has not yet asked to start. */
  get lateNodes(): ReadonlySet<string> {
    const invited = [...this.#places.values()].filter(({ invitedOf }) => invitedOf !== undefined);
    return new Set(invited.flatMap(({ node }) => node ?? []));
  }

  isIdle(nowMs: number): boolean {
    const { perSecond = Infinity } = this.#terms ?? {};
    const isUnused = this.#places.size === 0 && this.#parked.isEmpty && this.queue.isEmpty;
    return this.isSure && isUnused && this.#pace.isIdle(perSecond, nowMs);
  }

  /**
   * When the step may begin; undefined when it has to queue. With `soon` it is in the line, and asks again when a place is given back.
   * With `parked` it asks again after the move `unparked`.
   * @param isInvited - it comes from the head of the queue
   */
  take(
    {
      turn,
      node,
      terms,
      isInvited,
    }: { readonly turn: string; readonly node: string; readonly terms: Terms; readonly isInvited: boolean },
    nowMs: number,
  ): number | 'soon' | 'parked' | undefined {
    this.#terms = terms;
    if (this.isPaused) {
      this.give(turn, nowMs);
      this.line.leave(turn);
      return undefined;
    }
    const known = this.#places.get(turn);
    if (known?.fromMs !== undefined && isInvited) {
      this.answered(turn, node);
      known.invitedOf = undefined;
      return known.fromMs;
    }
    if (this.isSure && this.#nextMs(nowMs) > nowMs + aheadMs && this.#parked.markReady(turn)) return 'parked';
    // It was counted when the nodes were asked, or invited before the terms were known.
    this.give(turn, nowMs);
    const isOpen = this.isSure && this.queue.isEmpty && !isInvited;
    const rank = isOpen ? this.line.rank(turn, nowMs) : undefined;
    if (rank !== undefined && this.#places.size + rank >= (terms.atOnce ?? Infinity)) return 'soon';
    this.line.leave(turn);
    const fromMs = this.#nextMs(nowMs);
    if (fromMs > nowMs + aheadMs || !(isInvited || this.queue.isEmpty)) return undefined;
    this.#lend(turn, node, fromMs, nowMs);
    return fromMs;
  }

  began(turn: string, nowMs: number): void {
    const place = this.#places.get(turn);
    if (place?.isPromised !== true) return;
    place.isPromised = false;
    this.#pace.began(nowMs);
  }

  give(turn: string, nowMs: number): void {
    this.began(turn, nowMs);
    if (this.#places.has(turn) && this.#places.get(turn)?.node === undefined) this.#invited -= 1;
    this.#places.delete(turn);
    this.#parked.remove(turn);
  }

  /** The run that was invited comes, at that node. */
  answered(turn: string, node: string): void {
    const place = this.#places.get(turn);
    if (place === undefined) return;
    if (place.node === undefined) this.#invited -= 1;
    place.node = node;
  }

  /** The run that was invited has not said that it comes. */
  declined(turn: string, nowMs: number): void {
    const place = this.#places.get(turn);
    if (place !== undefined && place.node === undefined) this.#revoke(turn, place, nowMs);
  }

  /**
   * Call it before a node is asked what it holds. Returns the function that takes the answer: the turns that the node holds, and those among
   * them whose steps wait for the node's `stepsMax`.
   */
  audit(node: string): (held: readonly string[], nowMs: number, waiting?: readonly string[]) => void {
    const known = [...this.#places].filter(([, place]) => place.node === node);
    const parked = this.#parked.at(node);
    const adopts = !this.isSure;
    return (held, nowMs, waiting = []) => {
      const [still, waits] = [new Set(held), new Set(waiting)];
      for (const turn of parked) if (!still.has(turn)) this.#parked.remove(turn);
      for (const [turn, place] of known) {
        if (this.#places.get(turn) !== place) continue;
        if (!still.has(turn)) this.give(turn, nowMs);
        // The answer may be older than the step's request to start, which clears `invitedOf`.
        else if (waits.has(turn) && place.invitedOf !== undefined) {
          this.#revoke(turn, place, nowMs);
          this.#parked.add(turn, node, place.invitedOf);
        }
      }
      if (!adopts) return;
      for (const turn of held) {
        if (this.#places.has(turn)) continue;
        if (waits.has(turn)) this.#parked.add(turn, node, undefined);
        else {
          this.#parked.remove(turn);
          this.#places.set(turn, { node, fromMs: undefined, isPromised: false });
        }
      }
    };
  }

  next(nowMs: number): Move | undefined {
    const ready = this.#parked.firstReady;
    if (ready === undefined && (this.queue.isEmpty || this.#invited >= invitedMax)) return undefined;
    const fromMs = this.#nextMs(nowMs);
    if (fromMs > nowMs + aheadMs) return fromMs === Infinity ? undefined : { lookMs: fromMs - aheadMs };
    if (ready !== undefined) {
      this.#parked.remove(ready.turn);
      this.#lend(ready.turn, ready.node, fromMs, nowMs);
      return { unparked: ready.turn };
    }
    const { atOnce, perSecond } = this.#terms ?? {};
    const skipped = this.#parked.busyWorkflows(atOnce ?? perSecond ?? 1);
    for (let first = this.queue.shift(skipped); first !== undefined; first = this.queue.shift(skipped)) {
      if (this.#places.has(first.turn) || this.#parked.has(first.turn)) continue;
      this.#invited += 1;
      this.#scout = first.turn;
      this.#lend(first.turn, undefined, fromMs, nowMs, first.workflow);
      return { invite: first };
    }
    const read = this.queue.toRead(skipped);
    return read && { read };
  }

  /** Takes back a place that no step has used, so it doesn't count for the rate. */
  #revoke(turn: string, place: Place, nowMs: number): void {
    if (place.isPromised) this.#pace.forgo(this.#terms?.perSecond ?? Infinity);
    place.isPromised = false;
    this.give(turn, nowMs);
  }

  #nextMs(nowMs: number): number {
    if (this.#terms === undefined && this.#places.has(this.#scout)) return Infinity;
    const { atOnce = Infinity, perSecond } = this.#terms ?? {};
    if (!this.isSure || this.isPaused || this.#places.size >= atOnce) return Infinity;
    return perSecond === undefined ? nowMs : this.#pace.nextMs(perSecond, nowMs);
  }

  #lend(turn: string, node: string | undefined, fromMs: number, nowMs: number, invitedOf?: string): void {
    const { perSecond } = this.#terms ?? {};
    if (perSecond !== undefined) this.#pace.promise(perSecond, nowMs);
    this.#places.set(turn, {
      node,
      fromMs: this.#terms && fromMs,
      isPromised: perSecond !== undefined,
      invitedOf,
    });
  }
}
