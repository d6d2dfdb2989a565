// The SWIM failure detector (section 3.1), with Lifeguard's nacks (section 3.1). It pings one member per
// protocol period, first directly and then through other members. It also performs indirect probes for other
// members.
import type { NodeId } from '@actor/core';
import type { PingRequest, Post, Recipient } from '../message.ts';
import type { SwimSettings } from '../settings.ts';
import type { LocalHealth } from './local-health.ts';
import type { ProbeOrder } from './probe-order.ts';

export interface ProberOptions {
  readonly settings: SwimSettings;
  readonly awareness: LocalHealth;
  readonly peers: ProbeOrder;
  readonly random: () => number;
  readonly outbox: Post;
  readonly recipient: (row: number) => Recipient;
  /** Called when neither the direct nor the indirect probe of a member got an ack. */
  readonly failed: (row: number) => void;
}

interface Probe {
  readonly row: number;
  readonly sequence: number;
  readonly sentMs: number;
  /** The time at which to start the indirect probe. */
  indirectAtMs: number;
  isAcked: boolean;
  /**
   * The members that were asked to probe the target indirectly and have not reported a failure (nack) yet.
   */
  readonly silentHelpers: Set<NodeId>;
  helperCount: number;
}

/** An indirect probe that this node performs for another member. */
interface RelayedProbe {
  readonly for: Recipient;
  readonly sequence: number;
  readonly dueMs: number;
}

const relayedProbesMax = 1_024;
const timedOutProbesMax = 64;
/**
 * How long this node waits for the target of an indirect probe before it reports a failure (nack), as a
 * fraction of the requester's remaining time. It is below 1, so that the report arrives before the requester
 * gives up.
 */
const nackDelayToTimeoutRatio = 0.8;

export class Prober {
  readonly #options: ProberOptions;
  readonly #relayedProbes = new Map<number, RelayedProbe>();
  /** Probes that timed out, oldest first. A late ack still provides a round-trip time. */
  readonly #timedOutProbes = new Map<number, Probe>();
  /** The round-trip times of members that ack more slowly than the probe timeout. */
  readonly #slowRoundTripMsByRow = new Map<number, number>();
  #currentProbe: Probe | undefined;
  #lastSequence = 0;
  #nextProbeMs: number;

  constructor(options: ProberOptions) {
    this.#options = options;
    // Jitter keeps nodes that start together from probing in lockstep.
    this.#nextProbeMs = options.outbox.nowMs + options.random() * options.settings.probeIntervalMs;
  }

