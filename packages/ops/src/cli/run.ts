// Runs the commands of `npx @actor/ops`. Each command prints its result and returns an exit code.

import { type Command, readArguments } from './arguments.ts';
import { runBackup, runResume } from './backup.ts';
import { callEntity } from './calls.ts';
import { dev } from './dev.ts';
import { AdminClient } from './admin-client.ts';
import { withFailureMessages } from './failure-messages.ts';
import { formatHelp } from './help.ts';
import { type WatchEvent, diffReports } from './watch-events.ts';
import { runOutboxCommand } from './outbox.ts';
import { pollReports } from './poll.ts';
import type { ClusterReport } from '../page/report.ts';
import { formatPanel } from './run-table.ts';
import { exitCode, CliError, type Screen, type Shell } from './shell.ts';
import { showEntity } from './show-entity.ts';
import { formatStatus, formatStatusJson } from './status.ts';
import { raftNodesPanel, shardsPanel, shardRows } from './tables.ts';
import { colourize, escapeHighControls, plainOutputFormat, sanitizeText } from './text.ts';
import { formatTopLines } from './top.ts';
import { runExport } from './transfer/export-command.ts';
import { runImport } from './transfer/import-command.ts';
import { runUpgrade } from './upgrade.ts';
import { runWorkCommand } from './work.ts';
import { runWorkflowsCommand } from './workflows.ts';
import { raftGroups } from '../page/raft-groups.ts';

export async function run(args: readonly string[], shell: Shell): Promise<number> {
  const wrapper = shell.env['ACTOR_OPS_COMMAND'];
  if (args.length === 0) {
    shell.printError(formatHelp(wrapper));
    return exitCode.usageError;
  }
  try {
    // The arguments after `dev` belong to Node and to the application, so they are not parsed here.
    if (args[0] === 'dev' && args[1] !== '--help') return await dev(args.slice(1), shell);
    const command = readArguments(args, shell.env);
    if (command !== undefined) return await execute(command, withEscapedOutput(shell));
    shell.print(formatHelp(wrapper));
    return exitCode.ok;
  } catch (error) {
    // An interrupted command must not look like a success.
    if (shell.signal.aborted) return exitCode.interrupted;
    if (!(error instanceof CliError)) throw error;
    shell.printError(`${sanitizeText(error.message)}\n`);
    return error.exitCode;
  }
}

/** Escapes all output in one place, so that no command can forget to. */
const withEscapedOutput = (shell: Shell): Shell => ({
  env: shell.env,
  screen: shell.screen,
  signal: shell.signal,
  confirm: shell.confirm?.bind(shell),
  print: (text) => shell.print(escapeHighControls(text)),
  printError: (text) => shell.printError(text.split('\n').map(sanitizeText).join('\n')),
});

async function execute(command: Command, shell: Shell): Promise<number> {
  if (command.name === 'top') return runTop(command, shell);
  if (command.name === 'watch') return runWatch(command, shell);
  const endpoint = new AdminClient(command, shell.signal);
  if (command.name === 'status') return printStatus(command, endpoint, shell);
  if (command.name === 'leave') return runLeave(command, endpoint, shell);
  if (command.name === 'set') return runSet(command, endpoint, shell);
  if (command.name === 'set-cluster') return runSetCluster(command, endpoint, shell);
  if (command.transfer !== undefined)
    return (command.name === 'export' ? runExport : runImport)(
      { ...command.transfer, isJson: command.isJson },
      endpoint,
      shell,
    );
  if (command.name === 'upgrade') return runUpgrade(command, endpoint, shell);
  if (command.name === 'backup') return runBackup(command, endpoint, shell);
  if (command.name === 'resume') return runResume(command, endpoint, shell);
  const context = { isJson: command.isJson, endpoint, shell };
  if (command.name === 'workflows') return runWorkflowsCommand(command, context);
  if (command.work !== undefined) return runWorkCommand(command.work, context);
  if (command.entity !== undefined) return showEntity(command.entity, context);
  if (command.call !== undefined) return callEntity(command.call, context);
  if (command.name === 'outbox') return runOutboxCommand(command, endpoint, shell);
  const snapshot = await endpoint.fetchSnapshot();
  const [data, panel] =
    command.name === 'shards'
      ? [shardRows(snapshot), shardsPanel(snapshot)]
      : [raftGroups(snapshot), raftNodesPanel(snapshot)];
  shell.print(`${command.isJson ? JSON.stringify(data) : formatPanel(panel, shell)}\n`);
  return exitCode.ok;
}

async function printStatus(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const report = await withFailureMessages(await fetchReportWithRates(command, shell), endpoint);
  const { text, code } = command.isJson
    ? formatStatusJson(report)
    : formatStatus(report, shell.screen ?? plainOutputFormat);
  shell.print(text);
  return code;
}

/**
 * Polls the cluster twice and returns the second report. Two polls are needed because the rates of failed and
 * dropped messages are computed from the difference between two snapshots.
 */
async function fetchReportWithRates(command: Command, shell: Shell): Promise<ClusterReport> {
  let first: ClusterReport | undefined;
  for await (const report of pollReports(command, shell)) {
    if (report instanceof CliError) throw report;
    first ??= report;
    if (report.snapshot !== first.snapshot) return report;
  }
  throw shell.signal.reason;
}

