// Round-trip tests with unusual numbers, strings and payloads, over sessions that build up string tables and
// shapes.

import { deepStrictEqual } from 'node:assert/strict';
import { actor, ask, isActorError, protocol, reliable, tell } from '@actor/core';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type TestNode, World } from './remoting-world.ts';

const Row = protocol('row', { add: ask<unknown, unknown>(), pay: tell<number>(), name: ask<void, string>() });

function rowsOn(node: TestNode, names: readonly string[]): number[] {
  const paid: number[] = [];
  for (const name of names) {
    const on = {
      add: (_: unknown, row: unknown) => row,
      pay: (_: unknown, sum: number) => void paid.push(sum),
    };
    node.system.spawn(actor(Row, { on: { ...on, name: () => name } }), { name });
  }
  return paid;
}

describe('numbers', () => {
  test.each([1, 0.5, 2 ** 31, 2 ** 52, Number.MAX_SAFE_INTEGER, Number.MAX_VALUE])(
    'an ask with a timeout of %d ms gets its reply, as do the other asks in its batch',
    async (timeoutMs) => {
      const world = new World();
      const [a, b] = await world.pair();
      rowsOn(b, ['ann', 'bob', 'cleo']);
      const ask = (name: string, ms = 2_000): Promise<string> =>
        a.system.ref(Row, b.at(name)).ask.name(undefined, { timeoutMs: ms });
      await world.sim.advance(0.3);
      for (let times = 0; times < 3; times += 1) {
        const answers = [ask('ann', timeoutMs), ask('bob'), ask('cleo')];
        expect(await world.sim.settle(Promise.all(answers))).toEqual(['ann', 'bob', 'cleo']);
      }
    },
  );

  test.each([0, -1, 1.5, NaN, 2 ** 60, Infinity])(
    'a message for the invalid uid %d becomes a dead letter',
    async (uid) => {
      const world = new World();
      const [a, b] = await world.pair();
      const paid = rowsOn(b, ['ann', 'bob']);
      a.system.ref(Row, b.at('ann'), { uid }).tell.pay(1);
      a.system.ref(Row, b.at('bob')).tell.pay(2);
      await world.sim.advance(50);
      expect([paid, b.letters.map(({ reason }) => reason)]).toEqual([[2], ['terminated']]);
    },
  );
});

describe('a string that starts with a byte order mark', () => {
  test('a leading byte order mark is preserved in keys, values, actor names and reliable() keys', async () => {
    const world = new World();
    const [a, b] = await world.pair();
    const paid = rowsOn(b, ['row', '\uFEFFrow']);
    const ref = a.system.ref(Row, b.at('row'));
    const names = ['row', '\uFEFFrow'].map((name) => a.system.ref(Row, b.at(name)).ask.name());
    expect(await world.sim.settle(Promise.all(names))).toEqual(['row', '\uFEFFrow']);
    for (const length of [0, 20, 30, 31, 62, 300, 9_000]) {
      const text = `\uFEFF${'é'.repeat(length)}`;
      const bytes = new Uint8Array(Buffer.from(text));
      for (const row of [text, [text, { text }], { [text]: 1, bytes, text, b: ['\uFEFF', text, '😀'] }])
        for (let times = 0; times < 4; times += 1)
          expect(await world.sim.settle(ref.ask.add(row))).toEqual(row);
    }
    for (const key of ['a', '\uFEFFa', '\uFEFF\uFEFFa'])
      await world.sim.settle(reliable(ref).tell.pay(1, { key }));
    expect(paid).toEqual([1, 1, 1]);
  });
});

/** A test payload: how to create it, and either the value that arrives or the fact that it is rejected. */
interface PayloadCase {
  readonly make: () => unknown;
  readonly arrives?: unknown;
  readonly isRefused?: true;
}
const same = (value: unknown): PayloadCase => ({ make: () => value, arrives: value });
const fails = (): never => {
  throw Object.create(null);
};
class Price {
  readonly sum: number;
  constructor(sum: number) {
    this.sum = sum;
  }
  toJSON(): unknown {
    return this.sum < 0 ? fails() : { sum: this.sum };
  }
}
const around = new Uint8Array(9_000).fill(3);

