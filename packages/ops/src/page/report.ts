// Builds a report from each new snapshot: the current problems, and how long each has been observed. This
// module is pure.

import { actorFindings } from './actor-findings.ts';
import { clusterFindings } from './cluster-findings.ts';
import { compareBySeverity, type Finding } from './finding.ts';
import { handlerFindings } from './handler-findings.ts';
import { outboxFindings } from './outbox.ts';
import type { Snapshot } from './snapshot.ts';
import { workflowFindings } from './workflows.ts';

export interface ClusterReport {
  readonly snapshot: Snapshot;
  /**
   * The snapshots of the last ten seconds, oldest first. Rates are averaged over this window so that they
   * don't flicker.
   */
  readonly earlier: readonly Snapshot[];
  readonly findings: readonly TrackedFinding[];
}

export interface TrackedFinding extends Finding {
  /** How long the problem has been observed. It may have started earlier. */
  readonly seenMs: number;
}

/**
 * Returns the problems in a snapshot, most severe first.
 * @param before - An earlier snapshot, used to compute rates and to ignore transient states.
 */
export function findProblems(now: Snapshot, before?: Snapshot): readonly Finding[] {
  return [
    ...clusterFindings(now, before),
    ...actorFindings(now, before),
    ...handlerFindings(now),
    ...workflowFindings(now),
    ...outboxFindings(now),
  ].sort(compareBySeverity);
}

const rateWindowMs = 10_000;

export function buildReport(snapshot: Snapshot, last?: ClusterReport): ClusterReport {
  const { atMs = 0 } = snapshot;
  // The node caches snapshots briefly, so two polls may return the same one.
  if (last !== undefined && atMs > 0 && last.snapshot.atMs === atMs) return last;
  const history = last === undefined ? [] : [...last.earlier, last.snapshot];
  // Drop snapshots that are older than the rate window, but always keep the previous one, so that rates can
  // still be computed.
  const earlier = history.filter(
    (item, index) => index === history.length - 1 || atMs - (item.atMs ?? 0) <= rateWindowMs,
  );
  const elapsedMs = Math.max(0, atMs - (last?.snapshot.atMs ?? atMs));
  // A check without a result has the key of its problem, but its own duration.
  const keyOf = ({ key, isInconclusive }: Finding): string => (isInconclusive === true ? `?${key}` : key);
  const observedMsByKey = new Map(last?.findings.map((item) => [keyOf(item), item.seenMs + elapsedMs]));
  return {
    snapshot,
    earlier,
    findings: findProblems(snapshot, earlier[0]).map((item) => ({
      ...item,
      seenMs: observedMsByKey.get(keyOf(item)) ?? 0,
    })),
  };
}

interface FindingChanges {
  /** The findings that are new, or have another level. */
  readonly added: readonly Finding[];
  /** A sentence for each problem that has gone. */
  readonly gone: readonly { readonly key: string; readonly text: string; readonly isResolved: boolean }[];
}

export function diffFindings(
  { findings, snapshot }: ClusterReport,
  before: readonly Finding[] = [],
): FindingChanges {
  const levelsBefore = new Map(before.map(({ key, level }) => [key, level]));
  // A problem also disappears if the node that has reported it is missing.
  const isResolved = (snapshot.missing ?? []).length === 0;
  const verb = isResolved ? 'Resolved' : 'Not reported by the responding nodes';
  return {
    added: findings.filter(({ key, level }) => levelsBefore.get(key) !== level),
    gone: before
      .filter(({ key, level }) => level !== 'note' && !findings.some((finding) => finding.key === key))
      .map(({ key, text }) => ({ key, isResolved, text: `${verb}: ${text}` })),
  };
}
