import { RandomStream } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import {
  decodeResult,
  decodeEntries,
  decodeState,
  hashKey,
  encodeCommand,
  encodeQuery,
  type StateCommand,
} from '../../src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const limits = { valueMaxBytes: 1_000, totalMaxBytes: 5_000 };
const keys = Array.from({ length: 30 }, (_, at) => hashKey(`key ${at}`));

const read = (machine: EntityStateMachine, key: string): ReturnType<typeof decodeState> =>
  decodeState(machine.query(encodeQuery({ kind: 'state', key })));

/** Returns a random command, which may or may not be valid for the machine's current state. */
function randomCommand(machine: EntityStateMachine, random: RandomStream): StateCommand {
  const key = random.pick(keys);
  const { owner, fence } = read(machine, key);
  if (random.chance(0.3)) return { kind: 'claim', key, epoch: Math.max(1, owner + random.below(3) - 1) };
  const content = new Uint8Array(random.below(400)).fill(random.below(256));
  const write = random.pick([
    { kind: 'delete' },
    { kind: 'save', bytes: content },
    { kind: 'append', bytes: content },
  ]);
  const version = fence.version + (random.chance(0.9) ? 1 : random.below(3));
  return { kind: 'write', key, write, fence: { epoch: owner, version }, limits } as StateCommand;
}

function run(machine: EntityStateMachine, random: RandomStream, commands: number): readonly string[] {
  return Array.from({ length: commands }, () =>
    decodeResult(machine.apply(encodeCommand(randomCommand(machine, random)))),
  );
}

async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}

async function* inChunks(snapshot: Uint8Array, pieceBytes: number): AsyncIterable<Uint8Array> {
  for (let at = 0; at < snapshot.length; at += pieceBytes) yield snapshot.subarray(at, at + pieceBytes);
}

