// The commands that change running nodes: `leave`, `set` and `set-cluster`.

import type { CommandContext, LeaveRequest } from './admin-client.ts';
import { exitCode } from './shell.ts';
import { sanitizeText } from './text.ts';

export async function runLeave(
  request: LeaveRequest,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const { nodeId, drainMs, deadlineMs } = request;
  const seconds = Math.ceil((drainMs + deadlineMs) / 1_000);
  shell.printError(`${nodeId} is handing over its work and will leave within ${seconds} seconds.\n`);
  const message = await endpoint.leave(request);
  shell.print(
    isJson ? `${JSON.stringify({ nodeId, hasLeft: true })}\n` : sanitizeText(message.trim()) + '\n',
  );
  return exitCode.ok;
}

export async function runSet(
  nodeId: string,
  changes: object,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const message = await endpoint.changeNodeSettings(nodeId, changes);
  shell.print(`${isJson ? JSON.stringify({ nodeId, hasChanged: true }) : sanitizeText(message.trim())}\n`);
  return exitCode.ok;
}

export async function runSetCluster(
  changes: object,
  deadlineMs: number,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const change = await endpoint.changeClusterSettings(changes, deadlineMs);
  const { pending } = change;
  const message =
    pending.length === 0
      ? 'All nodes applied the new settings.'
      : `The cluster accepted the new settings. These nodes have not applied them yet: ${pending.join(', ')}.`;
  shell.print(`${isJson ? JSON.stringify(change) : sanitizeText(message)}\n`);
  return pending.length === 0 ? exitCode.ok : exitCode.problem;
}
