// The exchange in which a node asks other nodes, its witnesses, how they do on the checks that it fails. A witness
// replies at once from its own recent probes, so the same round trip also serves as the probe of a link.
//
// This is a wire format. Each message is a JSON object, and unknown fields are ignored.

import { ActorError, type NodeId, type Runtime } from '@actor/core';
import type { Channel, Features } from '@actor/core/plugin';
import { decodeJson, encodeJson } from '../remoting/node-rpc.ts';

export const witnessFeature = 'witness';

/** How a witness does on one check. A witness that has recently failed a check says nothing about it. */
export interface Testimony {
  /** The duration of its slowest recent probe. */
  readonly slowestMs: number;
  /** For a link: the number of checks on which the node at its other end is behind. */
  readonly peerBehindCount: number;
}

export interface ReceivedTestimony extends Testimony {
  readonly nodeId: NodeId;
  readonly ageMs: number;
}

export interface WitnessesOptions {
  readonly runtime: Runtime;
  readonly channel: Channel;
  readonly features: Features | undefined;
  /** Returns the number of checks on which this node is behind. Every message carries it. */
  readonly behindCount: () => number;
  /** Returns whether a write to this node's consensus log has recently been slow. Every message carries it. */
  readonly isLogSlow: () => boolean;
  /** Starts to watch a check for another node, and returns how this node does on it. */
  readonly testify: (check: string) => Testimony | undefined;
}

/** The maximum number of checks in one request. A few are enough for a verdict. */
const checksPerRequestMax = 16;

export class Witnesses {
  readonly #options: WitnessesOptions;
  readonly #unsubscribe: () => void;
  readonly #behindCounts = new Map<NodeId, { readonly count: number; readonly atMs: number }>();
  readonly #logReports = new Map<NodeId, { readonly isSlow: boolean; readonly atMs: number }>();
  /** The latest reply of each witness. */
  readonly #replies = new Map<NodeId, { readonly atMs: number; readonly checks: Map<string, Testimony> }>();
  readonly #pings = new Map<
    NodeId,
    { readonly id: number; readonly settle: (isAnswered: boolean) => void }
  >();
  #lastId = 0;

  constructor(options: WitnessesOptions) {
    this.#options = options;
    options.features?.offer(witnessFeature);
    this.#unsubscribe = options.channel.receive(({ nodeId }, bytes) => this.#receive(nodeId, bytes));
  }

  /** Asks a node about checks. `testimoniesOn` has the reply once it has arrived. Returns the id of the request. */
  ask(nodeId: NodeId, checks: readonly string[]): number {
    this.#send(nodeId, { id: (this.#lastId += 1), ask: checks.slice(0, checksPerRequestMax) });
    return this.#lastId;
  }

  /** Resolves after one round trip to a node. @throws {@link ActorError} ACTOR_NO_ROUTE after the timeout. */
  ping(nodeId: NodeId, timeoutMs: number): Promise<void> {
    this.#pings.get(nodeId)?.settle(false);
    return new Promise((resolve, reject) => {
      const timer = this.#options.runtime.after(timeoutMs, () => settle(false));
      const settle = (isAnswered: boolean): void => {
        timer.cancel();
        this.#pings.delete(nodeId);
        if (isAnswered) resolve();
        else reject(new ActorError('ACTOR_NO_ROUTE', `The node ${nodeId} did not reply in time.`));
      };
      this.#pings.set(nodeId, { id: this.#lastId + 1, settle });
      this.ask(nodeId, []);
    });
  }

  /** Returns what each witness has said about a check in its latest reply, and how long ago that arrived. */
  testimoniesOn(check: string): readonly ReceivedTestimony[] {
    const nowMs = this.#options.runtime.monotonicMs();
    return [...this.#replies].flatMap(([nodeId, { atMs, checks }]) => {
      const testimony = checks.get(check);
      return testimony === undefined ? [] : { ...testimony, nodeId, ageMs: nowMs - atMs };
    });
  }

  /** Returns the number of checks on which a node was behind, if it has sent a message within the given time. */
  behindCountOf(nodeId: NodeId, ageMaxMs: number): number {
    const { count = 0, atMs = -Infinity } = this.#behindCounts.get(nodeId) ?? {};
    return this.#options.runtime.monotonicMs() - atMs <= ageMaxMs ? count : 0;
  }

  /** Returns true if some nodes have sent a message within the given time, and all of them have a slow log. */
  areAllLogsSlow(ageMaxMs: number): boolean {
    const sinceMs = this.#options.runtime.monotonicMs() - ageMaxMs;
    for (const [nodeId, { atMs }] of this.#logReports) if (atMs < sinceMs) this.#logReports.delete(nodeId);
    return this.#logReports.size > 0 && [...this.#logReports.values()].every(({ isSlow }) => isSlow);
  }

  /** Forgets what the other nodes have said about checks. */
  clear(): void {
    this.#behindCounts.clear();
    this.#replies.clear();
  }

  stop(): void {
    this.#unsubscribe();
    for (const { settle } of [...this.#pings.values()]) settle(false);
  }

  #send(nodeId: NodeId, message: object): void {
    const { channel, behindCount, isLogSlow } = this.#options;
    channel.send(nodeId, encodeJson({ ...message, behindCount: behindCount(), isLogSlow: isLogSlow() }));
  }

  #receive(from: NodeId, bytes: Uint8Array): void {
    const { runtime, testify } = this.#options;
    const { id, ask, reply, behindCount, isLogSlow } = decodeJson(bytes);
    if (typeof id !== 'number' || typeof behindCount !== 'number') return;
    this.#behindCounts.set(from, { count: behindCount, atMs: runtime.monotonicMs() });
    this.#logReports.set(from, { isSlow: isLogSlow === true, atMs: runtime.monotonicMs() });
    if (Array.isArray(ask)) {
      const checks = ask.slice(0, checksPerRequestMax).filter((name) => typeof name === 'string');
      const testimonies = checks.map((check) => ({ check, ...testify(check) }));
      this.#send(from, { id, reply: testimonies });
    } else if (Array.isArray(reply)) {
      const ping = this.#pings.get(from);
      if (ping?.id === id) ping.settle(true);
      if (reply.length === 0) return;
      const checks = new Map(reply.filter(isTestimony).map((one) => [one.check, one]));
      this.#replies.set(from, { atMs: runtime.monotonicMs(), checks });
    }
  }
}

function isTestimony(value: unknown): value is Testimony & { readonly check: string } {
  const { check, slowestMs, peerBehindCount } = (value ?? {}) as Record<string, unknown>;
  return typeof check === 'string' && typeof slowestMs === 'number' && typeof peerBehindCount === 'number';
}
