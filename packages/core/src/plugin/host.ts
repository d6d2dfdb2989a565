// The host in which plugins run. It builds their context, and provides named channels over one transport. A
// cluster node has one host per incarnation, and an application that uses a consensus or membership plugin on
// its own creates one itself.

import { ActorError } from '../errors.ts';
import type { Overrides } from '../options/partial-options.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { DatagramNetwork } from '../runtime/datagram.ts';
import type { FileSystem } from '../runtime/file-system.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { systemDatagrams } from '../runtime/system-datagrams.ts';
import { systemFiles } from '../runtime/system-files.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';
import { timingOptions } from './timing-options.ts';
import { NodeAddressBook } from './address-book.ts';
import { Channels } from './channels.ts';
import type { AddressBook, PluginContext, Timing } from './context.ts';
import { checkPlugin } from './plugin-check.ts';
import { consoleLogger, type Logger, steadyLogger } from '../runtime/logger.ts';
import { noMetrics, type Metrics } from '../runtime/metrics.ts';
import type { NodeAddress, NodeId } from '../runtime/node.ts';
import type { Startable, StartOptions, StopOptions } from '../runtime/startable.ts';
import type { ClusterTraits, Transport, TransportFactory } from './transport.ts';

/** The options of {@link pluginHost}. */
export interface PluginHostOptions {
  /** The stable name of this node, unique in its cluster. */
  readonly nodeId: NodeId;
  /** The cluster's name. Nodes with another cluster name are rejected. */
  readonly clusterName: string;
  /** The transport that connects the nodes. */
  readonly transport: TransportFactory;
  /**
   * Further traits of the cluster. Nodes whose traits differ are rejected.
   * @defaultValue matches every node with the same cluster name
   */
  readonly cluster?: ClusterTraits | undefined;
  /**
   * The address to listen on. Port 0 selects any free port.
   * @defaultValue 127.0.0.1, port 0
   */
  readonly listen?: NodeAddress | undefined;
  /**
   * The node's incarnation number, which must be higher than that of every earlier run.
   * @defaultValue the wall clock, in milliseconds
   */
  readonly incarnation?: number | undefined;
  /**
   * Overrides of the timing that the plugins receive.
   * @defaultValue {@link defaultTiming} for each omitted value
   */
  readonly timing?: Overrides<Timing> | undefined;
  /**
   * The source of time and randomness.
   * @defaultValue {@link systemRuntime}
   */
  readonly runtime?: Runtime | undefined;
  /**
   * The file system for plugins that persist data.
   * @defaultValue {@link systemFiles}
   */
  readonly files?: FileSystem | undefined;
  /**
   * The network for plugins that send UDP datagrams.
   * @defaultValue {@link systemDatagrams}
   */
  readonly datagrams?: DatagramNetwork | undefined;
  /**
   * The logger of the host and its plugins.
   * @defaultValue a logger that prints warnings and errors to the console
   */
  readonly logger?: Logger | undefined;
  /**
   * The back end that receives the plugins' metrics.
   * @defaultValue no metrics are recorded
   */
  readonly metrics?: Metrics | undefined;
}

/** Runs plugins over one transport. Create one with {@link pluginHost}. */
export interface PluginHost extends Startable {
  /**
   * The context to pass to plugins. Channels can be opened and listened to before `start`, but can send only
   * after it.
   */
  readonly context: PluginContext;
  readonly addresses: AddressBook;
  /** The underlying transport, for components that need direct access to links. */
  readonly transport: Transport;
  /**
   * Returns the address that other nodes dial to reach this node.
   * @throws {@link ActorError} ACTOR_NODE_NOT_STARTED before `start`.
   */
  address(): NodeAddress;
}

export const defaultTiming: Timing = {
  heartbeatIntervalMs: 500,
  stallTimeoutMs: 5_000,
  discoveryIntervalMs: 5_000,
  electionTimeoutMs: 1_000,
  leaderTimeoutMs: 5_000,
  maxRetries: 10,
  retryDelayMs: 200,
};

const listenOptions = new OptionTable<NodeAddress>(
  { host: { rule: rules.string, required: true }, port: { rule: rules.whole(0, 65_535), required: true } },
  { others: 'any' },
);

