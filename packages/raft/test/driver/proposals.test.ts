import { describe, expect, test, vi } from 'vitest';
import { type Committed, PendingProposals } from '../../src/driver/proposals.ts';
import { bytes, failureOf, type SimulatedNode, World } from './world.ts';

const timing = { leaderTimeoutMs: 3_000 };

/** Starts three nodes and isolates the leader. Returns the world and that leader. */
async function isolateLeader(): Promise<[World, SimulatedNode]> {
  const world = await World.running('abc', { timing });
  const leader = await world.leader();
  world.network.isolate(leader.nodeId);
  return [world, leader];
}

describe('proposals', () => {
  test('a follower without proposals creates no error for them', () => {
    const proposals = new PendingProposals();
    const rejectAll = vi.spyOn(proposals, 'rejectAll');
    proposals.onLeadershipLost();
    expect(rejectAll).not.toHaveBeenCalled();
  });

  test("a proposal on any node reaches the leader and resolves with the state machine's result", async () => {
    const world = await World.running('abc');
    for (const [at, name] of [...'abcabc'].entries())
      expect(await world.propose(name, name)).toBe(String(at + 1));
    expect(await world.read('a')).toBe('a b c a b c');
  });

  test('every node applies a proposal promptly, without waiting for a heartbeat or another proposal', async () => {
    const world = await World.running('abc', { heartbeatIntervalMs: 300 });
    const { nodeId } = await world.leader();
    await world.propose(nodeId, 'one');
    const isEverywhere = (): boolean =>
      [...world.nodes.values()].every(({ machine }) => machine.query().length > 0);
    await world.until(isEverywhere, 'all nodes have applied the proposal', 20);
  });

  test('every state machine receives a proposal as a plain Uint8Array, never as a Buffer', async () => {
    const world = await World.running('abc');
    const given: string[] = [];
    for (const { machine } of world.nodes.values()) {
      const apply = machine.apply.bind(machine);
      machine.apply = (entry, at) => {
        given.push(entry.constructor.name);
        return apply(entry, at);
      };
    }
    const { nodeId } = await world.leader();
    for (const name of [nodeId, world.follower().nodeId]) await world.propose(name, 'one');
    await world.until(() => given.length === 6, 'all nodes have applied both proposals');
    expect(new Set(given)).toEqual(new Set(['Uint8Array']));
  });

  test('a proposal above proposalMaxBytes is rejected, and one at the limit is accepted', async () => {
    const world = await World.running('abc', { proposalMaxBytes: 1_000 });
    for (const { raft } of world.nodes.values()) {
      expect(await world.failure(raft.propose(new Uint8Array(1_001)))).toBe('ACTOR_FRAME_TOO_LARGE none');
      await world.settle(raft.propose(new Uint8Array(1_000)));
    }
  });

  test("the log's append limit caps the proposal size even if proposalMaxBytes is higher", async () => {
    const world = await World.running('abc');
    const { raft } = world.node('a');
    const failure = raft.propose(new Uint8Array(1_000_000)).catch((error: unknown) => error);
    const { details } = (await world.settle(failure)) as {
      readonly details: { readonly limitBytes: number };
    };
    expect(details.limitBytes).toBeGreaterThan(60_000);
    for (const node of world.nodes.values())
      await world.settle(node.raft.propose(new Uint8Array(details.limitBytes)));
  });

  test('a proposal rejects with the reason of its aborted signal', async () => {
    const world = await World.running('abc');
    const { nodeId } = await world.leader();
    world.simulation.pause(nodeId, 400);
    const controller = new AbortController();
    const { signal } = controller;
    const proposals = world.followers().map(({ raft }) => failureOf(raft.propose(bytes('one'), { signal })));
    world.simulation.after(5, () => controller.abort('enough'));
    expect(await world.settle(Promise.all(proposals))).toEqual(['enough', 'enough']);
    expect(await world.failure(world.node('a').raft.propose(bytes('one'), { signal }))).toBe('enough');
  });

  test('a proposal that a new leader overwrote is retried and applied once', async () => {
    const [world, leader] = await isolateLeader();
    const proposal = leader.raft.propose(bytes('lost'), { timeoutMs: 4_000 });
    const successor = world.follower();
    await world.until(
      () => successor.raft.leader() !== leader.nodeId && successor.raft.leader() !== undefined,
      'a successor',
    );
    world.network.heal();
    // The proposal was overwritten, so it was retried and appears exactly once.
    await world.settle(proposal);
    await world.propose('a', 'next');
    expect(await world.read('b')).toBe('lost next');
  });
});

