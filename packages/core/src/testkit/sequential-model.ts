// Sequential models, which specify how an object behaves without concurrency. The linearizability check
// compares concurrent histories against them.

import { isDeepStrictEqual } from 'node:util';

import { configError } from '../errors.ts';
import type { Operation } from './operations.ts';

/**
 * The kind of a call. A `read` never changes the state. A `write` is possible in every state and always leads
 * to the same state. Any other call is an `update`.
 */
export type CallKind = 'read' | 'write' | 'update';

/** The sequential specification of the object behind one key. All methods must be pure. */
export interface SequentialModel<State> {
  readonly initial: State;
  /**
   * Returns the states that can follow the call, or none if its response is impossible. If `answer` is
   * undefined, returns the states for every possible response.
   */
  step(state: State, invocation: Operation, answer: Operation | undefined): readonly State[];
  /**
   * Classifies a call and its response as a read, a write or an update. The linearizability search skips
   * orders based on this result, so it must be accurate.
   */
  kind(invocation: Operation, answer: Operation | undefined): CallKind;
  /** Returns a string that is equal only for states that no call can distinguish. */
  key(state: State): string;
}

/**
 * A model of one register per key, which holds a JSON value or null.
 *
 * - `get` responds with the value.
 * - `put` stores its argument, with any response.
 * - `delete` stores null, with any response.
 * - `cas` takes `{ expected, next }`, and responds with whether the register held `expected`.
 *
 * @example
 * const { verdict } = checkLinearizability(recorder.operations, kvRegister);
 */
export const kvRegister: SequentialModel<unknown> = {
  initial: null,
  kind({ f }, answer) {
    if (f === 'cas') return answer?.value === false ? 'read' : 'update';
    return f === 'get' ? 'read' : 'write';
  },
  key: (state) => JSON.stringify(state),
  step(state, { f, value }, answer) {
    switch (f) {
      case 'get':
        return answer === undefined || isDeepStrictEqual(answer.value, state) ? [state] : [];
      case 'put':
        return [value];
      case 'delete':
        return [null];
      case 'cas': {
        const { expected, next } = parseCas(value, answer);
        const isSwapped = isDeepStrictEqual(expected, state);
        return answer === undefined || answer.value === isSwapped ? [isSwapped ? next : state] : [];
      }
      default:
        throw configError(`A register supports get, put, delete and cas, not "${f}".`);
    }
  },
};

/** Validates the argument and response of a `cas`, and returns the argument. */
function parseCas(
  value: unknown,
  answer: Operation | undefined,
): { readonly expected: unknown; readonly next: unknown } {
  const isBoolean = answer === undefined || typeof answer.value === 'boolean';
  if (isBoolean && typeof value === 'object' && value !== null && 'expected' in value && 'next' in value)
    return value;
  const call = `${JSON.stringify(value)} → ${JSON.stringify(answer?.value)}`;
  throw configError(`A cas must have the form { expected, next } → true or false, not ${call}.`);
}
