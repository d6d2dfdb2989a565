// Names the handlers that keep failing. A failure rate misses them: retries back off, so there is usually no failure
// between two snapshots. This module is pure.

import type { ProtocolInspection } from '@actor/core';
import { compareBySeverity, type Finding, limitFindings } from './finding.ts';
import { actorName, formatCount, formatDuration } from './format.ts';
import { linkTo } from './route.ts';
import type { Snapshot } from './snapshot.ts';
import { thresholds } from './thresholds.ts';

type FailingHandler = NonNullable<ProtocolInspection['failingHandlers']>[number];

export function handlerFindings({ nodes = [], atMs: nowMs = 0 }: Snapshot): readonly Finding[] {
  const sums = new Map<string, FailingHandler & { readonly protocol: string }>();
  for (const { protocol, failingHandlers = [] } of nodes.flatMap(({ protocols = [] }) => protocols))
    for (const one of failingHandlers) {
      const key = `handler:${protocol}/${one.message}`;
      const sum = sums.get(key) ?? { ...one, failed: 0, succeeded: 0 };
      sums.set(key, {
        ...(one.atMs > sum.atMs ? one : sum),
        protocol,
        sinceMs: Math.min(sum.sinceMs, one.sinceMs),
        failed: sum.failed + one.failed,
        succeeded: sum.succeeded + one.succeeded,
      });
    }
  const ageOf = (atMs: number): string => formatDuration(Math.max(0, nowMs - atMs));
  const findings = [...sums]
    .sort(([, a], [, b]) => b.failed - a.failed)
    .map(([key, { protocol, message, failed, succeeded, sinceMs, actor, error, atMs }]): Finding => {
      const isRare = failed < (failed + succeeded) * thresholds.failedShare;
      const mayHaveRecovered = succeeded > 0 && nowMs - atMs > thresholds.handlerRecoveredMs;
      return {
        key,
        level: isRare || mayHaveRecovered ? 'note' : 'warning',
        panel: 'protocols',
        includesDuration: true,
        text: `The handler "${message}" of ${protocol} has failed ${formatCount(failed)} of ${formatCount(failed + succeeded)} times in ${ageOf(sinceMs)}`,
        advice: `Latest failure: ${actorName(actor)} threw ${error} ${ageOf(atMs)} ago.`,
        actors: [actor],
        failure: { protocol, message, actor, error },
        more: { href: linkTo({ view: 'errors' }), title: 'Errors' },
      };
    });
  return limitFindings(findings.sort(compareBySeverity), 'failing handler', 'not shown');
}