const text = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 70 }),
  fc.constantFrom(
    '\uFEFF',
    `\uFEFF${'x'.repeat(100)}`,
    '😀'.repeat(40),
    'é'.repeat(20_000),
    'id',
    'constructor',
  ),
);
const plain: fc.Arbitrary<unknown> = fc.oneof(
  text,
  fc.double(),
  fc.integer(),
  fc.constantFrom<unknown>(
    ...[0, 63, 64, 255, 65_536, 2 ** 31, 2 ** 32, -33, -(2 ** 31) - 1, 2 ** 53, Number.MAX_VALUE, NaN],
    ...[null, undefined, true, 2n ** 63n, -(2n ** 70n), new Date(1.5e12), /a+/gi],
    ...[around.subarray(1, 5), around.subarray(3, 8_000), Buffer.from('bytes'), new Float64Array([0.1])],
    ...[
      new Map<unknown, unknown>([[1, { a: undefined }]]),
      new Set(['\uFEFF']),
      [undefined],
      { a: undefined },
    ],
  ),
);
const keys = fc.constantFrom('id', 'name', '\uFEFFid', 'é', 'x'.repeat(80), '0');
const nested = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    plain,
    fc.array(tie('value'), { maxLength: 18 }),
    fc.dictionary(keys, tie('value'), { maxKeys: 4, noNullPrototype: true }),
  ),
})).value;
const odd: fc.Arbitrary<PayloadCase> = fc.oneof(
  { weight: 8, arbitrary: nested.map(same) },
  {
    weight: 1,
    arbitrary: fc.constant<PayloadCase>({
      make: () => ['a\ud800', { a: '\udc00' }],
      arrives: ['a\ud800', { a: '\udc00' }],
    }),
  },
  {
    weight: 4,
    arbitrary: fc.integer({ min: -3, max: 9 }).chain((sum) => {
      const refused = sum < 0 ? ({ isRefused: true } as const) : {};
      const item = { id: 1, sum };
      return fc.constantFrom<PayloadCase>(
        {
          make: () => ({
            id: 1,
            get sum() {
              return sum < 0 ? fails() : sum;
            },
          }),
          arrives: item,
          ...refused,
        },
        { make: () => new Proxy(item, sum < 0 ? { get: fails } : {}), arrives: item, ...refused },
        { make: () => ({ id: 1, sum: new Price(sum) }), arrives: { id: 1, sum: { sum } }, ...refused },
      );
    }),
  },
  {
    weight: 1,
    arbitrary: fc.constantFrom<PayloadCase>(
      { make: () => [fails], isRefused: true },
      {
        make: () => new Proxy({}, { get: fails, has: fails, ownKeys: fails, getPrototypeOf: fails }),
        isRefused: true,
      },
    ),
  },
);
const step = fc.record({
  how: fc.constantFrom('tell', 'ask', 'answer'),
  /** The direction of the message. `to` is the index of the receiving actor. */
  isBack: fc.boolean(),
  to: fc.nat(7),
  odd,
  timeoutMs: fc.constantFrom(1_000, 2 ** 31, Number.MAX_SAFE_INTEGER),
  /** True if the clock advances after this step, which sends the queued messages as one batch. */
  isLast: fc.boolean(),
});

const Any = protocol('any', {
  put: tell<unknown>(),
  echo: ask<unknown, unknown>(),
  make: ask<number, unknown>(),
});

test('over one long session, each random payload either arrives intact or fails without affecting others', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 100, maxLength: 400 }), async (steps) => {
      const world = new World();
      const nodes = await world.pair();
      const names = ['a', 'b', '\uFEFFa', 'é', 'x'.repeat(200), 'c', 'd', 'e'];
      const got = nodes.map(() => names.map((): unknown[] => []));
      for (const [at, { system }] of nodes.entries())
        for (const [to, name] of names.entries())
          system.spawn(
            actor(Any, {
              on: {
                put: (_ctx, value) => void got[at]?.[to]?.push(value),
                echo: (_ctx, value) => (got[at]?.[to]?.push(value), value),
                make: (_ctx, index) => steps[index]?.odd.make(),
              },
            }),
            { name },
          );
      const expected = nodes.map(() => names.map((): unknown[] => []));
      const answers: Promise<void>[] = [];
      for (const [index, { how, isBack, to, odd: sent, timeoutMs, isLast }] of steps.entries()) {
        const [one, two] = nodes;
        const [from, there, at] = isBack ? ([two, one, 0] as const) : ([one, two, 1] as const);
        const ref = from.system.ref(Any, there.at(names[to] ?? ''));
        if (how !== 'answer' && sent.isRefused !== true) expected[at]?.[to]?.push(sent.arrives);
        if (how === 'tell') expect(ref.tell.put(sent.make())).toBe(sent.isRefused ? 'dropped' : 'accepted');
        else {
          const asked =
            how === 'ask' ? ref.ask.echo(sent.make(), { timeoutMs }) : ref.ask.make(index, { timeoutMs });
          const check = asked.then(
            (value) => deepStrictEqual([value], [sent.arrives]),
            (error: unknown) => {
              // Some payloads throw as soon as they are inspected on the node that creates them.
              if (sent.isRefused !== true || !isActorError(error)) throw error;
              expect(['ACTOR_NOT_SERIALIZABLE', 'ACTOR_REMOTE']).toContain(error.code);
            },
          );
          check.catch(() => {});
          answers.push(check);
        }
        if (isLast) await world.sim.advance(1);
      }
      await world.sim.settle(Promise.all(answers));
      await world.sim.advance(100);
      deepStrictEqual(got, expected);
      for (const { errors, warnings } of nodes)
        expect([errors, warnings.filter((warning) => warning.includes('invalid frame'))]).toEqual([[], []]);
    }),
    { numRuns: 25, endOnFailure: true },
  );
});