const hostOptions = new OptionTable<
  PluginHostOptions,
  'cluster' | 'incarnation' | 'runtime' | 'files' | 'datagrams'
>(
  {
    nodeId: { rule: rules.text(), required: true },
    clusterName: { rule: rules.text(), required: true },
    transport: { rule: rules.callable, required: true },
    cluster: { rule: rules.object },
    listen: { rule: listenOptions.rule, default: { host: '127.0.0.1', port: 0 } },
    incarnation: { rule: rules.whole(1) },
    timing: { rule: timingOptions.rule, default: {} },
    runtime: { rule: rules.runtime },
    files: { rule: rules.files },
    datagrams: { rule: rules.object },
    logger: { rule: rules.logger, default: consoleLogger() },
    metrics: { rule: rules.metrics, default: noMetrics },
  },
  { takesNull: true },
);

/**
 * Creates a plugin host and its transport, without starting them.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID listing the invalid options, or the methods that the
 * transport lacks.
 *
 * @example
 * const host = pluginHost({ nodeId: 'a', clusterName: 'shop', transport: tcp({ secret }) });
 * await host.start();
 * const peer = await host.addresses.connect({ host: '127.0.0.1', port: 8081 });
 * host.context.channel('mine', 'user').send(peer.nodeId, Uint8Array.of(1, 2, 3));
 */
export function pluginHost(options: PluginHostOptions): PluginHost {
  return new DefaultPluginHost(options);
}

class DefaultPluginHost implements PluginHost {
  readonly context: PluginContext;
  readonly transport: Transport;
  readonly addresses: NodeAddressBook;
  readonly #stopController = new AbortController();
  #startPromise: Promise<void> | undefined;
  #stopPromise: Promise<void> | undefined;

  constructor(rawOptions: PluginHostOptions) {
    const options = hostOptions.read(rawOptions);
    const runtime = options.runtime ?? systemRuntime();
    const environment = {
      protocol: 1 as const,
      clusterName: options.clusterName,
      nodeId: options.nodeId,
      incarnation: options.incarnation ?? Math.floor(runtime.wallMs()),
      listen: options.listen,
      timing: mergeTiming(options.timing),
      runtime,
      files: options.files ?? systemFiles(),
      datagrams: options.datagrams ?? systemDatagrams(),
      logger: steadyLogger(options.logger),
      metrics: options.metrics,
      signal: this.#stopController.signal,
    };
    const transport = options.transport({ ...environment, cluster: options.cluster });
    checkPlugin('transport', transport, environment.logger);
    const channels: Channels = new Channels({
      ...options,
      transport,
      addressOf: (nodeId) => this.addresses.addressOf(nodeId),
    });
    this.transport = transport;
    this.addresses = new NodeAddressBook({ ...options, ...environment, transport, channels });
    this.context = {
      ...environment,
      addresses: this.addresses,
      channel: (name, lane) => channels.open(name, lane),
    };
  }

  address(): NodeAddress {
    return this.transport.address();
  }

  start(options: StartOptions = {}): Promise<void> {
    this.#startPromise ??= this.#start(options);
    return this.#startPromise;
  }

  stop(options: StopOptions = {}): Promise<void> {
    this.#stopPromise ??= this.#stop(options);
    return this.#stopPromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #start(options: StartOptions): Promise<void> {
    if (this.#stopPromise !== undefined) {
      throw new ActorError('ACTOR_NODE_STOPPED', "A stopped node can't be restarted. Create a new one.");
    }
    try {
      await this.transport.start(options);
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async #stop(options: StopOptions): Promise<void> {
    this.addresses.close();
    try {
      await this.transport.stop(options);
    } finally {
      this.#stopController.abort(new ActorError('ACTOR_NODE_STOPPED', 'The node has been stopped.'));
    }
  }
}

/**
 * Merges overrides into the default timing. Getters are preserved, so that the host's owner can change the
 * timing of running plugins.
 */
function mergeTiming(changes: Overrides<Timing>): Timing {
  const timing = { ...defaultTiming };
  for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(changes)))
    if (property.get !== undefined || property.value !== undefined)
      Object.defineProperty(timing, name, property);
  return timing;
}
