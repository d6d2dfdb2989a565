// Fuzzes the frames of one remoting session: headers, envelope batches and payloads. Each frame has a
// two-byte length prefix.
import { ActorError, ActorSystem, silentLogger } from '@actor/core';
import { type Channel } from '@actor/core/plugin';
import { Deadlines, Envelope, type Inbound, Method } from '@actor/core/internal';
import type { BridgePort } from '@actor/core/internal';
import { Simulation } from '@actor/core/testkit';
import { writeHandshake } from '../../../../packages/cluster/src/clustering/remoting/handshake.ts';
import { defaultRemotingLimits } from '../../../../packages/cluster/src/codec/limits.ts';
import { msgpack } from '../../../../packages/cluster/src/codec/msgpack.ts';
import { SendQueue } from '../../../../packages/cluster/src/clustering/remoting/send-queue.ts';
import { PeerSession } from '../../../../packages/cluster/src/clustering/remoting/peer-session.ts';
import {
  type RecipientSession,
  RemoteRecipient,
} from '../../../../packages/cluster/src/clustering/remoting/remote-recipient.ts';
import {
  frameHeaderBytes,
  envelopeKind,
  readHeader,
  writeHeader,
} from '../../../../packages/cluster/src/codec/wire.ts';
import type { FuzzTarget } from '../target.ts';

const serializer = msgpack();
const head = { type: 'actor', session: 1, from: 1, to: 1, ack: 0, greeting: false } as const;
const [origin, peerOrigin] = ['tcp://a:1', 'tcp://b:1'];
const self = { nodeId: 'a', incarnation: 1, address: { host: 'a', port: 1 } };
const peer = { nodeId: 'b', incarnation: 1, address: { host: 'b', port: 1 } };
const runtime = new Simulation({ seed: 1 }).runtime('a');

const handshake = writeHandshake({
  serializer: 'msgpack',
  frameMaxBytes: 2 ** 26,
  peerNumberMin: 1,
  states: [],
  version: 9,
});
const greeting = Buffer.concat([Buffer.alloc(frameHeaderBytes), handshake]);
writeHeader(greeting, 0, { ...head, sequence: 0 });

const system = new ActorSystem({ name: 'a', runtime, logger: silentLogger });
const nowhere = new RemoteRecipient({} as RecipientSession, `${origin}/box`, undefined);
const attached = system.attach({ origin, recipient: () => nowhere });

/** Acts as an actor that echoes its payload. */
function answer({ reply, payload }: Inbound): void {
  if (reply?.kind === 'ask') reply.resolve(payload);
  if (reply?.kind === 'stream' && reply.credit > 0) {
    reply.next(payload);
    reply.end();
  }
}

const localSystem = {
  deliver: (inbound: Inbound) => (answer(inbound), 'accepted'),
  ref: (address: string, options: object) => attached.ref(address, options),
  local: (_path: string, uid: number | undefined) => ({
    watch: (watcher: { terminated(of: unknown): void }) => {
      if (uid !== undefined) watcher.terminated(nowhere);
    },
    unwatch: () => {},
  }),
  discard: () => {},
  deadLetter: () => {},
} as unknown as BridgePort;
const channel = {
  name: 'actors',
  headBytes: 0,
  frameMaxBytes: 2 ** 26,
  ownFrames: false,
  sendInPlace: () => true,
} as unknown as Channel;

function sessionOf(onBadFrame: (why: string) => void): PeerSession {
  return new PeerSession({
    peer,
    peerOrigin,
    self,
    origin,
    channel,
    localSystem,
    runtime,
    serializer,
    handshake,
    onBadFrame,
    logger: silentLogger,
    limits: defaultRemotingLimits,
    deadlines: new Deadlines(runtime),
    number: 1,
    peerNumberMin: 1,
    takesParts: () => true,
    onUnreadable: onBadFrame,
    onStalled: () => {},
    onIdle: () => {},
  });
}

