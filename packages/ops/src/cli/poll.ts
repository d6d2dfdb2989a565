// Polls the cluster for the commands that run continuously, and keeps polling while the admin endpoint is
// unavailable.

import { systemRuntime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { buildReport, type ClusterReport } from '../page/report.ts';
import type { AdminClient } from './admin-client.ts';
import { CliError } from './shell.ts';

/**
 * Yields a report, or the error, for each poll until the signal aborts.
 * @throws {@link CliError} if the first poll fails, which usually means a wrong URL or token.
 */
export async function* pollReports(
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
