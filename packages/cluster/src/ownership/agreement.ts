// The settings that all nodes need alike, as the shard table keeps them. A host counts its lease by the settings that it knows, and it may
// know them late. So the leader waits for the longest lease that any host may count, until each has said that it counts the present one.

import type { AgreedSettings } from '@actor/core';

export interface Agreement {
  /** The log's index of the last change; 0 before the first. */
  readonly version: number;
  readonly settings: AgreedSettings;
  /** Hosts that may still count a lease of earlier settings. */
  readonly behind: readonly number[];
  /** The longest of those leases; 0 when nobody is behind. */
  readonly formerLeaseMs: number;
}

export const noAgreement: Agreement = { version: 0, settings: {}, behind: [], formerLeaseMs: 0 };

export interface Amendment {
  readonly settings: AgreedSettings;
  /** That of the configs, which counts as long as none is agreed. */
  readonly leaseMs: number;
}

export function amended(
  before: Agreement,
  { settings, leaseMs }: Amendment,
  index: number,
  hosts: readonly number[],
): Agreement {
  const formerLeaseMs = Math.max(before.formerLeaseMs, before.settings.leaseMs ?? leaseMs);
  return withBehind(
    { version: index, settings: { ...before.settings, ...settings }, behind: [], formerLeaseMs },
    hosts,
  );
}

/** The host counts the present lease, or is gone. */
export function caughtUp(agreement: Agreement, host: number): Agreement {
  return withBehind(
    agreement,
    agreement.behind.filter((one) => one !== host),
  );
}

/** What a leader has to reckon with. @param ownMs - that of the config */
export function longestLeaseMs({ settings, formerLeaseMs }: Agreement, ownMs: number): number {
  return Math.max(formerLeaseMs, settings.leaseMs ?? ownMs);
}

function withBehind(agreement: Agreement, behind: readonly number[]): Agreement {
  return { ...agreement, behind, formerLeaseMs: behind.length === 0 ? 0 : agreement.formerLeaseMs };
}
