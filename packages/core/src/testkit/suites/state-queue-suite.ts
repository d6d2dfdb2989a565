// The conformance suite for a state store's `queue`, and for writes with changes. Multiple nodes, restarts,
// transactions and data from an earlier release are tested if the fixture supports them.

import { strict as assert } from 'node:assert';

import { type MessageRef, queuePosition, type QueueUpdate } from '../../storage/state-queue.ts';
import type { Case } from '../case.ts';
import { assertRejected, encodeUtf8 } from './storage-harness.ts';
import { atomicityCases } from './state-changes-cases.ts';
import {
  type ChangesCase,
  createWriteChanges,
  createChangesSuite,
  newMessage,
  withWriter,
} from './state-changes-harness.ts';
import { modelCases, normalizeMessage, QueueModel } from './state-changes-model.ts';
import type { StateIndexFeatures, StateIndexFixture } from './state-index-harness.ts';

const createMessagesFromIds = (ids: string) => ids.split(' ').map((id) => newMessage(id));
const toMessageRef = ({ sequence, id }: MessageRef): MessageRef => ({ sequence, id });

const readCases: readonly ChangesCase[] = [
  {
    name: 'queue calls reject before start and after stop, and a new store is enabled and empty',
    run: async (harness) => {
      const writer = harness.createWriter(harness.make());
      const { store, queue } = writer;
      const calls = [
        () => writer.readQueuedMessages(),
        () => queue.heads('', 1),
        () => queue.count('k/1'),
        () => queue.update('k/1', [{ kind: 'delete', sequence: 1, id: 'a' }]),
      ];
      for (const call of calls) await assertRejected(call(), 'ACTOR_NODE_NOT_STARTED');
      await harness.settle(store.start());
      assert.deepEqual(
        [await writer.readQueuedMessages(), await queue.heads('', 1), await queue.count('k/1')],
        [[], [], 0],
      );
      await harness.settle(store.stop());
      for (const call of calls) await assertRejected(call(), 'ACTOR_NODE_STOPPED');
    },
  },
  {
    name: 'a message is read with the fields and the exact content that it was sent with',
    run: withWriter(async (writer) => {
      const content = encodeUtf8(`{ "z": 1.0, "a": "é😀\\u0000\\ud800", "z": "${'x'.repeat(5_000)}" }`);
      const sent = [newMessage('aZ09-_'.padEnd(32, 'x'), { content }), newMessage('b', { sentMs: 0 })];
      await writer.send(...sent);
      const expected = sent.map((message) => normalizeMessage({ ...message, attempts: 0, dueMs: 0 }));
      for (const message of await writer.readQueuedMessages()) message.content.fill(0);
      assert.deepEqual((await writer.readQueuedMessages()).map(normalizeMessage), expected);
    }),
  },
  {
    name: 'messages get increasing sequence numbers in the order in which they were sent',
    run: withWriter(async (writer) => {
      await writer.send(...createMessagesFromIds('z y x'));
      await writer.commit('k/1', {
        consume: [await writer.requireQueuedMessage('z')],
        send: createMessagesFromIds('w'),
      });
      await writer.commit('k/other', { send: [newMessage('v', { sender: 'k/other', sentMs: 1 })] });
      assert.equal(await writer.formatQueuedMessageIds(), 'y x w v');
      let previous = 0;
      for (const { sequence } of await writer.readQueuedMessages()) {
        assert.ok(Number.isSafeInteger(sequence) && sequence > previous, `${sequence} follows ${previous}`);
        previous = sequence;
      }
    }),
  },
  {
    name: 'concurrent writes to one receiver lose no message, and keep the order of each sender',
    run: withWriter(async (writer, harness) => {
      const senders = Array.from({ length: 10 }, (_, at) => `k/s${at}`);
      for (const sender of senders) await writer.load(sender);
      const sendThree = async (sender: string, at: number): Promise<void> => {
        for (const version of [1, 2, 3]) {
          const changes = createWriteChanges({ send: [newMessage(`m${at}-${version}`, { sender })] });
          await writer.store.save(sender, encodeUtf8(`${version}`), { epoch: 1, version }, { changes });
        }
      };
      await harness.settle(Promise.all(senders.map(sendThree)));
      const messages = await writer.readQueuedMessages();
      assert.equal(new Set(messages.map(({ sequence }) => sequence)).size, 30);
      for (const [at, sender] of senders.entries()) {
        const ids = messages.filter((message) => message.sender === sender).map(({ id }) => id);
        assert.deepEqual(ids, [`m${at}-1`, `m${at}-2`, `m${at}-3`]);
      }
    }),
  },
  {
    name: 'receivers and senders may contain U+0000 and any other character, and have up to 2,048 bytes',
    run: withWriter(async (writer) => {
      // Build the long name from hashes, so that it is incompressible. A database could compress a repeated
      // character, which would hide a size limit of its indexes.
      const long = `k/${Array.from({ length: 32 }, (_, at) => queuePosition(`${at}`)).join('')}`.slice(
        0,
        2_047,
      );
      const odd = ['k/a', 'k/a\0', 'k/a\0b', 'k/A', 'k/\\0', 'k/\'%_"{,}', 'k/😀\uffff', '$list', '$'];
      const names = [...odd, `${long}a`, `${long}b`, `k/${'é'.repeat(1_023)}`];
      const sent = names.map((name, at) => newMessage(`m${at}`, { receiver: name, sender: name }));
      await writer.send(...sent);
      const heads = async () => (await writer.queue.heads('', 100)).map(({ receiver }) => receiver).sort();
      await writer.assertEventually(heads, names.toSorted());
      for (const message of sent) {
        const { receiver, id } = message;
        const found = await writer.readQueuedMessages(receiver);
        assert.deepEqual(found.map(normalizeMessage), [
          normalizeMessage({ ...message, attempts: 0, dueMs: 0 }),
        ]);
        assert.equal(await writer.formatQueuedMessageIds(receiver, { exceptSenders: [receiver] }), '');
        assert.equal(
          await writer.formatQueuedMessageIds(receiver, {
            exceptSenders: names.filter((name) => name !== receiver),
          }),
          id,
        );
        if (receiver.startsWith('$'))
          await writer.queue.update(receiver, [
            { kind: 'delete', ...toMessageRef(await writer.requireQueuedMessage(id, receiver)) },
          ]);
        else await writer.commit(receiver, { consume: found });
      }
      await writer.assertEventually(heads, []);
    }),
  },
  {
    name: 'a page ends at the limit or before it exceeds maxBytes, but always has the first message',
    run: withWriter(async (writer) => {
      // The contents have 3, 3, 8 and 3 bytes.
      await writer.send(...createMessagesFromIds('a b cccccc d'));
      assert.equal(await writer.formatQueuedMessageIds('k/1', { limit: 1 }), 'a');
      assert.equal(await writer.formatQueuedMessageIds('k/1', { limit: 3 }), 'a b cccccc');
      const pages = { 1: 'a', 5: 'a', 6: 'a b', 13: 'a b', 14: 'a b cccccc', 17: 'a b cccccc d' };
      for (const [maxBytes, ids] of Object.entries(pages))
        assert.equal(await writer.formatQueuedMessageIds('k/1', { maxBytes: Number(maxBytes) }), ids);
    }),
  },
  {
    name: 'a read skips messages by sequence number and sender, and they count towards neither limit',
    run: withWriter(async (writer) => {
      await writer.send(
        ...['a', 'b', 'c', 'd', 'e'].map((id, at) => newMessage(id, { sender: `k/s${at % 2}` })),
      );
      const [{ sequence: a }, { sequence: c }] = [
        await writer.requireQueuedMessage('a'),
        await writer.requireQueuedMessage('c'),
      ];
      assert.equal(await writer.formatQueuedMessageIds('k/1', { after: c }), 'd e');
      assert.equal(
        await writer.formatQueuedMessageIds('k/1', { after: 0, exceptSenders: [], exceptSequences: [] }),
        'a b c d e',
      );
      assert.equal(
        await writer.formatQueuedMessageIds('k/1', { exceptSenders: ['k/s0'], limit: 2, maxBytes: 6 }),
        'b d',
      );
      assert.equal(
        await writer.formatQueuedMessageIds('k/1', { exceptSequences: [a, c], limit: 2, maxBytes: 6 }),
        'b d',
      );
      const all = { after: a, exceptSenders: ['k/s1'], exceptSequences: [c], maxBytes: 1 };
      assert.equal(await writer.formatQueuedMessageIds('k/1', all), 'e');
    }),
  },
  {
    name: 'repeated reads that skip senders reflect every change in between',
    run: withWriter(async (writer) => {
      const send = (ids: string): Promise<unknown> =>
        writer.send(...ids.split(' ').map((id) => newMessage(id, { sender: `k/${id[0]}` })));
      const consume = async (id: string): Promise<unknown> =>
        writer.commit('k/1', { consume: [toMessageRef(await writer.requireQueuedMessage(id))] });
      const read = (limit = 9): Promise<string> =>
        writer.formatQueuedMessageIds('k/1', { exceptSenders: ['k/b'], limit });
      await send('b1 c1 b2 a1 c2 b3 a2');
      assert.deepEqual([await read(2), await read(), await read(3)], ['c1 a1', 'c1 a1 c2 a2', 'c1 a1 c2']);
      await consume('a1');
      await send('b4 a3');
      assert.deepEqual([await read(), await read()], ['c1 c2 a2 a3', 'c1 c2 a2 a3']);
      await consume('b4');
      await send('c3');
      assert.equal(await read(), 'c1 c2 a2 a3 c3');
      assert.equal(await writer.formatQueuedMessageIds('k/1', { exceptSenders: ['k/a', 'k/c'] }), 'b1 b2 b3');
    }),
  },
  {
    name: 'heads either ignores countMax, or stops counting there and returns the newest sequence number',
    run: withWriter(async (writer) => {
      await writer.send(...createMessagesFromIds('a b c'));
      const { sequence } = await writer.requireQueuedMessage('c');
      await writer.assertEventually(async () => {
        const [head] = await writer.queue.heads('', 1, { countMax: 2 });
        return (
          head?.id === 'a' && (head.count === 3 || (head.count === 2 && head.newestSequence === sequence))
        );
      }, true);
    }),
  },
  {
    name: 'heads omits no receiver within the given ranges, on any page',
    run: withWriter(async (writer) => {
      const receivers = Array.from({ length: 20 }, (_, at) => `k/${at}`);
      await writer.send(...receivers.map((receiver, at) => newMessage(`m${at}`, { receiver })));
      const positions = receivers.map(queuePosition).sort();
      const ranges = [
        { from: '', to: '3' },
        { from: positions[7] ?? '', to: positions[11] },
        { from: 'd08' },
      ];
      const isWanted = (position: string): boolean =>
        ranges.some(({ from, to }) => position >= from && (to === undefined || position < to));
      await writer.assertEventually(async () => {
        const found: string[] = [];
        for (let pages = 0; found.length === 3 * pages && pages < receivers.length; pages += 1) {
          const heads = await writer.queue.heads(found.at(-1) ?? '', 3, { countMax: 1, ranges });
          found.push(...heads.map(({ position }) => position));
        }
        return found.filter(isWanted);
      }, positions.filter(isWanted));
    }),
  },
  {
    name: 'one write can send or consume 1,000 messages',
    run: withWriter(async (writer) => {
      const ids = Array.from({ length: 1_000 }, (_, at) => `m${at}`).join(' ');
      await writer.send(...createMessagesFromIds(ids));
      await writer.send(newMessage('last'));
      assert.equal(await writer.formatQueuedMessageIds(), ids);
      await writer.assertEventually(() => writer.queue.count('k/1'), 1_001);
      await writer.commit('k/1', { consume: (await writer.readQueuedMessages()).map(toMessageRef) });
      assert.equal(await writer.formatQueuedMessageIds(), 'last');
    }),
  },
  {
    name: 'heads lists the receivers by position, starting after any string of hexadecimal digits',
    run: withWriter(async (writer) => {
      const receivers = Array.from({ length: 20 }, (_, at) => `k/${at}`);
      for (const round of ['a', 'b'])
        await writer.send(...receivers.map((receiver, at) => newMessage(`${round}${at}`, { receiver })));
      const positions = receivers.map(queuePosition).sort();
      const some = positions[7] ?? '';
      const prefixes = [1, 2, 3, 63, 64].map((length) => some.slice(0, length));
      for (const after of ['', '0', '8', 'f', ...prefixes, `${some}0`, `${some}ff`, 'f'.repeat(64)])
        for (const limit of [1, 5, 100])
          await writer.assertEventually(
            async () => (await writer.queue.heads(after, limit)).map(({ position }) => position),
            positions.filter((position) => position > after).slice(0, limit),
          );
    }),
  },
];

