// Validates a change to the config of a running node, and computes the resulting config. Defaults that are derived from other options are
// recomputed.

import type { AgreedSettings, OptionIssue } from '@actor/core';
import { withoutGaps } from '@actor/core/internal';
import { impliedTypesMarker } from '../primitives/implied-types.ts';
import type { ClusterConfig, Reconfiguration } from './cluster-config.ts';
import { configOptions, remotingLimitOptions } from './config-check.ts';
import { type CompleteConfig, onlyOptions, optionDefaultsFor } from './config.ts';
import { findConflicts } from './option-conflicts.ts';

/**
 * Removes the key `entities` from new metadata if its value only lists this node's own entity types, such as
 * `cart/256 order/64`. The cluster itself adds that key to a node's metadata, so an application that passes
 * `{ ...cluster.self().metadata }` includes it by accident. Any other value of this reserved key is kept, so
 * that validation rejects it.
 */
export function withoutEntityTypeList(
  changes: Reconfiguration,
  types: ReadonlyMap<string, { readonly shards: number }>,
): Reconfiguration {
  const { entities, ...metadata } = changes.metadata ?? {};
  const isHosted = (entry: string): boolean => {
    const [name = '', shards] = entry.split('/');
    return entry === impliedTypesMarker || types.get(name)?.shards === Number(shards);
  };
  return typeof entities === 'string' && entities.split(' ').every(isHosted)
    ? { ...changes, metadata }
    : changes;
}

/**
 * Returns the validation errors of a change.
 * @param explicitConfig - the options that the application has set explicitly, including all earlier changes
 */
export function validateChange(
  explicitConfig: ClusterConfig,
  changes: Reconfiguration,
  agreed: AgreedSettings,
): readonly OptionIssue[] {
  const { remoting, ...rest } = changes;
  const issues = [
    ...configOptions.issuesOfChange(explicitConfig, rest),
    ...(remoting === undefined ? [] : remotingLimitOptions.issuesOfChange({}, remoting)),
  ];
  // Once `reconfigureCluster()` has set an election timeout, the node's own `electionTimeoutMs` is unused.
  // Validate it as 0, so that the unused value can't be reported as too long for `leaderTimeoutMs`. The
  // cluster's election timeout needs no such check, because the node raises `leaderTimeoutMs` automatically
  // to fit it.
  const next = {
    ...mergeChanges(explicitConfig, changes),
    ...(agreed.electionTimeoutMs !== undefined && { electionTimeoutMs: 0 }),
  };
  return [...issues, ...findConflicts(next, optionDefaultsFor(next), issues)];
}

/**
 * Returns a copy of the options that the application has set explicitly. Fields that are not options are left
 * out, because the config may be a class instance with other fields.
 */
export function copyExplicitOptions(
  config: ClusterConfig,
  { joinAddresses, interceptors }: CompleteConfig,
): ClusterConfig {
  const options = Object.entries(config).filter(([name]) => Object.hasOwn(configOptions.rows, name));
  const { clusterName, nodeName, transport } = config;
  // `Object.entries()` misses options that the config inherits from a prototype. Copy these options by name,
  // because the defaults of other options are derived from them.
  const { preset, heartbeatIntervalMs, suspectTimeoutMs, gossip, consensus, enableConsensus } = config;
  const inherited = { preset, heartbeatIntervalMs, suspectTimeoutMs, gossip, consensus, enableConsensus };
  return mergeChanges(
    {
      ...Object.fromEntries(options),
      ...inherited,
      clusterName,
      nodeName,
      transport,
      joinAddresses,
      interceptors,
    },
    {},
  );
}

export function mergeChanges(explicitConfig: ClusterConfig, changes: Reconfiguration): ClusterConfig {
  return {
    ...explicitConfig,
    ...withoutGaps(changes),
    metadata: Object.freeze({ ...(changes.metadata ?? explicitConfig.metadata) }),
    remoting: { ...explicitConfig.remoting, ...withoutGaps(changes.remoting ?? {}) },
  };
}

/** Returns the config with the changed options applied. Cluster-wide settings take precedence over the application's options. */
export function recomputeConfig(
  config: CompleteConfig,
  explicitConfig: ClusterConfig,
  agreed: AgreedSettings,
): CompleteConfig {
  const defaults = optionDefaultsFor(explicitConfig);
  const all = { ...defaults, ...withoutGaps(explicitConfig), ...withoutGaps(agreed) };
  const { discoveryIntervalMs, maxRetries, retryDelayMs, askTimeoutMs, leaseMs, electionTimeoutMs } = all;
  const { heartbeatIntervalMs, suspectTimeoutMs, stallTimeoutMs } = all;
  return {
    ...config,
    discoveryIntervalMs,
    maxRetries,
    retryDelayMs,
    askTimeoutMs,
    leaseMs,
    electionTimeoutMs,
    heartbeatIntervalMs,
    suspectTimeoutMs,
    stallTimeoutMs,
    probeTimeoutMs: explicitConfig.probeTimeoutMs ?? config.probeTimeoutMs,
    // The leader timeout must be long enough for one election.
    leaderTimeoutMs: Math.max(all.leaderTimeoutMs ?? 0, electionTimeoutMs),
    logLevel: explicitConfig.logLevel,
    remoting: { ...defaults.remoting, ...onlyOptions(explicitConfig.remoting ?? {}, defaults.remoting) },
  };
}
