// Decides what the network does to each packet, as a pure function of the seed, the earlier packets and the
// active faults. It sees no packet contents and reads no clock. The fault network and the simulated datagrams
// both use it.

import { type Overrides, withoutGaps } from '../options/partial-options.ts';
import type { NodeId } from '../runtime/node.ts';
import type { RandomStream } from './random-stream.ts';

const replayMaxMs = 10_000;

/** The behaviour of one direction of a link. Rates are probabilities per packet, in [0, 1]. */
export interface LinkConditions {
  /** The minimum latency, in milliseconds. */
  readonly delayMinMs: number;
  /** The mean of the exponentially distributed additional latency, in milliseconds. */
  readonly delayMeanMs: number;
  /** The bandwidth of the link. Packets queue behind each other at this rate. */
  readonly bandwidthBytesPerMs: number;
  /** The probability that a packet is lost. */
  readonly lossRate: number;
  /** The probability that a packet arrives a second time shortly afterwards. */
  readonly duplicationRate: number;
  /** The probability that a packet arrives a second time, up to ten seconds later. */
  readonly replayRate: number;
  /** The probability that a packet is delayed so that later ones overtake it. */
  readonly reorderRate: number;
  /** The probability that one bit of a packet is flipped. */
  readonly corruptionRate: number;
  /** The probability that a packet's connection is reset. */
  readonly resetRate: number;
}

const perfectLink: LinkConditions = {
  delayMinMs: 0,
  delayMeanMs: 0,
  bandwidthBytesPerMs: Infinity,
  lossRate: 0,
  duplicationRate: 0,
  replayRate: 0,
  reorderRate: 0,
  corruptionRate: 0,
  resetRate: 0,
};

/** One delivery of a packet. */
export interface Arrival {
  readonly delayMs: number;
  /** Whether the delivery keeps its order. If false, later packets may overtake it. */
  readonly isOrdered: boolean;
  /**
   * The position of the flipped bit as a fraction of the packet's length, or undefined if the packet is
   * intact.
   */
  readonly corruptAt: number | undefined;
}

/** The outcome for one packet. A packet without arrivals is lost. */
export interface Fate {
  readonly arrivals: readonly Arrival[];
  readonly isReset: boolean;
}

/** Selects the links that a condition applies to. An omitted end matches any node. */
export interface LinkPattern {
  readonly from?: NodeId | undefined;
  readonly to?: NodeId | undefined;
}

interface LinkRule {
  readonly pattern: LinkPattern;
  readonly conditions: Partial<LinkConditions>;
}

type Cut = (from: NodeId, to: NodeId) => boolean;

interface DirectedLink {
  readonly random: RandomStream;
  /**
   * The cached conditions of this link, computed from all matching rules. It is reset to undefined when a
   * rule changes.
   */
  conditions: LinkConditions | undefined;
  freeAtMs: number;
  cloggedUntilMs: number;
}

const matchesPattern = (pattern: LinkPattern, from: NodeId, to: NodeId): boolean =>
  (pattern.from ?? from) === from && (pattern.to ?? to) === to;

export class LinkModel {
  readonly #random: RandomStream;
  readonly #links = new Map<string, DirectedLink>();
  readonly #rules: LinkRule[] = [];
  readonly #cuts = new Set<Cut>();

  constructor(random: RandomStream, conditions: Overrides<LinkConditions> = {}) {
    this.#random = random;
    this.set(conditions);
  }

  /**
   * Sets conditions for the matching links. Later calls take precedence, and omitted conditions are
   * unchanged.
   */
  set(conditions: Overrides<LinkConditions>, pattern: LinkPattern = {}): void {
    const before = this.#rules.findIndex(
      (rule) => rule.pattern.from === pattern.from && rule.pattern.to === pattern.to,
    );
    const [replaced] = before < 0 ? [] : this.#rules.splice(before, 1);
    this.#rules.push({ pattern, conditions: { ...replaced?.conditions, ...withoutGaps(conditions) } });
    for (const link of this.#links.values()) link.conditions = undefined;
  }

  conditions(from: NodeId, to: NodeId): LinkConditions {
    let conditions = perfectLink;
    for (const rule of this.#rules) {
      if (matchesPattern(rule.pattern, from, to)) conditions = { ...conditions, ...rule.conditions };
    }
    return conditions;
  }

