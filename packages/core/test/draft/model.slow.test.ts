import { inspect } from 'node:util';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Draft, toState } from '../../src/draft/draft.ts';
import { FrozenCopy } from '../../src/draft/frozen-copy.ts';
import { plainCopy } from '../../src/draft/plain-copy.ts';
import { isActorError } from '../../src/errors.ts';
import { initialState, objectsIn, perform, reload, transactions } from './random-transactions.ts';

/** Shows the whole content, including the order of keys. */
const show = (value: unknown): string =>
  inspect(value, { depth: null, maxArrayLength: null, breakLength: Infinity, compact: true });

test('random transactions do to a draft what they do to a plain copy, and never change an earlier tree', () => {
  fc.assert(
    fc.property(initialState, transactions, fc.boolean(), (initial, all, finishesOften) => {
      let committed = toState(initial);
      const trees = new Map([[committed, show(initial)]]);
      for (const { operations, isDropped } of all) {
        const draft = new Draft(committed);
        const model = { state: reload(committed) };
        const finish = (): unknown => {
          const { state } = draft.finish();
          if (!trees.has(state)) trees.set(state, show(state));
          expect(trees.get(state)).toBe(show(reload(model.state)));
          expect(new Set(objectsIn(state)).size).toBe(objectsIn(state).length);
          return state;
        };
        for (const operation of operations) {
          expect(show(perform(draft, operation))).toBe(show(perform(model, operation)));
          if (finishesOften) finish();
        }
        expect(show(plainCopy(draft.state))).toBe(show(model.state));
        if (!isDropped) committed = finish();
        draft.seal();
      }
      for (const [tree, shown] of trees) expect(show(tree)).toBe(shown);
    }),
    { numRuns: 200 },
  );
});

test('a read-only draft takes the same writes in allowWrites, and detects them anywhere else', () => {
  fc.assert(
    fc.property(initialState, transactions, (initial, all) => {
      const base = toState(initial);
      const draft = new Draft(base, 'read-only');
      const model = { state: reload(base) };
      const operations = all.flatMap((one) => one.operations);
      for (const operation of operations.slice(1)) {
        draft.allowWrites(() => perform(draft, operation));
        perform(model, operation);
      }
      const expected = show(reload(model.state));
      expect(show(draft.finish().state)).toBe(expected);
      let outcome: string;
      try {
        if (operations[0] !== undefined) perform(draft, operations[0]);
        outcome = show(draft.finish().state);
      } catch (error) {
        outcome = (error as Error).message;
      }
      expect([expected, 'read-only']).toContain(outcome);
      expect(show(base)).toBe(show(initial));
    }),
    { numRuns: 150 },
  );
});

test('the copy for views equals each committed state, whatever earlier views have done to it', () => {
  fc.assert(
    fc.property(initialState, transactions, (initial, all) => {
      let committed = toState(initial);
      const copy = new FrozenCopy(() => committed);
      for (const { operations, isDropped } of all) {
        const expected = show(committed);
        const draft = new Draft(committed);
        for (const operation of operations) {
          try {
            perform({ state: copy.read() }, operation);
          } catch (error) {
            if (!(error instanceof TypeError) && !isActorError(error)) throw error;
          }
          expect([show(reload(copy.read())), show(committed)]).toEqual([expected, expected]);
          perform(draft, operation);
        }
        if (isDropped) copy.release();
        else committed = draft.finish().state;
      }
    }),
    { numRuns: 100 },
  );
});
