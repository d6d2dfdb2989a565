// A node's record in the shard table. It is stored in the log and in snapshots, so a record of any release must be
// readable, and may lack the optional fields.

import type { Metadata, NodeId } from '@actor/core';

/** The machine and port on which a process listens. */
export interface ProcessEndpoint {
  /** The id of the machine. See `Runtime.machine`. */
  readonly machine: string;
  readonly host: string;
  readonly port: number;
  /** A random id that is unique to the process. */
  readonly process: string;
}

/** Something that an entity type stores besides its states, and that has a version of its own. */
export type StoredFormat = 'workflow' | `message:${string}` | `collection:${string}`;

/** One incarnation of a node that can own entities. */
export interface Host {
  /** The log index of the host's registration. It is unique, even among the incarnations of one node. */
  readonly id: number;
  readonly nodeId: NodeId;
  readonly incarnation: number;
  /** The URL origin at which the node's actors are reached, including the scheme. */
  readonly origin: string;
  readonly metadata: Metadata;
  /** The version of the application that the node runs. */
  readonly appVersion: string;
  /** The highest version of the shard table that the node supports. See {@link versionOfHost}. */
  readonly knows: number;
  /** The entity types that the node has registered. */
  readonly kinds: readonly string[];
  /** The highest state version that the node can read, by entity type. Types at version 1 are omitted. */
  readonly stateVersions?: Readonly<Record<string, number>> | undefined;
  /**
   * The lowest state version that can read what the node stores, for the entity types whose last migration is
   * additive.
   */
  readonly readerVersions?: Readonly<Record<string, number>> | undefined;
  /**
   * The versions of what the node stores besides states, by entity type and format. Version 1 is listed only for a
   * workflow.
   */
  readonly formatVersions?: Readonly<Record<string, Readonly<Record<string, number>>>> | undefined;
  /**
   * The machine and port on which the process listens. After a restart, the new process uses them to check
   * that this one is dead.
   */
  readonly seat?: ProcessEndpoint | undefined;
  /**
   * True if the node reports its load to the leader.
   */
  readonly tellsLoad?: boolean | undefined;
  /** True if the node tells others which copy of a store it has. */
  readonly reportsStores?: boolean | undefined;
  /** The node's configured `leaseMs`. */
  readonly leaseMs?: number | undefined;
  /**
   * The highest host id that the process has seen for an older incarnation of its node, or 0. It proves that the
   * process was alive after that host had registered.
   */
  readonly supersedes?: number | undefined;
}

/** The state version of a node that accepts no shards of the type. */
export const noStateVersion = 0;

/**
 * Returns the version of the host's release, or 0 if it is older than 4187d223. Two earlier releases also know version 8
 * of the table, but unlike 4187d223, they register without `formatVersions`.
 */
export function versionOfHost({ knows, formatVersions }: Pick<Host, 'knows' | 'formatVersions'>): number {
  return knows > 8 || (knows === 8 && formatVersions !== undefined) ? knows : 0;
}

export function stateVersionOf({ stateVersions }: Pick<Host, 'stateVersions'>, type: string): number {
  return stateVersions?.[type] ?? 1;
}

/** Returns the lowest state version that can read the states that the host stores. */
export function readerVersionOf(host: Host, type: string): number {
  // The state version is the lower one if the host accepts no shards.
  return Math.min(host.readerVersions?.[type] ?? Infinity, stateVersionOf(host, type));
}

const entityTypeSetCache = new WeakMap<readonly string[], ReadonlySet<string>>();

/**
 * Returns true if the host has registered the entity type. The host's list of types is cached as a set,
 * because a cluster can have hundreds of types.
 */
export function hostsEntityType({ kinds }: Pick<Host, 'kinds'>, type: string): boolean {
  let names = entityTypeSetCache.get(kinds);
  if (names === undefined) entityTypeSetCache.set(kinds, (names = new Set(kinds)));
  return names.has(type);
}
