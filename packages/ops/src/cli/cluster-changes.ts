// The commands that act on running nodes: `leave`, `set`, `set-cluster`, `upgrade`, `backup` and `resume`.

import { resolve } from 'node:path';
import { isActorError, systemRuntime } from '@actor/core';
import { saveBackupFile } from '@actor/core/internal';
import { systemFiles } from '@actor/core/plugin';
import type { CommandContext, LeaveRequest, UpgradeResponse } from './admin-client.ts';
import { createProgressReporter } from './progress.ts';
import { CliError, exitCode, type Shell } from './shell.ts';
import { printResult } from './text.ts';

export async function runLeave(request: LeaveRequest, context: CommandContext): Promise<number> {
  const { nodeId, drainMs, deadlineMs } = request;
  const seconds = Math.ceil((drainMs + deadlineMs) / 1_000);
  context.shell.printError(`${nodeId} is handing over its work and will leave within ${seconds} seconds.\n`);
  const message = await context.endpoint.leave(request);
  printResult(context, { nodeId, hasLeft: true }, [message.trim()]);
  return exitCode.ok;
}

export async function runSet(nodeId: string, changes: object, context: CommandContext): Promise<number> {
  const message = await context.endpoint.changeNodeSettings(nodeId, changes);
  printResult(context, { nodeId, hasChanged: true }, [message.trim()]);
  return exitCode.ok;
}

export async function runSetCluster(
  changes: object,
  deadlineMs: number,
  context: CommandContext,
): Promise<number> {
  const change = await context.endpoint.changeClusterSettings(changes, deadlineMs);
  const { pending } = change;
  const message =
    pending.length === 0
      ? 'All nodes applied the new settings.'
      : `The cluster accepted the new settings. These nodes have not applied them yet: ${pending.join(', ')}.`;
  printResult(context, change, [message]);
  return pending.length === 0 ? exitCode.ok : exitCode.problem;
}

/** Commits the release's version to the cluster, after which the deploy can't be rolled back. */
export async function runUpgrade(deadlineMs: number, context: CommandContext): Promise<number> {
  const result = await context.endpoint.upgrade(deadlineMs);
  printResult(context, result, [describeUpgrade(result)]);
  return exitCode.ok;
}

function describeUpgrade({ version, hasConsensus, blockedBy }: UpgradeResponse): string {
  if (hasConsensus === false)
    return 'There is nothing to upgrade, because this node has no consensus that stores a version.';
  if (version !== undefined)
    return `The cluster has version ${version}. Nodes of a lower version can't join it.`;
  return blockedBy === undefined
    ? 'The cluster is upgraded to the previous release, which this node runs. Run this command again after the next deploy.'
    : `The upgrade to the previous release is incomplete. Start that release on ${blockedBy.join(', ')}, and run this command again.`;
}

export async function runBackup(path: string, deadlineMs: number, context: CommandContext): Promise<number> {
  const file = resolve(path);
  try {
    const chunks = reportBytes(context.endpoint.downloadBackup(deadlineMs), context.shell);
    const backup = await saveBackupFile({ files: systemFiles(), runtime: systemRuntime() }, file, chunks);
    const message = `Saved and verified ${file} (${backup.sizeBytes.toLocaleString('en-US')} bytes).`;
    printResult(context, { file, ...backup }, [message]);
    return exitCode.ok;
  } catch (error) {
    throw isActorError(error) ? new CliError(error.message, exitCode.problem) : error;
  }
}

async function* reportBytes(chunks: AsyncIterable<Uint8Array>, shell: Shell): AsyncGenerator<Uint8Array> {
  const report = createProgressReporter(shell);
  let bytes = 0;
  for await (const chunk of chunks) {
    report(`Received ${(bytes += chunk.length).toLocaleString('en-US')} bytes`);
    yield chunk;
  }
}

export async function runResume(deadlineMs: number, context: CommandContext): Promise<number> {
  const result = await context.endpoint.resume(deadlineMs);
  const { wasPaused, pending } = result;
  const outcome = wasPaused ? 'The cluster has resumed.' : 'The cluster is not paused.';
  const message =
    pending.length === 0
      ? outcome
      : `These nodes have not resumed yet, and will once they are reachable: ${pending.join(', ')}.`;
  printResult(context, result, [message]);
  return pending.length === 0 ? exitCode.ok : exitCode.problem;
}
