// Known bugs of Raft implementations, which are injected into this one to check that the simulator finds them. `row` groups related
// bugs for the `--row` flag. A bug that the simulator can't expose is assigned to a test instead, with the reason.

import type { Catalogue, Mutation, TestedBug } from '../mutation-gate.ts';
import type { GroupFault } from './faults.ts';
import { built } from './subject.ts';

const removals = [1, 2, 3, 4, 1, 2].map((number, count) => ({
  ...({ kind: 'removal', node: `node-${number}`, isWiped: false } as const),
  atMs: 2_000 + 3_000 * count,
  forMs: 1_500,
}));
const faults: readonly GroupFault[] = [{ kind: 'succession', atMs: 1_500, forMs: 18_500 }, ...removals];
/** A schedule with rapid leader changes and membership changes, which makes the logs diverge. */
const underSuccession = { size: { nodes: 4, clients: 4, faultsMs: 20_000 }, schedule: { faults } };

/** Returns a schedule that injects one fault into each of three nodes in turn. */
const onEachNode = (
  createFault: (node: string, atMs: number, next: string) => GroupFault,
): Pick<Mutation, 'size' | 'schedule'> => {
  const nodes = ['node-1', 'node-2', 'node-3'];
  const nodeFaults = nodes.map((node, at) =>
    createFault(node, 2_000 + 6_000 * at, nodes[(at + 1) % nodes.length] ?? ''),
  );
  return { size: { nodes: 3, clients: 4, faultsMs: 20_000 }, schedule: { faults: nodeFaults } };
};
const underCopies = onEachNode((node, atMs, from) => ({ kind: 'copied-disk', atMs, forMs: 100, node, from }));
const underImages = onEachNode((node, atMs) => ({ kind: 'old-image', atMs, forMs: 1, node }));
/** A schedule that images the first node while it is the sole voter. */
const underGrowth = {
  size: { nodes: 3, clients: 4, faultsMs: 10_000, images: true },
  schedule: { faults: [{ kind: 'old-image', atMs: 2_000, forMs: 1, node: 'node-1' } as const] },
};
const mutations: readonly Mutation[] = [
  {
    row: 'R1',
    bug: 'a vote is sent before it is durable',
    file: 'core/raft.js',
    text: "this.#sendQueue.sendAfterWrites({ kind: 'vote-reply'",
    replacement: "this.#sendQueue.send({ kind: 'vote-reply'",
  },
  {
    row: 'R1',
    bug: 'a restart forgets the vote',
    file: 'driver/log-codec.js',
    text: "vote === '' ? nobody : Number(vote)",
    replacement: 'nobody',
  },
  {
    row: 'R2',
    bug: 'the longer log wins an election regardless of its last term',
    file: 'core/log.js',
    text: 'lastTerm === this.lastTerm ? lastIndex >= this.last : lastTerm > this.lastTerm',
    replacement: 'lastIndex >= this.last',
    ...underSuccession,
  },
  {
    row: 'R4',
    bug: 'a matching append truncates the entries after it',
    file: 'core/log.js',
    text: 'return entries.find((entry) => this.termAt(entry.index) !== entry.term)?.index;',
    replacement: 'return entries[0]?.index;',
  },
  {
    row: 'R9',
    bug: 'half of the voters count as a majority',
    file: 'core/quorum.js',
    text: 'return indexes[voters.length >> 1] ?? 0;',
    replacement: 'return indexes[(voters.length - 1) >> 1] ?? 0;',
  },
  {
    row: 'R9',
    bug: 'a joint configuration commits with only its incoming half',
    file: 'core/quorum.js',
    text: 'return Math.min(majorityIndex(config.voters, acknowledged), majorityIndex(config.outgoing, acknowledged));',
    replacement: 'return majorityIndex(config.voters, acknowledged);',
  },
  {
    row: 'R10',
    bug: 'a new leader changes members before it has committed anything',
    file: 'core/raft.js',
    text: 'if (!leadership.hasCommittedInTerm)',
    replacement: 'if (false)',
  },
  {
    row: 'R11',
    bug: 'a truncated configuration stays active',
    file: 'core/log.js',
    text: 'while (this.#configurations.length > 1 && this.configIndex >= index)',
    replacement: 'while (false)',
    ...underSuccession,
  },
  {
    row: 'R15',
    bug: 'a leader that removed itself remains the leader',
    file: 'core/raft.js',
    text: 'this.#stepDownAndTransfer(leadership);',
    replacement: '',
  },
  {
    row: 'R16',
    bug: 'a new leader never leaves the joint configuration that its predecessor entered',
    file: 'core/raft.js',
    text: 'if (this.configuration.autoLeave)',
    replacement:
      'if (this.configuration.autoLeave && this.#log.lastTerm === this.#log.termAt(this.#log.configIndex))',
  },
  {
    row: 'R18',
    bug: 'a rejected pre-vote does not carry the higher term',
    file: 'core/raft.js',
    text: 'term: isGranted ? term : this.#term }',
    replacement: 'term }',
  },
  {
    row: 'R19',
    bug: 'an overwritten proposal resolves with the result of the entry that replaced it',
    file: 'driver/proposals.js',
    text: 'if (pending.term !== term)',
    replacement: 'if (false)',
    ...underSuccession,
  },
  {
    row: 'R21',
    bug: 'a new leader serves reads before it has committed anything',
    file: 'core/leadership.js',
    text: 'if (this.#readQueue.hasPending && this.hasCommittedInTerm)',
    replacement: 'if (this.#readQueue.hasPending)',
  },
  {
    row: 'R24',
    bug: 'a failed sync is retried',
    file: 'storage/wal/committer.js',
    text: 'await file.write(bytes, position)',
    replacement: 'await file.write(bytes, position).catch(() => file.datasync())',
  },
  {
    row: 'R26',
    bug: 'a leader counts itself before its own disk has the entry',
    file: 'core/leadership.js',
    text: 'id === this.#id ? writes.durable :',
    replacement: 'id === this.#id ? log.last :',
  },
  {
    row: 'R26',
    bug: 'an acknowledgement is sent before the write is durable',
    file: 'core/raft.js',
    text: "this.#sendQueue.sendAfterWrites({ kind: 'append-reply'",
    replacement: "this.#sendQueue.send({ kind: 'append-reply'",
  },
  {
    row: 'R28',
    bug: 'a snapshot file is renamed before it is durable',
    file: 'snapshot/snapshot-writer.js',
    text: 'await this.#handle.datasync();\n            await files.rename',
    replacement: 'await files.rename',
  },
  {
    row: 'R28',
    bug: 'a stale snapshot rolls back the log',
    file: 'core/follower.js',
    text: 'if (snapshot.index <= log.commit)\n        return false;',
    replacement: '',
  },
  {
    row: 'R29',
    bug: 'a copied disk keeps the member id of the original',
    file: 'driver/member-id-resolver.js',
    text: 'if (identity.nodeId === nodeId)',
    replacement: 'if (true)',
    ...underCopies,
  },
  {
    row: 'R29',
    bug: 'a node restored from an old image keeps its member id',
    file: 'driver/stale-disk.js',
    text: 'if (group.core.term < term || group.core.lastIndex < index)',
    replacement: 'if (false)',
    ...underImages,
  },
  {
    row: 'R29',
    bug: 'an image of the first node leads without asking its peers',
    file: 'driver/member-id-resolver.js',
    text: 'if (!this.#mustQueryPeers())',
    replacement: 'if (true)',
    ...underGrowth,
  },
  {
    row: 'R29',
    bug: 'a node with a wiped disk keeps its member id',
    file: 'driver/identity.js',
    text: '{ id: randomMemberId(runtime), nodeId, version: 0 }',
    replacement: "{ id: 1 + Number(runtime.node.split('-')[1]), nodeId, version: 0 }",
  },
  {
    row: 'R30',
    bug: 'a retried session command is applied twice',
    file: 'driver/sessions.js',
    text: 'if (cached !== undefined)',
    replacement: 'if (false)',
  },
];