const changeCases: readonly ChangesCase[] = [
  {
    name: 'a write consumes a message only if its receiver, sequence number and id all match',
    run: withWriter(async (writer) => {
      await writer.send(...createMessagesFromIds('a b c'), newMessage('other', { receiver: 'k/2' }));
      const [a, b, c] = [
        await writer.requireQueuedMessage('a'),
        await writer.requireQueuedMessage('b'),
        await writer.requireQueuedMessage('c'),
      ];
      const wrong = [
        { sequence: a.sequence, id: 'c' },
        { sequence: c.sequence + 100, id: 'c' },
      ];
      await writer.commit('k/1', {
        consume: [...wrong, await writer.requireQueuedMessage('other', 'k/2'), b],
      });
      await writer.commit('k/1', { consume: [b] });
      assert.deepEqual(
        [await writer.formatQueuedMessageIds(), await writer.formatQueuedMessageIds('k/2')],
        ['a c', 'other'],
      );
    }),
  },
  {
    name: 'update deletes, replaces and postpones messages, and repeating it changes nothing',
    run: withWriter(async (writer) => {
      await writer.send(...createMessagesFromIds('a b c d e'));
      const ref = async (id: string): Promise<MessageRef> =>
        toMessageRef(await writer.requireQueuedMessage(id));
      const [c, dueMs] = [await ref('c'), 1_900_000_000_001];
      const updates: readonly QueueUpdate[] = [
        { ...(await ref('a')), kind: 'delete' },
        { ...(await ref('b')), kind: 'replace', message: newMessage('dead', { receiver: '$list' }) },
        { ...c, kind: 'postpone', attempts: 3, dueMs },
        { ...(await ref('d')), kind: 'replace', message: newMessage('again') },
      ];
      for (let round = 0; round < 2; round += 1) {
        await writer.queue.update('k/1', updates);
        assert.deepEqual(
          [await writer.formatQueuedMessageIds(), await writer.formatQueuedMessageIds('$list')],
          ['c e again', 'dead'],
        );
      }
      const { sequence, attempts, sentMs, ...postponed } = await writer.requireQueuedMessage('c');
      assert.deepEqual([sequence, attempts, postponed.dueMs], [c.sequence, 3, dueMs]);
      const head = { receiver: 'k/1', id: 'c', sentMs, dueMs, position: queuePosition('k/1'), count: 3 };
      const read = async () => (await writer.queue.heads('', 2)).find(({ receiver }) => receiver === 'k/1');
      await writer.assertEventually(read, head);
      await writer.queue.update('$list', [
        { ...toMessageRef(await writer.requireQueuedMessage('dead', '$list')), kind: 'delete' },
      ]);
      await writer.queue.update('k/1', updates);
      assert.equal(await writer.formatQueuedMessageIds('$list'), '');
    }),
  },
  {
    name: "update applies its changes in order, and ignores those whose message doesn't exist",
    run: withWriter(async (writer) => {
      await writer.send(...createMessagesFromIds('a b'), newMessage('other', { receiver: 'k/2' }));
      const [a, b] = [
        toMessageRef(await writer.requireQueuedMessage('a')),
        toMessageRef(await writer.requireQueuedMessage('b')),
      ];
      await writer.queue.update('k/1', []);
      await writer.queue.update('k/1', [
        { ...a, kind: 'postpone', attempts: 1, dueMs: 10 },
        { ...a, kind: 'postpone', attempts: 2, dueMs: 20 },
        { ...a, id: 'wrong', kind: 'postpone', attempts: 3, dueMs: 30 },
        { ...a, id: 'wrong', kind: 'replace', message: newMessage('x') },
        { ...a, id: 'wrong', kind: 'delete' },
        { ...b, kind: 'replace', message: newMessage('first') },
        { ...b, kind: 'replace', message: newMessage('second') },
        { ...toMessageRef(await writer.requireQueuedMessage('other', 'k/2')), kind: 'delete' },
      ]);
      const { attempts, dueMs } = await writer.requireQueuedMessage('a');
      assert.deepEqual(
        [await writer.formatQueuedMessageIds(), await writer.formatQueuedMessageIds('k/2'), attempts, dueMs],
        ['a first', 'other', 2, 20],
      );
    }),
  },
];

/**
 * Returns the conformance suite for the `queue` of a `StateStore`, and for the atomicity of writes with messages and
 * items. It takes the same fixture as `stateIndexSuite`. `make` must return a fixture with its own empty storage.
 *
 * @example
 * const suite = stateQueueSuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('state queue conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function stateQueueSuite(
  make: () => Promise<StateIndexFixture>,
): readonly Case<keyof StateIndexFeatures>[] {
  const randomCases = modelCases('messages', () => new QueueModel());
  return createChangesSuite([...readCases, ...changeCases, ...atomicityCases, ...randomCases], make);
}
