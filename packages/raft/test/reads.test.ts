import { describe, expect, test } from 'vitest';
import type { HeartbeatReply, RequestVote } from '../src/core/index.ts';
import { LocalReads } from '../src/core/reads.ts';
import { Cluster } from './cluster.ts';

const three = { voters: [1, 2, 3] };
const served = (id: number, index: number) => ({ id, isServed: true, index });
const dropped = (id: number) => ({ id, isServed: false });

describe('ReadIndex reads', () => {
  test('a new leader serves reads only after it has committed an entry of its term', () => {
    const cluster = new Cluster(three);
    cluster.passes = ({ kind }) => kind !== 'append-entries';
    cluster.elect(1);
    expect(cluster.raft(1).readIndex(7)).toEqual({ isAccepted: true });
    cluster.run(3);
    expect(cluster.node(1).reads).toEqual([]);
    cluster.heal();
    cluster.run(2);
    expect(cluster.node(1).reads).toEqual([served(7, 1)]);
  });

  test('concurrent reads share one heartbeat round', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    for (let id = 1; id <= 50; id++) cluster.raft(1).readIndex(id);
    let heartbeats = 0;
    cluster.passes = ({ kind }) => {
      if (kind === 'heartbeat') heartbeats++;
      return true;
    };
    cluster.settle();
    expect(cluster.node(1).reads).toHaveLength(50);
    expect(heartbeats).toBe(2);
  });

  test('only voters confirm a read, and observers get their periodic heartbeats between reads', () => {
    const cluster = new Cluster({ ...three, learners: [4] }, { heartbeatTicks: 2 });
    cluster.elect(1);
    let heartbeats = 0;
    cluster.passes = ({ kind, to }) => {
      if (kind === 'heartbeat' && to === 4) heartbeats++;
      return true;
    };
    for (let id = 1; id <= 10; id++) {
      cluster.raft(4).readIndex(id);
      cluster.settle();
      cluster.run(1);
    }
    expect(cluster.node(4).reads.filter(({ isServed }) => isServed)).toHaveLength(10);
    expect(heartbeats).toBe(5);
  });

  test('the heartbeats of reads don’t each resend the entries that a follower lacks', () => {
    const cluster = new Cluster(three);
    let appends = 0;
    cluster.passes = ({ kind, to }) => {
      if (kind !== 'append-entries' || to !== 3) return true;
      appends++;
      return false;
    };
    cluster.elect(1);
    appends = 0;
    for (let id = 1; id <= 50; id++) {
      cluster.raft(1).readIndex(id);
      cluster.settle();
    }
    expect(cluster.node(1).reads).toHaveLength(50);
    expect(appends).toBe(1);
  });

  test('a deposed leader serves no read while a new leader commits entries', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.partition([1], [2, 3]);
    cluster.tick(cluster.node(3), 10);
    cluster.tick(cluster.node(2), 11);
    cluster.settle();
    const [leader = 0] = cluster.leaders.filter((id) => id !== 1);
    cluster.propose(leader, 'new');
    cluster.settle();
    expect(cluster.raft(1).role).toBe('leader');
    cluster.raft(1).readIndex(7);
    cluster.run(12);
    expect(cluster.node(1).reads).toEqual([dropped(7)]);
  });

  test('a reply to an earlier heartbeat round does not confirm a later read', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.passes = ({ kind }) => kind !== 'heartbeat-reply';
    cluster.tick(cluster.node(1));
    cluster.settle();
    const progress = cluster.raft(1).progress(2);
    cluster.raft(1).readIndex(7);
    cluster.processBatch(cluster.node(1));
    cluster.heal();
    cluster.network = [];
    cluster.deliver({
      kind: 'heartbeat-reply',
      from: 2,
      to: 1,
      term: 1,
      session: progress?.session ?? 0,
      round: 1,
      isStalled: false,
      isDamaged: false,
    });
    cluster.settle();
    expect(cluster.node(1).reads).toEqual([]);
    cluster.run(1);
    expect(cluster.node(1).reads).toEqual([served(7, 1)]);
  });

  test('a follower gets the read index from the leader and serves the read once it has applied that index', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.propose(1, 'a');
    cluster.passes = ({ kind, to }) => to !== 3 || kind !== 'append-entries';
    cluster.settle();
    cluster.raft(3).readIndex(9);
    cluster.settle();
    expect(cluster.node(3).reads).toEqual([]);
    cluster.heal();
    cluster.run(2);
    expect(cluster.node(3).reads).toEqual([served(9, 2)]);
    expect(cluster.commands(3)).toEqual(['a']);
  });

  test('a pending read is reported as dropped when the leader changes', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.passes = ({ kind }) => kind !== 'read-reply';
    cluster.raft(3).readIndex(9);
    cluster.settle();
    cluster.raft(1).transfer(2);
    cluster.settle();
    expect(cluster.node(3).reads).toEqual([dropped(9)]);
  });

  test('a read whose request is lost is dropped after an election timeout', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.passes = ({ kind }) => kind !== 'read-request';
    cluster.raft(3).readIndex(9);
    cluster.run(10);
    expect(cluster.node(3).reads).toEqual([dropped(9)]);
  });

  test('readIndex() refuses a duplicate id, a read without a leader, and reads beyond readsMax', () => {
    const cluster = new Cluster(three, { readsMax: 2 });
    expect(cluster.raft(1).readIndex(1)).toMatchObject({ reason: 'not-leader' });
    cluster.elect(1);
    cluster.raft(1).readIndex(1);
    expect(cluster.raft(1).readIndex(1)).toMatchObject({ reason: 'duplicate' });
    cluster.raft(1).readIndex(2);
    expect(cluster.raft(1).readIndex(3)).toMatchObject({ reason: 'full' });
  });
});

