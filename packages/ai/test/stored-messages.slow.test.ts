// Compares the stored messages with a list, through random imports, removals and trims. Some changes are the previous
// release's, which doesn't update the filters of ids.
import type { Collection, CollectionItems, CollectionRange } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { type MessagesState, newestMaxBytes, StoredMessages } from '../src/stored-messages.ts';
import type { StoredMessage } from '../src/transcript.ts';

type Stored = { state: MessagesState; items: Map<string, Map<string, unknown>> };

function createChat() {
  let stored: Stored = { state: { json: '[]', revision: 0 }, items: new Map() };
  const cost = { olderReads: 0 };
  /** Resolves with false, and stores nothing, if the change is refused. */
  async function change(
    body: (messages: StoredMessages) => Promise<boolean>,
    isOld = false,
  ): Promise<boolean> {
    const state = { ...stored.state, revision: stored.state.revision + 1 };
    const items = new Map([...stored.items].map(([name, map]) => [name, new Map(map)]));
    function collection<T>({ name }: Collection<T>): CollectionItems<T> {
      const map = items.get(name) ?? new Map<string, unknown>();
      items.set(name, map);
      async function range({ after = '', before = '~', reverse, limit = 3 }: CollectionRange = {}) {
        const keys = [...map.keys()].filter((key) => key > after && key < before).toSorted();
        const page = (reverse ? keys.toReversed() : keys).slice(0, limit);
        if (name === 'older') cost.olderReads += page.length;
        const found = page.map((key) => ({ key, value: structuredClone(map.get(key)) }));
        return { items: found, hasMore: keys.length > limit };
      }
      return { range, put: map.set.bind(map), delete: map.delete.bind(map) } as unknown as CollectionItems<T>;
    }
    const messages = new StoredMessages(state, { collection });
    if (!(await body(messages))) return false;
    expect(messages.save(newestMaxBytes), 'the change fits into a write').toBe(true);
    if (isOld) {
      state.indexedIds = stored.state.indexedIds;
      items.set('id-filters', stored.items.get('id-filters') ?? new Map<string, unknown>());
    }
    stored = { state, items };
    return true;
  }
  const ids = () =>
    [
      ...[...(stored.items.get('older') ?? [])].toSorted(([one], [other]) => one.localeCompare(other)),
      ['', stored.state.json],
    ]
      .flatMap(([, json]) => JSON.parse(json as string) as StoredMessage[])
      .map(({ id }) => id);
  return { change, ids, cost, filterCount: () => stored.items.get('id-filters')?.size };
}

const messageOf = (id: string, bytes = 0): StoredMessage => ({
  id,
  role: 'user',
  parts: [],
  metadata: 'x'.repeat(bytes),
});

test.each(seeds({ first: 1, count: 20, always: 1 }))(
  'seed %i: a chat never has an id twice',
  async (seed) => {
    const [random, chat] = [new RandomStream(seed), createChat()];
    let [model, next] = [[] as string[], 0];
    const removed = ['never stored'];
    function keep(ids: string[]): void {
      const kept = new Set(ids);
      removed.push(...model.filter((id) => !kept.has(id)).slice(0, 3));
      model = ids;
    }
    for (let round = 0; round < 16; round++) {
      const isOld = random.chance(0.2);
      const action = round < 3 ? 'append' : random.pick(['append', 'append', 'remove', 'regenerate', 'trim']);
      const at = 1 + random.below(model.length - 1);
      if (action === 'append') {
        const [count, bytes] = random.pick([
          [1_500, 200],
          [40, 12_000],
          [3, 100],
        ] as const);
        const added = Array.from({ length: count }, () => messageOf(`m${next++}`, bytes));
        added.push(
          ...removed
            .splice(-1)
            .filter((id) => !model.includes(id))
            .map((id) => messageOf(id)),
        );
        expect(await chat.change((messages) => messages.append(added), isOld)).toBe(true);
        keep([...model, ...added.map(({ id }) => id)]);
      } else if (action === 'trim' && model.length > 1) {
        const summary = messageOf(random.pick(['summary', random.pick(model)]));
        const isFree = model.indexOf(summary.id) < at;
        expect(await chat.change((messages) => messages.trim(model[at]!, summary), isOld)).toBe(isFree);
        if (isFree) keep([summary.id, ...model.slice(at)]);
      } else if (model.length > 1) {
        const gone = new Set(action === 'remove' ? [model[at]] : model.slice(at));
        await chat.change(async (messages) => {
          await messages.findOlder([]);
          await messages.remove(
            new Set((await messages.loadSince(model[at])).filter(({ id }) => gone.has(id))),
          );
          return true;
        }, isOld);
        keep(model.filter((id) => !gone.has(id)));
      }
      expect(chat.ids().join()).toBe(model.join());
      for (const id of [random.pick(model), random.pick(model)])
        expect(await chat.change((messages) => messages.append([messageOf(id)])), id).toBe(false);
    }
  },
);

test('a new id is checked without reading older messages, and a trim deletes the filters', async () => {
  const chat = createChat();
  const append = (ids: string[], bytes?: number) =>
    chat.change((messages) => messages.append(ids.map((id) => messageOf(id, bytes))));
  for (const batch of 'abcd')
    await append(
      Array.from({ length: 1_000 }, (_, at) => `${batch}${at}`),
      300,
    );
  await append(['first']);
  chat.cost.olderReads = 0;
  expect([await append(['second']), chat.cost.olderReads, chat.filterCount()]).toEqual([true, 0, 2]);
  await chat.change((messages) => messages.trim('second', undefined));
  expect([chat.ids(), chat.filterCount()]).toEqual([['second'], 0]);
});
