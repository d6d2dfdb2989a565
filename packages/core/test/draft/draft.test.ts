import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { refBrand } from '../../src/values/ref-brand.ts';
import { Draft, endedError, toState } from '../../src/draft/draft.ts';
import { plainCopy } from '../../src/draft/plain-copy.ts';

class Money {
  cents = 1;
  format(): string {
    return `${this.cents} cents`;
  }
}

const create = () => ({
  count: 1,
  lines: [{ qty: 1 }, { qty: 2 }],
  byName: new Map([['tea', { qty: 1 }]]),
  tags: new Set<unknown>(['a', { id: 1 }]),
  at: new Date(5),
  bytes: new Uint8Array(2),
  extra: undefined as unknown,
});
type State = ReturnType<typeof create>;

function open<T>(base: T, readOnlyReason?: string) {
  const draft = new Draft(base, readOnlyReason);
  return { draft, state: draft.state as T, finish: () => draft.finish().state as T };
}

function commit<T>(base: T, change: (state: T) => unknown): T {
  const { state, finish } = open(base);
  change(state);
  return finish();
}

describe('finish', () => {
  test.each<(state: State) => unknown>([
    (state) => [JSON.stringify(state), [...state.byName], [...state.tags]],
    (state) => (state.count = 1),
    (state) => [state.count++, state.count--],
    (state) => [state.lines.push({ qty: 3 }), state.lines.pop()],
    (state) => state.lines.reverse().reverse(),
    (state) => state.tags.add('a').add('b').delete('b'),
    (state) => (state.at = new Date(5)),
    (state) => Reflect.deleteProperty(Object.assign(state, { other: 1 }), 'other'),
  ])('returns the base after %s', (change) => {
    const base = create();
    const { draft, state } = open(base);
    change(state);
    expect(draft.finish().state).toBe(base);
    expect(draft.finish().growthBytes).toBe(0);
  });

  test('shares the unchanged parts, even those that moved within their array', () => {
    const base = create();
    const next = commit(base, (state) => (state.lines = state.lines.filter((line) => line.qty > 1)));
    expect(next.lines[0]).toBe(base.lines[1]);
    expect(next.byName).toBe(base.byName);
    expect(next.at).toBe(base.at);
  });

  test("copies the handler's own object, which is live until then", () => {
    const { state, finish } = open(create());
    const line = { qty: 1 };
    state.lines.push(line);
    line.qty++;
    expect(state.lines[2]).toEqual({ qty: 2 });
    expect(state.lines.indexOf(line)).toBe(2);
    line.qty++;
    const next = finish();
    line.qty++;
    expect(next.lines[2]).toEqual({ qty: 3 });
  });

  test('counts only what is added to a queue', () => {
    const { draft, state } = open(Array.from({ length: 1_000 }, (_, at) => at));
    state.push(state.shift()!);
    expect(draft.finish().growthBytes).toBeLessThan(100);
  });

  test('makes two independent copies of a part that is in two places', () => {
    const first = commit(create(), (state) => state.lines.push(state.lines.at(0)!));
    expect(commit(first, (state) => state.lines.at(0)!.qty++).lines).toEqual([
      { qty: 2 },
      { qty: 2 },
      { qty: 1 },
    ]);
  });

  test('copies what is inside a part that is in two places, even if the handler never read it', () => {
    const base = create();
    const next = commit(base, (state) => (state.extra = state.lines));
    expect(next.lines).toBe(base.lines);
    expect(next.extra).toEqual(base.lines);
    expect(next.extra).not.toContain(base.lines[0]);
  });

  const cycle: Record<string, unknown> = {};
  cycle['self'] = [cycle];
  const failing = {
    get total(): never {
      throw new Error('no total');
    },
  };
  test.each<[string, string, unknown]>([
    ['', 'an instance of Money', new Money()],
    ['', 'an instance of Lines', new (class Lines extends Array {})()],
    ['', 'an instance of Error', new Error('failed')],
    ['', 'an instance of RegExp', /a/],
    ['', 'an instance of SharedArrayBuffer', new SharedArrayBuffer(1)],
    ['', 'a promise', Promise.resolve()],
    ['', 'a sparse array', new Array(1_000_000)],
    ['[0].run', 'a function', [{ run() {} }]],
    ['.get("a")', 'a symbol', new Map([['a', Symbol('a')]])],
    ['.keys()', 'an instance of Money', new Map([[new Money(), 1]])],
    ['.values()', 'an instance of WeakMap', new Set([new WeakMap()])],
    ['.self[0]', 'contains itself', cycle],
    ['.total', 'no total', failing],
  ])('and toState reject state.extra%s: %s', (path, why, extra) => {
    const error = expect.objectContaining({
      code: 'ACTOR_NOT_SERIALIZABLE',
      message: expect.stringContaining(why),
      details: { path: `state.extra${path}` },
    });
    expect(() => commit(create(), (state) => (state.extra = extra))).toThrow(error);
    expect(() => toState({ extra })).toThrow(error);
    const { draft, state, finish } = open(create(), 'read-only');
    expect(() => (draft.allowWrites(() => (state.extra = extra)), finish())).toThrow(why);
  });

  test.each<[string, (state: State) => unknown]>([
    ["state.extra.state can't be stored: it contains itself", (state) => (state.extra = { state })],
    ['state.lines can\'t be stored: it is an array, and "-1"', (state) => (state.lines[-1] = { qty: 1 })],
    ["state.lines can't be stored: it is a sparse array", (state) => (state.lines[4e9] = { qty: 1 })],
    ['Symbol(id), which is not a string', (state) => Reflect.set(state, Symbol('id'), 1)],
    ['nests deeper', (state) => (state.extra = Array.from({ length: 1e5 }).reduce((inner) => [inner], 0))],
  ])('throws "%s"', (message, change) => {
    expect(() => commit(create(), change)).toThrow(message);
  });

  test('passes on an instance that is already in the base, wherever it is moved', () => {
    const price = new Money();
    const { draft, state } = open({ price, old: [] as Money[] });
    state.old.push(state.price);
    expect(draft.finish()).toEqual({ state: { price, old: [price] }, growthBytes: Infinity });
    expect((draft.finish().state as typeof state).old[0]).toBe(price);
  });

  test.each<[string, unknown]>([
    ['a ref', { [refBrand]: true, __proto__: Money.prototype }],
    ['a lone surrogate', { '\ud800': 1 }],
    ['a large bigint', 2n ** 100n],
    ['great depth', Array.from({ length: 32 }).reduce((inner) => new Set([inner]), 0)],
    ['very many keys', Object.fromEntries(Array.from({ length: 65_536 }, (_, at) => [at, 0]))],
  ])('leaves %s to the encoder', (_name, extra) => {
    const { draft, state } = open(create());
    state.extra = extra;
    expect(draft.finish().growthBytes).toBe(Infinity);
  });

  test('leaves a committed part to the encoder if it is moved too deep', () => {
    const nest = (value: unknown): unknown => Array.from({ length: 20 }).reduce((inner) => [inner], value);
    const { draft, state } = open({ deep: nest(0) });
    state.deep = nest(state.deep);
    expect(draft.finish().growthBytes).toBe(Infinity);
  });
});

