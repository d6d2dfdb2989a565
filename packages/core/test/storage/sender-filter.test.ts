import { expect, test, vi } from 'vitest';
import { QueueTable } from '../../src/storage/memory/queue-table.ts';
import { SenderFilter } from '../../src/storage/records/sender-filter.ts';
import { SnapshotMap } from '../../src/storage/memory/snapshot-map.ts';
import { RandomStream } from '../../src/testkit/index.ts';
import { createWriteChanges, newMessage } from '../../src/testkit/suites/state-changes-harness.ts';

test('the filter equals a plain one, even if the queue reuses the sequence numbers of deleted messages', () => {
  const random = new RandomStream(1);
  const filter = new SenderFilter();
  let queue: { sequence: number; id: string; sender: string }[] = [];
  for (let step = 0; step < 3_000; step += 1) {
    const sequence = (queue.at(-1)?.sequence ?? 0) + 1;
    queue.push({ sequence, id: `m${step}`, sender: random.pick(['a', 'a', 'b', 'c']) });
    queue = queue.filter(() => !random.chance(0.03)).slice(0, random.chance(0.05) ? -5 : undefined);
    const exceptSenders = random.pick([['a'], ['a', 'b'], ['c']]);
    const after = random.chance(0.1) ? (queue[3]?.sequence ?? 0) : 0;
    const limit = 1 + random.below(20);
    const page = [];
    for (const one of filter.read('k/1', { after, exceptSenders }, (from) =>
      queue.filter((m) => m.sequence >= from),
    ))
      if (page.push(one) === limit) break;
    const expected = queue.filter((one) => one.sequence > after && !exceptSenders.includes(one.sender));
    expect(page).toEqual(expected.slice(0, limit));
  }
});

test("a queue in memory visits a skipped sender's backlog once, even if a message of another sender precedes it", () => {
  const table = new QueueTable();
  const send = (sender: string, ...ids: string[]) =>
    table.prepare(sender, createWriteChanges({ send: ids.map((id) => newMessage(id, { sender })) })).apply();
  const read = () =>
    table.read('k/1', { limit: 9, maxBytes: 99, exceptSenders: ['k/stuck'] }).map(({ id }) => id);
  send('k/other', 'first');
  send('k/stuck', ...Array.from({ length: 1_000 }, (_, at) => `m${at}`));
  read();
  send('k/other', 'last');
  // A scan moves the new messages into the sorted map, whose visits are counted.
  table.heads('', 1);
  let visited = 0;
  const range = Reflect.get(SnapshotMap.prototype, 'range');
  const spy = vi.spyOn(SnapshotMap.prototype, 'range').mockImplementation(function* (this: never, ...all) {
    for (const entry of range.apply(this, all)) {
      visited += 1;
      yield entry;
    }
  });
  const ids = read();
  spy.mockRestore();
  expect([ids, visited]).toEqual([['first', 'last'], 3]);
});
