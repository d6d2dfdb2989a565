// Known bugs of gossip implementations, which are injected into this one to check that the simulator finds
// them. Bugs that a simulation can't reveal are listed with the unit test that covers them and the reason.
import type { Catalogue, Mutation, TestedBug } from '../mutation-gate.ts';
import { built } from './subject.ts';

const mutations: readonly Mutation[] = [
  {
    row: 'S1',
    bug: 'a suspected member does not refute the suspicion',
    file: 'core/members/swim.js',
    text: 'this.announceAlive({}, version + 1);',
    replacement: '',
  },
  {
    row: 'S3',
    bug: 'a node that rejoins with an older incarnation is not notified',
    file: 'core/members/swim.js',
    text: 'this.deathNotices.send(from, version);',
    replacement: '',
  },
  {
    row: 'S4',
    bug: 'a stale alive message revives a dead member',
    file: 'core/members/swim.js',
    text: 'if (rumour.incarnation < known || !members.isLive(row))',
    replacement:
      "if (rumour.kind === 'alive' && rumour.incarnation === known && !members.isLive(row))\n this.#addMember(row, rumour);\n else if (rumour.incarnation < known || !members.isLive(row))",
  },
  {
    row: 'S5',
    bug: 'dead members are never redialled',
    file: 'gossip.js',
    text: 'this.#lostMembers.begin();',
    replacement: '',
  },
  {
    row: 'S14',
    bug: 'merging counter entries inflates the count',
    file: 'core/state/entry.js',
    text: 'Math.max(ours.up, theirs.up)',
    replacement: 'Math.max(ours.up, theirs.up) + (theirs.up > ours.up ? 1 : 0)',
  },
  {
    row: 'S15',
    bug: 'an expired tombstone does not delete an older value',
    file: 'core/state/entries.js',
    text: 'if (before === undefined && (isExpired || this.isFull))',
    replacement: 'if (isExpired || (before === undefined && this.isFull))',
  },
];

const testedBugs: readonly TestedBug[] = [
  {
    row: 'S2',
    bug: 'a dead message is applied although the member has refuted it',
    test: [
      'members.test.ts',
      'within one incarnation, updates are ordered alive(v) < suspect(v) < dead(v) < alive(v + 1)',
    ],
    why: 'A dead message follows a long silence, so it rarely races with a refutation.',
  },
  {
    row: 'S6',
    bug: 'a member that left is later declared dead',
    test: ['members.test.ts', 'a member that leaves gracefully is never reported as dead'],
    why: 'A member that left is not running, so the simulation accepts that it is declared dead.',
  },
  {
    row: 'S7',
    bug: 'two processes with the same node id both remain members',
    test: [
      'members.test.ts',
      'when two processes have the same node id, the newer one stays and the older one learns its address',
    ],
    why: 'Every node in a simulation has a unique id.',
  },
  {
    row: 'S8',
    bug: 'a node that receives no acks does not slow its probes',
    test: [
      'local-health.test.ts',
      'a node that receives no packets lowers its local health and probes less often',
    ],
    why: 'The bug only causes false suspicions, which are allowed. `--grid` counts them.',
  },
  {
    row: 'S9',
    bug: 'indirect probes are never sent',
    test: [
      'members.test.ts',
      'indirect probes prevent suspicion of a member that only one node cannot reach',
    ],
    why: 'The bug only causes false suspicions, which are allowed.',
  },
  {
    row: 'S10',
    bug: 'a message larger than a packet is sent as a datagram',
    test: [
      'driver.slow.test.ts',
      'no datagram exceeds the packet size with large metadata, and larger messages use the transport',
    ],
    why: 'Simulated members have little metadata.',
  },
  {
    row: 'S11',
    bug: 'only the newest key can decrypt a datagram',
    test: ['wire.test.ts', 'no datagram is lost during key rotation, whichever node switches first'],
    why: 'A simulation uses only one key.',
  },
  {
    row: 'S12',
    bug: 'datagrams from other clusters are accepted',
    test: ['wire.test.ts', 'a datagram from another cluster or a modified datagram is rejected'],
    why: 'A simulation has only one cluster.',
  },
  {
    row: 'S13',
    bug: 'the broadcast queue keeps every update of a member',
    test: ['members.test.ts', "a burst of metadata updates is coalesced into the member's newest version"],
    why: 'The bug only increases traffic.',
  },
  {
    row: 'S14',
    bug: 'two entries with equal content cancel out in the digest',
    test: ['crdt-laws.test.ts', 'two entries with equal content in one digest bucket do not cancel out'],
    why: 'The bug needs two nodes with identical counter totals.',
  },
];

export const gossipBugs: Catalogue = {
  simulation: 'gossip',
  size: { nodes: 5 },
  built,
  mutations,
  testedBugs,
};
