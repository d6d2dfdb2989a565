import { Chronicle } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { Replica } from '../../src/driver/replica.ts';
import { encodeCommand } from '../../src/driver/command.ts';
import { bytes, failureOf, World } from './world.ts';

describe('client sessions', () => {
  test('a session command is applied once, however often and through whichever node it is sent', async () => {
    const world = await World.running('abc');
    const id = await world.settle(world.node('a').raft.openSession());
    for (const name of 'abcab')
      expect(await world.propose(name, 'one', { session: { id, serial: 1 } })).toBe('1');
    expect(await world.propose('c', 'two', { session: { id, serial: 2 } })).toBe('2');
    expect(await world.read('b')).toBe('one two');
  });

  test('a session command is retried automatically when the leader crashes, and is applied once', async () => {
    for (let ms = 0; ms < 4; ms += 0.5) {
      const world = await World.running('abc');
      const { nodeId } = await world.leader();
      const follower = world.follower();
      const id = await world.settle(world.node('a').raft.openSession());
      world.simulation.after(ms, () => world.crash(nodeId));
      expect(await world.propose(follower.nodeId, 'one', { session: { id, serial: 1 } })).toBe('1');
      expect(await world.read(follower.nodeId)).toBe('one');
    }
  });

  test('a session has at most 64 commands in flight, and a further command that times out while waiting has no effect', async () => {
    const world = await World.running('abc');
    const { raft, nodeId } = world.follower();
    const id = await world.settle(raft.openSession());
    world.network.isolate(nodeId);
    const outcomes = Array.from({ length: 70 }, (_, at) =>
      failureOf(raft.propose(bytes('x'), { session: { id, serial: at + 1 }, timeoutMs: 500 })),
    );
    const all = await world.settle(Promise.all(outcomes));
    expect(all.slice(64)).toEqual(Array.from({ length: 6 }, () => 'ACTOR_NO_QUORUM none'));
    world.network.heal();
    await world.leader();
    const later = raft.propose(bytes('y'), { session: { id, serial: 71 } });
    expect(await world.settle(later)).toMatchObject({ kind: 'committed' });
  });

  test('a command of an unknown session rejects with ACTOR_SESSION_EXPIRED and an unknown outcome', async () => {
    const world = await World.running('a');
    const { raft } = world.node('a');
    const session = { id: 1_000, serial: 1 };
    expect(await world.failure(raft.propose(bytes('one'), { session }))).toBe(
      'ACTOR_SESSION_EXPIRED unknown',
    );
    const invalidProposal = raft.propose(bytes('one'), { session: { id: 1, serial: 0 } });
    expect(await world.failure(invalidProposal)).toBe('ACTOR_CONFIG_INVALID none');
    expect(await world.read('a')).toBe('');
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

  test('a session caches its last 64 results, and an older command is not applied again', () => {
    const log = new Log();
    const id = log.open();
    for (let serial = 1; serial <= 65; serial += 1) log.once(id, serial);
    expect(log.once(id, 2)).toEqual(bytes('2'));
    expect(log.once(id, 1)).toBeUndefined();
    expect(log.machine.lines.length).toBe(65);
  });

  test('the least recently used session is evicted when there are more than 65,536 sessions', () => {
    const log = new Log();
    const [first, second] = [log.open(), log.open()];
    log.once(first, 1);
    for (let n = 0; n < 65_535; n += 1) log.open();
    expect(log.once(first, 1)).toEqual(bytes('1'));
    expect(log.once(second, 1)).toBeUndefined();
  });

  test('the least recently used session is evicted when all cached results exceed 16 MiB', () => {
    const log = new Log();
    log.machine.apply = () => new Uint8Array(1_048_576);
    const ids = Array.from({ length: 17 }, () => {
      const id = log.open();
      log.once(id, 1);
      return id;
    });
    const kept = ids.map((id) => log.once(id, 1)?.length ?? 0);
    expect(kept).toEqual(ids.map((_, at) => (at < 2 ? 0 : 1_048_576)));
  });
});
