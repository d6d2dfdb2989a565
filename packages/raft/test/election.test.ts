import { describe, expect, test } from 'vitest';
import type { Message, RequestVote } from '../src/core/index.ts';
import { Cluster } from './cluster.ts';

const three = { voters: [1, 2, 3] };

const voteRequest = (from: number, term: number, lastIndex = 9, lastTerm = 1): RequestVote => ({
  kind: 'request-vote',
  from,
  to: 3,
  term,
  isPreVote: false,
  isTransfer: false,
  lastIndex,
  lastTerm,
});
/** Delivers a message to node 3, completes its write, and returns its reply. */
function reply(cluster: Cluster, message: Message): Message | undefined {
  cluster.network = [];
  cluster.deliver(message);
  cluster.processBatch(cluster.node(3));
  cluster.write(cluster.node(3));
  return cluster.network[0];
}

describe('elections', () => {
  test('a follower that hears from no leader campaigns and is elected', () => {
    const cluster = new Cluster(three);
    cluster.run(10);
    expect(cluster.leaders).toEqual([1]);
    expect(cluster.raft(3)).toMatchObject({ leader: 1, term: 1, role: 'follower' });
  });

  test('a candidate repeats unanswered vote requests without waiting for another timeout (§5.5)', () => {
    const cluster = new Cluster(three);
    cluster.elect(3);
    cluster.crash(3);
    cluster.tick(cluster.node(1), 10);
    // Node 2 ignores the request because it heard from the leader too recently.
    cluster.settle();
    expect(cluster.raft(1).role).toBe('pre-candidate');
    cluster.tick(cluster.node(2), 9);
    cluster.run(1);
    expect(cluster.leaders).toEqual([1]);
  });

  test('a single voter becomes leader only once its own vote is durable', () => {
    const cluster = new Cluster({ voters: [1] });
    cluster.node(1).isStalled = true;
    cluster.raft(1).campaign();
    cluster.settle();
    expect(cluster.raft(1).role).toBe('candidate');
    cluster.node(1).isStalled = false;
    cluster.settle();
    expect(cluster.raft(1).role).toBe('leader');
  });
});

describe('one vote per term', () => {
  test('a node that granted a vote rejects another candidate of that term after a restart', () => {
    const cluster = new Cluster(three);
    expect(reply(cluster, voteRequest(1, 5))).toMatchObject({ kind: 'vote-reply', to: 1, isGranted: true });
    cluster.crash(3);
    cluster.restart(3);
    expect(reply(cluster, voteRequest(2, 5))).toMatchObject({ kind: 'vote-reply', to: 2, isGranted: false });
  });

  test('a node writes its vote to disk even if it has already stored the term of that election', () => {
    const cluster = new Cluster(three);
    const { disk } = cluster.node(3);
    disk.entries = [{ kind: 'no-op', index: 1, term: 1 }];
    disk.hardState = { term: 1, vote: 0, commit: 0 };
    cluster.restart(3);
    expect(reply(cluster, voteRequest(1, 5, 0, 0))).toMatchObject({ isGranted: false });
    expect(reply(cluster, voteRequest(2, 5))).toMatchObject({ isGranted: true });
    expect(disk.hardState).toMatchObject({ term: 5, vote: 2 });
  });

  test('a vote is sent only after it is durable', () => {
    const cluster = new Cluster(three);
    cluster.deliver(voteRequest(1, 5));
    cluster.processBatch(cluster.node(3));
    expect(cluster.network).toEqual([]);
    cluster.crash(3);
    cluster.restart(3);
    expect(reply(cluster, voteRequest(2, 5))).toMatchObject({ kind: 'vote-reply', to: 2, isGranted: true });
  });

  test('a candidate requests votes only after its term is durable', () => {
    const cluster = new Cluster(three);
    cluster.node(1).isStalled = true;
    cluster.raft(1).campaign();
    cluster.settle();
    expect(cluster.raft(1)).toMatchObject({ role: 'candidate', term: 1 });
    expect(cluster.raft(2).term).toBe(0);
  });
});

