// Tells a basic consensus which members have joined and left, and repeats the calls that fail. Only the latest
// change of each member is retained, and a failing call for one member delays no other.

import { formatAddress, type MembershipEvent, type NodeId } from '@actor/core';
import {
  backoffMs,
  type BasicConsensus,
  messageOf,
  pause,
  type PluginContext,
  withJitter,
} from '@actor/core/plugin';

export interface MemberNotifierOptions {
  readonly plugin: Pick<BasicConsensus, 'addNode' | 'removeNode'>;
  readonly context: Pick<PluginContext, 'nodeId' | 'runtime' | 'timing' | 'logger'>;
  /** Calls the plugin. Rejects if the call fails or takes too long, or the node stops. */
  readonly call: (body: () => unknown) => Promise<unknown>;
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
}

interface MemberChange {
  readonly method: 'addNode' | 'removeNode';
  readonly apply: () => unknown;
  /** The message of the last failed call. */
  failure?: string;
}

const retryForMs = 3_600_000;

export class MemberNotifier {
  readonly #options: MemberNotifierOptions;
  /** The changes that the plugin has not accepted yet. */
  readonly #pendingChanges = new Map<NodeId, MemberChange>();
  /** The members whose changes are being delivered. */
  readonly #busyMembers = new Set<NodeId>();
  #isStarted = false;

  constructor(options: MemberNotifierOptions) {
    this.#options = options;
  }

  /** One warning for all failing calls, because they usually have the same cause. */
  get warnings(): readonly string[] {
    const [first, ...others] = [...this.#pendingChanges].filter(([, { failure }]) => failure !== undefined);
    if (first === undefined) return [];
    const [nodeId, { method, failure }] = first;
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
    return [`The node is retrying ${method}("${nodeId}")${more} of the consensus, which failed: ${failure}`];
  }

  /** Delivers the changes so far, and all later ones. */
  start(): void {
    this.#isStarted = true;
    for (const nodeId of this.#pendingChanges.keys()) void this.#deliverChanges(nodeId);
  }

  onEvent(event: MembershipEvent): void {
    const { plugin, context } = this.#options;
    if (!('member' in event) || event.member.nodeId === context.nodeId) return;
    const { nodeId, address } = event.member;
    if (event.kind === 'member-up') {
      const apply = (): unknown => plugin.addNode(nodeId, formatAddress(address));
      this.#pendingChanges.set(nodeId, { method: 'addNode', apply });
    } else if (event.kind === 'member-left')
      this.#pendingChanges.set(nodeId, { method: 'removeNode', apply: () => plugin.removeNode(nodeId) });
    // Drop a dead member's pending change, because adding that member would raise the quorum. It is added if it
    // returns.
    else if (event.kind === 'member-dead') this.#pendingChanges.delete(nodeId);
    if (this.#isStarted) void this.#deliverChanges(nodeId);
  }

  async #deliverChanges(nodeId: NodeId): Promise<void> {
    if (this.#busyMembers.has(nodeId)) return;
    this.#busyMembers.add(nodeId);
    for (let change; (change = this.#pendingChanges.get(nodeId)) !== undefined;) {
      await this.#deliver(nodeId, change);
      if (this.#pendingChanges.get(nodeId) === change) this.#pendingChanges.delete(nodeId);
    }
    this.#busyMembers.delete(nodeId);
  }

  /** Resolves when the plugin has accepted the change, the change is outdated or expired, or the node stops. */
  async #deliver(nodeId: NodeId, change: MemberChange): Promise<void> {
    const { context, call, signal } = this.#options;
    const { runtime, timing, logger } = context;
    const untilMs = runtime.monotonicMs() + retryForMs;
    for (let attempt = 1; !signal.aborted && this.#pendingChanges.get(nodeId) === change; attempt += 1) {
      try {
        await call(change.apply);
        return;
      } catch (error) {
        if (signal.aborted) return;
        const fields = { err: error, peer: nodeId, attempt };
        const what = `${change.method}() of the consensus failed`;
        if (runtime.monotonicMs() >= untilMs)
          return logger.error(fields, `${what} for an hour; giving up, so call it yourself`);
        logger[attempt === 1 ? 'warn' : 'debug'](fields, `${what}; retrying`);
        change.failure = messageOf(error);
      }
      const delayMs = backoffMs({ minMs: timing.retryDelayMs, maxMs: timing.discoveryIntervalMs }, attempt);
      await pause(runtime, withJitter(delayMs, runtime.random()), signal);
    }
  }
}
