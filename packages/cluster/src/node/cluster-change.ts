// A change of the settings that all nodes need alike, as its caller sees it: one entry in the log, and then the wait until each member has
// it. See ownership/agreement.ts for why it is safe meanwhile.

import { ActorError, type AgreedSettings, type NodeId, type Runtime } from '@actor/core';
import { optionRules as rules, type OptionRule, OptionTable, pause, withoutGaps } from '@actor/core/plugin';
import { configOptions } from '../config/config-check.ts';
import { refuse } from '../config/config-fault.ts';
import { withoutConsensus } from '../failure.ts';
import type { ClusterInspection } from '../inspection.ts';
import { within } from '../shutdown.ts';
import { agreedSettings, type Coordination } from './coordination.ts';
import type { Incarnation } from './incarnation.ts';
import type { Settings } from './settings.ts';

export interface ClusterChangeOptions {
  /**
   * How long to wait for the others, in milliseconds.
   * @defaultValue 10_000
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. A change that was agreed on stays. */
  readonly signal?: AbortSignal | undefined;
}

/** A change that the cluster has agreed on. */
export interface ClusterChange {
  /** A later change has a higher one. `inspect().settings` tells which one a node has. */
  readonly version: number;
  /** The members that did not have it yet when the time was over, sorted. They get it as soon as they can; empty when all have it. */
  readonly pending: readonly NodeId[];
}

export interface ChangingNode {
  readonly settings: Settings;
  readonly coordination: Coordination | undefined;
  /** The present one. @throws {@link ActorError} ACTOR_NODE_STOPPED */
  readonly life: () => Incarnation;
  readonly inspectAll: () => Promise<ClusterInspection>;
}

export const clusterChangeOptions: OptionTable<ClusterChangeOptions, 'signal'> = new OptionTable(
  { timeoutMs: { rule: rules.duration(1), default: 10_000 }, signal: { rule: rules.signal } },
  { others: 'any' },
);

/** These settings outlast every restart, and only a cluster that can elect a leader can change them again. */
const time: OptionRule = rules.whole(100, 600_000);

const agreedOptions = new OptionTable<AgreedSettings, keyof AgreedSettings>(
  { leaseMs: { rule: time }, electionTimeoutMs: { rule: time } },
  { called: 'changes' },
);

const lookAgainMs = 250;

/** See {@link ClusterManager.reconfigureCluster}. */
export async function changeCluster(
  given: AgreedSettings,
  options: ClusterChangeOptions,
  node: ChangingNode,
): Promise<ClusterChange> {
  const changes = checked(given);
  const { timeoutMs, signal } = clusterChangeOptions.read(options);
  const { coordination, settings } = node;
  const { runtime } = settings.config;
  node.life();
  if (coordination === undefined) throw withoutConsensus('change settings for all its nodes');
  settings.checkAgreed(changes);
  const untilMs = runtime.monotonicMs() + timeoutMs;
  const leftMs = (): number => Math.max(1, untilMs - runtime.monotonicMs());

  // After the first change, no node of an earlier release can follow the log.
  const unsaid = (): readonly NodeId[] =>
    settings.inspect().version > 0 ? [] : node.life().lacking(agreedSettings).unsaid;
  await until(runtime, { timeoutMs, signal }, () => Promise.resolve(unsaid().length === 0));
  const { outdated } = node.life().lacking(agreedSettings);
  if (outdated.length > 0) throw tooOld(outdated);
  if (unsaid().length > 0) throw unknownRelease(unsaid());

  const amending = await coordination.ownership.amend(changes, { timeoutMs: leftMs(), signal });
  if ('outdated' in amending) throw tooOld(amending.outdated);
  const { version } = amending;
  const done = new Set<NodeId>();
  const pending = (): readonly NodeId[] => {
    const members = [settings.config, ...node.life().members()].map(({ nodeId }) => nodeId);
    return [
      ...new Set([...members.filter((nodeId) => !done.has(nodeId)), ...coordination.ownership.behind]),
    ].sort();
  };
  await until(runtime, { timeoutMs: leftMs(), signal }, async () => {
    const { nodes } = await node.inspectAll();
    for (const { nodeId, settings: has } of nodes) if ((has?.version ?? 0) >= version) done.add(nodeId);
    return pending().length === 0;
  });
  return { version, pending: pending() };
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
function checked(changes: AgreedSettings): AgreedSettings {
  const isOfNode = (path: string): boolean =>
    Object.hasOwn(configOptions.rows, path) && !Object.hasOwn(agreedOptions.rows, path);
  const hint = 'only leaseMs and electionTimeoutMs are; reconfigure() changes a node';
  refuse(
    agreedOptions
      .issues(changes ?? null)
      .map((issue) =>
        isOfNode(issue.path) ? { path: issue.path, message: 'is not the same for all nodes', hint } : issue,
      ),
  );
  const given = withoutGaps(agreedOptions.read(changes));
  if (Object.keys(given).length === 0)
    refuse([{ path: 'changes', message: 'must have leaseMs or electionTimeoutMs' }]);
  return given;
}

/** Resolves when it is so, or the time is over. @throws the reason of the signal. */
async function until(
  runtime: Runtime,
  { timeoutMs, signal }: ClusterChangeOptions & { readonly timeoutMs: number },
  isSo: () => Promise<boolean>,
): Promise<void> {
  const look = async (over: AbortSignal): Promise<void> => {
    while (!over.aborted && !(await isSo())) await pause(runtime, lookAgainMs, over);
  };
  await within(runtime, timeoutMs, look, signal === undefined ? {} : { signal });
}

function tooOld(nodes: readonly NodeId[]): ActorError {
  const why = `Nothing has changed: the release of @actor/cluster at ${nodes.join(', ')} can't change settings for the whole cluster. Upgrade first.`;
  return new ActorError('ACTOR_PROTOCOL_MISMATCH', why, { outcome: 'none', details: { nodes } });
}

function unknownRelease(nodes: readonly NodeId[]): ActorError {
  const why = `Nothing has changed: ${nodes.join(', ')} can't be reached, and may run a release that can't change settings for the whole cluster.`;
  return new ActorError('ACTOR_NO_ROUTE', why, { outcome: 'none', details: { nodes } });
}
