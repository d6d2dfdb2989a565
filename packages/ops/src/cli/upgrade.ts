// The command `upgrade`: it ends a deploy for good, and says what is not found yet.

import type { Command } from './arguments.ts';
import type { Endpoint } from './endpoint.ts';
import { exitCode, type Shell } from './shell.ts';
import { plain } from './text.ts';

export async function upgrade(command: Command, endpoint: Endpoint, shell: Shell): Promise<number> {
  const result = await endpoint.upgrade(command);
  const lines = result.stores.flatMap(({ kinds, nodeId, unnamed }) => {
    const store = `The store of ${kinds.join(', ')}${nodeId === undefined ? '' : ` at ${nodeId}`}`;
    return unnamed === 0
      ? []
      : `${store} has states that are found only after their next load: ${unnamed}. Until then, it rejects queries without allowIncomplete.`;
  });
  const words = ['The cluster is upgraded. It can’t be rolled back to an earlier release.', ...lines];
  if (result.idRemovalBlockedBy !== undefined)
    words.push(
      `Pending: replicatedState() keeps the ids of deleted entities until this release runs on ${result.idRemovalBlockedBy.join(', ')}. Then run this command again.`,
    );
  shell.print(`${command.isJson ? JSON.stringify(result) : words.map(plain).join('\n')}\n`);
  return exitCode.fine;
}
