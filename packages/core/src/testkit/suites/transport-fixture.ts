// Fixtures for the transport suite, which create transports on one network and control time.

import { type Overrides, withoutGaps } from '../../options/partial-options.ts';
import type { Timing } from '../../plugin/context.ts';
import { defaultTiming } from '../../plugin/host.ts';
import { silentLogger, type Logger } from '../../runtime/logger.ts';
import { noMetrics } from '../../runtime/metrics.ts';
import type { NodeAddress, NodeId } from '../../runtime/node.ts';
import type { ClusterTraits, Transport, TransportContext, TransportFactory } from '../../plugin/transport.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { systemDatagrams } from '../../runtime/system-datagrams.ts';
import { systemFiles } from '../../runtime/system-files.ts';
import { systemRuntime } from '../../runtime/system-runtime.ts';
import * as rules from '../../options/rules.ts';
import { OptionTable } from '../../options/table.ts';
import type { Passage } from '../case.ts';
import { realTime, type RealTimeOptions, virtualTime } from '../time-control.ts';
import { Simulation } from '../simulation.ts';

/** The description of a node for which a fixture creates a transport. */
export interface TransportNode {
  /** The node's id. */
  readonly nodeId: NodeId;
  /**
   * The node's incarnation.
   * @defaultValue 1
   */
  readonly incarnation?: number | undefined;
  /**
   * The name of the node's cluster.
   * @defaultValue 'conformance'
   */
  readonly clusterName?: string | undefined;
  /**
   * The cluster id and the cluster-wide components, such as the consensus, that a peer must share in order to
   * connect.
   * @defaultValue none, which matches any peer
   */
  readonly cluster?: ClusterTraits | undefined;
  /**
   * The address to listen on.
   * @defaultValue any free port on the fixture's host
   */
  readonly listen?: NodeAddress | undefined;
  /**
   * Overrides of the cluster timing.
   * @defaultValue the default timing, with 3 retries and a delay of 50 ms before each
   */
  readonly timing?: Overrides<Timing> | undefined;
}

export interface TransportFixture extends Passage {
  /** Creates a transport on the fixture's network, without starting it. */
  make(node: TransportNode): Transport;
  /** Releases the fixture's resources. It is called after all its transports have been stopped. */
  close(): Promise<void>;
}

export interface TransportContextOptions extends TransportNode {
  /** The source of time and randomness. */
  readonly runtime: Runtime;
  /**
   * The transport's logger.
   * @defaultValue a logger that discards everything
   */
  readonly logger?: Logger | undefined;
  /**
   * The context's `signal`.
   * @defaultValue a signal that never aborts
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The options of `transportContext`. Unknown names are allowed, because a fixture passes on its whole
 * description of a node, which may have extra fields.
 */
const contextOptions = new OptionTable<
  TransportContextOptions,
  Exclude<keyof TransportNode, 'nodeId'> | 'logger' | 'signal'
>(
  {
    nodeId: { rule: rules.string, required: true },
    incarnation: { rule: rules.amount },
    clusterName: { rule: rules.string },
    cluster: { rule: rules.object },
    listen: { rule: rules.object },
    timing: { rule: rules.object },
    runtime: { rule: rules.object, required: true },
    logger: { rule: rules.object },
    signal: { rule: rules.signal },
  },
  { others: 'any', takesNull: true },
);

/**
 * Returns the context that a plugin host would pass to a transport, for testing a transport on its own.
 *
 * @example
 * const transport = tcp()(transportContext({ nodeId: 'a', runtime: systemRuntime() }));
 * await transport.start();
 */
export function transportContext(options: TransportContextOptions): TransportContext {
  contextOptions.check(options);
  return {
    protocol: 1,
    clusterName: options.clusterName ?? 'conformance',
    cluster: options.cluster,
    nodeId: options.nodeId,
    incarnation: options.incarnation ?? 1,
    listen: options.listen ?? { host: '127.0.0.1', port: 0 },
    timing: { ...defaultTiming, maxRetries: 3, retryDelayMs: 50, ...withoutGaps(options.timing ?? {}) },
    runtime: options.runtime,
    files: systemFiles(),
    datagrams: systemDatagrams(),
    logger: options.logger ?? silentLogger,
    metrics: noMetrics,
    signal: options.signal ?? new AbortController().signal,
  };
}

/**
 * Returns a fixture that runs each transport in its own simulated process.
 *
 * @example
 * const fixture = simulatedTransports(memory({ fabric: memoryFabric() }));
 */
export function simulatedTransports(
  factory: TransportFactory,
  simulation: Simulation = new Simulation(),
): TransportFixture {
  let made = 0;
  return {
    ...virtualTime(simulation),
    make: (node) => {
      const runtime = simulation.runtime(`${node.nodeId}#${(made += 1)}`);
      return factory(transportContext({ ...node, runtime }));
    },
    close: () => Promise.resolve(),
  };
}

/**
 * Returns a fixture that runs transports in this process in real time, for those that need real sockets.
 *
 * @example
 * const suite = transportSuite(() => Promise.resolve(realTransports(tcp())));
 */
export function realTransports(factory: TransportFactory, options?: RealTimeOptions): TransportFixture {
  const runtime = systemRuntime();
  return {
    ...realTime(runtime, options),
    make: (node) => factory(transportContext({ ...node, runtime })),
    close: () => Promise.resolve(),
  };
}
