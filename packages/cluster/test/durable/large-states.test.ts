// Checks that the work of a transaction's write depends as little as possible on the parts that it didn't change.

import { memoryStateStore } from '@actor/core';
import fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { MsgpackOutput } from '../../src/codec/msgpack-output.ts';
import { PayloadEncoder } from '../../src/codec/msgpack.ts';
import { ValueWalk } from '@actor/core/internal';
import { formatOf } from '../persistence/state-helpers.ts';
import { open, type State } from './harness.ts';

afterEach(() => void vi.restoreAllMocks());

const long = 'x'.repeat(5_000);
const rows = (): unknown[] => Array.from({ length: 1_000 }, (_, id) => ({ id, text: 'a row' }));
const large = { state: (): State => ({ n: 0, list: rows() }) };

test.each([undefined, 'json'])(
  'a write neither checks nor packs unchanged rows again (format: %s)',
  async (format) => {
    const store = Object.assign(memoryStateStore()(), { format }) as never;
    const { act, stored } = await open({ definition: large, store });
    for (const n of [1, 2]) await act((ctx) => (ctx.state.n = n));
    const walks = vi.spyOn(ValueWalk.prototype, 'run');
    const strings = vi.spyOn(MsgpackOutput.prototype, 'writeString');
    for (const n of [300, 4]) await act((ctx) => (ctx.state.n = n));
    // JSON is checked in the one pass that encodes it.
    const fullWalks = walks.mock.contexts.filter((walk) => (walk as ValueWalk).count > 1_000);
    expect(fullWalks).toHaveLength(format === 'json' ? 2 : 0);
    expect(strings.mock.calls.length).toBeLessThan(50);
    await act((ctx) => void ((ctx.state.list[7] as { id: number }).id = -1));
    expect(await stored()).toEqual({ n: 4, list: rows().with(7, { id: -1, text: 'a row' }) });
  },
);

test.each([
  ['a snapshot', {}],
  ['an event', { apply: (state: State, n: number) => void (state.n += n) }],
])('index.fields runs once for a transaction that writes %s', async (_, definition) => {
  const fields = vi.fn(({ n }: State) => ({ n }));
  const { boxes, simulation, settle } = await open({
    definition,
    options: { index: { fields, lists: [['n']] } },
  });
  boxes.get('x').tell.add(1);
  await simulation.advance(100);
  for (const n of [2, 3]) {
    fields.mockClear();
    boxes.get('x').tell.add(n);
    await simulation.advance(100);
    expect(fields).toHaveBeenCalledTimes(1);
  }
  expect(await settle(boxes.count({ where: { n: 6 } }))).toBe(1);
});

const plainJson = {
  name: 'plain-json',
  encode: (value: unknown) => Buffer.from(JSON.stringify(value)),
  decode: (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString()),
};

test.each([
  ['MessagePack', 2, {}, {}],
  ['a JSON store', 1, { format: 'json' }, {}],
  ['a custom serializer', 1, {}, { serializer: plainJson }],
])('with %s, the index row has the fields of the loaded state', async (_, n, traits, config) => {
  const fields = ({ list }: State) => ({ n: Object.keys(list[0] ?? {}).length });
  const { act, boxes, settle, stored } = await open({
    config,
    store: Object.assign(memoryStateStore()(), traits) as never,
    options: { index: { fields, lists: [['n']] } },
  });
  await act((ctx) => ctx.state.list.push({ a: 1, b: undefined }));
  expect(await settle(boxes.count({ where: { n } }))).toBe(1);
  expect(fields(await stored())).toEqual({ n });
});

/** Returns a function that encodes successive states, and compares each with an encoding from scratch. */
function successiveSnapshots(): (state: unknown) => void {
  const format = formatOf({ migrate: { 1: { state: (state: unknown) => state } } });
  let previous = format.encode({ state: long, receipts: [] });
  return (state) => {
    previous = format.encode({ state, receipts: ['k'], isChecked: true }, undefined, previous);
    expect(Buffer.compare(previous, format.encode({ state, receipts: ['k'] }))).toBe(0);
  };
}

test('a snapshot that copies unchanged parts has the same bytes, whatever comes before them', () => {
  const shapes = (length: number) => Array.from({ length }, (_, at) => ({ [`key${at}`]: at }));
  const shared = [{ a: long }, { b: 1 }];
  const parts = [
    shared,
    { shared },
    { a: 1 },
    { b: 1 },
    new Map([[1, { b: long }]]),
    new Uint8Array(5_000),
    ...[30, 31, 32, 33].flatMap((count) => [shapes(count), [long, shapes(count)]]),
  ];
  const states = fc.array(fc.array(fc.constantFrom<unknown>(...parts), { maxLength: 4 }), { minLength: 10 });
  fc.assert(fc.property(states, (all) => all.forEach(successiveSnapshots())));
});

test('a class instance that a migration has left in the state is encoded again', () => {
  const instance = new (class {
    list = [long];
  })();
  const [save, state] = [successiveSnapshots(), { holder: [instance] }];
  save(state);
  instance.list.push('changed in place');
  save(state);
});

test.each([undefined, 'json'])(
  'a write rejects private data that a handler has put into an instance from a migration (format: %s)',
  async (format) => {
    class Basket {
      lines: unknown[] = [];
    }
    class Price {
      currency = 'EUR';
      readonly #cents = 5;
      get cents(): number {
        return this.#cents;
      }
    }
    const [before, store] = [memoryStateStore()(), memoryStateStore()()];
    for (const one of [before, store]) Object.assign(one, { format });
    await (await open({ definition: large, store: before })).act((ctx) => (ctx.state.n = 1));
    const migrate = { 1: { state: ({ n, list }: State) => ({ n, list: [new Basket(), ...list] }) } };
    const { act, stored, settle } = await open({ definition: { migrate }, store });
    await act(() => {}, 'starts the store');
    await store.load('box/x', 1);
    await settle(store.save('box/x', (await before.read('box/x')).value!, { epoch: 1, version: 1 }));
    await act((ctx) => (ctx.state.n = 2));
    const adding = act(({ state }) => (state.n += (state.list[0] as Basket).lines.push(new Price())));
    await expect(adding).rejects.toThrow(/an instance of Price, whose methods/);
    expect((await stored()).n).toBe(2);
  },
);

test('the values of a copied part count towards the limit', () => {
  const encoder = new PayloadEncoder({ limits: { depthMax: 8, elementsMax: 5_000 }, sharesShapes: false });
  const [part, parts] = [rows(), new Map()];
  encoder.encode([part], { previousBytes: encoder.bytes, previousParts: undefined, parts });
  const reuse = { previousBytes: new Uint8Array(encoder.bytes), previousParts: parts, parts: new Map() };
  expect(() => encoder.encode([part, part], reuse)).toThrow(/more than 5000 values/);
});