describe('the up-to-date check for votes', () => {
  test.each([
    [9, 2, false],
    [2, 4, true],
    [5, 3, true],
    [4, 3, false],
    [6, 3, true],
  ])(
    'a voter whose last entry is index 5, term 3 votes for a candidate at index %i, term %i: %j',
    (index, term, isGranted) => {
      const cluster = new Cluster(three);
      const { disk } = cluster.node(3);
      disk.hardState = { term: 7, vote: 0, commit: 0 };
      disk.entries = Array.from({ length: 5 }, (_, at) => ({ kind: 'no-op', index: at + 1, term: 3 }));
      cluster.restart(3);
      expect(reply(cluster, voteRequest(1, 8, index, term))).toMatchObject({ kind: 'vote-reply', isGranted });
    },
  );
});

describe('learners in elections', () => {
  test('a node that considers itself a learner grants votes but never campaigns', () => {
    const cluster = new Cluster({ voters: [1, 2], learners: [3] });
    cluster.raft(3).campaign();
    cluster.tick(cluster.node(3), 50);
    cluster.settle();
    expect(cluster.raft(3).role).toBe('follower');
    expect(reply(cluster, voteRequest(1, 4, 0, 0))).toMatchObject({ kind: 'vote-reply', isGranted: true });
  });

  test('a promoted learner can be elected under its uncommitted configuration after the leader crashes', () => {
    const cluster = new Cluster({ voters: [1, 2], learners: [3] });
    cluster.elect(1);
    cluster.passes = ({ from, to }) => from === 1 && to === 3;
    cluster.raft(1).proposeConfig({ kind: 'simple', changes: [{ kind: 'add-voter', id: 3 }] });
    cluster.settle();
    expect(cluster.raft(3)).toMatchObject({ lastIndex: 2, commitIndex: 1 });
    cluster.crash(1);
    cluster.heal();
    cluster.run(40);
    expect(cluster.leaders).toEqual([3]);
  });
});

describe('demoted leaders', () => {
  test('a leader that crashed before replicating its own demotion is re-elected and then hands over', () => {
    const cluster = new Cluster({ voters: [1, 2] });
    cluster.elect(1);
    cluster.partition([1], [2]);
    cluster.raft(1).proposeConfig({ kind: 'simple', changes: [{ kind: 'add-learner', id: 1 }] });
    cluster.settle();
    cluster.crash(1);
    cluster.restart(1);
    cluster.heal();
    cluster.run(60);
    expect(cluster.leaders).toEqual([2]);
    expect(cluster.raft(2).configuration).toMatchObject({ voters: [2], learners: [1] });
  });
});

describe('disruptive and stuck nodes', () => {
  test('a partitioned node rejoins without changing the term or the leader', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.partition([1, 2], [3]);
    cluster.run(100);
    cluster.heal();
    cluster.run(30);
    expect(cluster.leaders).toEqual([1]);
    expect(cluster.raft(3)).toMatchObject({ term: 1, leader: 1 });
  });

  test('a removed node that reconnects does not disrupt the leader', () => {
    const cluster = new Cluster({ voters: [1, 2, 3, 4] });
    cluster.elect(1);
    cluster.partition([1, 2, 3], [4]);
    cluster.raft(1).proposeConfig({ kind: 'simple', changes: [{ kind: 'remove', id: 4 }] });
    cluster.run(50);
    cluster.heal();
    cluster.run(50);
    expect(cluster.leaders).toEqual([1]);
    expect(cluster.raft(1).term).toBe(1);
  });

  test('a vote request with a higher term is ignored while the leader is alive, unless it is for a leadership transfer', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.deliver(voteRequest(2, 9));
    expect(cluster.raft(3).term).toBe(1);
    cluster.deliver({ ...voteRequest(2, 9), isTransfer: true });
    expect(cluster.raft(3).term).toBe(9);
  });

  test('a node with a higher term and a shorter log rejoins after its reply makes the leader step down', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.propose(1, 'a');
    cluster.partition([1, 2], [3]);
    cluster.settle();
    cluster.crash(3);
    cluster.node(3).disk.hardState = { term: 9, vote: 3, commit: 0 };
    cluster.restart(3);
    cluster.heal();
    cluster.run(60);
    const [leader = 0] = cluster.leaders;
    expect(cluster.raft(leader).term).toBeGreaterThan(9);
    expect(cluster.commands(3)).toEqual(['a']);
  });

  test('a leader is elected when one node has the longer log and the other has the higher term', () => {
    const cluster = new Cluster({ voters: [1, 2] });
    cluster.elect(1);
    cluster.crash(1);
    cluster.crash(2);
    cluster.node(2).disk.hardState = { term: 6, vote: 2, commit: 0 };
    cluster.node(1).disk.entries.push({ kind: 'no-op', index: 2, term: 1 });
    cluster.restart(1);
    cluster.restart(2);
    cluster.run(60);
    expect(cluster.leaders).toEqual([1]);
  });

  test('a split pre-vote resolves within a few election timeouts', () => {
    const cluster = new Cluster({ voters: [1, 2, 3, 4] });
    for (const node of cluster.nodes) node.raft.campaign();
    cluster.settle();
    cluster.run(60);
    expect(cluster.leaders).toHaveLength(1);
  });
});

