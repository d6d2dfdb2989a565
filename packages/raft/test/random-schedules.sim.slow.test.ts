// Runs Raft cores under seeded random schedules: lost, duplicated and reordered messages, crashes that lose
// pending writes, partitions, membership changes, snapshots and leadership transfers. The invariants are
// checked after every event, and the group must work again once the faults end. `SEED=7 RUNS=1` replays one
// run.
import { expect, test } from 'vitest';
import { isVoter, type ConfigChange, type MembersProposal } from '../src/core/index.ts';
import { Cluster } from './cluster.ts';
import type { Node } from './node.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const runs = Number(process.env['RUNS'] ?? 250);
const eventsPerRun = 1500;
const allIds: readonly number[] = [1, 2, 3, 4, 5, 6, 7];

/** Returns a seeded random number generator (mulberry32). */
function seededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

class Schedule {
  readonly #random: () => number;
  readonly #cluster: Cluster;
  /** The fault types that are disabled for this seed, so that the other faults reach deeper states. */
  readonly #disabledFaults: ReadonlySet<string>;
  /** The commit index at the time of each read request, by read id. */
  readonly #minReadIndexes = new Map<number, number>();
  #reads = 0;
  #commands = 0;
  served = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    const voterCount = 1 + this.#below(5);
    this.#cluster = new Cluster(
      { voters: allIds.slice(0, voterCount), spare: allIds.slice(voterCount) },
      {
        random: this.#random,
        appendMaxBytes: 1 + this.#below(150),
        inflightMaxMessages: 1 + this.#below(4),
        applyMaxBytes: 1 + this.#below(150),
        writesMax: 1 + this.#below(4),
      },
    );
    const faults = ['lose', 'double', 'crash', 'partition', 'members', 'compact', 'transfer', 'stall'];
    this.#disabledFaults = new Set(faults.filter(() => this.#random() < 0.4));
  }

  get committed(): number {
    return this.#cluster.invariants.committed;
  }

  #below(n: number): number {
    return Math.floor(this.#random() * n);
  }
  #pick<T>(from: readonly T[]): T | undefined {
    return from[this.#below(from.length)];
  }

  run(): void {
    this.#cluster.elect(1);
    for (let n = 0; n < eventsPerRun; n++) {
      this.#event();
      this.#checkReads();
    }
    this.#recover();
  }

  #event(): void {
    const node = this.#pick(this.#cluster.nodes);
    if (node === undefined) return;
    const roll = this.#random();
    if (roll < 0.35) this.#message();
    else if (roll < 0.55) this.#cluster.processBatch(node);
    else if (roll < 0.6) this.#cluster.apply(node);
    else if (roll < 0.8) this.#write(node);
    else if (roll < 0.88) this.#cluster.tick(node, 1 + this.#below(2));
    else if (roll < 0.96) this.#clientRequest(node);
    else this.#fault(node);
  }

  #write(node: Node): void {
    if (node.isUp && !node.isStalled) this.#cluster.write(node);
  }

  /** Delivers or drops one message, usually the oldest so that the group makes progress. */
  #message(): void {
    const { network } = this.#cluster;
    const at = this.#random() < 0.7 ? 0 : this.#below(network.length);
    const [message] = network.splice(at, 1);
    if (message === undefined) return;
    if (!this.#disabledFaults.has('double') && this.#random() < 0.05) network.push(message);
    const isLost = !this.#disabledFaults.has('lose') && this.#random() < 0.05;
    if (isLost || !this.#cluster.passes(message)) this.#cluster.lose(message);
    else this.#cluster.deliver(message);
  }

  /** Proposes a command or requests a read on any node. A proposal usually goes to a leader, so that it is accepted. */
  #clientRequest(any: Node): void {
    const leader = this.#pick(this.#cluster.leaders);
    const isProposal = this.#random() < 0.5;
    const isAnywhere = this.#random() < (isProposal ? 0.2 : 0.7);
    const node = leader === undefined || isAnywhere ? any : this.#cluster.node(leader);
    if (!node.isUp) return;
    const { raft } = node;
    if (isProposal) {
      this.#cluster.propose(raft.id, `c${++this.#commands}`);
      return;
    }
    const id = ++this.#reads;
    if (raft.readIndex(id).isAccepted) this.#minReadIndexes.set(id, this.committed);
    this.#cluster.check(node);
  }

  #checkReads(): void {
    for (const { reads, machine } of this.#cluster.nodes)
      for (const read of reads.splice(0)) {
        if (!read.isServed) continue;
        this.served++;
        expect(read.index).toBeGreaterThanOrEqual(this.#minReadIndexes.get(read.id) ?? Infinity);
        expect(machine.index).toBeGreaterThanOrEqual(read.index);
      }
  }

  #fault(node: Node): void {
    const { id } = node.raft;
    const fault = this.#pick([
      'crash',
      'crash',
      'partition',
      'heal',
      'members',
      'compact',
      'transfer',
      'stall',
    ]);
    if (fault === undefined || this.#disabledFaults.has(fault)) return;
    if (fault === 'heal') this.#cluster.heal();
    else if (fault === 'stall') node.isStalled = !node.isStalled;
    else if (fault === 'partition') this.#partition();
    else if (fault === 'crash') this.#crashOrRestart(node);
    else if (!node.isUp) return;
    else if (fault === 'compact') this.#cluster.compact(id, this.#below(4));
    else if (fault === 'transfer') node.raft.transfer(1 + this.#below(7));
    else this.#changeMembers(node);
    this.#cluster.check(node);
  }

  /** Partitions the network. Half of the partitions block only one direction. */
  #partition(): void {
    const group = this.#cluster.nodes.map(({ raft }) => raft.id).filter(() => this.#random() < 0.5);
    const isOneWay = this.#random() < 0.5;
    this.#cluster.passes = ({ from, to }) =>
      group.includes(from) === group.includes(to) || (isOneWay && group.includes(from));
  }

  #crashOrRestart(node: Node): void {
    if (node.isUp) this.#cluster.crash(node.raft.id);
    else this.#cluster.restart(node.raft.id);
  }

  #changeMembers({ raft }: Node): void {
    const kinds = ['add-voter', 'add-learner', 'remove'] as const;
    const change = (): ConfigChange => ({ kind: this.#pick(kinds) ?? 'remove', id: 1 + this.#below(7) });
    const proposals: readonly MembersProposal[] = [
      { kind: 'simple', changes: [change()] },
      { kind: 'enter-joint', changes: [change(), change(), change()], autoLeave: this.#random() < 0.7 },
      { kind: 'leave-joint' },
    ];
    const proposal = this.#pick(proposals);
    try {
      if (proposal !== undefined) raft.proposeConfig(proposal);
    } catch (error) {
      expect(error).toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    }
  }

  /** Checks liveness: after all faults end, one leader is elected and its entries reach every voter. */
  #recover(): void {
    const cluster = this.#cluster;
    cluster.heal();
    for (const node of cluster.nodes) {
      node.isStalled = false;
      if (!node.isUp) cluster.restart(node.raft.id);
    }
    cluster.run(150);
    this.#checkReads();
    const [first = 0, ...others] = cluster.leaders;
    if (first === 0 || others.length > 0) throw new Error(cluster.nodes.map(describe).join('\n'));
    const leader = cluster.node(first);
    expect(isVoter(leader.raft.configuration, leader.raft.id)).toBe(true);
    expect(cluster.propose(leader.raft.id, 'last')).toMatchObject({ isAccepted: true });
    cluster.run(20);
    const { voters } = leader.raft.configuration;
    for (const id of voters) expect(cluster.node(id).machine.state, `node ${id}`).toBe(leader.machine.state);
    expect(leader.machine.commands.at(-1)).toBe('last');
  }
}

const describe = ({ raft }: Node): string =>
  `${raft.id} ${raft.role} term ${raft.term} log ${raft.lastIndex} commit ${raft.commitIndex} ${JSON.stringify(raft.configuration)}`;

test(
  "Raft's safety invariants hold after every event of a random schedule",
  { timeout: 180_000 + runs * 100 },
  () => {
    let committed = 0;
    let served = 0;
    for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
      const schedule = new Schedule(seed);
      try {
        schedule.run();
      } catch (error) {
        throw new Error(`the run failed; reproduce it with SEED=${seed} RUNS=1`, { cause: error });
      }
      committed += schedule.committed;
      served += schedule.served;
    }
    // Make sure that the schedules actually committed entries and served reads.
    expect(committed).toBeGreaterThan(runs * 8);
    expect(served).toBeGreaterThan(runs / 4);
  },
);
