// Tells an operator how far a stopped node's data is. A consensus plugin knows only groups, so this file leaves out
// those that hold no application data: their positions would suggest the wrong node.

import type { LogPosition } from '@actor/core/plugin';
import { diskGroupOf } from './disk-group.ts';

/**
 * Describes the result of `recover()` from `@actor/raft`, with one line for each store and each group of
 * `cluster.replicate()`. An operator compares these lines to choose the node to recover from.
 *
 * @example
 * console.log(describeRecovery(await recover({ storage, clusterName: 'shop' })));
 */
export function describeRecovery(recovery: {
  readonly groups: readonly { readonly name: string; readonly last: LogPosition }[];
  readonly isDone: boolean;
  readonly risks: readonly string[];
}): string {
  const { groups, isDone, risks } = recovery;
  if (isDone) return 'This node is the only member of the cluster. Start it to resume service.';
  // The first group is the cluster's own, which decides only if there is no other.
  const candidates = groups.length > 1 ? groups.slice(1) : groups;
  const names = new Set(candidates.map(({ name }) => name));
  const positions = candidates
    .filter(({ name }) => !names.has(diskGroupOf(name)))
    .map(({ name, last }) => `  ${name}: ${describePosition(last)}`);
  return [
    "This node's entities and other replicated data:",
    ...positions,
    'Choose the node with the highest term, and then the highest index. A node that lacks a line has none of that data.',
    ...(positions.length > 1
      ? ['If no node leads in every line, decide by the data that matters most.']
      : []),
    '',
    'Nothing was changed. If you accept the loss:',
    ...risks.map((risk) => `- ${risk}`),
  ].join('\n');
}

const describePosition = ({ term, index }: LogPosition): string =>
  index === 0 ? 'no data' : `term ${term}, index ${index}`;