describe('an object that other code shares', () => {
  const places: [string, (state: State, shared: State) => State][] = [
    ['a field', (state, shared) => ((state.extra = shared), state.extra as State)],
    ['a shallow copy', (state, shared) => ((state.extra = { ...shared }), state.extra as State)],
    ['an element', (state, shared) => (state.lines.unshift(shared as never), state.lines[0] as never)],
    ['a map', (state, shared) => state.byName.set('new', shared as never).get('new') as never],
    ['a set', (state, shared) => [...state.tags.add(shared)].at(-1) as State],
    ['a key', (state, shared) => [...state.byName.set(shared as never, { qty: 0 }).keys()].at(-1) as never],
  ];
  const writeEverywhere = (one: State): void => {
    one.count += 1;
    one.lines.push({ qty: 3 });
    one.lines[0]!.qty += 1;
    one.byName.get('tea')!.qty += 1;
    one.byName.delete('none');
    for (const tag of one.tags) if (typeof tag === 'object') Object.assign(tag!, { id: 2 });
    one.at.setTime(6);
    one.bytes[0] = 1;
  };

  describe.each([undefined, 'read-only'])('in a draft (%s)', (reason) => {
    test.each(places)('is not reached by a write through %s', (_name, place) => {
      const expected = create();
      writeEverywhere(place(expected, create()));
      const shared = create();
      const { draft, state, finish } = open(create(), reason);
      draft.allowWrites(() => writeEverywhere(place(state, shared)));
      expect(shared).toEqual(create());
      expect(plainCopy(state)).toEqual(expected);
      expect(finish()).toEqual(expected);
    });

    test.each<(shared: State) => unknown>([
      (shared) => shared.count++,
      (shared) => shared.lines.pop(),
      (shared) => shared.byName.clear(),
      (shared) => shared.tags.add('b'),
      (shared) => shared.at.setTime(7),
    ])('rejects %s after the state has made its copy', (change) => {
      const shared = create();
      const { draft, state, finish } = open(create(), reason);
      const run = (): unknown => {
        draft.allowWrites(() => {
          state.extra = shared;
          writeEverywhere(state.extra as State);
          change(shared);
        });
        return finish();
      };
      expect(run).toThrow('then changed the original');
    });
  });

  test('is not reached when it replaces the whole state', () => {
    const shared = create();
    const { draft, finish } = open(create());
    draft.state = shared;
    writeEverywhere(draft.state as State);
    expect(shared).toEqual(create());
    expect(finish().count).toBe(2);
  });

  test('starts unchanged in each event, as it does in a replay', () => {
    const shared = { emails: [] as string[] };
    const { draft, state, finish } = open<Record<string, typeof shared>>({}, 'read-only');
    for (const name of ['ada', 'bob'])
      draft.allowWrites(() => {
        state[name] = shared;
        state[name].emails.push(name);
      });
    expect(finish()).toEqual({ ada: { emails: ['ada'] }, bob: { emails: ['bob'] } });
  });

  test('is found in a set, and follows its variable until the state writes to it', () => {
    const { state, finish } = open(create());
    const member = { id: 2 };
    const counts = (state.extra ??= new Map()) as Map<string, number>;
    for (const name of ['a', 'a', 'b'])
      if (!(state.extra as typeof counts).has(name)) counts.set(name, counts.size);
    state.tags.add(member).add(member);
    expect([state.tags.size, state.tags.has(member), state.tags.delete(member)]).toEqual([3, true, true]);
    expect(finish()).toEqual({ ...create(), extra: new Map(Object.entries({ a: 0, b: 1 })) });
  });
});

