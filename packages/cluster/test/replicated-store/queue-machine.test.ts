// Tests the queue and the items of the replicated state store where the conformance suites can't reach: repeated
// and malformed log entries, snapshots, and the size of a log entry.

import type { NewMessage, QueuedMessage, WriteChanges } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { encodeIndexedCommand } from '../../src/entity-engine/replicated-store/index-codec.ts';
import {
  decodeReadResult,
  encodeQueueCommand,
  encodeReadQuery,
} from '../../src/entity-engine/replicated-store/queue-codec.ts';
import {
  decodeResult,
  encodeCommand,
  hashKey,
} from '../../src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';
import { RaftNodes } from './raft-nodes.ts';

const limits = { valueMaxBytes: 1_000, totalMaxBytes: 10_000_000 };
const page = { limit: 1_000, maxBytes: 10_000_000 };
const key = hashKey('k/1');
const noChanges = { send: [], consume: [], items: [] };

function message(id: string, bytes = 10): NewMessage {
  return { id, receiver: 'k/1', sender: 'k/é', sentMs: 5, content: new Uint8Array(bytes).fill(49) };
}

function createMachine(): EntityStateMachine {
  const machine = new EntityStateMachine();
  machine.apply(encodeQueueCommand({ kind: 'enable' }));
  machine.apply(encodeCommand({ kind: 'claim', key, epoch: 1 }));
  return machine;
}

function writeEntry(version: number, changes: Partial<WriteChanges>): Uint8Array {
  const write = { kind: 'save', bytes: Uint8Array.of(version) } as const;
  const save = encodeCommand({ kind: 'write', key, write, fence: { epoch: 1, version }, limits });
  const command = encodeIndexedCommand({ name: 'k/1' }, save);
  return encodeQueueCommand({
    kind: 'write',
    changes: { ...noChanges, ...changes, receiver: 'k/1' },
    command,
  });
}

const messagesIn = (machine: EntityStateMachine): readonly QueuedMessage[] =>
  decodeReadResult(machine.query(encodeReadQuery('k/1', page)));

async function chunksOf(snapshot: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const chunks = [];
  for await (const chunk of snapshot) chunks.push(chunk);
  return chunks;
}

const bytesOf = async (machine: EntityStateMachine): Promise<Buffer> =>
  Buffer.concat(await chunksOf(machine.snapshot()));

async function* split(bytes: Uint8Array, length: number): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

test('applying an old log entry a second time never adds a message to the outbox queue', () => {
  const machine = createMachine();
  const updates = [{ kind: 'replace', sequence: 1, id: 'a', message: message('a') }] as const;
  const entries = [
    writeEntry(1, { send: [message('a')] }),
    encodeQueueCommand({ kind: 'update', receiver: 'k/1', updates }),
    writeEntry(2, { consume: [{ sequence: 2, id: 'a' }] }),
    writeEntry(3, { send: [message('b')] }),
  ];
  const queued = entries.map((_, at) => {
    for (const entry of [...entries.slice(0, at + 1), ...entries.slice(0, at + 1)]) machine.apply(entry);
    return messagesIn(machine).map(({ id, sequence }) => `${id}${sequence}`);
  });
  expect(queued).toEqual([['a1'], ['a2'], [], ['b3']]);
});

test('a snapshot of the outbox queue and collection items has small chunks, excludes later changes, and restores an identical replica', async () => {
  const [machine, copy] = [createMachine(), new EntityStateMachine()];
  const send = Array.from({ length: 600 }, (_, at) => message(`m${at}`, at % 100 === 0 ? 5_000 : 300));
  const items = send.map(({ id, content }, at) => ({ name: Buffer.from(id), value: content.subarray(at) }));
  machine.apply(writeEntry(1, { send, items }));
  const updates = [
    { kind: 'postpone', sequence: 1, id: 'm0', attempts: 2, dueMs: 7 },
    { kind: 'delete', sequence: 600, id: 'm599' },
  ] as const;
  machine.apply(encodeQueueCommand({ kind: 'update', receiver: 'k/1', updates }));
  const [snapshot, messages, heldBytes] = [machine.snapshot(), messagesIn(machine), machine.heldBytes];
  const later = [
    writeEntry(2, { send: [message('last')], consume: messages.slice(100, 400) }),
    encodeQueueCommand({
      kind: 'clear',
      range: { from: Buffer.from('m2'), to: Buffer.from('m4') },
      limit: 150,
    }),
  ];
  expect(later.map((entry) => decodeResult(machine.apply(entry)))).toEqual(['taken', 'partial']);

  const chunks = await chunksOf(snapshot);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(72_000);
  await copy.restore(split(Buffer.concat(chunks), 999));
  expect([JSON.stringify(messagesIn(copy)), copy.heldBytes]).toEqual([JSON.stringify(messages), heldBytes]);
  for (const entry of later) copy.apply(entry);
  expect((await bytesOf(copy)).equals(await bytesOf(machine))).toBe(true);
  expect(messagesIn(copy).at(-1)).toMatchObject({ id: 'last', sequence: 601 });
});

test('a truncated outbox command is reported as unknown and leaves the state machine unchanged', async () => {
  const machine = createMachine();
  const before = await bytesOf(machine);
  const entry = writeEntry(1, {
    send: [message('a')],
    items: [{ name: Uint8Array.of(1), value: undefined }],
  });
  for (let length = 1; length < entry.length; length += 1)
    expect(decodeResult(machine.apply(entry.subarray(0, length)))).toBe('unknown');
  expect(await bytesOf(machine)).toEqual(before);
});

test('a save that is too large for one log entry is rejected, but a large queue update is split', async () => {
  const nodes = await RaftNodes.running('a');
  const store = nodes.store('a');
  const large = ['x', 'y', 'z'].map((id) => message(id, 600_000));
  const save = (send: readonly NewMessage[]): Promise<void> =>
    store.save('k/1', Uint8Array.of(1), { epoch: 1, version: 1 }, { changes: { ...noChanges, send } });
  const run = async (): Promise<unknown> => {
    await store.start();
    await store.load('k/1', 1);
    const tooLarge = large.map(({ id }) => message(id, 1_500_000));
    await expect(save(tooLarge)).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL', outcome: 'none' });
    await save(large.map(({ id }) => message(id)));
    const updates = large.map(
      (one, at) => ({ kind: 'replace', sequence: at + 1, id: one.id, message: one }) as const,
    );
    await store.queue.update('k/1', updates);
    return (await store.queue.read('k/1', page)).map(({ id, content }) => `${id} ${content.length}`);
  };
  expect(await nodes.simulation.settle(run())).toEqual(['x 600000', 'y 600000', 'z 600000']);
});
