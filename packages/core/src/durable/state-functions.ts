// Remembers the application's own `state` function behind that of a `durable()` entity, which accepts only plain data.

import { toState } from '../draft/draft.ts';

type StateFunction<A> = (args: A) => unknown;

const originals = new WeakMap<object, StateFunction<never>>();

/** Returns a function that passes the result of `state` to `check`, and converts it to plain data. */
export function checkedState<A>(
  state: StateFunction<A>,
  check: (state: unknown) => unknown,
): StateFunction<A> {
  const checked = (args: A): unknown => toState(check(state(args)));
  originals.set(checked, uncheckedState(state));
  return checked;
}

/** Returns the function that the application has written. Its result may be any value. */
export const uncheckedState = <A>(state: StateFunction<A>): StateFunction<A> =>
  (originals.get(state) as StateFunction<A> | undefined) ?? state;