describe('the replicated state machine', () => {
  test('a large state shares the memory of its log entry', () => {
    const [machine, key] = [new EntityStateMachine(), hashKey('large')];
    machine.apply(encodeCommand({ kind: 'claim', key, epoch: 1 }));
    const write = { kind: 'save', bytes: new Uint8Array(10_000) } as const;
    const roomy = { valueMaxBytes: 20_000, totalMaxBytes: 20_000 };
    const entry = encodeCommand({
      kind: 'write',
      key,
      write,
      fence: { epoch: 1, version: 1 },
      limits: roomy,
    });
    machine.apply(entry);
    entry.fill(7);
    expect(read(machine, key).value?.[0]).toBe(7);
  });

  test.each([1, 7, 1_000, 1e9])(
    'a machine restored from a snapshot in chunks of %d bytes behaves like the original',
    async (pieceBytes) => {
      const [one, other] = [new EntityStateMachine(), new EntityStateMachine()];
      run(one, new RandomStream('before'), 500);
      run(other, new RandomStream('something else'), 50);
      await other.restore(inChunks(await collect(one.snapshot()), pieceBytes));
      const results = run(one, new RandomStream('after'), 1_000);
      expect(run(other, new RandomStream('after'), 1_000)).toEqual(results);
      expect(new Set(results)).toEqual(new Set(['taken', 'outdated', 'full', 'too-large']));
      expect(await collect(other.snapshot())).toEqual(await collect(one.snapshot()));
    },
  );

  test('a snapshot captures the states at the time it is requested, not when it is read', async () => {
    const machine = new EntityStateMachine();
    const random = new RandomStream('stable');
    run(machine, random, 500);
    const before = await collect(machine.snapshot());
    const snapshot = machine.snapshot();
    run(machine, random, 500);
    expect(await collect(snapshot)).toEqual(before);
    expect(await collect(machine.snapshot())).not.toEqual(before);
  });

  test('a large snapshot is written in chunks of at most 64 KiB, and is decoded without a buffer per state', async () => {
    const machine = new EntityStateMachine();
    const write = { kind: 'save', bytes: new Uint8Array(900) } as const;
    for (let at = 0; at < 1_000; at += 1) {
      const key = hashKey(`${at}`);
      machine.apply(encodeCommand({ kind: 'claim', key, epoch: 1 }));
      const fence = { epoch: 1, version: 1 };
      const generousLimits = { ...limits, totalMaxBytes: 1e9 };
      machine.apply(encodeCommand({ kind: 'write', key, write, fence, limits: generousLimits }));
    }
    const sizes: number[] = [];
    for await (const { length } of machine.snapshot()) sizes.push(length);
    expect(sizes.length).toBeGreaterThan(10);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(65_536);
    const buffers: unknown[] = [];
    for await (const entries of decodeEntries(machine.snapshot()))
      for (const [, { value }] of entries) buffers.push(value?.buffer);
    expect(buffers).toHaveLength(1_000);
    expect(new Set(buffers).size).toBeLessThanOrEqual(sizes.length);
  });

  test('the snapshot format is stable, also for a state that is larger than a chunk', async () => {
    const machine = new EntityStateMachine();
    const [key = ''] = keys;
    const generousLimits = { valueMaxBytes: 100_000, totalMaxBytes: 1e9 };
    const write = (kind: 'save' | 'append', version: number, content: Uint8Array): void => {
      const command = { kind, bytes: content };
      const fence = { epoch: 3, version };
      machine.apply(encodeCommand({ kind: 'write', key, write: command, fence, limits: generousLimits }));
    };
    machine.apply(encodeCommand({ kind: 'claim', key, epoch: 3 }));
    write('save', 1, bytes('value'));
    write('append', 2, new Uint8Array(70_000));
    const double = (count: number): Buffer => {
      const eight = Buffer.alloc(8);
      eight.writeDoubleBE(count);
      return eight;
    };
    const length = (count: number): Buffer => Buffer.from(count.toString(16).padStart(8, '0'), 'hex');
    const state = [double(3), double(3), double(2), Buffer.of(1), length(5), bytes('value'), length(70_000)];
    const entry = Buffer.concat([Buffer.from(key, 'latin1'), ...state, new Uint8Array(70_000)]);
    const expected = Buffer.concat([length(entry.length), entry]);
    expect((await collect(machine.snapshot())).equals(expected)).toBe(true);
  });

  test('a write is checked against the limits in its command, not those of the node', () => {
    const machine = new EntityStateMachine();
    const [key = ''] = keys;
    machine.apply(encodeCommand({ kind: 'claim', key, epoch: 1 }));
    const save = (valueMaxBytes: number): string =>
      decodeResult(
        machine.apply(
          encodeCommand({
            kind: 'write',
            key,
            fence: { epoch: 1, version: 1 },
            write: { kind: 'save', bytes: bytes('12345') },
            limits: { ...limits, valueMaxBytes },
          }),
        ),
      );
    expect([save(4), save(5)]).toEqual(['too-large', 'taken']);
  });

  test('unknown or malformed commands return an error result and leave the states unchanged', async () => {
    const machine = new EntityStateMachine();
    run(machine, new RandomStream('before'), 100);
    const before = await collect(machine.snapshot());
    const random = new RandomStream('noise');
    for (const length of [0, 1, 20, 40, 64]) {
      const noise = new Uint8Array(length).map(() => 4 + random.below(252));
      expect(decodeResult(machine.apply(noise))).toBe('unknown');
      expect(() => machine.query(noise)).toThrow(expect.objectContaining({ code: 'ACTOR_ASSERTION' }));
    }
    const whole = encodeCommand({ kind: 'claim', key: keys[0] ?? '', epoch: 9 });
    expect(decodeResult(machine.apply(whole.subarray(0, -1)))).toBe('unknown');
    for (const epoch of [Number.NaN, Infinity, 1.5])
      expect(decodeResult(machine.apply(encodeCommand({ kind: 'claim', key: keys[0] ?? '', epoch })))).toBe(
        'outdated',
      );
    expect(await collect(machine.snapshot())).toEqual(before);
  });

  test('restore() rejects a truncated or corrupt snapshot and leaves the states unchanged', async () => {
    const machine = new EntityStateMachine();
    run(machine, new RandomStream('before'), 100);
    const intact = await collect(machine.snapshot());
    const short = Buffer.from(intact);
    short.writeUInt32BE(5);
    for (const damaged of [intact.subarray(0, -1), intact.subarray(0, 2), short])
      await expect(machine.restore(inChunks(damaged, 100))).rejects.toMatchObject({
        code: 'ACTOR_STORAGE_CORRUPT',
      });
    expect(await collect(machine.snapshot())).toEqual(intact);
  });
});