async function runLeave(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const { nodeId = '', drainMs, deadlineMs, isJson } = command;
  const seconds = Math.ceil((drainMs + deadlineMs) / 1_000);
  shell.printError(`${nodeId} is handing over its work and will leave within ${seconds} seconds.\n`);
  const message = await endpoint.leave(command);
  shell.print(
    isJson ? `${JSON.stringify({ nodeId, hasLeft: true })}\n` : sanitizeText(message.trim()) + '\n',
  );
  return exitCode.ok;
}

async function runSet(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const { nodeId, isJson } = command;
  const message = await endpoint.changeNodeSettings(command);
  shell.print(`${isJson ? JSON.stringify({ nodeId, hasChanged: true }) : sanitizeText(message.trim())}\n`);
  return exitCode.ok;
}

async function runSetCluster(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const change = await endpoint.changeClusterSettings(command);
  const { pending } = change;
  const message =
    pending.length === 0
      ? 'All nodes applied the new settings.'
      : `The cluster accepted the new settings. These nodes have not applied them yet: ${pending.join(', ')}.`;
  shell.print(`${command.isJson ? JSON.stringify(change) : sanitizeText(message)}\n`);
  return pending.length === 0 ? exitCode.ok : exitCode.problem;
}

async function runWatch(command: Command, shell: Shell): Promise<number> {
  const format = shell.screen ?? plainOutputFormat;
  const printEvent = (atMs: number, { level, text }: WatchEvent): void => {
    const time = new Date(atMs).toLocaleTimeString('en-GB');
    const line = `${time}  ${colourize(sanitizeText(text), level, format)}`;
    shell.print(`${command.isJson ? JSON.stringify({ atMs, level, text }) : line}\n`);
  };
  let last: ClusterReport | undefined;
  let outage: string | undefined;
  for await (const report of pollReports(command, shell)) {
    if (report instanceof CliError) {
      // Report an outage once, not on every poll.
      if (outage === undefined) printEvent(Date.now(), { level: 'broken', text: report.message });
      outage = report.message;
      continue;
    }
    const atMs = report.snapshot.atMs ?? Date.now();
    if (outage !== undefined) printEvent(atMs, { level: 'fine', text: `Resolved: ${outage}` });
    outage = undefined;
    for (const event of diffReports(report, last)) printEvent(atMs, event);
    if (last === undefined && report.findings.length === 0)
      printEvent(atMs, { level: 'fine', text: 'No problems found' });
    last = report;
  }
  return exitCode.ok;
}

async function runTop(command: Command, shell: Shell): Promise<number> {
  const { screen } = shell;
  if (screen !== undefined && !command.isJson) return runTopOnTerminal(command, shell, screen);
  for await (const report of pollReports(command, shell)) {
    if (report instanceof CliError) shell.printError(`${sanitizeText(report.message)}\n`);
    else if (command.isJson) shell.print(`${JSON.stringify(report.snapshot)}\n`);
    else shell.print(`${formatTopLines(report, plainOutputFormat).join('\n')}\n\n`);
  }
  return exitCode.ok;
}

/** The escape sequences that switch to the alternate screen and hide the cursor, and that undo both. */
const [enterAlternateScreen, leaveAlternateScreen] = ['\u001B[?1049h\u001B[?25l', '\u001B[?25h\u001B[?1049l'];
const [cursorHome, endOfLine, endOfScreen] = ['\u001B[H', '\u001B[K', '\u001B[J'];

async function runTopOnTerminal(command: Command, shell: Shell, screen: Screen): Promise<number> {
  const quit = new AbortController();
  const signal = AbortSignal.any([shell.signal, quit.signal]);
  let last: ClusterReport | undefined;
  let failure = '';
  const draw = (): void => {
    if (last === undefined) return;
    const footer =
      failure === ''
        ? colourize('Press q to quit', 'faint', screen)
        : colourize(sanitizeText(failure), 'broken', screen);
    const lines = [...formatTopLines(last, screen, screen.rows - 2).slice(0, screen.rows - 2), '', footer];
    // Overwrite the previous frame, because clearing the screen first would flicker.
    shell.print(`${cursorHome}${lines.map((line) => `${line}${endOfLine}`).join('\n')}${endOfScreen}`);
  };
  const cleanups: (() => void)[] = [];
  try {
    for await (const report of pollReports(command, { signal })) {
      // Switch to the alternate screen only after the first poll succeeded, so that an error about a wrong
      // URL stays visible.
      if (cleanups.length === 0) {
        shell.print(enterAlternateScreen);
        cleanups.push(
          screen.onResize(draw),
          screen.onKey((key) => {
            if (key === 'q' || key === '\u0003') quit.abort();
          }),
        );
      }
      failure = report instanceof CliError ? report.message : '';
      if (!(report instanceof CliError)) last = report;
      draw();
    }
  } finally {
    for (const cleanup of cleanups) cleanup();
    if (cleanups.length > 0) shell.print(leaveAlternateScreen);
  }
  return exitCode.ok;
}
