import { ActorError, type ActorRef, isActorError, silentLogger } from '@actor/core';
import { Deadlines, type Inbound, Method, refBrand } from '@actor/core/internal';
import { type BridgePort, Exchange } from '@actor/core/internal';
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import type { Batch } from '../../src/clustering/remoting/batch.ts';
import { BatchDispatcher } from '../../src/clustering/remoting/batch-dispatcher.ts';
import { defaultRemotingLimits, limitsForTransport } from '../../src/codec/limits.ts';
import { msgpack } from '../../src/codec/msgpack.ts';
import { SendQueue } from '../../src/clustering/remoting/send-queue.ts';
import { RemoteRecipient, type RecipientSession } from '../../src/clustering/remoting/remote-recipient.ts';
import { SessionLine } from '../../src/clustering/remoting/session-line.ts';
import {
  BatchReader,
  BatchWriter,
  frameHeaderBytes,
  envelopeKind,
  readHeader,
  writeHeader,
} from '../../src/codec/wire.ts';
import { Envelope } from '@actor/core/internal';

const limits = { ...defaultRemotingLimits, requestsMax: 2 };
const serializer = msgpack();
/** A stub session, which is enough because these recipients are only written to a send queue. */
const session = {} as RecipientSession;
const refTo = (address: string): ActorRef =>
  ({ [refBrand]: true, address, path: '', uid: undefined }) as unknown as ActorRef;
const clock = { monotonicMs: () => 0, after: () => ({ cancel: () => {} }) } as never;

/** Connects a send queue to a dispatcher, and records the deliveries and dead letters. */
function setUp(): {
  queue: SendQueue;
  dispatcher: BatchDispatcher;
  delivered: Inbound[];
  letters: string[];
  transfer: () => void;
} {
  const delivered: Inbound[] = [];
  const letters: string[] = [];
  const noRecipient = {
    address: '',
    uid: undefined,
    send: () => 'no-route' as const,
    watch() {},
    unwatch() {},
  };
  const localSystem: BridgePort = {
    local: () => noRecipient,
    resolve: () => noRecipient,
    register: () => () => {},
    onDeadLetter: () => {},
    discard: () => {},
    deliver: (inbound) => (delivered.push(inbound), 'accepted'),
    ref: refTo,
    watch: () => {},
    unwatch: () => {},
    handled: () => {},
    sent: () => {},
    deadLetter: (letter) => letters.push(`${letter.message.name} to ${letter.recipient}: ${letter.reason}`),
    settle: () => undefined as never,
    detach: () => {},
    deadlockProbes: { onOutgoing() {}, receive() {} },
  };
  const queue = new SendQueue({ limits, serializer, origin: 'tcp://a:1', channelHeadBytes: 0 });
  const back = new SendQueue({ limits, serializer, origin: 'tcp://b:1', channelHeadBytes: 0 });
  const peer = { nodeId: 'a', incarnation: 1, address: { host: 'a', port: 1 } };
  const line = new SessionLine(
    { sendQueue: back, bytes: 0, onWritten: () => {} },
    { peer, runtime: clock, logger: silentLogger },
  );
  const dispatcher = new BatchDispatcher({
    runtime: { wallMs: () => 0 },
    limits,
    serializer,
    localSystem,
    origin: 'tcp://b:1',
    peerOrigin: 'tcp://a:1',
    ownsBytes: false,
    exchange: new Exchange<RemoteRecipient>(line, {
      deadlines: new Deadlines(clock),
      logger: silentLogger,
      discard: () => {},
    }),
  });
  const transfer = (): void => {
    const batch = queue.takeBatch();
    if (batch !== undefined) dispatcher.read(wireBytes(batch), frameHeaderBytes, 0);
  };
  return { queue, dispatcher, delivered, letters, transfer };
}

/** Returns the batch's bytes as they are sent: the frame followed by its tail. */
const wireBytes = ({ frame, trailingPayload }: Batch): Uint8Array =>
  Buffer.concat(trailingPayload === undefined ? [frame] : [frame, trailingPayload]);

const add = new Method('add', 'tell');
const cart = new RemoteRecipient(session, 'tcp://b:1/shop/cart', 7);
const envelopeOf = (payload: unknown, sender?: ActorRef, headers?: Record<string, string>): Envelope =>
  new Envelope(add, payload, sender, undefined, headers);

