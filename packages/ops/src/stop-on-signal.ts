// Graceful shutdown on SIGTERM and SIGINT, the signals that Kubernetes, Docker, systemd and Ctrl+C send. No
// signal handler is installed unless the application calls `stopOnSignal`.

/* oxlint-disable no-restricted-globals -- this module exists to exit the process */

import type { Server } from 'node:http';
import type { Health, NodePart, NodeStopOptions } from '@actor/cluster';
import { productionShutdown } from '@actor/core/internal';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { HttpServerComponent } from './http-server-component.ts';
import { describeOpenResources } from './open-resources.ts';

/** The options of {@link stopOnSignal}. */
export interface StopOnSignalOptions {
  /**
   * How long the node keeps serving while it reports that it is not ready, so that load balancers send new
   * requests elsewhere. Make it longer than your load balancer takes to notice.
   * @defaultValue 5000
   */
  readonly drainMs?: number | undefined;
  /**
   * How long the shutdown may take after the drain. In this time HTTP requests finish, entities move to other
   * nodes, and the node leaves.
   * @defaultValue 20000
   */
  readonly deadlineMs?: number | undefined;
  /**
   * Whether the node leaves the cluster permanently, so that the other nodes no longer count it towards a
   * quorum. Set this if the node's name is never reused, as in a Kubernetes Deployment.
   */
  readonly leave?: boolean | undefined;
  /**
   * The application's HTTP servers. While the node drains, their clients are asked to reconnect. Then the
   * servers close, and any WebSockets that are still open are destroyed. A request that outlasts the shutdown
   * gets the status 504.
   */
  readonly servers?: readonly Server[] | undefined;
  /**
   * Called after the node has stopped, to close other resources such as a connection pool or an exporter. It
   * has two seconds to finish.
   */
  readonly afterStop?: (() => unknown) | undefined;
}

const stopOnSignalOptions: OptionTable<StopOnSignalOptions, 'afterStop'> = new OptionTable(
  {
    drainMs: { rule: rules.whole(0), default: productionShutdown.drainMs },
    deadlineMs: { rule: rules.whole(0), default: productionShutdown.deadlineMs },
    leave: { rule: rules.flag, default: false },
    servers: { rule: rules.listOf(rules.has('close')), default: [] },
    afterStop: { rule: rules.callable },
  },
  // Accept and ignore the `endsProcess` option of `cluster.stop()`, so that an application can pass the same
  // options object to both functions.
  { others: ['endsProcess'] },
);

/** The methods of a `ClusterManager` that {@link stopOnSignal} uses. */
export interface StoppableNode {
  open(part: NodePart<unknown>): Promise<void>;
  stop(options: NodeStopOptions): Promise<void>;
  health(): Health;
  status?(): string;
}

const signals = ['SIGTERM', 'SIGINT'] as const;
type Signal = (typeof signals)[number];
/**
 * The exit codes for an immediate exit on a second signal: 128 plus the signal number, by convention. The
 * process exits explicitly instead of re-raising the signal, which would have no effect on PID 1 in a
 * container.
 */
const exitCodes: Readonly<Record<Signal, number>> = { SIGTERM: 143, SIGINT: 130 };
/**
 * How long after the first signal another one is ignored as a duplicate. npm and other wrappers forward
 * signals that the process has already received.
 */
const duplicateSignalWindowSeconds = 0.5;
/** How long the process may stay alive after the node has stopped. */
const exitTimeoutMs = 2_000;
/** The signal listeners of the nodes that have not stopped yet. */
const activeSignalListeners = new WeakSet<object>();

/**
 * Shuts the node down gracefully on SIGTERM or SIGINT, and then lets the process exit with code 0, or 1 if
 * the node had failed. A second signal makes the process exit immediately, unless it arrives within half a
 * second of the first.
 *
 * Call this before `start()`. If a signal arrives during startup, `start()` then stays pending until the
 * process exits.
 *
 * After the node has stopped, the process gets two more seconds to exit, and up to one more to list the
 * resources that keep it alive. So a supervisor should wait for `drainMs` plus `deadlineMs` plus three
 * seconds before it kills the process.
 *
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a duration is not a non-negative integer.
 * @returns A function that removes the signal handlers.
 *
 * @example
 * stopOnSignal(cluster, { servers: [server] });
 */
export function stopOnSignal(cluster: StoppableNode, options: StopOnSignalOptions = {}): () => void {
  const { drainMs, deadlineMs, leave, servers, afterStop } = stopOnSignalOptions.read(options);
  let firstSignalAt: number | undefined;
  const listener = (signal: Signal): void => {
    const now = process.uptime();
    if (firstSignalAt === undefined) {
      firstSignalAt = now;
      void stop();
    } else if (now - firstSignalAt > duplicateSignalWindowSeconds) process.exit(exitCodes[signal]);
  };
  const stop = async (): Promise<void> => {
    // Exit with code 1 only if the node has failed. A node that the application has already stopped also
    // reports `live: false` in its health, so check its status to tell the two cases apart.
    process.exitCode ??= cluster.health().live || cluster.status?.() === 'stopped' ? 0 : 1;
    await cluster.stop({ drainMs, deadlineMs, leave, endsProcess: true });
    activeSignalListeners.delete(listener);
    const exitTimer = setTimeout(forceExit, exitTimeoutMs).unref();
    process.once('beforeExit', () => {
      clearTimeout(exitTimer);
      // Exit explicitly once the other `beforeExit` listeners have finished. Otherwise Node would report a
      // pending `await cluster.start()` as an error.
      setImmediate(() => process.once('beforeExit', () => process.exit()));
    });
    await afterStop?.();
  };
  activeSignalListeners.add(listener);
  for (const server of servers) void cluster.open(new HttpServerComponent(server));
  for (const signal of signals) process.on(signal, listener);
  return () => {
    for (const signal of signals) process.off(signal, listener);
  };
}

/**
 * Exits the process with a warning, so that resources which the application left open don't keep it alive
 * until it is killed.
 */
function forceExit(): void {
  // Don't exit while another node in this process is still running.
  if (process.listeners('SIGTERM').some((listener) => activeSignalListeners.has(listener))) return;
  process.emitWarning(
    'The node has stopped, but the process did not exit and is being terminated. The application ' +
      `left open: ${describeOpenResources()}. Pass HTTP servers to stopOnSignal() in \`servers\`, and close other ` +
      'resources in `afterStop`.',
  );
  setImmediate(() => process.exit());
}
