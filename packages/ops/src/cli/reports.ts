// The commands that show the state of the cluster: `status`, `top`, `watch`, `shards` and `raft`.

import { systemRuntime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { ShownError } from '@actor/cluster';
import { raftGroups } from '../page/raft-groups.ts';
import { buildReport, type ClusterReport } from '../page/report.ts';
import type { AdminClient, CommandContext } from './admin-client.ts';
import { formatPanel } from './run-table.ts';
import { CliError, exitCode, type Screen } from './shell.ts';
import { formatStatus, formatStatusJson } from './status.ts';
import { raftNodesPanel, shardRows, shardsPanel } from './tables.ts';
import { colourize, plainOutputFormat, sanitizeText } from './text.ts';
import { formatTopLines } from './top.ts';
import { diffReports, type WatchEvent } from './watch-events.ts';
import type { Finding } from '../page/finding.ts';
import { actorName } from '../page/format.ts';

export async function printShards({ isJson, endpoint, shell }: CommandContext): Promise<number> {
  const snapshot = await endpoint.fetchSnapshot();
  shell.print(
    `${isJson ? JSON.stringify(shardRows(snapshot)) : formatPanel(shardsPanel(snapshot), shell)}\n`,
  );
  return exitCode.ok;
}

export async function printRaft({ isJson, endpoint, shell }: CommandContext): Promise<number> {
  const snapshot = await endpoint.fetchSnapshot();
  shell.print(
    `${isJson ? JSON.stringify(raftGroups(snapshot)) : formatPanel(raftNodesPanel(snapshot), shell)}\n`,
  );
  return exitCode.ok;
}

export async function printStatus(intervalMs: number, context: CommandContext): Promise<number> {
  const { isJson, endpoint, shell } = context;
  const report = await withFailureMessages(await fetchReportWithRates(intervalMs, context), endpoint);
  const { text, code } = isJson
    ? formatStatusJson(report)
    : formatStatus(report, shell.screen ?? plainOutputFormat);
  shell.print(text);
  return code;
}

/**
 * Polls the cluster twice and returns the second report. Two polls are needed because the rates of failed and
 * dropped messages are computed from the difference between two snapshots.
 */
async function fetchReportWithRates(
  intervalMs: number,
  { endpoint, shell }: CommandContext,
): Promise<ClusterReport> {
  let first: ClusterReport | undefined;
  for await (const report of pollReports(endpoint, intervalMs, shell.signal)) {
    if (report instanceof CliError) throw report;
    first ??= report;
    if (report.snapshot !== first.snapshot) return report;
  }
  throw shell.signal.reason;
}

export async function runWatch(
  intervalMs: number,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const format = shell.screen ?? plainOutputFormat;
  const printEvent = (atMs: number, { level, text }: WatchEvent): void => {
    const time = new Date(atMs).toLocaleTimeString('en-GB');
    const line = `${time}  ${colourize(sanitizeText(text), level, format)}`;
    shell.print(`${isJson ? JSON.stringify({ atMs, level, text }) : line}\n`);
  };
  let last: ClusterReport | undefined;
  let outage: string | undefined;
  for await (const report of pollReports(endpoint, intervalMs, shell.signal)) {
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

export async function runTop(intervalMs: number, context: CommandContext): Promise<number> {
  const { isJson, endpoint, shell } = context;
  const { screen } = shell;
  if (screen !== undefined && !isJson) return runTopOnTerminal(intervalMs, context, screen);
  for await (const report of pollReports(endpoint, intervalMs, shell.signal)) {
    if (report instanceof CliError) shell.printError(`${sanitizeText(report.message)}\n`);
    else if (isJson) shell.print(`${JSON.stringify(report.snapshot)}\n`);
    else shell.print(`${formatTopLines(report, plainOutputFormat).join('\n')}\n\n`);
  }
  return exitCode.ok;
}

/** The escape sequences that switch to the alternate screen and hide the cursor, and that undo both. */
const [enterAlternateScreen, leaveAlternateScreen] = ['\u001B[?1049h\u001B[?25l', '\u001B[?25h\u001B[?1049l'];
const [cursorHome, endOfLine, endOfScreen] = ['\u001B[H', '\u001B[K', '\u001B[J'];

async function runTopOnTerminal(
  intervalMs: number,
  { endpoint, shell }: CommandContext,
  screen: Screen,
): Promise<number> {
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
    for await (const report of pollReports(endpoint.withSignal(signal), intervalMs, signal)) {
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

/**
 * Polls the cluster for the commands that run continuously, and keeps polling while the admin endpoint is
 * unavailable.
 *
 * Yields a report, or the error, for each poll until the signal aborts.
 * @throws {@link CliError} if the first poll fails, which usually means a wrong URL or token.
 */
async function* pollReports(
  endpoint: AdminClient,
  intervalMs: number,
  signal: AbortSignal,
): AsyncGenerator<ClusterReport | CliError> {
  const runtime = systemRuntime();
  let last: ClusterReport | undefined;
  while (!signal.aborted) {
    const startMs = runtime.monotonicMs();
    try {
      last = buildReport(await endpoint.fetchSnapshot(), last);
      yield last;
    } catch (error) {
      if (signal.aborted) return;
      if (last === undefined || !(error instanceof CliError)) throw error;
      yield error;
    }
    const remainingMs = intervalMs - (runtime.monotonicMs() - startMs);
    await pause(runtime, Math.max(0, remainingMs), signal);
  }
}

/**
 * Adds the error's message to each finding about a failing handler. A snapshot has only the error's name, because
 * the message may contain user data. Reading it needs the `read` permission, and is audited.
 */
async function withFailureMessages(report: ClusterReport, endpoint: AdminClient): Promise<ClusterReport> {
  const findings = [...report.findings];
  for (const [index, finding] of findings.entries()) {
    if (finding.failure === undefined || finding.advice === undefined) continue;
    try {
      const error = await findError(finding.failure, endpoint);
      if (error?.text === undefined) continue;
      const source = error.actor === finding.failure.actor ? '' : ` of ${actorName(error.actor)}`;
      findings[index] = {
        ...finding,
        advice: `${finding.advice} Message${source}: ${JSON.stringify(error.text)}`,
      };
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      findings[index] = {
        ...finding,
        advice: `${finding.advice} Its message is unavailable: ${error.message}`,
      };
      break;
    }
  }
  return { ...report, findings };
}

/** Returns the failure, or a similar one if the node has already replaced it with newer ones. */
async function findError(
  { protocol, message, actor, error }: NonNullable<Finding['failure']>,
  endpoint: AdminClient,
): Promise<ShownError | undefined> {
  const { errors } = await endpoint.askConsole('errors', { kind: /^entity:\/\/([^/]+)/.exec(actor)?.[1] });
  const similar = errors.filter(
    (one) => one.protocol === protocol && one.message === message && one.name === error,
  );
  return similar.find((one) => one.actor === actor) ?? similar[0];
}
