// Simulates thousands of protocol cores on one virtual clock, without promises or sockets. It emulates the
// host behaviour that membership needs: joining by address, redialling lost members, and restarting after
// being declared dead.
import type { MembershipEvent, NodeId } from '@actor/core';
import { Agenda, RandomStream } from '@actor/core/testkit';
import {
  Entries,
  type Entry,
  Gossip,
  type Letter,
  type Message,
  Names,
  type Rumour,
  type SwimSettings,
} from '../../../../packages/gossip/dist/core/index.js';
// The real wire encoding determines message sizes. It is not part of the package's API.
import { encodeMessage, sizeOfRumour } from '../../../../packages/gossip/dist/driver/wire.js';
import { Node } from './node.ts';

export interface GroupOptions {
  readonly seed: number;
  readonly settings: SwimSettings;
  /**
   * Whether nodes use connections, which close when a process dies.
   * @defaultValue false, which uses datagrams
   */
  readonly isConnected?: boolean;
  /**
   * Whether a blocked node replays its missed timers one by one afterwards, as if it had not been blocked.
   * @defaultValue false
   */
  readonly isUnaware?: boolean;
}

/** The host's join and redial settings, which match the defaults of `ClusterManager`. */
const host = {
  discoveryIntervalMs: 5_000,
  admissionMs: 1_000,
  retryDelayMs: 200,
  lostMax: 32,
  dialsPerRound: 3,
};
/** The bytes that the gossip envelope, UDP and IP add to a message. */
const envelopeBytes = 100;

export class Group {
  readonly random: RandomStream;
  readonly byId = new Map<NodeId, Node>();
  /** Returns whether the network delivers a message between two nodes. */
  passes: (from: Node, to: Node) => boolean = () => true;
  onEvent: (node: Node, event: MembershipEvent) => void = () => {};
  onEntry: (node: Node, entry: Entry) => void = () => {};
  happened = 0;
  /** Whether to count message bytes, which is slow. */
  countsBytes = false;
  readonly #options: GroupOptions;
  readonly #agenda: Agenda;
  readonly #names: Names;
  readonly #sizes = new WeakMap<Rumour, number>();
  #started = 0;

  constructor(options: GroupOptions) {
    this.#options = options;
    this.random = new RandomStream(options.seed);
    this.#agenda = new Agenda(options.seed);
    this.#names = new Names();
  }

  get nowMs(): number {
    return this.#agenda.nowUs / 1_000;
  }

  /** The running nodes. */
  get nodes(): readonly Node[] {
    return [...this.byId.values()].filter(({ isDead }) => !isDead);
  }

  /** Starts nodes simultaneously, all with the same seed. */
  form(count: number): void {
    const ids = Array.from({ length: count }, (_, index) => `node-${index + 1}`);
    for (const id of ids) this.start(id, 1, ids.slice(0, 1));
  }

  /** Starts nodes with a complete member table, because thousands of nodes would take minutes to converge. */
  assemble(count: number): void {
    const nodes = Array.from({ length: count }, (_, index) => this.start(`node-${index + 1}`, 1, []));
    const rumours = nodes.map(({ gossip }) =>
      gossip.members.alive(gossip.members.find(gossip.self.nodeId) ?? 0),
    );
    const summary = { hash: 0, isSettled: false };
    const [first] = nodes;
    if (first === undefined) return;
    for (const node of nodes) {
      const body = { kind: 'table', matter: 'members', parts: [], rumours, isQuestion: false } as const;
      const summaries = { members: summary, state: summary, events: summary };
      const message = { to: node.nodeId, body, version: 0, ...summaries, eventTime: 0, rumours: [] };
      node.gossip.receive(this.nowMs, first.identity, message);
      this.flush(node);
    }
  }

