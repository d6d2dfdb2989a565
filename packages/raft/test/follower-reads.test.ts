// The reads of a follower, which need no heartbeat round if the follower and the leader are a quorum.
import { expect, test } from 'vitest';
import type { Message } from '../src/core/index.ts';
import { Cluster, type Members } from './cluster.ts';

const three = { voters: [1, 2, 3] };
const withoutRound = ['read-request', 'read-reply'];

function ledByFirst(members: Members): Cluster {
  const cluster = new Cluster(members);
  cluster.elect(1);
  return cluster;
}

/** Reads on the node, and returns the kinds of messages that this took. */
function messagesOfRead(cluster: Cluster, reader: number): readonly string[] {
  const kinds = new Set<string>();
  cluster.passes = ({ kind }) => Boolean(kinds.add(kind));
  cluster.raft(reader).readIndex(7);
  cluster.settle();
  expect(cluster.node(reader).reads.splice(0)).toMatchObject([{ id: 7, isServed: true }]);
  return [...kinds];
}

/** Elects node 2 and commits an entry among `voters`, while node 1 hears nothing and still leads. */
function deposeFirst(cluster: Cluster, voters: readonly number[]): void {
  cluster.partition(voters);
  for (const id of voters.toReversed()) cluster.tick(cluster.node(id), id === 2 ? 11 : 10);
  cluster.settle();
  cluster.propose(2, 'new');
  cluster.settle();
  expect([cluster.leaders, cluster.commands(2)]).toEqual([[1, 2], ['new']]);
}

/** Starts a read on the node, and returns its request without delivering it. */
function takeRequest(cluster: Cluster, reader: number, id: number): Message {
  cluster.raft(reader).readIndex(id);
  cluster.processBatch(cluster.node(reader));
  const [request] = cluster.network.splice(0);
  if (request?.kind !== 'read-request') throw new Error('the node sent no read request');
  return request;
}

test.each([
  ['one of two voters', { voters: [1, 2] }],
  ['one of three voters', three],
  ['the learner of a single voter', { voters: [1], learners: [2] }],
])('the read of %s takes two messages', (_, members) => {
  expect(messagesOfRead(ledByFirst(members), 2)).toEqual(withoutRound);
});

test.each([
  ['one of four voters', { voters: [1, 2, 3, 4] }],
  ['one of five voters', { voters: [1, 2, 3, 4, 5] }],
  ['the learner of three voters', { voters: [1, 3, 4], learners: [2] }],
])('the read of %s takes a heartbeat round', (_, members) => {
  expect(messagesOfRead(ledByFirst(members), 2)).toContain('heartbeat');
});

test('in a joint configuration, the follower and the leader must be a quorum of both halves', () => {
  const cluster = ledByFirst({ ...three, spare: [4] });
  const changes = [
    { kind: 'remove', id: 3 },
    { kind: 'add-voter', id: 4 },
  ] as const;
  cluster.raft(1).proposeConfig({ kind: 'enter-joint', changes, autoLeave: false });
  cluster.run(2);
  expect(messagesOfRead(cluster, 2)).toEqual(withoutRound);
  for (const reader of [3, 4]) expect(messagesOfRead(cluster, reader)).toContain('heartbeat');
});

test('a leader that is removing itself does not count itself', () => {
  const cluster = ledByFirst(three);
  cluster.passes = ({ kind }) => kind.startsWith('read-');
  cluster.raft(1).proposeConfig({ kind: 'simple', changes: [{ kind: 'remove', id: 1 }] });
  cluster.raft(2).readIndex(7);
  cluster.settle();
  expect([cluster.leaders, cluster.node(2).reads]).toEqual([[1], []]);
});

test('a new leader replies only after it has committed an entry of its term', () => {
  const cluster = new Cluster(three);
  cluster.passes = ({ kind }) => kind !== 'append-reply';
  cluster.elect(1);
  cluster.raft(2).readIndex(7);
  cluster.run(2);
  expect(cluster.node(2).reads).toEqual([]);
  cluster.heal();
  cluster.run(2);
  expect(cluster.node(2).reads).toEqual([{ id: 7, isServed: true, index: 1 }]);
});

test.each([
  ['a learner', { ...three, learners: [4] }, [2, 3]],
  ['one of five voters', { voters: [1, 2, 3, 4, 5] }, [2, 3, 5]],
])('a deposed leader serves no read of %s that still follows it', (_, members, others) => {
  const cluster = ledByFirst(members);
  deposeFirst(cluster, others);
  cluster.partition([1, 4], others);
  cluster.raft(4).readIndex(7);
  cluster.run(12);
  expect(cluster.node(4).reads).toEqual([{ id: 7, isServed: false }]);
});

test.each([false, true])('a delayed request confirms no later read (restarted: %s)', (isRestarted) => {
  const cluster = ledByFirst(three);
  const delayed = takeRequest(cluster, 3, 7);
  deposeFirst(cluster, [2, 3]);
  if (isRestarted) {
    cluster.crash(3);
    cluster.restart(3);
    cluster.run(1);
  }
  takeRequest(cluster, 3, 8);
  cluster.deliver(delayed);
  cluster.partition([1, 3]);
  cluster.settle();
  expect(cluster.node(3).reads.filter(({ isServed }) => isServed)).toEqual([]);
});

test('after a transfer, a follower that has voted reads from the new leader', () => {
  const cluster = ledByFirst(three);
  cluster.passes = ({ to }) => to !== 1;
  cluster.raft(1).transfer(2);
  cluster.settle();
  cluster.propose(2, 'new');
  cluster.settle();
  expect(cluster.leaders).toEqual([1, 2]);
  cluster.heal();
  cluster.raft(3).readIndex(7);
  cluster.settle();
  expect(cluster.node(3).reads).toEqual([{ id: 7, isServed: true, index: 3 }]);
});

test('the reply commits the entries that the follower already has', () => {
  const cluster = ledByFirst(three);
  cluster.passes = (message) => message.kind !== 'append-entries' || message.entries.length > 0;
  cluster.propose(1, 'a');
  cluster.settle();
  expect(cluster.commands(3)).toEqual([]);
  expect(messagesOfRead(cluster, 3)).toEqual(withoutRound);
  expect(cluster.commands(3)).toEqual(['a']);
});

test('the reply does not commit the entries of an earlier leader', () => {
  const cluster = ledByFirst(three);
  cluster.partition([2, 3]);
  cluster.propose(1, 'lost', 'also lost');
  deposeFirst(cluster, [2, 3]);
  cluster.passes = ({ kind, to }) => to !== 1 || kind !== 'append-entries';
  cluster.run(1);
  cluster.raft(1).readIndex(7);
  cluster.settle();
  expect([cluster.raft(1).knownCommitIndex, cluster.commands(1)]).toEqual([3, []]);
});
