// Runs a `basicConsensus()` plugin from the node's first incarnation until the node stops, and shields the node
// from its errors. The node then has no `Coordination`, so nothing in it can rely on this consensus.

import { ActorError, type MembershipEvent, type NodeId, type StopOptions, type Timer } from '@actor/core';
import { type BasicConsensus, messageOf, type PluginContext, shown, withTimeout } from '@actor/core/plugin';
import type { ClusterEvent, NodeRole } from '../operations/monitoring/cluster-event.ts';
import { CrossIncarnationContext, type NodeContext } from './cross-incarnation-context.ts';
import { nodeStoppedError } from './errors.ts';
import { MemberNotifier } from './member-notifier.ts';

const callTimeoutMs = 30_000;
const statuses: readonly unknown[] = ['follower', 'candidate', 'leader', 'stopped'];

export class BasicConsensusDriver {
  /** The plugin itself. The application calls its `propose` and `read`. */
  readonly applicationConsensus: BasicConsensus;
  readonly #report: (event: ClusterEvent) => void;
  readonly #sharedContext: CrossIncarnationContext;
  readonly #notifier: MemberNotifier;
  /** Aborts when the node stops calling the plugin, before the plugin's `stop`. */
  readonly #callsController = new AbortController();
  /** Aborts the signal of the plugin's context, after the plugin's `stop`. */
  readonly #contextController = new AbortController();
  /** The health warning for each of `status` and `leader` whose last call failed. */
  readonly #readFailures = new Map<string, string>();
  #startPromise: Promise<void> | undefined;
  #stopPromise: Promise<void> | undefined;
  /** The timer of the next poll. It is set exactly while the plugin is running. */
  #pollTimer: Timer | undefined;
  #reportedLeader: NodeId | undefined;

  constructor(
    create: (context: PluginContext) => BasicConsensus,
    firstContext: NodeContext,
    report: (event: ClusterEvent) => void,
  ) {
    this.#report = report;
    this.#sharedContext = new CrossIncarnationContext(firstContext, this.#contextController.signal);
    const { context } = this.#sharedContext;
    const { signal } = this.#callsController;
    const plugin = (this.applicationConsensus = create(context));
    const call = (body: () => unknown): Promise<unknown> => this.#call(body, callTimeoutMs, signal);
    this.#notifier = new MemberNotifier({ plugin, context, call, signal });
  }

  get warnings(): readonly string[] {
    return this.#pollTimer === undefined ? [] : [...this.#readFailures.values(), ...this.#notifier.warnings];
  }

  /** Connects the plugin's context to a new incarnation. */
  attach(context: NodeContext): void {
    this.#sharedContext.detach();
    this.#sharedContext.attach(context);
  }

  /** Starts the plugin once. @throws the plugin's error, or the reason of the signal. */
  start(signal: AbortSignal): Promise<void> {
    return (this.#startPromise ??= this.#start(signal));
  }

  /** Stops the plugin once, within the deadline. Never rejects. */
  stop(options: StopOptions): Promise<void> {
    return (this.#stopPromise ??= this.#stop(options));
  }

  role(): NodeRole {
    const status = this.#read('status', (value) => statuses.includes(value));
    return status === undefined || status === 'stopped' ? 'follower' : status;
  }

  leader(): NodeId | undefined {
    return this.#read('leader', (value) => typeof (value ?? '') === 'string') || undefined;
  }

  onMembershipEvent(event: MembershipEvent): void {
    this.#notifier.onEvent(event);
  }

  async #start(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    await this.#call(() => this.applicationConsensus.start(), callTimeoutMs, signal);
    if (this.#stopPromise !== undefined) return;
    this.#poll();
    this.#notifier.start();
  }

  async #stop({ deadlineMs = callTimeoutMs }: StopOptions): Promise<void> {
    this.#pollTimer?.cancel();
    this.#pollTimer = undefined;
    this.#callsController.abort(nodeStoppedError());
    try {
      if (this.#startPromise !== undefined)
        await this.#call(() => this.applicationConsensus.stop({ deadlineMs }), deadlineMs, undefined);
    } catch (error) {
      this.#sharedContext.context.logger.warn({ err: error }, 'stop() of the consensus failed');
    }
    this.#contextController.abort(nodeStoppedError());
  }

  /** The plugin has neither events nor terms, so the node reads its leader at every heartbeat. */
  #poll(): void {
    const { runtime, timing } = this.#sharedContext.context;
    this.#pollTimer = runtime.after(timing.heartbeatIntervalMs, () => this.#poll());
    // The result is unused: the call keeps the warning about `status` current.
    this.role();
    const leader = this.leader();
    if (leader !== this.#reportedLeader) this.#report({ kind: 'leader-changed', leader, term: 0 });
    this.#reportedLeader = leader;
  }

  #call(body: () => unknown, timeoutMs: number, signal: AbortSignal | undefined): Promise<unknown> {
    const onTimeout = (): never => {
      const message = `The consensus did not respond within ${Math.round(timeoutMs)} ms.`;
      throw new ActorError('ACTOR_NO_QUORUM', message, { details: { timeoutMs } });
    };
    return withTimeout(body, {
      runtime: this.#sharedContext.context.runtime,
      timeoutMs,
      onTimeout,
      signals: [signal],
    });
  }

  /** Returns undefined if the plugin is not running, or if the method throws or returns an invalid value. */
  #read<M extends 'status' | 'leader'>(
    method: M,
    isValid: (value: unknown) => boolean,
  ): ReturnType<BasicConsensus[M]> | undefined {
    if (this.#pollTimer === undefined) return undefined;
    try {
      const value: unknown = this.applicationConsensus[method]();
      if (isValid(value)) {
        this.#readFailures.delete(method);
        return value as ReturnType<BasicConsensus[M]>;
      }
      // The rejection of an async method would otherwise end the process.
      Promise.resolve(value).catch(() => {});
      throw new TypeError(value instanceof Promise ? 'it must not be async' : `it returned ${shown(value)}`);
    } catch (error) {
      const what = `${method}() of the consensus failed`;
      if (!this.#readFailures.has(method)) this.#sharedContext.context.logger.warn({ err: error }, what);
      this.#readFailures.set(method, `${what}: ${messageOf(error)}`);
      return undefined;
    }
  }
}