describe('leader leases', () => {
  const leased = (): Cluster => {
    const cluster = new Cluster(three, { lease: true });
    cluster.tick(cluster.node(1), 10);
    for (const id of [2, 3]) cluster.tick(cluster.node(id), 9);
    for (const id of [2, 3]) cluster.tick(cluster.node(id));
    cluster.settle();
    cluster.run(2);
    expect(cluster.leaders).toEqual([1]);
    return cluster;
  };
  /**
   * Requests a read with the network down, so that only a lease can serve it. Returns the number of served
   * reads.
   */
  const reads = (cluster: Cluster): number => {
    cluster.passes = () => false;
    cluster.raft(1).readIndex(100 + cluster.node(1).reads.length);
    cluster.settle();
    return cluster.node(1).reads.filter(({ isServed }) => isServed).length;
  };

  test('a leader that recently heard from a majority serves a read immediately', () => {
    expect(reads(leased())).toBe(1);
  });

  test('without the lease option, a leader never serves a read without a heartbeat round', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.run(2);
    expect(reads(cluster)).toBe(0);
  });

  test('a lease starts when the heartbeat was sent, not when it was acknowledged', () => {
    const cluster = leased();
    const held: HeartbeatReply[] = [];
    cluster.passes = (message) => {
      if (message.kind === 'heartbeat-reply') held.push(message);
      return message.kind !== 'heartbeat-reply';
    };
    cluster.run(8);
    for (const reply of held) if (reply.round === held[0]?.round) cluster.deliver(reply);
    expect(reads(cluster)).toBe(0);
  });

  test('a lease ends when it expires, when it is voided, and permanently when a leadership transfer starts', () => {
    const late = leased();
    late.passes = () => false;
    late.tick(late.node(1), 8);
    expect(reads(late)).toBe(0);

    const paused = leased();
    paused.raft(1).voidLease();
    expect(reads(paused)).toBe(0);
    paused.heal();
    paused.run(2);
    expect(reads(paused)).toBeGreaterThan(0);

    const transferring = leased();
    transferring.passes = ({ kind }) => kind !== 'timeout-now';
    transferring.raft(1).transfer(2);
    transferring.run(15);
    expect(transferring.raft(1).role).toBe('leader');
    expect(reads(transferring)).toBe(0);
  });

  test("a follower honors the leader's lease even after it moves to a higher term", () => {
    const cluster = leased();
    const refusal = { kind: 'vote-reply', isPreVote: true, isGranted: false } as const;
    cluster.deliver({ ...refusal, from: 3, to: 2, term: 9 });
    expect(cluster.raft(2)).toMatchObject({ term: 9, leader: 0 });
    const voteRequest: RequestVote = {
      kind: 'request-vote',
      from: 3,
      to: 2,
      term: 9,
      isPreVote: false,
      isTransfer: false,
      lastIndex: 99,
      lastTerm: 8,
    };
    cluster.network = [];
    for (const term of [9, 10]) cluster.deliver({ ...voteRequest, term });
    cluster.raft(2).campaign();
    expect(cluster.raft(2)).toMatchObject({ term: 9, role: 'follower' });
    cluster.tick(cluster.node(2), 9);
    cluster.deliver(voteRequest);
    cluster.processBatch(cluster.node(2));
    expect(cluster.network).toEqual([]);
    cluster.tick(cluster.node(2));
    cluster.deliver(voteRequest);
    cluster.settle();
    expect(cluster.node(2).disk.hardState).toMatchObject({ term: 9, vote: 3 });
  });

  test('with leases enabled, a restarted node grants no vote for one election timeout', () => {
    const cluster = leased();
    cluster.crash(1);
    cluster.crash(2);
    cluster.restart(2);
    const voteRequest: RequestVote = {
      kind: 'request-vote',
      from: 3,
      to: 2,
      term: 9,
      isPreVote: false,
      isTransfer: false,
      lastIndex: 99,
      lastTerm: 8,
    };
    cluster.deliver(voteRequest);
    expect(cluster.raft(2).term).toBe(1);
    cluster.tick(cluster.node(2), 10);
    cluster.deliver(voteRequest);
    expect(cluster.raft(2).term).toBe(9);
  });
});

test('reads that wait for entries to be applied are not visited until one of them can be served', () => {
  const reads = new LocalReads(1_000);
  for (let id = 1; id <= 1_000; id += 1) {
    reads.add(id, 10);
    reads.confirm(id, id === 500 ? 7 : 9);
  }
  let comparisons = 0;
  const six = { valueOf: () => ((comparisons += 1), 6) } as unknown as number;
  expect([reads.take(six), comparisons]).toEqual([[], 1]);
  expect(reads.take(8)).toEqual([served(500, 7)]);
  expect(reads.take(9)).toHaveLength(999);
});
