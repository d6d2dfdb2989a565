// Finds the consoles of the other nodes, for an operator whose own node has stopped responding. This module is pure.

import type { Snapshot } from './snapshot.ts';

export interface OtherConsole {
  readonly nodeId: string;
  readonly url: string;
  /** The machine on which the URL works, if it is a loopback address of another machine. */
  readonly onlyOn: string | undefined;
}

const loopbackPattern = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** @param known - The previous result. A missing node keeps its entry, because the fault may be this node's. */
export function listOtherConsoles(
  { nodes = [], missing = [], by }: Snapshot,
  known: readonly OtherConsole[],
): readonly OtherConsole[] {
  const reported = nodes.flatMap(({ nodeId, address = '', parts = [] }) => {
    const given = parts.find(({ name }) => name === 'admin endpoint')?.details?.['url'];
    const [, boundHost, port] = /^http:\/\/([\w.:[\]-]+):(\d+)$/.exec(String(given)) ?? [];
    if (nodeId === by || boundHost === undefined) return [];
    const nodeHost = /^\w+:\/\/([\w.:[\]-]+):\d+/.exec(address)?.[1] ?? boundHost;
    const host = boundHost === '0.0.0.0' || boundHost === '[::]' ? nodeHost : boundHost;
    const onlyOn = loopbackPattern.test(host) && !loopbackPattern.test(nodeHost) ? nodeHost : undefined;
    return { nodeId, url: `http://${host}:${port}`, onlyOn };
  });
  return [...reported, ...known.filter(({ nodeId }) => missing.some((node) => node.nodeId === nodeId))];
}