const testedBugs: readonly TestedBug[] = [
  {
    row: 'R28',
    bug: "a node takes a snapshot at an index that the leader's snapshot has already replaced",
    test: [
      'driver/snapshots.slow.test.ts',
      "a follower can install the leader's snapshot while it writes its own and another is due",
    ],
    why: "The next local snapshot must become due exactly while the leader's snapshot waits for the disk.",
  },
  {
    row: 'R28',
    bug: 'a node keeps waiting for the snapshot of a crashed leader',
    test: [
      'driver/snapshots.slow.test.ts',
      'when the leader crashes during a snapshot transfer, the next leader sends its own snapshot',
    ],
    why: 'Every crashed node restarts during a run, and the snapshot then arrives.',
  },
  {
    row: 'R19',
    bug: 'a leader counts duplicate replies as contact with its followers',
    test: [
      'election.test.ts',
      'a leader that receives only duplicate replies steps down within one election timeout',
    ],
    why: 'A run checks for a leader only at its end, when the network no longer replays messages.',
  },
  {
    row: 'R3',
    bug: 'an entry of an earlier term is committed by counting replicas',
    test: [
      'replication.test.ts',
      "an earlier term's entry on a majority is committed only together with an entry of the current term",
    ],
    why: 'A new leader sends its no-op along with the old entries, so they are almost always committed together.',
  },
  {
    row: 'R5',
    bug: 'a follower acknowledges its whole log instead of the appended entries',
    test: ['replication.test.ts', 'a delayed, shorter append that matches does not truncate later entries'],
    why: "A leader's first append reaches the end of its log, and truncates any conflicting entries.",
  },
  {
    row: 'R6',
    bug: 'a divergent follower is probed one entry at a time',
    test: [
      'replication.test.ts',
      'repairing hundreds of conflicting entries takes one round trip per term, not per entry',
    ],
    why: 'The bug affects only performance.',
  },
  {
    row: 'R7',
    bug: 'delayed append replies restart probing',
    test: ['replication.test.ts', 'delayed, duplicated and reversed append replies cause no retransmission'],
    why: 'The bug affects only performance.',
  },
  {
    row: 'R8',
    bug: 'a reply from before a member was removed counts after it is re-added',
    test: ['replication.test.ts', 'a reply from before a member was removed and re-added is ignored'],
    why: 'A node that returns with a shorter log gets a new member id in this driver.',
  },
  {
    row: 'R10',
    bug: 'two membership changes are uncommitted at once',
    test: ['members.test.ts', 'a second membership change is refused while the first is uncommitted'],
    why: 'The driver sees the first change as active, and rarely proposes another before it is committed.',
  },
  {
    row: 'R12',
    bug: 'an uncommitted configuration survives the snapshot that replaces it',
    test: [
      'members.test.ts',
      "the leader's snapshot replaces an uncommitted configuration with a higher index",
    ],
    why: 'A snapshot rarely replaces a log that ends with an uncommitted membership change.',
  },
  {
    row: 'R13',
    bug: 'a node that considers itself a learner does not vote',
    test: ['election.test.ts', 'a node that considers itself a learner grants votes but never campaigns'],
    why: 'The other nodes almost always form a majority without it.',
  },
  {
    row: 'R14',
    bug: 'a promoted learner does not campaign until its promotion is committed',
    test: [
      'election.test.ts',
      'a promoted learner can be elected under its uncommitted configuration after the leader crashes',
    ],
    why: 'Another node can almost always be elected, so the bug only causes a delay.',
  },
  {
    row: 'R17',
    bug: 'a partitioned node raises the term',
    test: ['election.test.ts', 'a partitioned node rejoins without changing the term or the leader'],
    why: 'An extra election only causes a delay, and runs have many elections anyway.',
  },
  {
    row: 'R18',
    bug: 'a node does not reply to a leader of a lower term',
    test: [
      'election.test.ts',
      'a node with a higher term and a shorter log rejoins after its reply makes the leader step down',
    ],
    why: 'A run would have to end with a node in that state, but the next election resolves it.',
  },
  {
    row: 'R19',
    bug: 'a leader without a quorum does not step down',
    test: [
      'election.test.ts',
      'a leader that can send but not receive steps down within one election timeout and drops its reads',
    ],
    why: 'Every partition heals during a run, and a higher term then deposes that leader.',
  },
  {
    row: 'R20',
    bug: 'a leader keeps its lease during a leadership transfer',
    test: [
      'reads.test.ts',
      'a lease ends when it expires, when it is voided, and permanently when a leadership transfer starts',
    ],
    why: 'A client would have to read from the old leader before that leader learns of its successor.',
  },
  {
    row: 'R21',
    bug: 'a read is served before its index is applied',
    test: [
      'reads.test.ts',
      'a follower gets the read index from the leader and serves the read once it has applied that index',
    ],
    why: 'Committed entries are almost always applied in the same event loop turn.',
  },
  {
    row: 'R22',
    bug: 'the lease lasts as long as the followers honor it, with no safety margin',
    test: ['reads.test.ts', 'a lease starts when the heartbeat was sent, not when it was acknowledged'],
    why: 'Two clocks would have to drift apart, and a client would have to read from the old leader just after it was replaced.',
  },
  {
    row: 'R22',
    bug: 'a process pause does not count against the lease',
    test: [
      'driver/reads.test.ts',
      'a leader that was paused during an election never serves a stale lease read',
    ],
    why: 'The read would have to be the first thing that the leader processes after the pause.',
  },
  {
    row: 'R25',
    bug: 'damage in the middle of the log is treated as its end',
    test: [
      'wal-faults.slow.test.ts',
      'the WAL reports the index and term of a corrupt entry, and keeps the other entries readable',
    ],
    why: 'The simulator itself replaces any disk that has lost data, whether or not the log detects the loss.',
  },
  {
    row: 'R23',
    bug: 'a leader with a stalled disk does not step down',
    test: [
      'election.test.ts',
      'a leader whose disk stalls steps down after one election timeout, and another node is elected',
    ],
    why: 'Every disk stall ends during a run.',
  },
  {
    row: 'R27',
    bug: 'the completion of an overwritten write counts for the entries that replaced it',
    test: [
      'durability.test.ts',
      'completing a write whose entries were since overwritten does not advance the durable index',
    ],
    why: 'Only a power failure between the two completions would expose the bug.',
  },
  {
    row: 'R31',
    bug: 'uncommitted proposals accumulate without a limit',
    test: ['replication.test.ts', 'without a quorum, proposals beyond uncommittedMaxBytes are refused'],
    why: "All simulated nodes share one process, so the memory of one node can't be measured.",
  },
  {
    row: 'R32',
    bug: 'all nodes use the same election timeout',
    test: [
      'start.test.ts',
      'nodes that start together almost always elect a leader within two election timeouts',
    ],
    why: 'Message delays vary enough that one candidate still wins, only slightly later.',
  },
];

export const raftBugs: Catalogue = { simulation: 'raft', built, mutations, testedBugs };
