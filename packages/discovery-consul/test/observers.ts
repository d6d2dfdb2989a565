// Records what a discovery reports and logs.

import { silentLogger, type Logger, type NodeId, type NodeInfo } from '@actor/core';
import type { Discovery } from '@actor/core/plugin';

export const nodeOf = (nodeId: NodeId, incarnation = 1): NodeInfo => ({
  nodeId,
  address: { host: '127.0.0.1', port: 1 },
  incarnation,
});

export const idsOf = (nodes: readonly NodeInfo[]): string => nodes.map(({ nodeId }) => nodeId).join();

/** Starts a watch. The returned list grows by the node ids of each report. */
export function recordWatch(discovery: Discovery): readonly string[] {
  const reports: string[] = [];
  void (async () => {
    for await (const nodes of discovery.watch()) reports.push(idsOf(nodes));
  })();
  return reports;
}

/** Returns a logger that appends the message of each warning to `warnings`. */
export function warningLogger(warnings: string[]): Logger {
  const logger: Logger = {
    ...silentLogger,
    warn: (fields: object | string, message?: string) =>
      void warnings.push(typeof fields === 'string' ? fields : (message ?? '')),
    child: () => logger,
  };
  return logger;
}

/** Changes options as `cluster.reconfigure()` does. */
export function reconfigure(discovery: Discovery, options: Readonly<Record<string, unknown>>): void {
  discovery.prepareChange?.({ options, timing: {} as never, agreed: {} })();
}