describe('a batch', () => {
  test('a batch carries each message’s path, uid, name, sender, headers and payload', () => {
    const { queue, delivered, transfer } = setUp();
    const sender = refTo('tcp://a:1/buyer');
    for (let i = 0; i < 5; i += 1)
      queue.writeMessage(cart, envelopeOf({ i }, sender, { trace: `t${i}` }), undefined, 0);
    queue.writeMessage(cart, envelopeOf(undefined, refTo('tcp://c:9/far')), undefined, 0);
    transfer();
    expect(delivered.map((inbound) => inbound.payload)).toEqual([
      { i: 0 },
      { i: 1 },
      { i: 2 },
      { i: 3 },
      { i: 4 },
      undefined,
    ]);
    expect(delivered[4]).toMatchObject({
      path: 'shop/cart',
      uid: 7,
      kind: 'tell',
      method: 'add',
      headers: { trace: 't4' },
    });
    expect(delivered.map((inbound) => inbound.sender?.address)).toEqual([
      ...Array<string>(5).fill('tcp://a:1/buyer'),
      'tcp://c:9/far',
    ]);
  });

  test('a path is sent in full only once, so later messages to it are small', () => {
    const { queue } = setUp();
    queue.writeMessage(cart, envelopeOf(1), undefined, 0);
    const first = queue.openBatchBytes;
    queue.writeMessage(cart, envelopeOf(1), undefined, 0);
    expect(queue.openBatchBytes - first).toBeLessThan(8);
  });

  test('a message with an overlong path, name or header is rolled back without affecting later messages', () => {
    const { queue, delivered, transfer } = setUp();
    const long = 'x'.repeat(2_049);
    const name = new Envelope(new Method(long, 'tell'), 1, undefined, undefined, undefined);
    const unsendable: readonly [RemoteRecipient, Envelope][] = [
      [new RemoteRecipient(session, `tcp://b:1/${long}`, undefined), envelopeOf(1)],
      [cart, name],
      [cart, envelopeOf(1, refTo(`tcp://a:1/${long}`))],
      [cart, envelopeOf(1, undefined, { [long]: '' })],
      [cart, envelopeOf(1, undefined, { trace: long })],
    ];
    for (const [recipient, envelope] of unsendable) {
      expect(() => queue.writeMessage(recipient, envelope, undefined, 0)).toThrow(
        'A path, name or header has',
      );
      queue.writeMessage(cart, envelopeOf('next', refTo('tcp://a:1/buyer')), undefined, 0);
    }
    transfer();
    expect(delivered.map(({ path, method, payload }) => [path, method, payload])).toEqual(
      unsendable.map(() => ['shop/cart', 'add', 'next']),
    );
  });

  test('a batch is full at 65,536 envelopes, the most that the peer accepts', () => {
    const largeQueue = new SendQueue({
      serializer,
      limits: { ...limits, batchMaxBytes: 10_000_000 },
      origin: 'tcp://a:1',
      channelHeadBytes: 0,
    });
    let envelopes = 0;
    for (; !largeQueue.isFull; envelopes += 1) largeQueue.writeControl(envelopeKind.unwatch, 1);
    expect(envelopes).toBe(65_536);
  });

  test.each([1_024, 8_192, 2_000_000])(
    'a batch that contains object layout definitions, errors and watch requests never exceeds a frame limit of %i bytes',
    (frameMaxBytes) => {
      const queue = new SendQueue({
        serializer,
        limits: limitsForTransport(frameMaxBytes, {}),
        origin: 'tcp://a:1',
        channelHeadBytes: 30,
      });
      const frames: number[] = [];
      const take = (isDue: boolean): void => {
        const batch = isDue ? queue.takeBatch() : undefined;
        if (batch !== undefined) frames.push(batch.frame.length + (batch.trailingPayload?.length ?? 0));
      };
      const long = 'ä'.repeat(3_000);
      const wide = (at: number): object =>
        Object.fromEntries(Array.from({ length: 60 }, (_, key) => [`${key}${'k'.repeat(10)}${at}`, 1]));
      const attempts = [
        (at: number) => queue.writeMessage(cart, envelopeOf(wide(at % 7)), undefined, 0),
        (at: number) => queue.writeMessage(cart, envelopeOf(new Uint8Array(at * 2_000)), undefined, 0),
        (at: number) =>
          queue.writeMessage(cart, envelopeOf(long, undefined, { long: 'h'.repeat(at * 10) }), undefined, 0),
        (at: number) => queue.writeWatch(at, 'w'.repeat(at * 10), undefined),
        (at: number) => queue.writeReply(envelopeKind.resolve, { id: at, method: 'get' }, wide(at)),
        (at: number) =>
          queue.writeRejection(at, new ActorError('ACTOR_REMOTE', long, { details: { long, at } })),
        (at: number) => queue.writeMessage(cart, envelopeOf('s'.repeat(at * 20_000)), undefined, 0),
      ];
      for (let at = 0; at < 350; at += 1) {
        try {
          attempts[at % attempts.length]?.(Math.floor(at / attempts.length));
        } catch (error) {
          if (!isActorError(error)) throw error;
        }
        take(queue.isFull);
      }
      take(true);
      expect(Math.max(...frames)).toBeLessThanOrEqual(frameMaxBytes);
      expect(frames.length).toBeGreaterThan(5);
    },
  );

  test('a large byte array ends the current batch, and is sent after it as a separate buffer', () => {
    const { queue, delivered, transfer } = setUp();
    const bytes = new Uint8Array(20_000).fill(7);
    queue.writeMessage(cart, envelopeOf('before'), undefined, 0);
    expect(queue.isFull).toBe(false);
    queue.writeMessage(cart, envelopeOf(bytes), undefined, 0);
    expect(queue.isFull).toBe(true);
    expect(queue.openBatchBytes).toBeGreaterThan(bytes.length);
    transfer();
    expect(queue.openBatchBytes).toBe(0);
    queue.writeMessage(cart, envelopeOf(bytes.subarray(1)), undefined, 0);
    const tail = queue.takeBatch()?.trailingPayload ?? expect.unreachable();
    expect([tail.buffer === bytes.buffer, Buffer.compare(tail, bytes.subarray(1))]).toEqual([false, 0]);
    queue.writeMessage(cart, envelopeOf('after'), undefined, 0);
    expect(queue.takeBatch()?.trailingPayload).toBe(undefined);
    expect(delivered.map(({ payload }) => payload)).toEqual(['before', bytes]);
  });

  test('an oversized message is rolled back and leaves the send queue empty', () => {
    const { queue, delivered, transfer } = setUp();
    const small = new SendQueue({
      serializer,
      limits: { ...limits, batchMaxBytes: 1_000, frameMaxBytes: 1_000 + frameHeaderBytes + 100 },
      origin: 'tcp://a:1',
      channelHeadBytes: 0,
    });
    expect(() => small.writeMessage(cart, envelopeOf('x'.repeat(200)), undefined, 0)).toThrow(ActorError);
    expect(() => small.writeMessage(cart, envelopeOf(new Uint8Array(9_000)), undefined, 0)).toThrow(
      ActorError,
    );
    expect(small.openBatchBytes).toBe(0);
    expect(small.takeBatch()).toBe(undefined);
    queue.writeMessage(cart, envelopeOf('fits'), undefined, 0);
    transfer();
    expect(delivered).toHaveLength(1);
  });

  test('an undecodable payload becomes a dead letter without affecting the rest of its batch', () => {
    const { queue, delivered, letters, dispatcher } = setUp();
    queue.writeMessage(cart, envelopeOf({ price: 5 }), undefined, 0);
    queue.writeMessage(cart, envelopeOf('broken'), undefined, 0);
    queue.writeMessage(cart, envelopeOf('whole'), undefined, 0);
    const frame = Uint8Array.from(queue.takeBatch()?.frame.subarray(frameHeaderBytes) ?? []);
    const at = Buffer.from(frame).indexOf('broken');
    frame[at - 1] = 0xc1;
    dispatcher.read(frame, 0, 0);
    expect(delivered.map((inbound) => inbound.payload)).toEqual([{ price: 5 }, 'whole']);
    expect(letters).toEqual(['add to tcp://b:1/shop/cart: undecodable']);
  });

  test('reading a batch of random bytes throws only ACTOR_BAD_FRAME', () => {
    fc.assert(
      fc.property(fc.array(fc.oneof(fc.nat(20), fc.nat(255)), { maxLength: 60 }), (garbage) => {
        expectBadFrame(() => setUp().dispatcher.read(Uint8Array.from(garbage), 0, 0));
      }),
      { numRuns: 1_000 },
    );
  });

  test('reading a corrupted or truncated batch throws only ACTOR_BAD_FRAME', () => {
    const { queue } = setUp();
    queue.writeMessage(
      cart,
      envelopeOf({ i: 1, map: new Map([['a', [1n]]]) }, refTo('tcp://a:1/buyer'), { a: 'b' }),
      undefined,
      0,
    );
    queue.writeWatch(1, 'shop/cart', 3);
    queue.writeRejection(4, new ActorError('ACTOR_REMOTE', 'no', { details: { a: 1 } }));
    queue.writeReply(envelopeKind.resolve, { id: 5, method: 'get' }, { total: 3 });
    queue.writeControl(envelopeKind.cancel, 5, 300);
    const good = Uint8Array.from(queue.takeBatch()?.frame.subarray(frameHeaderBytes) ?? []);
    expectBadFrame(() => setUp().dispatcher.read(good.slice(), 0, 0));
    for (let at = 0; at < good.length; at += 1) {
      expectBadFrame(() => setUp().dispatcher.read(good.slice(0, at), 0, 0));
      for (let value = 0; value < 256; value += 17) {
        const bad = good.slice();
        bad[at] = value;
        expectBadFrame(() => setUp().dispatcher.read(bad, 0, 0));
      }
    }
  });
});

