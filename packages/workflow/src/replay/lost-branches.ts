// Tracks the lost branches of a workflow function. A lost branch is a promise that `run` did not return, such as that of
// an async function, which has lost a race, is still pending, and has not been awaited since.
//
// JavaScript doesn't show what such a promise waits for. So any step that was pending when it lost may be its own, and so
// may the steps that follow from those. If only one was pending, it is the branch's own.

import { upgradeHint } from '@actor/core/plugin';
import { WorkflowError } from '../contract/workflow-error.ts';
import type { StepIdentity } from '../history/step-id.ts';
import type { Race, RaceObserver } from './race-entrants.ts';
import { RunPromise } from './run-promise.ts';

type Step = StepIdentity & { readonly promise: RunPromise; readonly followers?: Step[] | undefined };

interface LostBranch {
  readonly waits: readonly Step[];
  /** An error whose stack shows the line of the race. */
  readonly site: Error;
}

/** For each promise of a lost branch, the function to call when it is awaited. */
const onAwaitByPromise = new WeakMap<object, () => void>();

class LostPromise extends Promise<unknown> {
  static {
    // `await`, `then` and the combinators of `Promise` all read this property.
    void Object.defineProperty(this.prototype, 'constructor', {
      get(this: object) {
        onAwaitByPromise.get(this)?.();
        return Promise;
      },
    });
  }

  override catch<B = never>(onError?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<unknown> {
    return deriveWithoutAwait(this, () => super.catch(onError));
  }

  override finally(onEnd?: (() => void) | null): Promise<unknown> {
    return deriveWithoutAwait(this, () => super.finally(onEnd));
  }
}

function watchAwaits(promise: Promise<unknown>, onAwait: () => void): Promise<unknown> {
  if (Object.getPrototypeOf(promise) === Promise.prototype)
    Reflect.setPrototypeOf(promise, LostPromise.prototype);
  onAwaitByPromise.set(promise, onAwait);
  return promise;
}

/** `catch` and `finally` don't receive the value, so only an `await` of their result counts. */
function deriveWithoutAwait(promise: object, derive: () => Promise<unknown>): Promise<unknown> {
  const onAwait = onAwaitByPromise.get(promise) ?? (() => {});
  onAwaitByPromise.delete(promise);
  const derived = derive();
  onAwaitByPromise.set(promise, onAwait);
  return watchAwaits(derived, onAwait);
}

export class LostBranches implements RaceObserver {
  readonly #pendingSteps: ReadonlyMap<string, Step>;
  readonly #onChange: () => void;
  #branches: Map<object, LostBranch> | undefined;
  /** The steps that may belong to a lost branch, with the promise of that branch if it is known. */
  #suspects: Map<Step, object | undefined> | undefined;

  constructor(pendingSteps: ReadonlyMap<string, Step>, changed: () => void) {
    this.#pendingSteps = pendingSteps;
    this.#onChange = changed;
  }

  get isEmpty(): boolean {
    return (this.#branches?.size ?? 0) === 0;
  }

  onEntrant(race: Race, entrant: Promise<unknown>): (() => void) | undefined {
    if (entrant instanceof RunPromise) return undefined;
    race.hasBranch = true;
    const site = new Error('The race is here.');
    let isSettled = false;
    const release = (): void => {
      if (this.#branches?.delete(entrant) !== true) return;
      if (this.isEmpty) this.#suspects = undefined;
      this.#onChange();
    };
    const onSettled = (): void => ((isSettled = true), release());
    entrant.then(onSettled, onSettled);
    return () => {
      if (isSettled) return;
      const steps = [...this.#pendingSteps.values()].flatMap((step) => [step, ...(step.followers ?? [])]);
      const awaited = steps.filter(({ promise }) => promise.mayBeInBranch);
      const suspects = (this.#suspects ??= new Map());
      for (const step of steps) if (!suspects.has(step)) suspects.set(step, undefined);
      if (awaited.length === 1) suspects.set(awaited[0], entrant);
      const waits = awaited.filter(({ kind }) => kind === 'until');
      (this.#branches ??= new Map()).set(entrant, { waits, site });
      void watchAwaits(entrant, release);
    };
  }

  /** @param cause - The step on whose outcome the function has made the request. It is unknown after an `await` outside `run`. */
  noteRequest(step: Step, cause: Step | undefined): void {
    if (cause === undefined) this.#suspects?.set(step, undefined);
    else if (this.#suspects?.has(cause) === true) this.#suspects.set(step, this.#suspects.get(cause));
  }

  /** Returns true unless the step is known to be outside all lost branches. */
  suspects(step: Step): boolean {
    return this.#suspects?.has(step) === true;
  }

  /** Returns true if the wait may belong to a lost branch. It must then take no message. */
  mayOwn(wait: Step): boolean {
    return this.#findOwner(wait) !== undefined;
  }

  /** Returns the error of a run that has a message for such a wait. */
  explain(wait: Step): WorkflowError {
    const why = `A message has arrived for the wait "${wait.name}", which may be inside an async function that has lost a race. Pass the waits and sleeps of run to Promise.race directly, or give run.until() a deadline instead, and retry the run: ${upgradeHint('branches')}.`;
    return new WorkflowError('WORKFLOW_UNSAFE', why, { cause: this.#findOwner(wait)?.site });
  }

  #findOwner(wait: Step): LostBranch | undefined {
    if (this.#branches === undefined || !this.suspects(wait)) return undefined;
    const owner = this.#suspects?.get(wait);
    const known = owner && this.#branches.get(owner);
    return known ?? [...this.#branches.values()].find(({ waits }) => waits.includes(wait));
  }
}