describe('unusual data', () => {
  test('__proto__ is an ordinary key', () => {
    const next = commit<Record<string, { count: number }>>({}, (state) => {
      (state['__proto__'] ??= { count: 0 }).count++;
    });
    expect(Object.entries(next)).toEqual([['__proto__', { count: 1 }]]);
    expect({}).not.toHaveProperty('count');
  });

  test('a frozen base can be drafted', () => {
    const base = Object.freeze({ lines: Object.freeze([Object.freeze({ qty: 1 })]) }) as Pick<State, 'lines'>;
    const next = commit(base, (state) => state.lines.push({ qty: ++Object.values(state.lines).at(0)!.qty }));
    expect(next).toEqual({ lines: [{ qty: 2 }, { qty: 2 }] });
  });

  test('getters, holes and null prototypes become what a store would return', () => {
    const fields = Object.defineProperty(Object.create(null), 'a', {
      get: () => new Array(1),
      enumerable: true,
    });
    expect(toState(fields)).toStrictEqual({ a: [undefined] });
  });

  test('a huge sparse array is copied without visiting its holes', () => {
    const { state } = open(create());
    state.lines[4e9] = { qty: 3 };
    expect(Object.keys(plainCopy(state.lines))).toEqual(['0', '1', '4000000000']);
  });

  test('bytes keep their type, and share no memory', () => {
    const memory = new ArrayBuffer(16);
    const all = [memory, new DataView(memory, 8), new Int16Array(memory, 2, 1), Buffer.from(memory, 1, 2)];
    const expected = [
      new ArrayBuffer(16),
      new DataView(new ArrayBuffer(8)),
      new Int16Array(1),
      Buffer.alloc(2),
    ];
    const copy = toState(all);
    new Uint8Array(memory).fill(1);
    expect(copy).toStrictEqual(expected);
  });

  test('objects of another realm are plain data', () => {
    const source =
      '({ lines: [{ qty: 1 }], map: new Map([[1, new Set()]]), at: new Date(5), bytes: new Uint8Array(1) })';
    const expected = {
      lines: [{ qty: 1 }],
      map: new Map([[1, new Set()]]),
      at: new Date(5),
      bytes: new Uint8Array(1),
    };
    expect(toState(runInNewContext(source))).toStrictEqual(expected);
    const change = (state: typeof expected): unknown => [
      ...[state.lines.at(0)!.qty++, state.map.get(1)?.add(2)],
      ...[state.at.setTime(6), state.bytes.fill(1)],
    ];
    const base = runInNewContext(source) as typeof expected;
    expect(commit(base, change)).toStrictEqual(commit(expected, change));
    expect(toState(base)).toStrictEqual(expected);
  });
});

