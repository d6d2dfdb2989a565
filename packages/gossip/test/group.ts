// Runs many protocol cores on one virtual clock, with a network that the test controls. It uses no promises
// or serialization.
import type { MembershipEvent } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import { Agenda, RandomStream, type ScheduledEvent } from '@actor/core/testkit';
import {
  Entries,
  Gossip,
  Names,
  profiles,
  type Letter,
  type Message,
  type Rumour,
  type SwimSettings,
  type UserEvent,
} from '../src/core/index.ts';

export interface GroupOptions {
  readonly seed?: number;
  readonly settings?: SwimSettings;
  /** The average delay of a message. */
  readonly delayMs?: number;
}

export interface Faults {
  /** The fractions of messages that are lost and duplicated, from 0 to 1. */
  readonly lost: number;
  readonly doubled: number;
}

export class Node {
  readonly identity: PeerIdentity;
  readonly gossip: Gossip;
  readonly index: number;
  isDead = false;
  /** The time until which the node is paused, as if its event loop were blocked. */
  heldUntilUs = 0;
  sent = 0;
  events: { readonly atMs: number; readonly event: MembershipEvent }[] = [];
  /** The user events that the node has delivered, in order. */
  heard: UserEvent[] = [];
  gaps = 0;
  /** The node's next scheduled timer. */
  plan: ScheduledEvent | undefined;

  constructor(identity: PeerIdentity, gossip: Gossip, index: number) {
    this.identity = identity;
    this.gossip = gossip;
    this.index = index;
  }
}

export class Group {
  readonly random: RandomStream;
  /** Returns whether the network delivers a message between two nodes. */
  passes: (from: Node, to: Node) => boolean = () => true;
  /** Called for every message that is sent. */
  watch: (from: Node, to: Node, message: Message) => void = () => {};
  onHeard: (node: Node, event: UserEvent) => void = () => {};
  faults: Faults = { lost: 0, doubled: 0 };
  happened = 0;
  readonly #options: Required<GroupOptions>;
  readonly #agenda: Agenda;
  readonly #byId = new Map<string, Node>();
  readonly #names = new Names();
  #started = 0;

  constructor(options: GroupOptions = {}) {
    this.#options = { seed: 1, settings: profiles.lan, delayMs: 1, ...options };
    this.random = new RandomStream(this.#options.seed);
    this.#agenda = new Agenda(this.#options.seed);
  }

  get nowMs(): number {
    return this.#agenda.nowUs / 1_000;
  }

  get nodes(): readonly Node[] {
    return [...this.#byId.values()];
  }

  /** Starts a node that has not joined a cluster, and kills its previous incarnation. */
  start(nodeId: string, incarnation = 1): Node {
    const before = this.#byId.get(nodeId);
    if (before !== undefined) before.isDead = true;
    const stream = this.random.fork(`${nodeId}#${incarnation}`);
    const identity = { nodeId, incarnation, address: { host: nodeId, port: 1 } };
    const state = new Entries({ entriesMax: 100_000, graceMs: 3_600_000, wallMs: () => this.nowMs });
    const { settings } = this.#options;
    const parts = { settings, sizeOf, names: this.#names, state, random: () => stream.next() };
    const gossip = new Gossip({ ...identity, ...parts, metadata: {} }, this.nowMs);
    const node = new Node(identity, gossip, (this.#started += 1));
    this.#byId.set(nodeId, node);
    this.flush(node);
    return node;
  }

  join(node: Node, seed: Node): void {
    node.gossip.greet(this.nowMs, seed.identity);
    this.flush(node);
  }

  pause(node: Node, ms: number): void {
    node.heldUntilUs = this.#agenda.nowUs + ms * 1_000;
  }

  pass(ms: number): void {
    const untilUs = this.#agenda.nowUs + ms * 1_000;
    for (let next = this.#agenda.take(untilUs); next !== undefined; next = this.#agenda.take(untilUs)) {
      this.happened += 1;
      next.body();
    }
    this.#agenda.rest(untilUs);
  }

  /** Processes a node's output and reschedules its timer. Call this after calling the protocol directly. */
  flush(node: Node): void {
    const { letters, members, events, gaps } = node.gossip.take();
    for (const letter of letters) this.#post(node, letter);
    for (const event of members) node.events.push({ atMs: this.nowMs, event });
    node.heard.push(...events);
    node.gaps += gaps;
    for (const event of events) this.onHeard(node, event);
    // Schedule at least 1 µs ahead, because rounding may put the current time just before the deadline.
    const dueUs = Math.max(Math.ceil(node.gossip.dueMs * 1_000), this.#agenda.nowUs + 1);
    if (node.plan?.body !== undefined) {
      if (node.plan.dueUs === dueUs) return;
      this.#agenda.cancel(node.plan);
    }
    if (dueUs === Infinity) return;
    node.plan = this.#agenda.schedule(node, dueUs, 'timer', () => {
      node.gossip.advance(this.nowMs);
      this.flush(node);
    });
  }

  #post(from: Node, { to, message }: Letter): void {
    from.sent += 1;
    const node = this.#byId.get(to.nodeId);
    if (node === undefined) return;
    this.watch(from, node, message);
    if (!this.passes(from, node) || this.#happens(this.faults.lost)) return;
    this.#deliver(from, node, message);
    if (this.#happens(this.faults.doubled)) this.#deliver(from, node, message);
  }

  #happens(share: number): boolean {
    return share > 0 && this.random.next() < share;
  }

  #deliver(from: Node, node: Node, message: Message): void {
    const delayUs = this.#options.delayMs * 1_000 * (0.5 + this.random.next());
    this.#agenda.schedule(node, this.#agenda.nowUs + delayUs, 'input', () => {
      node.gossip.receive(this.nowMs, from.identity, message);
      this.flush(node);
    });
  }
}

const sizeOf = (rumour: Rumour): number => (rumour.kind === 'alive' ? 45 : 35);
