// Decides which hosts may get an entity type's shards while several versions of the application run. What a host can
// read is a requirement. How new it is, is only a preference, which saves moves to nodes that a deploy will replace.

import { memoize } from '../../primitives/memoize.ts';
import { type Host, readerVersionOf, stateVersionOf } from './host.ts';

/** Each list is a subset of the one before it, and keeps the order of the hosts. */
export interface TargetHosts {
  /** The hosts that can read every state. */
  readonly stateReaders: readonly Host[];
  /** The hosts that can also read the runs, messages and items of every newer host. */
  readonly capable: readonly Host[];
  /**
   * The hosts after which no newer one has registered. An older version that registers last has been rolled back to, or
   * has been restarted in a paused deploy, so it isn't waiting to be replaced.
   */
  readonly preferred: readonly Host[];
}

/**
 * @param eligible - The hosts that may own shards of the type.
 * @param areHostsSettled - True if no deploy is in progress, so that no host is waiting to be replaced.
 */
export function targetHosts(type: string, eligible: readonly Host[], areHostsSettled = false): TargetHosts {
  const required = Math.max(...eligible.map((host) => readerVersionOf(host, type)));
  const stateReaders = eligible.filter((host) => stateVersionOf(host, type) >= required);
  const [capable, preferred] = [new Set<Host>(), new Set<Host>()];
  const newer: Host[] = [];
  for (const version of groupByVersion(type, stateReaders)) {
    if (newer.every((writer) => readsFormatsOf(writer, type, version)))
      for (const host of version) {
        capable.add(host);
        if (areHostsSettled || newer.every(({ id }) => id < host.id)) preferred.add(host);
      }
    newer.push(...version);
  }
  return {
    stateReaders,
    capable: stateReaders.filter((host) => capable.has(host)),
    preferred: stateReaders.filter((host) => preferred.has(host)),
  };
}

/** The hosts that may get the shards which one owner has. */
export interface OwnerTargets {
  readonly preferred: readonly Host[];
  /** The preferred hosts, the other capable ones, and those that run the same version as the owner. */
  readonly ifSaturated: readonly Host[];
}

/** Returns a function from an owner's host id to its targets, which it computes once for each owner. */
export function targetsByOwner(
  type: string,
  targets: TargetHosts,
  hosts: readonly Host[],
): (ownerId: number | undefined) => OwnerTargets {
  return memoize((ownerId) => {
    const owner = hosts.find(({ id }) => id === ownerId);
    const preferred = preferredForShard(type, targets.preferred, owner);
    const peers = targets.stateReaders.filter(({ appVersion }) => appVersion === owner?.appVersion);
    return { preferred, ifSaturated: [...new Set([...preferred, ...targets.capable, ...peers])] };
  });
}

/**
 * Returns the preferred hosts for one shard, in their order. A workflow's shard prefers no older application version
 * than its owner's, because newer code may have added steps without raising the workflow's version. If the owner is
 * unknown or newer than all of the hosts, the shard prefers the newest of them.
 */
export function preferredForShard(
  type: string,
  preferred: readonly Host[],
  owner: Host | undefined,
): readonly Host[] {
  if (preferred.every(({ formatVersions }) => formatVersions?.[type]?.['workflow'] === undefined))
    return preferred;
  const isAsNewAs = (host: Host, other: Host | undefined): boolean =>
    other !== undefined && compareVersions(host.appVersion, other.appVersion) >= 0;
  const newest = preferred.reduce((best, host) => (isAsNewAs(best, host) ? best : host));
  return preferred.filter((host) => isAsNewAs(host, owner) || isAsNewAs(host, newest));
}

/** Groups the hosts, newest first. If a deploy keeps the application version, the state version tells which are new. */
function groupByVersion(type: string, hosts: readonly Host[]): readonly (readonly Host[])[] {
  const newestFirst = (one: Host, other: Host): number =>
    compareVersions(other.appVersion, one.appVersion) ||
    stateVersionOf(other, type) - stateVersionOf(one, type);
  const groups: [Host, ...Host[]][] = [];
  for (const host of hosts.toSorted(newestFirst)) {
    const last = groups.at(-1);
    if (last !== undefined && newestFirst(last[0], host) === 0) last.push(host);
    else groups.push([host]);
  }
  return groups;
}

/**
 * Returns true if the code that all `readers` run is known to read what `writer` stores. A host announces a collection
 * only once it has used it, so one reader speaks for all. A writer that lists no formats may store any.
 */
function readsFormatsOf(writer: Host, type: string, readers: readonly Host[]): boolean {
  return (
    writer.formatVersions !== undefined &&
    Object.entries(writer.formatVersions[type] ?? {}).every(([format, version]) =>
      readers.some(({ formatVersions }) => (formatVersions?.[type]?.[format] ?? 1) >= version),
    )
  );
}

/** Compares numbers numerically, so that `1.10.0` sorts after `1.9.2`, and other characters as strings. */
function compareVersions(one: string, other: string): number {
  return one === other ? 0 : one.localeCompare(other, 'en', { numeric: true });
}
