// The binary frames of the previous release, by channel. Unless a format says otherwise, the first byte is 0 for a
// request and 1 for its reply.

import type { DeadlockProbe } from '@actor/core/internal';
import { bad, ByteReader, ByteWriter } from '@actor/core/membership';
import type { Call, FrameFormat } from './frame-format.ts';

interface Change {
  readonly number: number;
  readonly offer?: { readonly key: string; readonly path: string; readonly uid?: number };
}

type ServicesMessage = { readonly number: number; readonly incarnation: number } & (
  | { readonly type: 'receipt'; readonly hasPublished: boolean }
  | {
      readonly type: 'announcement';
      readonly changes: readonly Change[];
      readonly lostTopics?: readonly string[];
      readonly isFlushed?: boolean;
    }
);

const version = 1;
const leaseKinds = ['renew', 'granted', 'evicted'];
const pauseStates = ['unset', 'paused', 'resumed'];
const loadMax = 255;

const start = (isReply: boolean): ByteWriter => new ByteWriter().byte(Number(isReply));

/** Creates a decoder for frames whose first byte is 0 or 1. */
const reading =
  (read: (input: ByteReader, first: number, maxBytes: number) => unknown): FrameFormat['decode'] =>
  (frame) => {
    const input = new ByteReader(frame);
    const first = input.byte();
    if (first > 1) throw bad('its message type is unknown');
    return read(input, first, frame.length);
  };

export const binaryFormats: Readonly<Record<string, FrameFormat>> = {
  leases: {
    encode: ({ kind, host, number }: { kind: string; host: number; number: number }) =>
      new ByteWriter().byte(version).byte(leaseKinds.indexOf(kind)).float(host).float(number).finish(),
    decode: reading((input, first, bytes) => {
      if (first !== version || bytes !== 18) throw bad('it is not a lease message');
      return { kind: leaseKinds[input.byte()], host: input.float(), number: input.float() };
    }),
  },
  services: { encode: encodeServices, decode: reading(readServices) },
  settings: {
    encode: (call: Call<object, number>) =>
      ('reply' in call ? start(true).float(call.reply) : start(false)).finish(),
    decode: reading((input, first) =>
      first === 0 ? { id: 0, request: {} } : { id: 0, reply: input.float() },
    ),
  },
  pause: {
    encode: (call: Call<string, string>) =>
      Uint8Array.of(
        Number('reply' in call),
        pauseStates.indexOf('reply' in call ? call.reply : call.request),
      ),
    decode: reading((input, first) => ({
      id: 0,
      [first === 0 ? 'request' : 'reply']: pauseStates[input.byte()],
    })),
  },
  'peer-loads': {
    encode: ({ load }: { load?: number }) =>
      load === undefined ? Uint8Array.of(0) : Uint8Array.of(1, Math.round(load * loadMax)),
    decode: reading((input, first) => (first === 0 ? {} : { load: input.byte() / loadMax })),
  },
  clocks: {
    encode: ({ askedMs, wallMs }: { askedMs: number; wallMs?: number }) =>
      (wallMs === undefined
        ? start(false).float(askedMs)
        : start(true).float(askedMs).float(wallMs)
      ).finish(),
    decode: reading((input, first) => ({
      askedMs: input.float(),
      wallMs: first === 0 ? undefined : input.float(),
    })),
  },
  handovers: {
    encode({ number, type, shards }: { number: number; type: string; shards?: readonly number[] }) {
      const out = start(shards !== undefined)
        .whole(number)
        .text(type);
      return (shards === undefined ? out : out.list(shards, (shard) => out.whole(shard))).finish();
    },
    decode: reading((input, first, max) => ({
      number: input.whole(),
      type: input.text(max),
      shards: first === 0 ? undefined : input.list(max, () => input.whole()),
    })),
  },
  deadlocks: {
    encode({ startedMs, target, path }: DeadlockProbe) {
      const out = start(false).whole(startedMs).text(target);
      return out.list(path, ({ address, run }) => out.text(address).whole(run)).finish();
    },
    decode: reading((input, _, max) => ({
      startedMs: input.whole(),
      target: input.text(max),
      path: input.list(max, () => ({ address: input.text(max), run: input.whole() })),
    })),
  },
};

function encodeServices(message: ServicesMessage): Uint8Array {
  const out = new ByteWriter()
    .byte(version)
    .byte(Number(message.type === 'receipt'))
    .whole(message.number);
  if (message.type === 'receipt')
    return out.byte(Number(message.hasPublished)).whole(message.incarnation).finish();
  out.list(message.changes, ({ number, offer }) => {
    out.whole(number).byte(Number(offer !== undefined));
    if (offer !== undefined)
      out
        .text(offer.key)
        .text(offer.path)
        .whole((offer.uid ?? -1) + 1);
  });
  out.list(message.lostTopics ?? [], (name) => out.text(name)).whole(message.incarnation);
  return (message.isFlushed === true ? out.byte(1) : out).finish();
}

function readServices(input: ByteReader, first: number, max: number): unknown {
  const type = first === version ? ['announcement', 'receipt'][input.byte()] : undefined;
  const number = input.whole();
  if (type === 'receipt')
    return { type, number, hasPublished: input.byte() !== 0, incarnation: input.whole() };
  const readOffer = (): Change['offer'] => {
    const [key, path, uid] = [input.text(max), input.text(max), input.whole()];
    return { key, path, ...(uid > 0 && { uid: uid - 1 }) };
  };
  const changes = input.list(max, () => ({
    number: input.whole(),
    offer: input.byte() === 0 ? undefined : readOffer(),
  }));
  const [lostTopics, incarnation] = [input.list(max, () => input.text(max)), input.whole()];
  return {
    type,
    number,
    changes,
    lostTopics,
    incarnation,
    ...(!input.isDone && { isFlushed: input.byte() !== 0 }),
  };
}