  get dueMs(): number {
    const [relayed] = this.#relayedProbes.values();
    const indirectAtMs = this.#currentProbe?.isAcked === false ? this.#currentProbe.indirectAtMs : Infinity;
    return Math.min(this.#nextProbeMs, indirectAtMs, relayed?.dueMs ?? Infinity);
  }

  advance(nowMs: number): void {
    for (const [sequence, relayed] of this.#relayedProbes) {
      if (relayed.dueMs > nowMs) break;
      this.#relayedProbes.delete(sequence);
      this.#options.outbox.send(relayed.for, { kind: 'nack', sequence: relayed.sequence });
    }
    if (nowMs >= this.#nextProbeMs) {
      this.#finishProbe();
      this.#startProbe(nowMs);
    } else if (this.#currentProbe?.isAcked === false && nowMs >= this.#currentProbe.indirectAtMs) {
      this.#probeIndirectly(this.#currentProbe);
    }
  }

  ack(sequence: number): void {
    const relayed = this.#relayedProbes.get(sequence);
    if (relayed !== undefined) {
      this.#relayedProbes.delete(sequence);
      this.#options.outbox.send(relayed.for, { kind: 'ack', sequence: relayed.sequence });
    } else if (this.#currentProbe?.sequence === sequence && !this.#currentProbe.isAcked) {
      const { awareness, settings } = this.#options;
      this.#currentProbe.isAcked = true;
      // The probe was acknowledged, so schedule the next probe for the normal interval. This undoes any extra
      // waiting time that was added because the target is known to be slow.
      const nextMs = this.#currentProbe.sentMs + awareness.scaleTimeout(settings.probeIntervalMs);
      this.#nextProbeMs = Math.min(this.#nextProbeMs, nextMs);
      awareness.adjust(-1);
      this.#recordRoundTrip(this.#currentProbe);
    } else {
      const missed = this.#timedOutProbes.get(sequence);
      if (missed !== undefined) this.#recordRoundTrip(missed);
    }
  }

  nack(sequence: number, from: NodeId): void {
    if (this.#currentProbe?.sequence === sequence) this.#currentProbe.silentHelpers.delete(from);
  }

  /**
   * Pings a target for a member that can't reach it. The request is dropped if too many indirect probes are
   * pending.
   */
  handlePingRequest(from: Recipient, { sequence, target, incarnation, address }: PingRequest): void {
    if (this.#relayedProbes.size >= relayedProbesMax) return;
    const { probeIntervalMs, probeTimeoutMs } = this.#options.settings;
    const dueMs = this.#options.outbox.nowMs + (probeIntervalMs - probeTimeoutMs) * nackDelayToTimeoutRatio;
    this.#lastSequence += 1;
    this.#relayedProbes.set(this.#lastSequence, { for: from, sequence, dueMs });
    const to = { nodeId: target, incarnation, address };
    this.#options.outbox.send(to, { kind: 'ping', sequence: this.#lastSequence });
  }

  /** Asks a helper to ping a member, outside the probe schedule. Returns the sequence number of the ack. */
  pingThrough(helper: number, row: number): number {
    const { recipient, outbox } = this.#options;
    const { nodeId: target, incarnation, address } = recipient(row);
    const sequence = (this.#lastSequence += 1);
    outbox.send(recipient(helper), { kind: 'ping-request', sequence, target, incarnation, address });
    return sequence;
  }

  /** Drops all probe state for a member that has died or left. */
  forget(row: number): void {
    if (this.#currentProbe?.row === row) this.#currentProbe = undefined;
    for (const [sequence, probe] of this.#timedOutProbes)
      if (probe.row === row) this.#timedOutProbes.delete(sequence);
    this.#slowRoundTripMsByRow.delete(row);
  }

  #recordRoundTrip({ row, sentMs }: Probe): void {
    const { settings, outbox } = this.#options;
    const roundTripMs = outbox.nowMs - sentMs;
    if (roundTripMs > settings.probeTimeoutMs) this.#slowRoundTripMsByRow.set(row, roundTripMs);
    else this.#slowRoundTripMsByRow.delete(row);
  }

  #startProbe(nowMs: number): void {
    const { settings, awareness, peers, recipient, outbox } = this.#options;
    this.#nextProbeMs = nowMs + awareness.scaleTimeout(settings.probeIntervalMs);
    const row = peers.next();
    if (row === undefined) return;
    this.#lastSequence += 1;
    const sequence = this.#lastSequence;
    const slowMs = this.#slowRoundTripMsByRow.get(row) ?? 0;
    const indirectAtMs = nowMs + Math.max(awareness.scaleTimeout(settings.probeTimeoutMs), slowMs * 1.5);
    this.#nextProbeMs = Math.max(this.#nextProbeMs, nowMs + slowMs * 3);
    this.#currentProbe = {
      row,
      sequence,
      sentMs: nowMs,
      indirectAtMs,
      isAcked: false,
      silentHelpers: new Set(),
      helperCount: 0,
    };
    outbox.send(recipient(row), { kind: 'ping', sequence });
  }

  #probeIndirectly(probe: Probe): void {
    const { settings, peers, recipient, outbox } = this.#options;
    const { nodeId: target, incarnation, address } = recipient(probe.row);
    const { sequence } = probe;
    probe.indirectAtMs = Infinity;
    for (const row of peers.pick(settings.indirectProbes, probe.row)) {
      const helper = recipient(row);
      probe.silentHelpers.add(helper.nodeId);
      probe.helperCount += 1;
      outbox.send(helper, { kind: 'ping-request', sequence, target, incarnation, address });
    }
  }

  #finishProbe(): void {
    const probe = this.#currentProbe;
    this.#currentProbe = undefined;
    if (probe === undefined || probe.isAcked) return;
    const [oldest] = this.#timedOutProbes.keys();
    if (this.#timedOutProbes.size >= timedOutProbesMax && oldest !== undefined)
      this.#timedOutProbes.delete(oldest);
    this.#timedOutProbes.set(probe.sequence, probe);
    // Worsen this node's health score by one for each member that was asked to probe the target and sent no
    // reply at all. Their silence suggests that the network problem is on this node. If no member could be
    // asked, worsen the score by one.
    this.#options.awareness.adjust(probe.helperCount === 0 ? 1 : probe.silentHelpers.size);
    this.#options.failed(probe.row);
  }
}
