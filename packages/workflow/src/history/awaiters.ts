// Finds out which async functions wait for a promise. JavaScript has no API for that, but V8's async stack traces follow the chain of
// promises, also through `Promise.all` and an undecided `Promise.race`. A chain ends at a settled promise, and at one with several subscribers.

import { callSites } from './call-sites.ts';

/** A function that passes the outcome of a promise on: its own `resolve`, or a callback that was given to its `then`. */
export type Outlet = (value: unknown) => unknown;

/** Is told of each subscriber of a promise. An `await` has no outlet of its own. */
export type Observer = (outlet: Outlet | undefined, isRace: boolean) => void;

export interface Awaiters {
  /** The length of the chain of async functions and combinators. */
  readonly count: number;
  /** The chain reaches the workflow function itself, and doesn't end in a background branch. */
  readonly hasMain: boolean;
}

const framesMax = 200;

/** Calls the workflow function. Its frame marks the end of a chain that reaches that function. */
export async function awaitWorkflowFunction(body: () => unknown): Promise<unknown> {
  return await new Promise((resolve) => resolve(body()));
}

// A minifier gives many functions the same short name.
Object.defineProperty(awaitWorkflowFunction, 'name', { value: 'the workflow function' });

/** Returns what waits for the code that is running. */
export function currentAwaiters(): Awaiters {
  const sites = callSites(framesMax).filter((site) => site.isAsync());
  return { count: sites.length, hasMain: sites.at(-1)?.getFunctionName() === awaitWorkflowFunction.name };
}

/** Reports what waits for the outlet, in a microtask that is queued at once. The outlet is never called. */
export function findAwaiters(outlet: Outlet, report: (awaiters: Awaiters) => void): void {
  void Promise.resolve()
    .then(() => {
      report(currentAwaiters());
      return new Promise(() => {});
    })
    .then(outlet);
}
