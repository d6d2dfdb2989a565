// Says where an entity is, for the console and the CLI.

import type { EntityDescription } from '@actor/cluster';

export function describeEntityStatus({ status, nodeId }: EntityDescription): string {
  if (nodeId === undefined) return 'No node owns this entity right now.';
  return {
    unloaded: `Not active. The next message will activate it on ${nodeId}.`,
    loading: `Activating on ${nodeId}.`,
    loaded: `Active on ${nodeId}.`,
    ending: `Passivating on ${nodeId}.`,
    unknown: `Status unknown: its owner ${nodeId} did not report it.`,
  }[status];
}
