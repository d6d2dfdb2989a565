// Fuzzes a session with frames from an admitted member that are truncated, corrupted, duplicated and
// reordered.

import { actor, ask, protocol, stream, tell } from '@actor/core';
import { Envelope, Method } from '@actor/core/internal';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Batch } from '../../src/clustering/remoting/batch.ts';
import { writeHandshake } from '../../src/clustering/remoting/handshake.ts';
import { defaultRemotingLimits } from '../../src/codec/limits.ts';
import { msgpack } from '../../src/codec/msgpack.ts';
import { SendQueue } from '../../src/clustering/remoting/send-queue.ts';
import { RemoteRecipient, type RecipientSession } from '../../src/clustering/remoting/remote-recipient.ts';
import { frameHeaderBytes, envelopeKind, writeHeader } from '../../src/codec/wire.ts';
import { World } from './remoting-world.ts';

const Box = protocol('box', {
  put: tell<unknown>(),
  echo: ask<unknown, unknown>(),
  count: stream<void, number>(),
});

/** A stub session, which is enough because these recipients are only written to a send queue. */
const session = {} as RecipientSession;
const box = new RemoteRecipient(session, 'memory://b:1/box', undefined);
const put = new Method('put', 'tell');
const payloads = [
  undefined,
  1,
  'text',
  { a: 1, b: [2, 3] },
  { a: 2, b: [] },
  new Uint8Array(9_000),
  new Map([[1, 2]]),
];

const envelope = fc.oneof(
  fc.record({ what: fc.constant('put' as const), payload: fc.nat(payloads.length - 1) }),
  fc.record({
    what: fc.constant('note' as const),
    number: fc.integer({ min: 1, max: 20 }),
    id: fc.nat(300_000),
  }),
  fc.record({ what: fc.constant('watch' as const), id: fc.nat(50) }),
  fc.record({ what: fc.constant('answer' as const), id: fc.nat(50), payload: fc.nat(payloads.length - 1) }),
);
const change = fc.oneof(
  fc.record({ what: fc.constant('cut' as const), at: fc.nat(10_000) }),
  fc.record({ what: fc.constant('byte' as const), at: fc.nat(10_000), value: fc.nat(255) }),
  fc.record({
    what: fc.constant('insert' as const),
    at: fc.nat(200),
    bytes: fc.uint8Array({ maxLength: 40 }),
  }),
  fc.record({ what: fc.constant('none' as const) }),
);
const frames = fc.array(
  fc.record({
    envelopes: fc.array(envelope, { maxLength: 12 }),
    changes: fc.array(change, { maxLength: 3 }),
    sequence: fc.option(fc.nat(40)),
    twice: fc.boolean(),
  }),
  { minLength: 1, maxLength: 30 },
);

type Changes = readonly (typeof change extends fc.Arbitrary<infer T> ? T : never)[];
type Envelopes = readonly (typeof envelope extends fc.Arbitrary<infer T> ? T : never)[];

function write(queue: SendQueue, envelopes: Envelopes): Batch | undefined {
  for (const each of envelopes) {
    if (queue.isFull) break;
    if (each.what === 'note') queue.writeControl(each.number, each.id);
    else if (each.what === 'watch') queue.writeWatch(each.id, 'box', undefined);
    else if (each.what === 'answer')
      queue.writeReply(envelopeKind.resolve, { id: each.id, method: 'get' }, payloads[each.payload]);
    else
      queue.writeMessage(
        box,
        new Envelope(put, payloads[each.payload], undefined, undefined, undefined),
        undefined,
        0,
      );
  }
  return queue.takeBatch();
}

function corrupt(frame: Buffer, changes: Changes): Buffer {
  return changes.reduce((bytes, each) => {
    if (each.what === 'none' || bytes.length === 0) return bytes;
    const at = each.at % bytes.length;
    if (each.what === 'cut') return bytes.subarray(0, at);
    if (each.what === 'insert') return Buffer.concat([bytes.subarray(0, at), each.bytes, bytes.subarray(at)]);
    const copy = Buffer.from(bytes);
    copy[at] = each.value;
    return copy;
  }, frame);
}

test('corrupted frames from one member cause no exception, do not affect other nodes’ messages, and produce a limited number of log lines', async () => {
  await fc.assert(
    fc.asyncProperty(frames, async (sent) => {
      const world = new World({ limits: { requestsMax: 100 } });
      const [a, b] = await world.pair();
      const c = await world.start('c');
      const got: unknown[] = [];
      const counting = actor(Box, {
        on: {
          put: (ctx, value) => void (ctx.sender === undefined || got.push(value)),
          echo: (_ctx, value) => value,
          async *count() {
            yield 1;
          },
        },
      });
      b.system.spawn(counting, { name: 'box' });
      const ref = a.system.ref(Box, b.at('box'));
      const Sender = protocol('sender', { send: tell<number>() });
      const sender = a.system.spawn(
        actor(Sender, { on: { send: (_ctx, value) => void ref.tell.put(value) } }),
      );
      c.remoting.stop();
      c.host.addresses.learn('b', b.self.address);
      b.remoting.peerUp(c.self);
      const channel = c.host.context.channel('actors', 'user');
      const header = { type: 'actor', session: 1, from: 1, to: 1, ack: 0, greeting: false } as const;
      const handshake = writeHandshake({
        serializer: 'msgpack',
        frameMaxBytes: 2 ** 26,
        peerNumberMin: 1,
        states: [],
        version: 9,
      });
      const first = Buffer.concat([Buffer.alloc(frameHeaderBytes), handshake]);
      writeHeader(first, 0, { ...header, sequence: 0 });
      channel.send('b', first);
      const queue = new SendQueue({
        limits: defaultRemotingLimits,
        serializer: msgpack(),
        origin: 'memory://c:1',
        channelHeadBytes: 0,
      });
      for (const [index, { envelopes, changes, sequence, twice }] of sent.entries()) {
        sender.tell.send(index);
        const batch = write(queue, envelopes);
        if (batch === undefined) continue;
        const frame = Buffer.concat([batch.frame, batch.trailingPayload ?? Buffer.alloc(0)]);
        writeHeader(frame, 0, { ...header, sequence: sequence ?? index + 1 });
        const corrupted = corrupt(frame, changes);
        for (let i = 0; i < (twice ? 2 : 1); i += 1) channel.send('b', Uint8Array.from(corrupted));
        await world.sim.advance(1);
      }
      await world.sim.advance(100);
      expect(got).toEqual(sent.map((_, index) => index));
      expect(await world.sim.settle(ref.ask.echo('still'))).toBe('still');
      expect(a.errors).toEqual([]);
      // A corrupted handshake may name another serializer, which is logged once.
      const others = b.errors.filter((error) => !error.startsWith('Node c uses the serializer'));
      expect([others, b.errors.length <= 1]).toEqual([[], true]);
      expect(b.warnings.length).toBeLessThan(64);
      b.remoting.peerGone('c', 1, 'dead');
      await world.sim.advance(10);
      expect(a.system.stats()).toMatchObject({ deadLettered: 0, reportedUnknown: 0 });
    }),
    { numRuns: 60, endOnFailure: true },
  );
});
