// The cluster-wide settings that the shard table stores. A host may learn of a new lease length late and keep
// using the old one. So the leader waits for the longest lease that any host may hold, until every host has
// confirmed the new settings.

import type { AgreedSettings } from '@actor/core';

export interface ClusterSettingsState {
  /** The log index of the last change to the settings, or 0 if they have never changed. */
  readonly version: number;
  readonly settings: AgreedSettings;
  /** The ids of the hosts that may still hold a lease granted under earlier settings. */
  readonly behind: readonly number[];
  /** The longest lease that a host in `behind` may hold, or 0 if `behind` is empty. */
  readonly formerLeaseMs: number;
}

export const initialSettingsState: ClusterSettingsState = {
  version: 0,
  settings: {},
  behind: [],
  formerLeaseMs: 0,
};

export interface SettingsChange {
  readonly settings: AgreedSettings;
  /**
   * The proposer's configured `leaseMs`. If the cluster has not agreed on a lease length before, hosts are
   * assumed to hold leases of this length.
   */
  readonly leaseMs: number;
}

export function applySettingsChange(
  before: ClusterSettingsState,
  { settings, leaseMs }: SettingsChange,
  index: number,
  hosts: readonly number[],
): ClusterSettingsState {
  const formerLeaseMs = Math.max(before.formerLeaseMs, before.settings.leaseMs ?? leaseMs);
  return withLaggingHosts(
    { version: index, settings: { ...before.settings, ...settings }, behind: [], formerLeaseMs },
    hosts,
  );
}

/**
 * Returns a copy of the agreement in which the host no longer counts as holding a lease under earlier
 * settings. Call it when the host has adopted the current settings or was removed.
 */
export function markCaughtUp(agreement: ClusterSettingsState, host: number): ClusterSettingsState {
  return withLaggingHosts(
    agreement,
    agreement.behind.filter((one) => one !== host),
  );
}

/**
 * Returns the longest lease that the leader must wait for. @param configuredMs - The `leaseMs` of this node's
 * config.
 */
export function longestLeaseMs(
  { settings, formerLeaseMs }: ClusterSettingsState,
  configuredMs: number,
): number {
  return Math.max(formerLeaseMs, settings.leaseMs ?? configuredMs);
}

function withLaggingHosts(agreement: ClusterSettingsState, behind: readonly number[]): ClusterSettingsState {
  return { ...agreement, behind, formerLeaseMs: behind.length === 0 ? 0 : agreement.formerLeaseMs };
}