  /** Drops packets for which `blocks` returns true, until the returned function or `heal` is called. */
  cut(blocks: Cut): () => void {
    this.#cuts.add(blocks);
    return () => void this.#cuts.delete(blocks);
  }

  heal(): void {
    this.#cuts.clear();
  }

  isCut(from: NodeId, to: NodeId): boolean {
    if (from === to) return false;
    for (const blocks of this.#cuts) if (blocks(from, to)) return true;
    return false;
  }

  get hasCuts(): boolean {
    return this.#cuts.size > 0;
  }

  /**
   * Holds back packets on the matching links until `untilMs`, which is on the same clock as the `nowMs`
   * argument of `fate`. Links that have never carried a packet are not affected.
   */
  clog(pattern: LinkPattern, untilMs: number): void {
    for (const [key, link] of this.#links) {
      const [from = '', to = ''] = key.split('\n');
      if (matchesPattern(pattern, from, to)) link.cloggedUntilMs = untilMs;
    }
  }

  /**
   * Resets the queueing delays of all links to a node that has restarted. They are stored as times on the old
   * process's clock, which mean nothing to the new process.
   */
  restarted(to: NodeId): void {
    for (const [key, link] of this.#links) {
      if (!key.endsWith(`\n${to}`)) continue;
      link.freeAtMs = 0;
      link.cloggedUntilMs = 0;
    }
  }

  /**
   * Decides whether and when a packet arrives. It always consumes the same number of random values, so that
   * changing one link condition doesn't change the random outcomes of the other conditions.
   */
  fate(packet: {
    readonly from: NodeId;
    readonly to: NodeId;
    readonly bytes: number;
    readonly nowMs: number;
  }): Fate {
    const { from, to, bytes, nowMs } = packet;
    const link = this.#getOrCreateLink(from, to);
    const { random } = link;
    const conditions = (link.conditions ??= this.conditions(from, to));
    const isLost = random.chance(conditions.lossRate) || this.isCut(from, to);
    const isLate = random.chance(conditions.reorderRate);
    const isTwice = random.chance(conditions.duplicationRate);
    const isReplayed = random.chance(conditions.replayRate);
    const isReset = random.chance(conditions.resetRate);
    const delayMs = conditions.delayMinMs + random.exponential(conditions.delayMeanMs);
    const lateMs = conditions.delayMinMs + random.exponential(conditions.delayMeanMs);
    const againMs = conditions.delayMinMs + random.exponential(conditions.delayMeanMs);
    const replayMs = random.next() * replayMaxMs;
    const corruption = random.chance(conditions.corruptionRate);
    const corruptAt = random.next();
    if (isLost || isReset) return { arrivals: [], isReset };

    link.freeAtMs = Math.max(link.freeAtMs, nowMs) + bytes / conditions.bandwidthBytesPerMs;
    const waitMs = Math.max(link.freeAtMs, link.cloggedUntilMs) - nowMs;
    const first: Arrival = {
      delayMs: waitMs + delayMs + (isLate ? 1 + delayMs + 2 * lateMs : 0),
      isOrdered: !isLate,
      corruptAt: corruption ? corruptAt : undefined,
    };
    const arrivals = [first];
    const again = (ms: number): void =>
      void arrivals.push({ delayMs: waitMs + 1 + delayMs + ms, isOrdered: false, corruptAt: undefined });
    if (isTwice) again(againMs);
    if (isReplayed) again(replayMs);
    return { arrivals, isReset };
  }

  #getOrCreateLink(from: NodeId, to: NodeId): DirectedLink {
    const key = `${from}\n${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = { random: this.#random.fork(key), conditions: undefined, freeAtMs: 0, cloggedUntilMs: 0 };
      this.#links.set(key, link);
    }
    return link;
  }
}

/** Returns a copy of the bytes with one bit flipped, at the fraction `at` of their length. */
export function corrupted(bytes: Uint8Array, at: number): Uint8Array {
  const copy = new Uint8Array(bytes);
  const bit = Math.floor(at * copy.length * 8);
  const index = bit >> 3;
  if (index < copy.length) copy[index] = (copy[index] as number) ^ (1 << (bit & 7));
  return copy;
}
