// Tests the linearizability checker against a brute-force search, and against stores that are linearizable by
// construction.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';

import { checkLinearizability, kvRegister, type Operation, RandomStream } from '../../src/testkit/index.ts';
import { type Call, callsOf } from '../../src/testkit/operations.ts';
import { registerHistory } from './register-history.ts';

/** A minimal register. Returns the state after the call, or undefined if its response is impossible. */
function apply(state: unknown, { invocation, completion }: Call): { readonly state: unknown } | undefined {
  const { f, value } = invocation;
  const answer = completion?.type === 'ok' ? completion.value : undefined;
  if (f === 'put') return { state: value };
  if (f === 'delete') return { state: null };
  if (f === 'get') return answer === undefined || answer === state ? { state } : undefined;
  const { expected, next } = value as { expected: unknown; next: unknown };
  if (answer !== undefined && answer !== (expected === state)) return undefined;
  return { state: expected === state ? next : state };
}

/** Tries every order of the remaining calls, and every subset of those without a response. */
function hasOrder(left: readonly Call[], state: unknown = null): boolean {
  if (left.every(({ end }) => end === Infinity)) return true;
  return left.some((call) => {
    if (left.some((other) => other.end < call.begin)) return false;
    const after = apply(state, call);
    return (
      after !== undefined &&
      hasOrder(
        left.filter((other) => other !== call),
        after.state,
      )
    );
  });
}

/**
 * Returns whether some order explains all responses before position `until`, using any of the overlapping
 * calls.
 */
function isLinearizable(history: readonly Operation[], until = Infinity): boolean {
  const calls = callsOf(history).filter(
    ({ begin, completion }) => begin < until && completion?.type !== 'fail',
  );
  return hasOrder(calls.map((call) => (call.end < until ? call : { ...call, end: Infinity })));
}

const value = fc.constantFrom(null, 1, 2);
const request = fc.oneof(
  fc.record({ f: fc.constantFrom('get', 'delete'), value: fc.constant(null) }),
  fc.record({ f: fc.constant('put'), value }),
  fc.record({ f: fc.constant('cas'), value: fc.record({ expected: value, next: value }) }),
);
/**
 * Random histories of three clients on one key. Each step starts a call or completes it with an arbitrary
 * response.
 */
const histories = fc
  .array(
    fc.record({
      process: fc.nat(2),
      request,
      type: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'info', 'fail'),
      read: value,
      isSwapped: fc.boolean(),
    }),
    { maxLength: 14 },
  )
  .map((turns) => {
    const open = new Map<number, Operation>();
    return turns.map(({ process, request: called, type, read, isSwapped }, timeNs): Operation => {
      const invocation = open.get(process);
      if (invocation === undefined) {
        const begun = { process, type: 'invoke', key: 'x', timeNs, ...called } as const;
        open.set(process, begun);
        return begun;
      }
      open.delete(process);
      const answers = { get: read, cas: isSwapped };
      const answer = invocation.f === 'get' || invocation.f === 'cas' ? answers[invocation.f] : null;
      return { ...invocation, type, value: type === 'ok' ? answer : null, timeNs };
    });
  });

describe('the linearizability checker', () => {
  test('the checker agrees with a brute-force search on any short history', () => {
    const verdicts = { linearizable: 0, illegal: 0, unknown: 0 };
    fc.assert(
      fc.property(histories, (history) => {
        const { verdict } = checkLinearizability(history, kvRegister);
        verdicts[verdict] += 1;
        expect(verdict).toBe(isLinearizable(history) ? 'linearizable' : 'illegal');
      }),
      { numRuns: 500 },
    );
    expect(Math.min(verdicts.linearizable, verdicts.illegal)).toBeGreaterThan(50);
  });

  test('the checker reports the first response that makes a history non-linearizable', () => {
    fc.assert(
      fc.property(histories, (history) => {
        const result = checkLinearizability(history, kvRegister);
        if (result.verdict !== 'illegal') return;
        const { misfit, order } = result;
        expect(isLinearizable(history, misfit.end)).toBe(true);
        expect(isLinearizable(history, misfit.end + 1)).toBe(false);
        const answered = callsOf(history).filter(({ end }) => end < misfit.end);
        expect(order).toEqual(expect.arrayContaining(answered));
        let state: unknown = null;
        for (const [index, call] of order.entries()) {
          expect(order.slice(index).every(({ end }) => end > call.begin)).toBe(true);
          const after = apply(state, call);
          expect(after).toBeDefined();
          state = after?.state;
        }
      }),
      { numRuns: 500 },
    );
  });

  const seeds = Array.from({ length: 10 }, (_, seed) => seed);
  const good = (seed: number): readonly Operation[] =>
    registerHistory({ random: new RandomStream(seed), calls: 500, keys: 5, clients: 6, lost: 0.03 });
  const change = (history: readonly Operation[], at: number, to: Partial<Operation>): readonly Operation[] =>
    history.map((operation, index) => (index === at ? { ...operation, ...to } : operation));

  test.each(seeds)('the checker accepts the history of a linearizable store, seed %i', (seed) => {
    expect(checkLinearizability(good(seed), kvRegister)).toEqual({ verdict: 'linearizable' });
  });

  test.each(seeds)('the checker finds a read of a value that was never written, seed %i', (seed) => {
    const history = good(seed);
    const reads = callsOf(history).filter(({ invocation, end }) => invocation.f === 'get' && end < Infinity);
    const { end } = new RandomStream(seed).pick(reads);
    expect(checkLinearizability(change(history, end, { value: -1 }), kvRegister)).toMatchObject({
      verdict: 'illegal',
      key: history[end]?.key,
      misfit: { end },
    });
  });

  test.each(seeds)(
    'the checker rejects a history in which a read returns the value of a write that was recorded as failed, seed %i',
    (seed) => {
      const history = good(seed);
      const read = new Set(
        history.flatMap(({ f, type, value }) => (f === 'get' && type === 'ok' ? [value] : [])),
      );
      const writes = callsOf(history).filter(
        ({ invocation, end }) => invocation.f === 'put' && end < Infinity && read.has(invocation.value),
      );
      const { end } = new RandomStream(seed).pick(writes);
      expect(checkLinearizability(change(history, end, { type: 'fail' }), kvRegister)).toMatchObject({
        verdict: 'illegal',
        key: history[end]?.key,
      });
    },
  );
});
