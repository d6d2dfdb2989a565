// Runs the discovery plugin for one incarnation: starts it, registers the node, queries it and watches it for
// changes. A running cluster doesn't depend on discovery, so the node waits at most `discoveryIntervalMs` for
// a plugin call. A failed call is retried in the next discovery round.

import { isActorError, type Logger, type NodeAddress, type NodeInfo, type Runtime } from '@actor/core';
import type { BasicDiscovery, Timing } from '@actor/core/plugin';
import { completesWithin } from '../primitives/shutdown.ts';

export interface DiscoveryDriverOptions {
  /** Creates the plugin. A plugin can only be started once, so each start attempt needs a new instance. */
  readonly createPlugin: () => BasicDiscovery;
  readonly timing: Pick<Timing, 'discoveryIntervalMs'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Aborts the calls in progress. The node stays registered until `deregister()` is called. */
  readonly signal: AbortSignal;
}

type PluginCall = 'start' | 'register' | 'discover' | 'watch';

export class DiscoveryDriver {
  readonly #options: DiscoveryDriverOptions;
  /** The plugin calls in progress. A call that hangs is not repeated until it has settled. */
  readonly #callsInFlight = new Map<PluginCall, Promise<void>>();
  /**
   * The plugin calls whose last attempt failed. Further failures of these calls are logged at debug level, so
   * that an outage causes only one warning for each call.
   */
  readonly #failingCalls = new Set<PluginCall>();
  #discovery: BasicDiscovery;
  #isStarted = false;
  #isRegistered = false;
  /** True after `stop()`. Errors are expected from then on, and are not logged. */
  #isStopped = false;
  #knownAddresses: readonly NodeAddress[] | undefined;

  constructor(options: DiscoveryDriverOptions) {
    this.#options = options;
    this.#discovery = options.createPlugin();
  }

  /** The addresses from the most recent discovery result. */
  get knownAddresses(): readonly NodeAddress[] {
    return this.#knownAddresses ?? [];
  }

  /** True once the plugin has returned a result, even an empty one. */
  get hasResult(): boolean {
    return this.#knownAddresses !== undefined;
  }

  /** Whether the plugin lists all of the cluster's initial nodes. */
  get isComplete(): boolean {
    return this.#discovery.complete ?? true;
  }

  /**
   * Starts the plugin, unless it is already running.
   * @throws {@link ActorError} the plugin's error, if it is not retryable.
   */
  async start(): Promise<void> {
    if (this.#isStarted) return;
    await this.#callWithTimeout('start', async () => {
      try {
        await this.#discovery.start({ signal: this.#options.signal });
        this.#isStarted = true;
      } catch (error) {
        if (!isPermanentError(error) && !this.#options.signal.aborted)
          this.#discovery = this.#options.createPlugin();
        throw error;
      }
    });
  }

  /** Registers the node with the plugin, unless it is already registered. */
  async register(node: NodeInfo): Promise<void> {
    if (this.#isRegistered) return;
    await this.#callWhenStarted('register', async () => {
      // Set the flag before the call. If the node's metadata changes during the call,
      // `markRegistrationStale()` clears the flag, and the node is registered again.
      this.#isRegistered = true;
      try {
        await this.#discovery.register(node);
      } catch (error) {
        this.#isRegistered = false;
        throw error;
      }
    });
  }

  /** Marks the registration as stale, so that the next `register()` call replaces it. */
  markRegistrationStale(): void {
    this.#isRegistered = false;
  }

  /** Queries the plugin for addresses. Returns the previous result if the query fails. */
  async discoverAddresses(): Promise<readonly NodeAddress[]> {
    await this.#callWhenStarted('discover', async () => {
      this.#updateAddresses(await this.#discovery.discover({ signal: this.#options.signal }));
    });
    return this.knownAddresses;
  }

  /** Calls the listener with each future change. Does nothing if a watch is already running, or if the plugin has none. */
  watch(listener: (addresses: readonly NodeAddress[]) => void): void {
    const watch = this.#discovery.watch?.bind(this.#discovery);
    if (watch === undefined || !this.#isStarted || this.#callsInFlight.has('watch')) return;
    const watching = this.#trackCall('watch', async () => {
      for await (const nodes of watch({ signal: this.#options.signal })) {
        this.#failingCalls.delete('watch');
        this.#updateAddresses(nodes);
        listener(this.knownAddresses);
      }
      if (!this.#options.signal.aborted)
        throw new Error('The discovery plugin ended its watch unexpectedly.');
    });
    watching.catch((error: unknown) => this.#logFailure('watch', error));
  }

  async deregister(nodeId: string): Promise<void> {
    await this.#callsInFlight.get('register')?.catch(() => {});
    if (this.#isStarted) await this.#discovery.deregister(nodeId);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#discovery.stop();
  }

  #updateAddresses(nodes: readonly NodeInfo[]): void {
    if (nodes.some((node) => typeof node.address !== 'object'))
      throw new Error('The discovery plugin must list each node as { address: { host, port } }.');
    this.#knownAddresses = nodes.map((node) => node.address);
  }

  async #callWhenStarted(step: PluginCall, body: () => Promise<void>): Promise<void> {
    await this.start();
    if (this.#isStarted) await this.#callWithTimeout(step, body);
  }

  /** Calls the plugin, and waits at most `discoveryIntervalMs`. Returns immediately if an earlier call of the same kind is still pending. */
  async #callWithTimeout(step: PluginCall, body: () => Promise<void>): Promise<void> {
    const { runtime, timing, signal } = this.#options;
    if (this.#callsInFlight.has(step)) return;
    try {
      const isDone = await completesWithin(
        runtime,
        timing.discoveryIntervalMs,
        () => this.#trackCall(step, body),
        {
          signal,
        },
      );
      if (isDone) this.#failingCalls.delete(step);
      else
        this.#logFailure(step, new Error('The discovery plugin did not respond within discoveryIntervalMs.'));
    } catch (error) {
      signal.throwIfAborted();
      if (step === 'start' && isPermanentError(error)) throw error;
      this.#logFailure(step, error);
    }
  }

  #trackCall(step: PluginCall, body: () => Promise<void>): Promise<void> {
    const running = body().finally(() => this.#callsInFlight.delete(step));
    this.#callsInFlight.set(step, running);
    return running;
  }

  #logFailure(step: PluginCall, err: unknown): void {
    if (this.#isStopped || this.#options.signal.aborted) return;
    const level = this.#failingCalls.has(step) ? 'debug' : 'warn';
    this.#failingCalls.add(step);
    this.#options.logger[level](
      { err, step },
      'discovery failed; using the last known addresses and retrying',
    );
  }
}

/** Returns true if retrying can't help, for example with an invalid option or a rejected password. */
function isPermanentError(error: unknown): boolean {
  return isActorError(error) && !error.retryable;
}
