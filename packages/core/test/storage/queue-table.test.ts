import { expect, test } from 'vitest';
import { QueueTable, unsortedMessagesMax } from '../../src/storage/memory/queue-table.ts';
import type { QueuedMessage } from '../../src/storage/state-queue.ts';
import { RandomStream } from '../../src/testkit/index.ts';
import { createWriteChanges, newMessage } from '../../src/testkit/suites/state-changes-harness.ts';

const everything = { limit: Infinity, maxBytes: Infinity };
const summaryOf = (messages: Iterable<QueuedMessage>): string[] =>
  Array.from(messages, ({ receiver, sequence, id, attempts }) => `${receiver} ${sequence} ${id} ${attempts}`);

test('a queue that is rarely scanned gives the same answers as one that is scanned after every change', () => {
  const random = new RandomStream(1);
  const tables = [new QueueTable(), new QueueTable()] as const;
  const [rarelyScanned, scanned] = tables;
  for (let step = 0; step < 2_000; step += 1) {
    const receiver = random.pick(['k/1', 'k/2', 'k/3']);
    const waiting = scanned.read(receiver, everything);
    const consume = waiting.filter(() => random.chance(0.2));
    const send = Array.from({ length: random.below(3) }, (_, at) =>
      newMessage(`${step}-${at}`, { receiver }),
    );
    const postponed = waiting.filter(() => random.chance(0.01));
    for (const table of tables) {
      table.prepare(receiver, createWriteChanges({ send, consume })).apply();
      for (const { sequence, id } of postponed)
        table.update(receiver, [{ kind: 'postpone', sequence, id, attempts: step, dueMs: 1 }]);
    }
    const heads = scanned.heads('', 10);
    const options = { ...everything, limit: 1 + random.below(8), after: waiting[random.below(9)]?.sequence };
    expect(summaryOf(rarelyScanned.read(receiver, options))).toEqual(
      summaryOf(scanned.read(receiver, options)),
    );
    expect([rarelyScanned.count(receiver), rarelyScanned.heldBytes]).toEqual([
      scanned.count(receiver),
      scanned.heldBytes,
    ]);
    if (random.chance(0.02)) expect(rarelyScanned.heads('', 10)).toEqual(heads);
    if (random.chance(0.02)) expect(summaryOf(rarelyScanned.entries())).toEqual(summaryOf(scanned.entries()));
  }
});

test('a backlog stays in order when it outgrows the list of unsorted messages', () => {
  const table = new QueueTable();
  const send = Array.from({ length: unsortedMessagesMax + 5 }, (_, at) => newMessage(`m${at}`));
  table.prepare('k/2', createWriteChanges({ send })).apply();
  const waiting = table.read('k/1', everything);
  expect(waiting.map(({ id }) => id)).toEqual(send.map(({ id }) => id));
  table.prepare('k/1', createWriteChanges({ consume: waiting })).apply();
  expect([table.count('k/1'), table.heldBytes, table.heads('', 1)]).toEqual([0, 0, []]);
});