test('a proposal rejects if a different entry, from an earlier term, is committed at its log index', async () => {
  const proposals = new PendingProposals();
  const answer = new Promise<Committed>((resolve, reject) => proposals.add(7, 3, { resolve, reject }));
  const data = bytes("another client's command");
  proposals.onApplied({ kind: 'command', index: 7, term: 2, data }, bytes("another client's result"));
  expect(await failureOf(answer)).toBe('ACTOR_LEADERSHIP_LOST none');
});

test('the metrics count leader changes, applied entries and log writes', async () => {
  const counts = new Map<string, number>();
  const instrument = (name: string) => ({
    add: (amount = 1) => void counts.set(name, (counts.get(name) ?? 0) + amount),
    set: () => {},
    record: () => void counts.set(name, (counts.get(name) ?? 0) + 1),
  });
  const world = new World('a');
  await world.start('a', { metrics: { counter: instrument, gauge: instrument, histogram: instrument } });
  await world.propose('a', 'one');
  expect(counts.get('actor_raft_leader_changes_total')).toBe(1);
  // The two entries are the leader's no-op and the proposal.
  expect(counts.get('actor_raft_entries_applied_total')).toBe(2);
  expect(counts.get('actor_raft_write_duration_seconds')).toBeGreaterThan(2);
});

test('a proposal with a timeout of NaN rejects with ACTOR_CONFIG_INVALID', async () => {
  const world = await World.running('a');
  const proposal = world.node('a').raft.propose(bytes('one'), { timeoutMs: Number.NaN });
  expect(await world.failure(proposal)).toBe('ACTOR_CONFIG_INVALID none');
});

describe('a leader that can send but not receive', () => {
  test('the leader steps down, and its pending proposal rejects with an unknown outcome', async () => {
    const world = await World.running('abc', { timing });
    const leader = await world.leader();
    const others = world.followers().map(({ nodeId }) => nodeId);
    const startMs = world.simulation.nowMs;
    world.network.oneWay(others, [leader.nodeId]);
    const proposal = world.failure(leader.raft.propose(bytes('one')));
    expect(await proposal).toBe('ACTOR_LEADERSHIP_LOST unknown');
    expect(world.simulation.nowMs - startMs).toBeLessThan(2_200);
  });
});

describe('without a quorum', () => {
  test('an in-flight proposal rejects with an unknown outcome, and later calls reject without effect', async () => {
    const [world, leader] = await isolateLeader();
    expect(await world.failure(leader.raft.propose(bytes('one')))).toBe('ACTOR_LEADERSHIP_LOST unknown');
    expect(await world.failure(leader.raft.propose(bytes('two')))).toBe('ACTOR_NO_QUORUM none');
    const beforeMs = world.simulation.nowMs;
    expect(await world.failure(leader.raft.propose(bytes('three')))).toBe('ACTOR_NO_QUORUM none');
    expect(await world.failure(leader.raft.read())).toBe('ACTOR_NO_QUORUM none');
    expect(world.simulation.nowMs).toBe(beforeMs);
  });

  test.for(['the leader', 'a follower'])(
    'proposals beyond pendingMaxBytes on %s reject with ACTOR_PROPOSAL_DROPPED',
    async (role) => {
      const world = await World.running('abc', { timing, pendingMaxBytes: 100_000 });
      const leader = await world.leader();
      const follower = world.follower();
      const { raft } = role === 'the leader' ? leader : follower;
      for (const { nodeId } of world.nodes.values()) world.network.isolate(nodeId);
      const proposals = Array.from({ length: 40 }, () => failureOf(raft.propose(new Uint8Array(5_000))));
      const failures = await world.settle(Promise.all(proposals));
      const dropped = failures.filter((failure) => failure === 'ACTOR_PROPOSAL_DROPPED none');
      expect(dropped.length).toBe(24);
      world.network.heal();
      await world.leader();
      await world.settle(raft.propose(bytes('one')));
    },
  );
});

test.each(['request', 'response'])(
  'a session command is sent again if its %s is lost while the link stays up',
  async (lost) => {
    const world = await World.running('abc');
    const [leader, follower] = [(await world.leader()).nodeId, world.follower().nodeId];
    const id = await world.settle(world.node(follower).raft.openSession());
    const link = lost === 'request' ? { from: follower, to: leader } : { from: leader, to: follower };
    world.network.setLoss(1, link);
    world.simulation.after(100, () => world.network.setLoss(0, link));
    expect(await world.propose(follower, 'one', { session: { id, serial: 1 }, timeoutMs: 1_500 })).toBe('1');
    expect(await world.read(follower)).toBe('one');
  },
);

test('a session command goes to the next leader if the first hangs with its links up', async () => {
  const world = await World.running('abc');
  const [leader, follower] = [(await world.leader()).nodeId, world.follower().nodeId];
  const id = await world.settle(world.node(follower).raft.openSession());
  world.network.setLoss(1, { from: leader });
  expect(await world.propose(follower, 'one', { session: { id, serial: 1 } })).toBe('1');
});