describe('a read-only draft', () => {
  test('is writable only in allowWrites, through the same proxies', () => {
    const { draft, state, finish } = open(create(), 'Use ctx.record().');
    const { lines, byName, tags } = state;
    const writes = [() => lines.pop(), () => byName.clear(), () => tags.add(1), () => (draft.state = state)];
    for (const write of writes) {
      expect(write).toThrow(expect.objectContaining({ name: 'ActorError', message: 'Use ctx.record().' }));
      draft.allowWrites<unknown>(write);
      expect(write).toThrow('Use ctx.record().');
    }
    expect(finish()).toMatchObject({ lines: [{ qty: 1 }], byName: new Map() });
  });

  test('detects a changed date or bytes', () => {
    for (const change of [(state: State) => state.at.setTime(7), (state: State) => state.bytes.fill(7)]) {
      const base = create();
      const { draft, state, finish } = open(base, 'read-only');
      draft.allowWrites(() => [state.at.setTime(6), state.bytes.fill(6)]);
      expect(finish().at).toEqual(new Date(6));
      change(state);
      expect(finish).toThrow('read-only');
      expect(() => draft.allowWrites(() => {})).toThrow('read-only');
      expect(base).toEqual(create());
    }
  });

  test('guards an object that allowWrites has added, and leaves the original alone', () => {
    const { draft, state, finish } = open(create(), 'read-only');
    const event = { qty: 5 };
    draft.allowWrites(() => state.lines.push(event));
    expect(() => state.lines.at(2)!.qty++).toThrow('read-only');
    draft.allowWrites(() => state.lines.at(2)!.qty++);
    expect(event.qty).toBe(5);
    expect(finish().lines[2]).toEqual({ qty: 6 });
  });

  test('leaves the base alone if a committed object is used as a key', () => {
    const key = { id: 1 };
    const base = new Map([[key, 1]]);
    const { draft, state } = open(base, 'read-only');
    draft.allowWrites(() => state.set(key, 2));
    expect([...base.keys()][0]).toBe(key);
  });
});

test('a sealed draft can be read, and every write to it throws', () => {
  const { draft, state } = open(create());
  const { lines, byName, tags } = state;
  draft.seal();
  const writes = [() => (draft.state = 1), () => (state.count = 2), () => lines.pop(), () => byName.clear()];
  for (const write of [...writes, () => tags.add(1)]) expect(write).toThrow(endedError());
  expect(toState(state)).toEqual(create());
});

test('an iterator continues after a destructuring, as a built-in one does', () => {
  const iterator = open(new Set([1, 2, 3])).state.values();
  const [first] = iterator;
  expect([first, [...iterator]]).toEqual([1, [2, 3]]);
});