function expectBadFrame(body: () => void): void {
  try {
    body();
  } catch (error) {
    if (!isActorError(error, 'ACTOR_BAD_FRAME')) throw error;
  }
}

describe('the wire format', () => {
  test('varints round-trip for integers up to 2^53 - 1', () => {
    const numbers = [
      0,
      1,
      127,
      128,
      300,
      2 ** 31 - 1,
      2 ** 31,
      2 ** 32,
      2 ** 40 + 5,
      Number.MAX_SAFE_INTEGER,
    ];
    // The slab is so small that the writer has to grow it along the way.
    const writer = new BatchWriter({ batchMaxBytes: 1, headBytes: 3 });
    for (const number of numbers) writer.integer(number);
    const reader = new BatchReader(writer.takeBatch(), 3);
    expect(numbers.map(() => reader.integer())).toEqual(numbers);
    expect(reader.isAtEnd).toBe(true);
  });

  test('a header of the expected size leaves a prepared payload in place, even with a large request id', () => {
    const writer = new BatchWriter({ batchMaxBytes: 100, headBytes: 0, plainMaxBytes: 10 });
    const write = (target: Buffer, at: number): number => target.writeUInt8(7, at);
    const copy = vi.spyOn(writer, 'writeRawBytes');
    writer.prepareFastPathPayload({ headBytes: 6, write, setExpectedHeaderBytes() {} }, 7);
    writer.integer(2 ** 28);
    writer.commitFastPathPayload();
    expect([...writer.takeBatch()]).toEqual([0x80, 0x80, 0x80, 0x80, 1, 1, 7]);
    expect(copy).not.toHaveBeenCalled();
  });

  test('the batch reader rejects integers above 2^53, invalid UTF-8 and overlong strings', () => {
    expectBadFrame(() => new BatchReader(Buffer.alloc(10, 0xff)).integer());
    expect(() => new BatchReader(Buffer.of(2, 0xc3, 0x28)).text(64)).toThrow('UTF-8');
    expect(() => new BatchReader(Buffer.of(100)).text(64)).toThrow('more than 64');
  });

  test('readHeader() rejects a truncated header and an unsupported version', () => {
    const bytes = Buffer.alloc(frameHeaderBytes);
    const header = {
      type: 'actor',
      session: 7,
      from: 1,
      to: 2 ** 45,
      sequence: 3,
      ack: 4,
      greeting: true,
      probeBits: 13,
    } as const;
    writeHeader(bytes, 0, header);
    expect(readHeader(bytes)).toEqual(header);
    expect(() => readHeader(bytes.subarray(1))).toThrow(ActorError);
    bytes[0] = 9;
    expect(() => readHeader(bytes)).toThrow('version 9');
  });
});
