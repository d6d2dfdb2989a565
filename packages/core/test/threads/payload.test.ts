import { actor, type ActorRef, move, pool, protocol, tell } from '@actor/core';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { PayloadPacker, unpack } from '../../src/threads/payload.ts';
import { TestSystem } from '../test-system.ts';

const Work = protocol('work', { go: tell<string>() });
const work = actor(Work, { module: 'file:///work.js', on: { go() {} } });

describe('payloads between threads', () => {
  const world = new TestSystem();
  const ref = world.system.spawn(work, { name: 'one' });

  const packer = new PayloadPacker();
  /** Packs, clones and unpacks a value, as a send to another thread does. */
  const sendAcross = (value: unknown): unknown => {
    const { value: sent, changes } = packer.pack(value);
    const moved = packer.buffersToTransfer.splice(0);
    const copy = structuredClone([sent, changes] as const, { transfer: moved });
    return unpack(copy[0], copy[1], () => ref);
  };

  test('any plain value crosses threads as structuredClone would copy it', () => {
    fc.assert(
      fc.property(
        fc.object({ withMap: true, withSet: true, withDate: true, withTypedArray: true }),
        (value) => {
          expect(sendAcross(value)).toEqual(structuredClone(value));
        },
      ),
    );
  });

  test('refs, errors and Buffers keep their types anywhere in a payload that crosses threads', () => {
    const error = Object.assign(new TypeError('no'), { code: 5 });
    const value = { list: [ref, { ref }], map: new Map([['x', ref]]), error, bytes: Buffer.from('abc') };
    const copy = sendAcross(value) as typeof value;
    expect([copy.list[0], (copy.list[1] as { ref: ActorRef }).ref, copy.map.get('x')]).toEqual([
      ref,
      ref,
      ref,
    ]);
    expect(copy.error).toBeInstanceOf(TypeError);
    expect(copy.error).toMatchObject({ message: 'no', code: 5 });
    expect(copy.bytes.toString()).toBe('abc');
    // The original payload is unchanged.
    expect(value.list[0]).toBe(ref);
  });

  test('an error arrives with its stack trace, and with a cause that has refs and bytes', () => {
    // Only an error that is marked as a FinalError is keeps a cause that is not an error.
    const error = Object.assign(new Error('failed', { cause: new Map([[ref, Buffer.of(1)]]) }), {
      [Symbol.for('@actor/error-fields')]: true,
    });
    const [copy] = sendAcross([error]) as [Error];
    expect(copy.stack).toBe(error.stack);
    expect([...(copy.cause as Map<unknown, unknown>)]).toStrictEqual([[ref, Buffer.of(1)]]);
  });

  test('move() transfers a whole buffer to another thread, but copies a small slice of a large buffer', () => {
    const whole = new Uint8Array(100_000);
    const part = new Uint8Array(1_000_000).subarray(0, 100);
    sendAcross([move(whole), move(part)]);
    expect([whole.length, part.length]).toEqual([0, 100]);
    const again = new Uint8Array(100_000);
    sendAcross(move(again.slice()));
    sendAcross(again);
    expect(again).toHaveLength(100_000);
  });
});

test('a thread pool runs its workers in the main thread in a simulation', async () => {
  const world = new TestSystem();
  const received: string[] = [];
  const hearing = actor(Work, {
    ...work.definition,
    on: { go: (ctx, what) => void received.push(`${ctx.path} ${what}`) },
  });
  const ref = world.system.spawn(pool(hearing, { threads: 2, policy: 'round-robin' }), { name: 'p' });
  ref.tell.go('a');
  ref.tell.go('b');
  await world.advance();
  expect(received).toEqual(['p/1 a', 'p/2 b']);
});

test('a thread pool rejects an invalid thread count or module URL', () => {
  const make = (threads: number, module = work.definition.module) =>
    pool(actor(Work, { ...work.definition, module }), { threads, policy: 'random' });
  expect(() => make(0)).toThrow('threads');
  expect(() => make(1.5)).toThrow('threads');
  expect(() => make(1, 'work.js')).toThrow('"work.js" is not a URL');
});
