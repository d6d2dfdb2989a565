// Decides whether a running node is ready for traffic, and whether a rolling deploy may stop the next node.

import type { ActorError } from '@actor/core';
import type { Incarnation } from './incarnation.ts';

/**
 * Returns the reasons why the node is not ready although it is running.
 * @param versionBlocker - names the nodes whose release keeps the stores from opening
 */
export function readinessProblems(
  { components, hostingErrors }: Incarnation,
  versionBlocker: ActorError | undefined,
): readonly string[] {
  const { coordination, entities } = components;
  if (coordination?.haltReason !== undefined) return [coordination.haltReason.message];
  const ofConsensus = [coordination?.outage, coordination?.ownership.outage];
  const ofVersion = entities?.startingTypes.length === 0 ? [] : [versionBlocker];
  const outages = [...ofConsensus, ...(entities?.outages ?? []), ...ofVersion].filter(
    (outage) => coordination?.isOutageShared !== true || !ofConsensus.includes(outage),
  );
  const startupDelayReason = coordination?.ownership.startupDelayReason;
  const problems = [
    ...new Set(outages.flatMap((outage) => (outage ? `${outage.code}: ${outage.message}` : []))),
    ...[startupDelayReason, coordination?.impairmentReason].filter((reason) => reason !== undefined),
    ...(coordination?.leaderWatch.notReadyReasons ?? []),
    ...hostingErrors,
    ...(coordination?.isSettled === false
      ? ['The consensus is still assigning voters. Wait before you stop another node.']
      : []),
  ];
  // A store usually waits for one of those problems to end, so it is named only if there is none.
  if (problems.length > 0) return problems;
  return entities?.startingTypes.map((type) => `The store of "${type}" is starting.`) ?? [];
}
