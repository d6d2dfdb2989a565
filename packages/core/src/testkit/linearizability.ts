// Checks whether a history is linearizable: some total order of its calls explains every response and
// respects real-time order. Each key is checked separately, because a history is linearizable if the history
// of every key is (Herlihy and Wing's locality).

import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { type Linearization, LinearizationSearch } from './linearization.ts';
import { type Call, callsOf, type Operation } from './operations.ts';
import type { SequentialModel } from './sequential-model.ts';

/** The maximum number of calls and states shown in an explanation. */
const explanationItemsMax = 10;

export interface LinearizabilityOptions {
  /**
   * The maximum number of search steps per key, which bounds time and memory. Calls without a response and
   * many clients on one key need the most steps, so prefer more keys to a higher limit.
   * @defaultValue 1_000_000
   */
  readonly stepsMax?: number | undefined;
}

const linearizabilityOptions = new OptionTable<LinearizabilityOptions>({
  stepsMax: { rule: rules.amount, default: 1_000_000 },
});

/** The result for a key whose history is not linearizable. */
export interface LinearizabilityViolation {
  readonly verdict: 'illegal';
  readonly key: string;
  /**
   * The first call whose response can't be explained, given the earlier calls and the responses of the
   * overlapping ones.
   */
  readonly misfit: Call;
  /**
   * An order of calls that explains all responses up to, but not including, the response of the `misfit`
   * call.
   */
  readonly order: readonly Call[];
  /** A human-readable description of the violation. */
  readonly explanation: string;
}

export type LinearizabilityResult =
  | { readonly verdict: 'linearizable' }
  | LinearizabilityViolation
  /** The search for this key exceeded `stepsMax`, and no other key has a violation. */
  | { readonly verdict: 'unknown'; readonly key: string };

/**
 * Checks a recorded history against a sequential model of one key.
 *
 * @example
 * const result = checkLinearizability(recorder.operations, kvRegister);
 * if (result.verdict === 'illegal') throw new Error(result.explanation);
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if an option is invalid or the history is malformed.
 */
export function checkLinearizability<State>(
  history: readonly Operation[],
  model: SequentialModel<State>,
  options: LinearizabilityOptions = {},
): LinearizabilityResult {
  const { stepsMax } = linearizabilityOptions.read(options);
  let result: LinearizabilityResult = { verdict: 'linearizable' };
  for (const [key, calls] of groupByKey(callsOf(history))) {
    const found = new LinearizationSearch(calls, model).run(stepsMax);
    if (found === undefined) {
      result = { verdict: 'unknown', key };
    } else if (found.misfit !== undefined) {
      const { misfit, order } = found;
      return { verdict: 'illegal', key, misfit, order, explanation: explainViolation(key, misfit, found) };
    }
  }
  return result;
}

function groupByKey(calls: readonly Call[]): ReadonlyMap<string, readonly Call[]> {
  const keys = new Map<string, Call[]>();
  for (const call of calls) {
    // A call that definitely had no effect doesn't need to be ordered.
    if (call.completion?.type === 'fail') continue;
    const { key } = call.invocation;
    const others = keys.get(key);
    if (others === undefined) keys.set(key, [call]);
    else others.push(call);
  }
  return keys;
}

function explainViolation(key: string, misfit: Call, { order, states }: Linearization): string {
  const possible =
    states.length > explanationItemsMax ? [...states.slice(0, explanationItemsMax), '…'] : states;
  const last = order.slice(-explanationItemsMax).map((call) => `\n  ${describeCall(call)}`);
  return [
    `Key "${key}" is not linearizable: no order of its calls explains the response of\n  ${describeCall(misfit)}\n`,
    `Its state could only be ${possible.join(' or ')}`,
    order.length > 0
      ? `, for example after${order.length > explanationItemsMax ? '\n  …' : ''}${last.join('')}`
      : '.',
  ].join('');
}

/** Formats a call, for example as `lines 3-7: process 1 put 5 → null`. */
function describeCall({ invocation, completion, begin, end }: Call): string {
  const { process, f, value } = invocation;
  const call = `process ${process} ${f}${value === null ? '' : ` ${JSON.stringify(value)}`}`;
  return end === Infinity
    ? `line ${begin + 1}: ${call}, without a response`
    : `lines ${begin + 1}-${end + 1}: ${call} → ${JSON.stringify(completion?.value)}`;
}
