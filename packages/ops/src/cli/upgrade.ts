// The `upgrade` command: switches the cluster's stores to the current format, after which the deploy can't be
// rolled back. It also reports the number of stored entity states that queries are not yet able to find.

import type { Command } from './arguments.ts';
import type { AdminClient } from './admin-client.ts';
import { exitCode, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';

export async function runUpgrade(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const result = await endpoint.upgrade(command);
  const lines = result.stores.flatMap(({ kinds, nodeId, unnamed }) => {
    const store = `The store of ${kinds.join(', ')}${nodeId === undefined ? '' : ` on ${nodeId}`}`;
    return unnamed === 0
      ? []
      : `${store} has states that queries can't find until they are next loaded: ${unnamed}. Until ` +
          'then, it rejects queries without allowIncomplete.';
  });
  const messages =
    result.blockedBy === undefined
      ? ['The cluster is upgraded and can no longer be rolled back to an earlier release.', ...lines]
      : [
          'The cluster is partly upgraded: its stores support queries and reminders.',
          ...lines,
          `Pending: outboxes, collections and removing the ids of deleted entities (unless an earlier upgrade enabled them), and patches in the Raft log, need this release to run on ${result.blockedBy.join(', ')}. Then run this command again.`,
        ];
  shell.print(`${command.isJson ? JSON.stringify(result) : messages.map(sanitizeText).join('\n')}\n`);
  return exitCode.ok;
}