  /** Starts a new process for a node, killing the previous one. */
  start(nodeId: NodeId, incarnation: number, seeds: readonly NodeId[]): Node {
    const { settings } = this.#options;
    this.crash(nodeId);
    const stream = this.random.fork(`${nodeId}#${incarnation}`);
    const index = (this.#started += 1);
    const identity = { nodeId, incarnation, address: { host: nodeId, port: 7_946 } };
    const state = new Entries({
      entriesMax: 100_000,
      graceMs: 3_600_000,
      wallMs: () => this.nowMs,
    });
    const sizeOf = (rumour: Rumour): number => this.#sizeOf(rumour);
    const parts = { settings, sizeOf, state, names: this.#names, random: () => stream.next() };
    const gossip = new Gossip({ ...identity, ...parts, metadata: {} }, this.nowMs);
    const node = new Node(
      identity,
      gossip,
      index,
      seeds.filter((seed) => seed !== nodeId),
    );
    this.byId.set(nodeId, node);
    this.flush(node);
    this.#join(node, node.seeds);
    this.#redialLost(node);
    return node;
  }

  crash(nodeId: NodeId): void {
    const node = this.byId.get(nodeId);
    if (node === undefined || node.isDead) return;
    node.isDead = true;
    if (this.#options.isConnected !== true) return;
    for (const other of this.nodes) {
      this.after(this.#delayMs(), other, () => other.gossip.link(this.nowMs, node.identity, false));
    }
  }

  /** Schedules a callback on a node and processes the node's output afterwards. */
  after(ms: number, node: Node, body: () => void): void {
    this.#agenda.schedule(node, this.#agenda.nowUs + ms * 1_000, 'input', () => {
      body();
      this.flush(node);
    });
  }

  /** Blocks a node's event loop for `ms`. */
  block(node: Node, ms: number): void {
    node.heldUntilUs = this.#agenda.nowUs + ms * 1_000;
  }

  /** Holds back a node's incoming and outgoing messages for `ms`, then delivers them. */
  holdMessages(node: Node, ms: number): void {
    node.deafUntilUs = this.#agenda.nowUs + ms * 1_000;
  }

  pass(ms: number): void {
    const untilUs = this.#agenda.nowUs + ms * 1_000;
    for (let next = this.#agenda.take(untilUs); next !== undefined; next = this.#agenda.take(untilUs)) {
      this.happened += 1;
      next.body();
    }
    this.#agenda.rest(untilUs);
  }

  /**
   * Returns the time until a condition holds, to the nearest 100 ms, or Infinity if that exceeds `withinMs`.
   */
  until(isTrue: () => boolean, withinMs: number): number {
    const sinceMs = this.nowMs;
    while (!isTrue()) {
      if (this.nowMs - sinceMs >= withinMs) return Infinity;
      this.pass(100);
    }
    return this.nowMs - sinceMs;
  }

  /** True if every running node's member list contains exactly the running nodes. */
  get isConverged(): boolean {
    const { nodes } = this;
    const [first] = nodes;
    const hash = first?.gossip.members.digest.hash;
    return nodes.every(
      ({ gossip }) => gossip.members.liveCount === nodes.length && gossip.members.digest.hash === hash,
    );
  }

  /** Processes a node's output and reschedules its timer. Call this after calling the protocol directly. */
  flush(node: Node): void {
    const { letters, members, entries, admittedBy } = node.gossip.take();
    for (const letter of letters) this.#post(node, letter);
    if (admittedBy.length > 0) node.isAdmitted = true;
    for (const event of members) {
      this.onEvent(node, event);
      if (event.kind === 'declared-dead') this.#restartAfterDeath(node, event.incarnation);
      else if (event.kind === 'member-up' && this.#options.isConnected === true)
        node.gossip.link(this.nowMs, event.member, true);
    }
    for (const entry of entries) this.onEntry(node, entry);
    this.#scheduleTimer(node);
  }

  #scheduleTimer(node: Node): void {
    // Schedule at least 1 µs ahead, because rounding may put the current time just before the deadline.
    const dueUs = Math.max(Math.ceil(node.gossip.dueMs * 1_000), this.#agenda.nowUs + 1);
    if (node.plan?.body !== undefined) {
      if (node.plan.dueUs === dueUs) return;
      this.#agenda.cancel(node.plan);
    }
    if (dueUs === Infinity || node.isDead) return;
    node.plan = this.#agenda.schedule(node, dueUs, 'timer', () => {
      if (this.#options.isUnaware === true) {
        for (let { dueMs } = node.gossip; dueMs < this.nowMs; { dueMs } = node.gossip)
          node.gossip.advance(dueMs);
      }
      node.gossip.advance(this.nowMs);
      this.flush(node);
    });
  }

  #post(from: Node, { to, message }: Letter): void {
    const bytes = this.countsBytes ? this.#bytesOf(message) : 0;
    from.sentPackets += 1;
    from.sentBytes += bytes;
    const node = this.byId.get(to.nodeId);
    if (node === undefined || node.isDead || !this.passes(from, node)) return;
    const leavesUs = Math.max(this.#agenda.nowUs, from.deafUntilUs);
    const arrivesUs = Math.max(leavesUs + this.#delayMs() * 1_000, node.deafUntilUs);
    this.#agenda.schedule(node, arrivesUs, 'input', () => this.#deliver(from, node, message, bytes));
  }

  #deliver(from: Node, to: Node, message: Message, bytes: number): void {
    if (this.#agenda.nowUs < to.deafUntilUs) {
      this.#agenda.schedule(to, to.deafUntilUs, 'input', () => this.#deliver(from, to, message, bytes));
      return;
    }
    to.receivedBytes += bytes;
    to.gossip.receive(this.nowMs, from.identity, message);
    this.flush(to);
  }

  /** Tries the seeds in turn until one admits the node. */
  #join(node: Node, seeds: readonly NodeId[]): void {
    if (node.isAdmitted) return;
    const [seed, ...others] = seeds;
    if (seed === undefined) return;
    this.#dial(node, seed);
    this.after(host.admissionMs, node, () => this.#join(node, [...others, seed]));
  }

  /** Periodically redials dead members, which is how nodes reconnect after a partition heals. */
  #redialLost(node: Node): void {
    this.after(host.discoveryIntervalMs * this.random.between(0.75, 1.25), node, () => {
      const { members } = node.gossip;
      const dead = members.ended(host.lostMax).filter(({ status }) => status === 'dead');
      const lost = [...new Set([...node.seeds, ...dead.map(({ nodeId }) => nodeId)])].filter((nodeId) => {
        const row = members.find(nodeId);
        return row === undefined || !members.isLive(row);
      });
      for (const nodeId of this.random.shuffle(lost).slice(0, host.dialsPerRound)) this.#dial(node, nodeId);
      this.#redialLost(node);
    });
  }

  #dial(node: Node, nodeId: NodeId): void {
    const peer = this.byId.get(nodeId);
    if (peer === undefined || peer.isDead || !this.passes(node, peer) || !this.passes(peer, node)) return;
    this.after(2 * this.#delayMs(), node, () => node.gossip.greet(this.nowMs, peer.identity));
  }

  #restartAfterDeath(node: Node, above: number): void {
    const known: NodeId[] = [];
    for (const row of node.gossip.members.rows()) known.push(node.gossip.members.nodeId(row));
    const seeds = this.random.shuffle(known).slice(0, host.lostMax);
    const incarnation = Math.max(node.identity.incarnation, above) + 1 + this.random.below(65_536);
    this.after(host.retryDelayMs * this.random.next(), node, () =>
      this.start(node.nodeId, incarnation, seeds),
    );
  }

  #delayMs(): number {
    return 0.5 + this.random.next();
  }

  #sizeOf(rumour: Rumour): number {
    const known = this.#sizes.get(rumour);
    if (known !== undefined) return known;
    const bytes = sizeOfRumour(rumour);
    this.#sizes.set(rumour, bytes);
    return bytes;
  }

  #bytesOf(message: Message): number {
    return encodeMessage(message).length + envelopeBytes;
  }
}