function framesOf(write: (outbox: SendQueue) => void): Uint8Array {
  const outbox = new SendQueue({
    limits: defaultRemotingLimits,
    serializer,
    origin: peerOrigin,
    channelHeadBytes: 0,
    takesParts: () => true,
  });
  const frames: Buffer[] = [];
  write(outbox);
  for (
    let batch = outbox.takeBatch(), sequence = 1;
    batch !== undefined;
    batch = outbox.takeBatch(), sequence += 1
  ) {
    const frame = Buffer.concat([batch.frame, batch.trailingPayload ?? Buffer.alloc(0)]);
    writeHeader(frame, 0, { ...head, sequence });
    const length = Buffer.alloc(2);
    length.writeUInt16BE(frame.length);
    frames.push(length, frame);
  }
  return Buffer.concat(frames);
}

const ref = attached.ref(`${peerOrigin}/sender`, { uid: 7 });
const tell = (payload: unknown, headers?: Readonly<Record<string, string>>): Envelope =>
  new Envelope(new Method('put', 'tell'), payload, ref, undefined, headers);
/** Builds a frame from raw envelopes. */
const batchOf = (...written: readonly (readonly number[])[]): Uint8Array => {
  const frame = Buffer.concat([Buffer.alloc(frameHeaderBytes), Buffer.from(written.flat())]);
  writeHeader(frame, 0, { ...head, sequence: 1 });
  return Buffer.concat([Buffer.of(0, frame.length), frame]);
};
const text = (value: string): readonly number[] => [0, value.length, ...Buffer.from(value)];

export const envelopes: FuzzTarget = {
  seeds: [
    framesOf((outbox) => {
      for (const payload of [undefined, 1, 'text', { a: 1, b: [2, 3] }, { a: 2, b: [] }, { a: 3, b: ref }])
        outbox.writeMessage(nowhere, tell(payload, { trace: '1' }), undefined, 0);
      outbox.writeReply(
        envelopeKind.resolve,
        { id: 1, method: 'get' },
        new Map([[1, new Set([new Date(0), 2n ** 70n])]]),
      );
      outbox.writeRejection(
        2,
        new ActorError('ACTOR_REMOTE', 'no', { details: { a: 1 }, cause: new TypeError('no') }),
      );
      const refusal = { protocol: 'auction', name: 'closed' };
      outbox.writeRejection(3, new ActorError('ACTOR_REFUSED', 'no', { details: { a: 1 }, refusal }));
    }),
    framesOf((outbox) => {
      outbox.writeWatch(1, 'box', 3);
      outbox.writeWatch(2, 'box', undefined);
      for (const each of [
        envelopeKind.end,
        envelopeKind.started,
        envelopeKind.unwatch,
        envelopeKind.terminated,
      ])
        outbox.writeControl(each, 1);
      for (const each of [envelopeKind.credit, envelopeKind.cancel]) outbox.writeControl(each, 1, 1);
    }),
    // An ask with a deadline, key and call chain, then a stream and a void ask.
    batchOf(
      [
        envelopeKind.ask,
        56,
        ...text('box'),
        ...text('echo'),
        1,
        100,
        1,
        107,
        1,
        ...text('tcp://b:1/x'),
        5,
        1,
        7,
      ],
      [envelopeKind.stream, 0, 1, ...text('count'), 2, 16, 1, 7],
      [envelopeKind.voidAsk, 0, 1, 2, 3, 1, 7],
    ),
    // A string in two parts with a message queued behind it, then an ask in parts.
    batchOf(
      [envelopeKind.large, 3, envelopeKind.tell, 0, ...text('box'), ...text('put'), 0],
      [envelopeKind.tell, 0, 1, 2, 1, 7],
      [envelopeKind.part, 1, 0xa2, envelopeKind.part, 2, 97, 98],
      [envelopeKind.large, 2, envelopeKind.ask, 0, 1, 2, 1, 0],
      [envelopeKind.part, 1, 0x91, envelopeKind.part, 1, 7],
    ),
  ],
  read: (input) => {
    let why: string | undefined;
    const session = sessionOf((fault) => (why = fault));
    session.receive(readHeader(greeting), greeting);
    const bytes = Buffer.from(input);
    try {
      for (let at = 0; at + 2 <= bytes.length; at += 2 + bytes.readUInt16BE(at)) {
        const frame = bytes.subarray(at + 2, at + 2 + bytes.readUInt16BE(at));
        session.receive(readHeader(frame), frame);
      }
    } finally {
      session.end('dead');
    }
    if (why !== undefined) throw new ActorError('ACTOR_BAD_FRAME', why);
  },
};
