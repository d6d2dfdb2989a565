import {
  ActorError,
  formatAddress,
  type Consensus,
  type ConsensusEvent,
  type StateMachine,
} from '@actor/core';
import { Chronicle } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';

import { SimulatedNodes } from './simulated-nodes.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (data: Uint8Array) => new TextDecoder().decode(data);

const dayMs = 86_400_000;

/** A state machine that counts its entries. */
class CountingMachine implements StateMachine {
  count = 0;
  /** The number of entries that were applied individually rather than restored from a snapshot. */
  applied = 0;

  apply(): Uint8Array {
    this.applied += 1;
    this.count += 1;
    return this.query();
  }

  query(): Uint8Array {
    return bytes(String(this.count));
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const state = this.query();
    return (async function* () {
      yield state;
    })();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.count = 0;
    for await (const chunk of chunks) this.count = Number(text(chunk));
  }
}

/** Collects all future consensus events of a node. */
function eventsOf(node: Consensus): readonly ConsensusEvent[] {
  const seen: ConsensusEvent[] = [];
  void (async () => {
    for await (const event of node.events()) seen.push(event);
  })();
  return seen;
}

describe('nodes with consensus through a database', () => {
  const settle = <T>(nodes: SimulatedNodes, promise: Promise<T>) => nodes.simulation.settle(promise);
  const trio = async (machine = (): StateMachine => new Chronicle()) => {
    const nodes = new SimulatedNodes();
    const all = [
      await nodes.start('a', machine()),
      await nodes.start('b', machine()),
      await nodes.start('c', machine()),
    ] as const;
    const isKnown = () => all.every((node) => node.leader() === 'a' && node.nodes().length === 3);
    await nodes.passage.eventually(isKnown, 'a is the leader and all nodes see three members');
    return { nodes, all };
  };

  test.each(['leave', 'stop'] as const)(
    '%s() repeats its statements after a short outage',
    async (method) => {
      const { nodes, all } = await trio();
      const [a, b] = all;
      await nodes.passage.pass(20_000);
      const error = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The connection broke.', {
        outcome: 'unknown',
      });
      nodes.database.leaveErrors.push(error);
      await settle(nodes, a[method]?.() ?? Promise.reject());
      await nodes.passage.pass(200);
      expect([nodes.database.leaveErrors, b.nodes().length]).toEqual([[], 2]);
    },
  );

  test('the leader does not change while the cluster is idle', async () => {
    const { nodes, all } = await trio();
    const events = all.map(eventsOf);
    await nodes.passage.pass(60_000);
    expect(events.flat()).toEqual([]);
  });

  test('the leader does not change while every database statement is slow', async () => {
    const { nodes, all } = await trio();
    // A lost response can depose the leader, and the database loses none after this time.
    await nodes.passage.pass(20_000);
    nodes.database.statementMs = 70;
    await nodes.passage.pass(1_000);
    const events = all.map(eventsOf);
    await nodes.passage.pass(60_000);
    expect(events.flat()).toEqual([]);
  });

  test('a node restores a snapshot after it joins late or was paused for a long time', async () => {
    const { nodes, all } = await trio(() => new CountingMachine());
    const [a] = all;
    nodes.simulation.pause('c', 30_000);
    for (let at = 0; at < 36; at += 1) await settle(nodes, a.propose(new Uint8Array(1_000_000)));
    await nodes.passage.pass(10_000);
    const machine = new CountingMachine();
    const late = await nodes.start('d', machine);
    expect(text(await settle(nodes, late.read()))).toBe('36');
    expect(machine.applied).toBeLessThan(36);
    await nodes.passage.pass(30_000);
    expect(text(await settle(nodes, all[2].read()))).toBe('36');
  });

  test('a lagging node catches up with smaller reads when large responses time out', async () => {
    const { nodes, all } = await trio(() => new CountingMachine());
    for (let at = 0; at < 12; at += 1) await settle(nodes, all[0].propose(new Uint8Array(1_000_000)));
    nodes.database.answerMaxBytes = 1_500_000;
    const late = await nodes.start('d', new CountingMachine());
    expect(text(await settle(nodes, late.read({ timeoutMs: 20_000 })))).toBe('12');
  });

  test('nodes detect that the database lost entries, even if the log has regrown to the same length', async () => {
    const nodes = new SimulatedNodes();
    const a = await nodes.start('a');
    await settle(nodes, a.propose(bytes('one')));
    const forget = nodes.database.remember();
    await settle(nodes, a.propose(bytes('lost')));
    nodes.simulation.pause('a', 10_000);
    forget();
    const b = await nodes.start('b');
    await settle(nodes, b.propose(bytes('two')));
    await nodes.passage.pass(30_000);
    const receipt = await settle(nodes, a.propose(bytes('three'), { timeoutMs: 20_000 }));
    expect(receipt.kind === 'committed' && receipt.index).toBeGreaterThan(1_000_000);
    for (const node of [a, b]) expect(text(await settle(nodes, node.read()))).toBe('one two three');
  });

  test('a restarted leader regains leadership as soon as its previous process is known to be dead', async () => {
    const { nodes, all } = await trio();
    all[1].formerRunEnded?.();
    await nodes.passage.pass(100);
    expect(all.map((node) => node.leader())).toEqual(['a', 'a', 'a']);

    const alone = new SimulatedNodes();
    await alone.start('a');
    alone.crash('a');
    const next = await alone.start('a');
    expect(next.status()).toBe('follower');
    next.formerRunEnded?.();
    await alone.passage.pass(100);
    expect(next.status()).toBe('leader');
  });

  test("a follower runs for leader as soon as the leader's lease expires, not at its next heartbeat", async () => {
    const nodes = new SimulatedNodes({ electionTimeoutMs: 1_000 });
    await nodes.start('a');
    await nodes.simulation.advance(900);
    const b = await nodes.start('b');
    // The leader renews its lease of 3 s once a second, so it crashes just after a renewal.
    await nodes.simulation.advance(20_050 - nodes.simulation.nowMs);
    nodes.crash('a');
    await nodes.simulation.advance(3_100);
    expect(b.status()).toBe('leader');
  });

  describe('after the database was restored', () => {
    const restored = async () => {
      const nodes = new SimulatedNodes();
      await settle(nodes, (await nodes.start('a')).stop());
      nodes.database.replace();
      return nodes;
    };

    test('start() resolves only once the log accepts writes again, so that the first proposal succeeds', async () => {
      const nodes = await restored();
      const b = await nodes.start('b');
      expect(await settle(nodes, b.propose(bytes('one'), { timeoutMs: 500 }))).toMatchObject({
        kind: 'committed',
      });
    });

    test('a node stops promptly while it waits for the log to accept writes again', async () => {
      const nodes = await restored();
      const b = await settle(nodes, nodes.make('b'));
      const starting = b.start();
      await nodes.passage.pass(1_000);
      const { nowMs } = nodes.simulation;
      await settle(nodes, Promise.all([b.stop(), starting]));
      expect(nodes.simulation.nowMs - nowMs).toBeLessThan(500);
    });
  });

  describe.each([-dayMs, dayMs])('when the database clock jumps by %d ms', (byMs) => {
    test('the nodes agree on one leader, and replace it within seconds if it crashes', async () => {
      const { nodes, all } = await trio();
      nodes.database.setClock(byMs);
      await nodes.passage.pass(2_000);
      const leader = all.find((node) => node.status() === 'leader');
      expect(all.map((node) => node.leader())).toEqual(Array(3).fill(leader?.leader()));
      nodes.crash(leader?.leader() ?? '');
      const rest = all.filter((node) => node !== leader);
      await nodes.passage.pass(3_000);
      expect(rest.filter((node) => node.status() === 'leader')).toHaveLength(1);
    });

    test('a new node becomes leader within seconds after all other nodes have crashed', async () => {
      const { nodes } = await trio();
      for (const nodeId of ['a', 'b', 'c']) nodes.crash(nodeId);
      nodes.database.setClock(byMs);
      const d = await nodes.start('d');
      await nodes.passage.pass(3_000);
      expect(d.status()).toBe('leader');
    });

    test('only members that have been inactive for a long time are removed', async () => {
      const { nodes, all } = await trio();
      const [a, b] = all;
      nodes.database.setClock(byMs);
      const events = eventsOf(b);
      nodes.crash('c');
      await nodes.passage.pass(150_000);
      for (const node of [a, b]) expect(node.nodes().map(({ nodeId }) => nodeId)).toEqual(['a', 'b']);
      expect(events.filter(({ kind }) => kind === 'nodes-changed')).toHaveLength(1);
    });

    test('after data loss, writes pause until all leases have expired, and then resume promptly', async () => {
      const { nodes, all } = await trio();
      const [a] = all;
      nodes.database.replace();
      await nodes.passage.pass(1_000);
      nodes.database.setClock(byMs);
      const receipt = settle(nodes, a.propose(bytes('one'), { timeoutMs: 20_000 }));
      const sinceMs = nodes.simulation.nowMs;
      await receipt;
      expect(nodes.simulation.nowMs - sinceMs).toBeGreaterThan(10_500);
      expect(nodes.simulation.nowMs - sinceMs).toBeLessThan(14_000);
    });
  });

  test('leadership moves to the majority side of a partition, although all nodes can reach the database', async () => {
    const { nodes, all } = await trio();
    const [a, b, c] = all;
    nodes.network.partition(['a'], ['b', 'c']);
    await nodes.passage.eventually(
      () => b.leader() === c.leader() && b.leader() !== 'a',
      'a new leader is elected',
    );
    await nodes.passage.eventually(() => a.leader() === b.leader(), 'a follows the new leader');
  });

  test.each([false, true])(
    'there are never two leaders when the leader is paused (machine suspended: %s)',
    async (suspended) => {
      const { nodes, all } = await trio();
      const [a, b, c] = all;
      nodes.simulation.pause('a', 5_000, { suspended });
      const others = [b, c];
      await nodes.passage.eventually(
        () => others.some((node) => node.status() === 'leader'),
        'a new leader is elected',
      );
      const isFollowing = () => {
        expect(all.filter((node) => node.status() === 'leader').length).toBeLessThan(2);
        return a.leader() !== undefined && a.leader() === b.leader();
      };
      await nodes.passage.eventually(isFollowing, 'a follows the new leader');
    },
  );

  test('a removed node stays out of the consensus until it is added again, even if it was the leader', async () => {
    const { nodes, all } = await trio();
    const [a, b] = all;
    await settle(nodes, b.removeNode('a'));
    await nodes.passage.eventually(() => ['b', 'c'].includes(b.leader() ?? ''), 'a new leader is elected');
    await nodes.passage.pass(5_000);
    expect([a.leader(), b.nodes().map(({ nodeId }) => nodeId)]).toEqual([undefined, ['b', 'c']]);
    await expect(settle(nodes, a.propose(bytes('one')))).rejects.toMatchObject({ code: 'ACTOR_NO_QUORUM' });
    await settle(nodes, b.addNode('a', nodes.addressOf('a')));
    await settle(nodes, b.addNode('a', formatAddress(nodes.addressOf('a')) as never));
    await expect(b.addNode('a', 'a' as never)).rejects.toThrow('"a" is not an address');
    expect(b.nodes()).toHaveLength(3);
    await settle(nodes, a.propose(bytes('one')));
    await nodes.passage.eventually(() => a.leader() === b.leader(), 'a follows the new leader');
  });

  test("a node stops and reports the state machine's error if an entry cannot be applied", async () => {
    const { nodes, all } = await trio();
    const why = new ActorError('ACTOR_PROTOCOL_MISMATCH', 'the program is too old');
    const old = Object.assign(new Chronicle(), {
      apply: () => {
        throw why;
      },
    });
    const late = await nodes.start('d', old);
    const events = eventsOf(late);
    await settle(nodes, all[0].propose(bytes('news')));
    await nodes.passage.eventually(() => late.status() === 'stopped', 'the node stops');
    expect(events).toContainEqual({ kind: 'failed', error: why });
    expect(text(await settle(nodes, all[1].read()))).toBe('news');
  });

  test('a stopped node leaves no timer behind that would keep the process alive', async () => {
    const nodes = new SimulatedNodes();
    const a = await nodes.start('a');
    await nodes.passage.eventually(() => a.status() === 'leader', 'a leads');
    await settle(nodes, a.leave?.() ?? Promise.reject());
    await settle(nodes, a.stop());
    await nodes.stopHost('a');
    const { events } = nodes.simulation;
    await nodes.passage.pass(60_000);
    expect(nodes.simulation.events).toBe(events);
  });

  test('replicating a group does not send an empty query to its state machine', async () => {
    const { nodes, all } = await trio();
    const strict = (): StateMachine =>
      Object.assign(new Chronicle(), {
        query: (question: Uint8Array) => {
          if (question.length === 0) throw new Error('the query is empty');
          return question;
        },
      });
    const groups = all.map((node) => node.replicate?.('strict', strict()) ?? Promise.reject());
    for (const group of await settle(nodes, Promise.all(groups)))
      expect(text(await settle(nodes, group.read({ query: bytes('why') })))).toBe('why');
  });
});
