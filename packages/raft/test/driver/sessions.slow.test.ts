import { Chronicle } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { Replica } from '../../src/driver/replica.ts';
import { encodeCommand } from '../../src/driver/command.ts';
import { bytes, text, World } from './world.ts';

describe('client sessions', () => {
  test('300 concurrent session commands are each applied once despite a leader crash', async () => {
    for (const seed of [1, 2, 3, 4]) {
      const world = await World.running('abc', { seed });
      const { nodeId } = await world.leader();
      const { raft } = world.follower();
      const id = await world.settle(raft.openSession());
      const propose = (serial: number) =>
        raft.propose(bytes(`c${serial}`), { session: { id, serial }, timeoutMs: 20_000 });
      const all = Promise.all(Array.from({ length: 300 }, (_, at) => propose(at + 1)));
      await world.simulation.advance(0.3 * seed);
      world.crash(nodeId);
      await world.settle(all);
      expect(text(await world.settle(raft.read())).split(' ')).toHaveLength(300);
    }
  });

  test('session results survive restarts and snapshots', async () => {
    const world = await World.running('abc', { snapshotAfterBytes: 1_000, keepEntries: 0 });
    const id = await world.settle(world.node('a').raft.openSession());
    await world.propose('a', 'one', { session: { id, serial: 1 } });
    for (let n = 0; n < 50; n += 1) await world.propose('b', 'x'.repeat(50));
    for (const name of 'abc') world.crash(name, { losesPower: true });
    await world.start('abc');
    expect(await world.propose('c', 'one', { session: { id, serial: 1 } })).toBe('1');
  });
});

describe('deterministic session eviction', () => {
  class Log {
    readonly machine = new Chronicle();
    readonly replica = new Replica(this.machine);
    #index = 0;

    open(): number {
      this.replica.apply(encodeCommand({ kind: 'open-session' }), { index: (this.#index += 1), term: 1 });
      return this.#index;
    }
    once(id: number, serial: number, line = 'x'): Uint8Array | undefined {
      const command = encodeCommand({ kind: 'once', session: { id, serial }, value: bytes(line) });
      return this.replica.apply(command, { index: (this.#index += 1), term: 1 });
    }
  }

  test('a snapshot of the sessions is not affected by commands applied while it is being serialized', async () => {
    const read = async (pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> => {
      const all: Uint8Array[] = [];
      for await (const piece of pieces) all.push(piece);
      return all;
    };
    const log = new Log();
    const ids = Array.from({ length: 1_000 }, () => log.open());
    for (const id of ids) log.once(id, 1);
    const before = await read(log.replica.snapshot());
    const late = log.replica.snapshot();
    for (const id of ids) for (let serial = 2; serial < 70; serial += 1) log.once(id, serial);
    log.open();
    expect(Buffer.concat(await read(late)).equals(Buffer.concat(before))).toBe(true);
    expect(before.filter(({ length }) => length === 0)).toHaveLength(3);
  });
});
