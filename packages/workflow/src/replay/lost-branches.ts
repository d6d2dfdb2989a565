// Tracks the lost branches of a workflow function. A lost branch is a promise that `run` did not return, such as that of
// an async function, which has lost a race, is still pending, and has not been awaited since.
//
// JavaScript doesn't show what such a promise waits for. So any wait that was open when it lost may be its own, and would
// swallow a message.

import { upgradeHint } from '@actor/core/plugin';
import { WorkflowError } from '../contract/workflow-error.ts';
import type { StepIdentity } from '../history/step-id.ts';
import type { Race, RaceObserver } from './race-entrants.ts';
import { RunPromise } from './run-promise.ts';

type Step = StepIdentity & { readonly promise: RunPromise };

interface LostBranch {
  readonly waits: readonly Step[];
  /** Its stack shows the line of the race. */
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
    const release = (): void => void (this.#branches?.delete(entrant) === true && this.#onChange());
    const onSettled = (): void => ((isSettled = true), release());
    entrant.then(onSettled, onSettled);
    return () => {
      if (isSettled) return;
      const waits = [...this.#pendingSteps.values()].filter(
        ({ kind, promise }) => kind === 'until' && promise.mayBeInBranch,
      );
      (this.#branches ??= new Map()).set(entrant, { waits, site });
      void watchAwaits(entrant, release);
    };
  }

  /** Returns true if the wait may belong to a lost branch. It must then take no message. */
  mayOwn(wait: Step): boolean {
    return this.#findOwner(wait) !== undefined;
  }

  /** Returns the error of a run that has a message for such a wait. */
  explain(wait: Step): WorkflowError {
    const why = `A message has arrived for the wait "${wait.name}", which may be inside an async function that has lost a race. Pass run.until() itself to Promise.race, or give it a deadline, and retry the run: ${upgradeHint('branches')}.`;
    return new WorkflowError('WORKFLOW_UNSAFE', why, { cause: this.#findOwner(wait)?.site });
  }

  #findOwner(wait: Step): LostBranch | undefined {
    return this.#branches && [...this.#branches.values()].find(({ waits }) => waits.includes(wait));
  }
}