describe('leaders that cannot make progress', () => {
  test('a leader that can send but not receive steps down within one election timeout and drops its reads', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.passes = ({ to }) => to !== 1;
    cluster.raft(1).readIndex(7);
    cluster.run(9);
    expect(cluster.raft(1).role).toBe('leader');
    cluster.run(1);
    expect(cluster.raft(1).role).toBe('follower');
    expect(cluster.node(1).reads).toEqual([{ id: 7, isServed: false }]);
  });

  test('a leader that receives only duplicate replies steps down within one election timeout', () => {
    const cluster = new Cluster(three);
    const replies: Message[] = [];
    cluster.passes = (message) => {
      if (message.kind === 'heartbeat-reply' || message.kind === 'append-reply') replies.push(message);
      return true;
    };
    cluster.elect(1);
    cluster.propose(1, 'a');
    cluster.run(5);
    cluster.partition([1], [2, 3]);
    for (let ticks = 0; ticks < 10; ticks++) {
      expect(cluster.raft(1).role).toBe('leader');
      for (const reply of replies) cluster.deliver(reply);
      cluster.run(1);
    }
    expect(cluster.raft(1).role).toBe('follower');
  });

  test('followers that receive only duplicate messages from their leader elect a new one', () => {
    const cluster = new Cluster(three);
    const leaderMessages: Message[] = [];
    cluster.passes = (message) => {
      if (message.from === 1) leaderMessages.push(message);
      return true;
    };
    cluster.elect(1);
    cluster.propose(1, 'a');
    cluster.run(5);
    const old = leaderMessages.filter(({ kind }) => kind === 'heartbeat' || kind === 'append-entries');
    cluster.crash(1);
    for (let ticks = 0; ticks < 30; ticks++) {
      for (const message of old) cluster.deliver(message);
      cluster.run(1);
    }
    expect(cluster.leaders).toHaveLength(1);
  });

  test('a leader whose disk stalls steps down after one election timeout, and another node is elected', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.node(1).isStalled = true;
    cluster.propose(1, 'a');
    cluster.settle();
    cluster.run(10);
    expect(cluster.raft(1).role).toBe('follower');
    cluster.run(30);
    expect(cluster.leaders).toHaveLength(1);
    expect(cluster.leaders).not.toContain(1);
    expect(cluster.commands(2)).toEqual(['a']);
  });

  test('a leader stays if all disks stall, and commits once they work again', () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    for (const id of three.voters) cluster.node(id).isStalled = true;
    cluster.propose(1, 'a');
    cluster.run(100);
    expect(cluster.leaders).toEqual([1]);
    for (const id of three.voters) cluster.node(id).isStalled = false;
    cluster.run(5);
    expect([cluster.leaders, cluster.commands(2)]).toEqual([[1], ['a']]);
  });

  test("followers with stalled disks do not count toward the leader's quorum", () => {
    const cluster = new Cluster(three);
    cluster.elect(1);
    cluster.node(2).isStalled = cluster.node(3).isStalled = true;
    cluster.propose(1, 'a');
    cluster.run(25);
    expect(cluster.raft(1).role).toBe('follower');
  });
});
