// Tracks the holds of one call of a workflow function, and attaches them to the steps that are requested inside them.
// Only a step can get a slot. So if a hold begins with a call or a wait, an empty step is put before that. The same
// happens after the wait for a lock, during which the hold has left its slot to others, such as the lock's holder.

import type { AsyncContext } from '@actor/core/plugin';
import type { StepIdentity } from '../history/step-id.ts';
import type { Hold, HoldScope, Share } from './hold.ts';
import type { Replay, Step, StepRequest, StepWork } from './replay.ts';
import { RunPromise } from './run-promise.ts';

export const emptyStep: Omit<StepWork, 'key'> = {
  body() {},
  retry: undefined,
  timeoutMs: Infinity,
  limit: undefined,
  priority: 0,
  isInternal: true,
};

const withHolds = (work: StepWork, holds: readonly Hold[]): StepWork =>
  holds.length === 0 ? work : { ...work, holds };

const isOpen = ({ state }: Hold): boolean => state === 'open';

export class HoldScopes {
  readonly open: Set<Hold> = new Set();
  readonly #context: AsyncContext<HoldScope>;
  readonly #replay: Replay;
  readonly #keyOf: (step: StepIdentity) => string;
  readonly #countByName = new Map<string, number>();
  /** The holds in which a step has ended since their last wait for a lock. */
  readonly #withSlot = new WeakSet<Hold>();
  readonly #emptyStepByHold = new WeakMap<Hold, Step | undefined>();

  constructor(context: AsyncContext<HoldScope>, replay: Replay, keyOf: (step: StepIdentity) => string) {
    this.#context = context;
    this.#replay = replay;
    this.#keyOf = keyOf;
  }

  get #current(): readonly Hold[] {
    const scope = this.#context.get();
    return scope?.owner === this ? scope.holds.filter(isOpen) : [];
  }

  async run<T>(name: string, share: Share, body: () => T): Promise<Awaited<T>> {
    const outer = this.#current;
    // A run that already has a slot of this pool could otherwise wait for itself.
    if (outer.some(({ limit }) => limit === share.limit)) return await body();
    const number = (this.#countByName.get(name) ?? 0) + 1;
    this.#countByName.set(name, number);
    const hold: Hold = { ...share, id: `${number} ${name}`, name, state: 'open', hasEntered: false };
    this.open.add(hold);
    try {
      const result = await this.#context.run({ owner: this, holds: [...outer, hold] }, body);
      hold.state = 'returned';
      return result;
    } catch (error) {
      hold.state = 'threw';
      throw error;
    } finally {
      this.open.delete(hold);
      this.#replay.recordSubscription();
    }
  }

  requestStep(request: StepRequest, promise: RunPromise, settle: Step['settle']): Step | undefined {
    const holds = this.#current;
    const innermost = holds.at(-1);
    if (innermost === undefined) return this.#replay.requestStep(request, promise, settle);
    const { work, undo } = request;
    const isRead = request.read !== undefined;
    const getsSlot = work !== undefined && !isRead;
    const after =
      getsSlot || isRead || this.#withSlot.has(innermost) ? undefined : this.#emptyStepOf(innermost);
    return this.#replay.requestStep(
      {
        ...request,
        holds,
        after,
        work: getsSlot ? (step) => withHolds(work(step), holds.filter(isOpen)) : work,
        // A run that fails or is cancelled inside a hold undoes those steps with the slot.
        undo:
          undo &&
          ((step, result) =>
            withHolds(
              undo(step, result),
              holds.filter(({ state }) => state !== 'returned'),
            )),
      },
      promise,
      (entry, at) => {
        for (const hold of holds)
          if (getsSlot) {
            hold.hasEntered = true;
            this.#withSlot.add(hold);
          } else if (request.isSignal === true && this.#withSlot.delete(hold))
            this.#emptyStepByHold.delete(hold);
        settle(entry, at);
      },
    );
  }

  #emptyStepOf(hold: Hold): Step | undefined {
    const work = (step: StepIdentity): StepWork => ({ ...emptyStep, key: this.#keyOf(step) });
    if (!this.#emptyStepByHold.has(hold))
      this.#emptyStepByHold.set(
        hold,
        this.requestStep(
          { kind: 'step', name: `${hold.name}: slot`, work },
          new RunPromise(
            () => {},
            () => 0,
          ),
          () => {},
        ),
      );
    return this.#emptyStepByHold.get(hold);
  }
}
